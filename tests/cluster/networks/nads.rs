//! The content of NetworkAttachmentDefinitions, and its repair.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::{
    FINALIZER, KINDS, LAST, OWNER, RESOURCE, config, has_nad, has_no_nad, in_operator_namespace,
    is_deleted, is_provisioned, network, owner, replace, resident, scene, stays,
};
use crate::support::NAMESPACE;
use crate::support::cluster::Cluster;
use crate::support::kinds::{EVENT, IB_NETWORK, NAD, NETWORK, NODE, OVS_NETWORK, text};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::wait::{Delays, eventually, throughout};

/// An annotation that a NetworkAttachmentDefinition does not get from its network.
const TOOL: &str = "kubectl.kubernetes.io/last-applied-configuration";

#[tokio::test]
async fn each_kind_has_a_nad_that_follows_the_network() -> Result<()> {
    change_each_kind().await.map(drop)
}

/// Creates, changes and deletes a network of each kind, and waits for the repairs of its NAD.
pub(crate) async fn change_each_kind() -> Result<Delays> {
    let scene = scene(&["team"]).await?;
    let admin = scene.admin();
    let ipam = r#"{"type":"host-local","subnet":"10.0.0.0/24","gateway":"10.0.0.1"}"#;
    let specs = [
        (
            NETWORK,
            json!({ "resourceName": "nics", "networkNamespace": "team", "ipam": ipam, "vlan": 100, "vlanQoS": 5,
                "vlanProto": "802.1ad", "spoofChk": "on", "trust": "on", "logLevel": "debug", "logFile": "/var/log/x" }),
            json!({ "cniVersion": "1.0.0", "name": "net-0", "type": "sriov", "vlan": 100, "spoofchk": "on", "trust": "on",
                "vlanQoS": 5, "vlanProto": "802.1ad", "logLevel": "debug", "logFile": "/var/log/x",
                "ipam": { "type": "host-local", "subnet": "10.0.0.0/24", "gateway": "10.0.0.1" } }),
        ),
        (
            IB_NETWORK,
            json!({ "resourceName": "nics", "networkNamespace": "team", "linkState": "enable" }),
            json!({ "cniVersion": "1.0.0", "name": "net-1", "type": "ib-sriov", "link_state": "enable", "ipam": {} }),
        ),
        (
            OVS_NETWORK,
            json!({ "resourceName": "nics", "networkNamespace": "team", "vlan": 200, "bridge": "br0" }),
            json!({ "cniVersion": "1.0.0", "name": "net-2", "type": "ovs", "bridge": "br0", "vlan": 200, "ipam": {} }),
        ),
    ];
    let mut delays = Delays::default();
    for (number, (kind, spec, expected)) in specs.iter().enumerate() {
        let name = format!("net-{number}");
        let mut object = network(*kind, &name, "");
        object["spec"] = spec.clone();
        admin.create(&object).await?;
        let there = format!("team/{name}");
        let nad = has_nad(admin, &there, |nad| {
            ensure!(config(nad)? == *expected);
            Ok(())
        })
        .await?;
        let mine = owner(*kind, NAMESPACE, &name);
        ensure!(
            nad["metadata"]["annotations"] == json!({ RESOURCE: "openshift.io/nics", OWNER: mine }),
            "{nad}"
        );
        ensure!(nad["metadata"].get("ownerReferences").is_none());
        let stored = is_provisioned(admin, *kind, &name).await?;
        ensure!(stored["metadata"]["finalizers"] == json!([FINALIZER]));
        ensure!(stored["metadata"]["annotations"][LAST] == "team");

        // The network gets another spec, and loses its annotations.
        let changed = json!({ "resourceName": "others", "networkNamespace": "team", "ipam": "{\"type\":\"static\"}" });
        replace(admin, *kind, &name, &changed).await?;
        let nad = has_nad(admin, &there, |nad| {
            ensure!(config(nad)?["ipam"] == json!({ "type": "static" }));
            ensure!(nad["metadata"]["annotations"][RESOURCE] == "openshift.io/others");
            Ok(())
        })
        .await?;
        let stored = is_provisioned(admin, *kind, &name).await?;
        ensure!(stored["metadata"]["annotations"][LAST] == "team");

        // The operator repairs a deleted or changed object. Fields of users stay.
        admin.delete(NAD, &there).await?;
        delays
            .measure("the NAD to exist again", async || {
                let now = admin.must_get(NAD, &there).await?;
                ensure!(now["spec"] == nad["spec"]);
                ensure!(now["metadata"]["uid"] != nad["metadata"]["uid"]);
                Ok(())
            })
            .await?;
        let broken = json!({
            "metadata": { "labels": { "user": "x" }, "annotations": { "k8s.v1.cni.cncf.io/nodeSelector": "a=b", RESOURCE: null } },
            "spec": { "config": "{" },
        });
        admin.merge(NAD, &there, &broken).await?;
        delays
            .measure("the NAD to be repaired", async || {
                let now = admin.must_get(NAD, &there).await?;
                ensure!(now["spec"] == nad["spec"]);
                let annotations = &now["metadata"]["annotations"];
                ensure!(annotations[RESOURCE] == "openshift.io/others");
                ensure!(annotations["k8s.v1.cni.cncf.io/nodeSelector"] == "a=b");
                ensure!(now["metadata"]["labels"] == json!({ "user": "x" }));
                Ok(())
            })
            .await?;

        admin.delete(*kind, &name).await?;
        is_deleted(admin, *kind, &name).await?;
        has_no_nad(admin, &there).await?;
    }
    scene.was_allowed_everything()?;
    Ok(delays)
}

