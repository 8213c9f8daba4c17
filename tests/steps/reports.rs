//! Workers whose reports the test writes, and the waits for their conditions.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::rollout::WORKER;
use crate::support::config_daemons::apply_report;
use crate::support::kinds::{Kind, NODE_STATE, text};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::user::User;
use crate::support::wait::eventually;
use crate::support::world;

const NIC: &str = "0000:18:00.0";

/// Starts an operator without webhooks, and joins workers.
pub(crate) async fn scene(nodes: &[&str]) -> Result<Scene> {
    let mut scene = Scene::empty().await?;
    let without_webhooks = json!({ "enableInjector": false, "enableOperatorWebhook": false });
    scene.configure(&without_webhooks).await?;
    scene.operator.start()?;
    let admin = scene.admin();
    for node in nodes {
        admin.create(&worker(node)).await?;
        eventually(PATIENCE, "the node state", async || {
            admin.must_get(NODE_STATE, node).await
        })
        .await?;
        report(admin, node, "Succeeded", 0).await?;
    }
    Ok(scene)
}

pub(crate) fn worker(name: &str) -> Value {
    json!({
        "apiVersion": "v1", "kind": "Node",
        "metadata": { "name": name, "labels": { "kubernetes.io/os": "linux", WORKER: "" } },
    })
}

/// Writes the status like a config daemon that has created this number of virtual functions.
pub(crate) async fn report(admin: &User, node: &str, sync_status: &str, vfs: usize) -> Result<()> {
    let vf = |id| json!({ "vfID": id, "pciAddress": format!("0000:18:02.{id}"), "driver": "iavf" });
    let nic = json!({
        "name": "ens1f0", "pciAddress": NIC, "vendor": "8086", "deviceID": "158b", "totalvfs": 64,
        "mtu": 1500, "linkType": "ETH", "numVfs": vfs, "Vfs": (0..vfs).map(vf).collect::<Vec<_>>(),
    });
    let status = json!({ "syncStatus": sync_status, "interfaces": [nic] });
    admin
        .merge_status(NODE_STATE, node, &status)
        .await
        .map(drop)
}

/// Applies the spec of a node state like a config daemon.
pub(crate) async fn apply(admin: &User, node: &str, vfs: usize) -> Result<()> {
    eventually(PATIENCE, "the new spec", async || {
        let state = admin.must_get(NODE_STATE, node).await?;
        let wanted = &state["spec"]["interfaces"][0]["numVfs"];
        ensure!(wanted == vfs, "the spec has {wanted} virtual functions");
        Ok(())
    })
    .await?;
    let in_progress = json!({ "syncStatus": "InProgress" });
    admin.merge_status(NODE_STATE, node, &in_progress).await?;
    report(admin, node, "Succeeded", vfs).await
}

/// Waits for a condition of this version of an object. The message must contain a text.
pub(crate) async fn has(
    admin: &User,
    (kind, name): (Kind, &str),
    (type_, status): (&str, &str),
    said: &str,
) -> Result<Value> {
    let what = format!("{type_}={status} of {} {name}", kind.name);
    eventually(PATIENCE, &what, async || {
        let object = admin.must_get(kind, name).await?;
        let condition = world::condition(&object, type_)?;
        let is_current = condition["observedGeneration"] == object["metadata"]["generation"];
        let has_text = text(&condition, "/message").contains(said);
        ensure!(
            condition["status"] == status && is_current && has_text,
            "{condition}"
        );
        Ok(object)
    })
    .await
}

/// Reports the stored NICs with this `syncStatus`, as the config daemon 1.7 does.
pub(crate) async fn apply_status(admin: &User, node: &str, sync_status: &str) -> Result<()> {
    let state = admin.must_get(NODE_STATE, node).await?;
    let nics = &state["status"]["interfaces"];
    let status = json!({ "syncStatus": sync_status, "interfaces": nics });
    apply_report(admin, &state, status).await
}

/// Returns true if the config daemon owns a part of a condition.
pub(crate) fn has_daemon_condition(state: &Value) -> bool {
    let managers = state["metadata"]["managedFields"].as_array().into_iter();
    managers.flatten().any(|it| {
        let conditions = it["fieldsV1"]["f:status"]["f:conditions"].to_string();
        it["manager"] == "sriov-network-config-daemon" && conditions.contains("k:")
    })
}
