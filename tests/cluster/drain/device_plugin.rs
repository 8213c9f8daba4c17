//! The device plugin of a node whose rollout is paused.

use super::{configured::*, *};
use crate::support::kinds::CONFIG_MAP;

const WAITS: &str = "sriovnetwork.openshift.io/device-plugin-wait-config";

/// Creates a pod of the device plugin that waits for the config daemon.
pub(super) async fn new_plugin(admin: &User, name: &str) -> Result<()> {
    let mut pod = component_pod(name, "one", "sriov-device-plugin");
    pod["metadata"]["annotations"] = json!({ WAITS: "true" });
    admin.create(&pod).await.map(drop)
}

async fn waits(admin: &User, name: &str) -> Result<bool> {
    let pod = admin.must_get(POD, &format!("{NAMESPACE}/{name}")).await?;
    Ok(annotation(&pod, WAITS) == "true")
}

pub(super) async fn starts(admin: &User, name: &str) -> Result<()> {
    eventually(PATIENCE, "the device plugin to start", async || {
        ensure!(!waits(admin, name).await?, "it waits");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_new_device_plugin_starts_during_a_pause_if_pods_can_use_the_vfs() -> Result<()> {
    let mut scene = configured(&["one"], &[]).await?;
    let admin = &scene.admin().clone();
    apply_spec(admin, "one").await?;
    change_policy(admin, &json!({ "numVfs": 8 })).await?;
    has_spec(admin, "one", "/numVfs", &json!(8)).await?;
    scene.operator.stop().await?;
    annotate_config(admin, "rollout-paused", "true").await?;
    set_drain_request(admin, "one", DRAIN).await?;
    scene.operator.start()?;
    has_event(admin, "one", "Normal", "DrainWaiting", "paused").await?;
    new_plugin(admin, "first").await?;
    starts(admin, "first").await?;

    let vfs = json!({ "Vfs": [{ "vfID": 0, "pciAddress": "0000:18:02.0", "driver": "vfio-pci" }] });
    report(admin, "one", "InProgress", &vfs).await?;
    new_plugin(admin, "second").await?;
    has_event(
        admin,
        "one",
        "Warning",
        "DevicePluginWaiting",
        "vfio-pci -> netdevice",
    )
    .await?;
    ensure!(waits(admin, "second").await?);
    has_drain_state(admin, "one", IDLE, SCHEDULABLE).await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_held_node_gets_its_device_plugin_back() -> Result<()> {
    let scene = configured(&["one"], &[]).await?;
    let admin = scene.admin();
    annotate_config(admin, "rollout-paused", "true").await?;
    set_driver(admin, "one", "loading").await?;
    change_policy(admin, &json!({ "resourceName": "renamed" })).await?;
    set_driver(admin, "one", "ready").await?;
    eventually(PATIENCE, "the configuration of the held spec", async || {
        let map = admin.must_get(CONFIG_MAP, "device-plugin-config").await?;
        let config: Value = serde_json::from_str(text(&map, "/data/one"))?;
        let resource = &config["resourceList"][0];
        ensure!(resource["resourceName"] == "fast_nics", "{config}");
        ensure!(
            resource["selectors"]["rootDevices"] == json!(["0000:18:00.0#0-3"]),
            "{config}"
        );
        let node = admin.must_get(NODE, "one").await?;
        ensure!(node["metadata"]["labels"]["sriovnetwork.openshift.io/device-plugin"] == "Enabled");
        Ok(())
    })
    .await?;

    // A config daemon without a node state does nothing.
    admin.delete(NODE_STATE, "one").await?;
    new_plugin(admin, "first").await?;
    starts(admin, "first").await?;
    scene.was_allowed_everything()
}
