//! A tenant cannot give a Service the address and the port of a replica.

use anyhow::Result;
use serde_json::{Value, json};

use crate::support::account::{Account, all_verbs};
use crate::support::chart::ensure_denied;
use crate::support::cluster::Cluster;
use crate::support::helm::render;
use crate::support::kinds::SERVICE;
use crate::support::scene::PATIENCE;
use crate::support::wait::eventually;

pub(crate) const PORTS_POLICY: &str = "service-ports.sriovnetwork.openshift.io";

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
    let reserved = "you need the permission to update services in namespace sriov-network-operator";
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
    let selector = json!({ "spec": { "selector": { "a": "b" } } });
    tenant.merge(SERVICE, "default/attack", &selector).await?;
    let address = json!({ "spec": { "externalIPs": ["192.0.2.2"] } });
    ensure_denied(
        tenant.merge(SERVICE, "default/attack", &address).await,
        reserved,
    )?;
    let mut datagrams = with_ports("datagrams", &[6443]);
    datagrams["spec"]["ports"][0]["protocol"] = "UDP".into();
    tenant.create(&datagrams).await?;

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