#[tokio::test]
async fn a_network_of_another_namespace_owns_its_nad() -> Result<()> {
    let cluster = Cluster::boot().await?.with_controller_manager()?;
    let mut scene = super::installed(Scene::on(cluster).await?, &["team"]).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    let admin = scene.admin();
    for kind in KINDS {
        let name = kind.name.to_lowercase();
        let there = format!("team/{name}");
        let stored = admin.create(&resident(kind, &name, "team")).await?;
        let owners = json!([{
            "apiVersion": kind.api_version, "kind": kind.name, "name": name, "uid": stored["metadata"]["uid"],
        }]);
        let is_owned = |nad: &Value| {
            ensure!(nad["metadata"]["ownerReferences"] == owners);
            Ok(())
        };
        has_nad(admin, &there, is_owned).await?;
        let stored = is_provisioned(admin, kind, &there).await?;
        ensure!(stored["metadata"].get("finalizers").is_none());

        // The operator restores a removed owner reference.
        let orphaned = json!({ "metadata": { "ownerReferences": null } });
        admin.merge(NAD, &there, &orphaned).await?;
        has_nad(admin, &there, is_owned).await?;

        admin.delete(kind, &there).await?;
        has_no_nad(admin, &there).await?;
    }
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_correct_nad_is_not_written_and_events_are_recorded_once() -> Result<()> {
    let mut scene = scene(&["team"]).await?;
    let admin = scene.admin().clone();
    for (kind, target) in [(NETWORK, "team"), (IB_NETWORK, ""), (OVS_NETWORK, "team")] {
        admin
            .create(&network(kind, kind.name.to_lowercase().as_str(), target))
            .await?;
    }
    for kind in [NETWORK, IB_NETWORK, OVS_NETWORK] {
        is_provisioned(&admin, kind, &kind.name.to_lowercase()).await?;
    }
    // The annotation stays if users change other annotations.
    for round in 0..10 {
        let note = json!({ "metadata": { "annotations": { TOOL: format!("{round}") } } });
        let stored = admin.merge(NETWORK, "sriovnetwork", &note).await?;
        ensure!(stored["metadata"]["annotations"][LAST] == "team");
    }
    let writes = scene.settled_writes().await?;
    // Neither unrelated events nor a restart cause a write.
    admin
        .merge(
            NODE,
            "worker-0",
            &json!({ "metadata": { "annotations": { "a": "b" } } }),
        )
        .await?;
    let note = json!({ "metadata": { "annotations": { TOOL: "bar" } } });
    admin.merge(NETWORK, "sriovnetwork", &note).await?;
    admin.merge(NAD, "team/sriovnetwork", &note).await?;
    tokio::time::sleep(Duration::from_secs(1)).await;
    let since = scene.writes()?.split_off(writes);
    ensure!(since.is_empty(), "unexpected writes: {since:?}");

    let nad = admin.must_get(NAD, "team/sriovnetwork").await?;
    let stored = admin.must_get(NETWORK, "sriovnetwork").await?;
    scene.operator.stop().await?;
    scene.operator.start()?;
    eventually(PATIENCE, "a reconcile of the networks", async || {
        let name = r#"controller_runtime_reconcile_total{controller="networks",result="success"}"#;
        ensure!(scene.operator.metric(name).await? > Some(0.0));
        Ok(())
    })
    .await?;
    stays(&admin, "team/sriovnetwork", &nad).await?;
    let now = admin.must_get(NETWORK, "sriovnetwork").await?;
    ensure!(now["metadata"]["resourceVersion"] == stored["metadata"]["resourceVersion"]);

    eventually(PATIENCE, "the Events", async || {
        let mut reasons: Vec<String> = admin
            .list(EVENT)
            .await?
            .iter()
            .filter(|event| text(event, "/involvedObject/name") == "sriovnetwork")
            .map(|event| text(event, "/reason").to_owned())
            .collect();
        reasons.sort();
        ensure!(reasons == ["ReadyAdded"], "{reasons:?}");
        Ok(())
    })
    .await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn unusual_names_and_texts_are_supported() -> Result<()> {
    let scene = scene(&["123"]).await?;
    let admin = scene.admin();
    let text = "a \"quoted\" 'text' \\ with: {{ braces }}\nand # lines é \
                \u{7f} \u{85} \u{9b} \u{2028} \u{2029} \u{feff} \u{fffe} \u{ffff} \u{1f600}";
    for name in ["123", "true", "null", "1e3", "on"] {
        let mut object = network(NETWORK, name, "123");
        object["spec"]["logFile"] = text.into();
        object["spec"]["ipam"] = json!({ "note": text }).to_string().into();
        object["spec"]["metaPlugins"] =
            json!({ "type": "tuning", "note": text }).to_string().into();
        admin.create(&object).await?;
    }
    for name in ["123", "true", "null", "1e3", "on"] {
        is_provisioned(admin, NETWORK, name).await?;
        let nad = admin.must_get(NAD, &format!("123/{name}")).await?;
        let config = config(&nad)?;
        ensure!(config["name"] == name, "{config}");
        ensure!(config["plugins"][0]["logFile"] == text, "{config}");
        ensure!(
            config["plugins"][0]["ipam"] == json!({ "note": text }),
            "{config}"
        );
        ensure!(
            config["plugins"][1] == json!({ "type": "tuning", "note": text }),
            "{config}"
        );
    }
    // A change is a server-side apply, whose body the API server parses as YAML.
    let annotated = json!({ "metadata": { "annotations": { "note": text } } });
    admin.merge(NETWORK, "on", &annotated).await?;
    has_nad(admin, "123/on", |nad| {
        ensure!(nad["metadata"]["annotations"]["note"] == text);
        Ok(())
    })
    .await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_field_manager_that_keeps_changing_a_nad_is_named() -> Result<()> {
    let scene = scene(&[]).await?;
    let admin = scene.admin();
    admin.create(&network(NETWORK, "net", "")).await?;
    is_provisioned(admin, NETWORK, "net").await?;
    let there = in_operator_namespace("net");
    let broken = json!({ "spec": { "config": "{}" } });
    eventually(PATIENCE, "the repairs to be backed off", async || {
        admin.merge(NAD, &there, &broken).await?;
        tokio::time::sleep(Duration::from_millis(200)).await;
        let stored = admin.must_get(NETWORK, "net").await?;
        let message = crate::support::world::condition(&stored, "Ready")?["message"].clone();
        ensure!(
            message
                .as_str()
                .unwrap_or_default()
                .contains("keeps changing"),
            "{message}"
        );
        Ok(())
    })
    .await?;
    is_provisioned(admin, NETWORK, "net").await?;
    throughout(Duration::from_millis(300), "peace", async || {
        let nad = admin.must_get(NAD, &there).await?;
        ensure!(nad["spec"] != broken["spec"]);
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_nad_loses_its_resource_with_the_network() -> Result<()> {
    let scene = scene(&["team"]).await?;
    let admin = scene.admin();
    admin.create(&network(NETWORK, "net", "team")).await?;
    is_provisioned(admin, NETWORK, "net").await?;
    let empty = json!({ "spec": { "resourceName": "" } });
    admin.merge(NETWORK, "net", &empty).await?;
    has_nad(admin, "team/net", |nad| {
        ensure!(nad["metadata"]["annotations"][RESOURCE].is_null());
        Ok(())
    })
    .await?;

    // The resource of a user stays.
    let added = json!({ "metadata": { "annotations": { RESOURCE: "example.com/nics" } } });
    let nad = admin.merge(NAD, "team/net", &added).await?;
    stays(admin, "team/net", &nad).await
}
