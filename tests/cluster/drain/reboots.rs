//! No ordinary pod runs when a config daemon reboots its node, and the operator survives the drain.

use super::{configured::*, *};

#[tokio::test]
async fn a_spec_with_a_reboot_takes_a_finished_drain_back_across_a_failover() -> Result<()> {
    let mut scene = configured(&["one", "two"], &[]).await?;
    let admin = &scene.admin().clone();
    let mut plain = plain_pod("plain", "one");
    plain["metadata"]["finalizers"] = json!(["example.com/hold"]);
    admin.create(&plain).await?;
    set_drain_request(admin, "one", DRAIN).await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    change_policy(admin, &json!({ "mtu": 9000 })).await?;
    has_spec(admin, "one", "/mtu", &json!(9000)).await?;
    has_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;

    change_policy(admin, &json!({ "deviceType": "vfio-pci" })).await?;
    has_spec(admin, "one", "/vfGroups/0/deviceType", &json!("vfio-pci")).await?;
    scene.operator.kill();
    has_drain_state(admin, "one", DRAINING, UNSCHEDULABLE).await?;
    admin.create(&plain_pod("second", "one")).await?;
    scene.operator.start()?;
    scene.is_deleted(POD, "default/second").await?;
    has_drain_state(admin, "one", DRAINING, UNSCHEDULABLE).await?;
    let_go(admin, "plain").await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    set_drain_request(admin, "one", IDLE).await?;
    wait_for_drain_state(admin, "one", IDLE, SCHEDULABLE).await?;
    scene.was_allowed_everything()
}
