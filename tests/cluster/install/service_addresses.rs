//! A user cannot get the calls of the webhooks with the external addresses of a Service.

use anyhow::{Context, Result};
use serde_json::{Value, json};

use crate::support::NAMESPACE;
use crate::support::account::{Account, all_verbs};
use crate::support::chart::ensure_denied;
use crate::support::cluster::Cluster;
use crate::support::helm::render;
use crate::support::kinds::SERVICE;
use crate::support::manifests;
use crate::support::scene::PATIENCE;
use crate::support::wait::eventually;

const IPV4: &str = "10.96.0.200";
const IPV6: &str = "fd00:10:96::a0";
pub(crate) const PORTS_POLICY: &str = "service-ports.sriovnetwork.openshift.io";
const TAKEN: &str = "is the cluster IP of the Service sriov-network-operator/webhook";
const UNUSUAL: &str = "write each external IPv4 address without leading zeros";

fn service(namespace: &str, name: &str, mut spec: Value) -> Value {
    spec["ports"] = json!([{ "port": 443 }]);
    json!({
        "apiVersion": "v1", "kind": "Service",
        "metadata": { "name": name, "namespace": namespace }, "spec": spec,
    })
}

fn with_address(name: &str, address: &str) -> Value {
    let spec = json!({ "externalIPs": ["192.0.2.1", address] });
    service("default", name, spec)
}

#[tokio::test]
async fn a_service_cannot_take_the_address_of_a_webhook() -> Result<()> {
    let cluster = Cluster::boot_with_routable_services().await?;
    let admin = cluster.admin();
    admin.create(&with_address("old", IPV4)).await?;
    manifests::install(admin).await?;
    for (name, spec) in [
        ("headless", json!({ "clusterIP": "None" })),
        (
            "alias",
            json!({ "type": "ExternalName", "externalName": "example.com" }),
        ),
        (
            "webhook",
            json!({ "ipFamilyPolicy": "RequireDualStack", "clusterIP": IPV4, "clusterIPs": [IPV4, IPV6] }),
        ),
    ] {
        admin.create(&service(NAMESPACE, name, spec)).await?;
    }
    let create = async |address| {
        let service = with_address("new", address);
        admin.ask_create(&service).await?.object()
    };
    // The policy applies a moment after the installation.
    eventually(PATIENCE, "the denial", async || {
        ensure_denied(create(IPV4).await, TAKEN)
    })
    .await?;

    for (address, denial) in [
        (IPV6, TAKEN),
        ("FD00:0010:96:0:0:0:0:00A0", TAKEN),
        ("10.096.0.200", UNUSUAL),
        ("10.96.00.200", UNUSUAL),
        ("::ffff:10.96.0.200", UNUSUAL),
        ("0:0::0FFFF:a60:c8", UNUSUAL),
        ("fd00:10:96::0.0.0.160", UNUSUAL),
    ] {
        ensure_denied(create(address).await, denial).context(address)?;
    }
    for address in [
        "10.0.96.200",
        "10.96.0.20",
        "fd00:10:96::a",
        "fd00:10:96::a00",
        "2001:db8::1",
    ] {
        create(address).await.context(address)?;
    }

    // With a loop over these addresses, the policy would need many seconds.
    let spec = json!({ "externalIPs": vec!["1::"; 60_000] });
    let many = admin.ask_create(&service("default", "many", spec)).await?;
    many.object()?;

    let balancer = service("default", "balancer", json!({ "type": "LoadBalancer" }));
    admin.create(&balancer).await?;
    let name = "default/balancer";
    let spec = json!({ "spec": { "externalIPs": [IPV4] } });
    ensure_denied(admin.merge(SERVICE, name, &spec).await, TAKEN)?;
    let status =
        |ip| json!({ "loadBalancer": { "ingress": [{ "hostname": "a.example" }, { "ip": ip }] } });
    admin
        .merge_status(SERVICE, name, &status("192.0.2.1"))
        .await?;
    let answer = admin.merge_status(SERVICE, name, &status(IPV4)).await;
    ensure_denied(answer, TAKEN)?;

    // A Service that is older than the policy accepts changes of its metadata, but no other pods.
    let label = json!({ "metadata": { "labels": { "a": "b" } } });
    admin.merge(SERVICE, "default/old", &label).await?;
    let selector = json!({ "spec": { "selector": { "a": "b" } } });
    ensure_denied(admin.merge(SERVICE, "default/old", &selector).await, TAKEN)
}

#[tokio::test]
async fn a_tenant_cannot_use_external_addresses_with_the_port_of_the_webhooks() -> Result<()> {
    let cluster = Cluster::installed().await?;
    let admin = cluster.admin();
    let account = Account::create(&cluster, "tenant").await?;
    let rules = json!([all_verbs("", &["services"])]);
    account.grant("services", &rules, Some("default")).await?;
    let tenant = account.user().await?;

    let with_ports = |name: &str, ports: &[u16]| {
        let mut service = with_address(name, "10.244.1.5");
        let ports = ports.iter();
        let ports = ports.map(|port| json!({ "name": format!("p{port}"), "port": port }));
        service["spec"]["ports"] = ports.collect();
        service
    };
    let reserved = "you need the right to update services in namespace sriov-network-operator";
    let attack = with_ports("attack", &[80, 6443]);
    // The role and the policy apply a moment after their creation.
    eventually(PATIENCE, "the denial", async || {
        ensure_denied(tenant.ask_create(&attack).await?.object(), reserved)
    })
    .await?;
    let many: Vec<u16> = (1..=1001).collect();
    ensure_denied(tenant.create(&with_ports("many", &many)).await, reserved)?;

    tenant.create(&with_ports("web", &[443])).await?;
    let ports = json!({ "spec": { "ports": [{ "port": 6443 }] } });
    ensure_denied(tenant.merge(SERVICE, "default/web", &ports).await, reserved)?;
    let internal = json!({ "spec": { "externalIPs": null, "ports": [{ "port": 6443 }] } });
    tenant.merge(SERVICE, "default/web", &internal).await?;

    admin.create(&attack).await?;
    let label = json!({ "metadata": { "labels": { "a": "b" } } });
    tenant.merge(SERVICE, "default/attack", &label).await?;

    let chart = render(&json!({ "restrictExternalIPs": true }))?;
    admin
        .apply(chart.get("ValidatingAdmissionPolicy", PORTS_POLICY)?)
        .await?;
    let other_port = with_ports("other", &[443]);
    eventually(PATIENCE, "the denial of all ports", async || {
        ensure_denied(tenant.ask_create(&other_port).await?.object(), reserved)
    })
    .await?;
    tenant
        .create(&service("default", "internal", json!({})))
        .await?;
    admin.create(&other_port).await.map(drop)
}
