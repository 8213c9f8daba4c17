//! The device plugin of a node whose rollout is paused.

use super::{configured::*, pods::*, *};
use crate::support::kinds::CONFIG_MAP;

#[tokio::test(start_paused = true)]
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
