//! The device plugin of a node whose rollout is paused.

use super::{configured::*, pods::*, *};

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
