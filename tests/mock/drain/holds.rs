//! Holds of nodes that do not work.

use jiff::SignedDuration;

use super::{configured::*, *};
use crate::base::time;
use crate::support::{
    kinds::{CONFIG, POLICY},
    world::condition,
};

/// Waits until a node is `Degraded`, and the conditions and the commands name its hold.
async fn is_degraded_and_held(scene: &Scene, node: &str, hold: &str) -> Result<()> {
    eventually(PATIENCE, "the failure and the hold", async || {
        for (kind, name) in [(NODE_STATE, node), (POLICY, "fast")] {
            let object = scene.admin().must_get(kind, name).await?;
            ensure!(
                condition(&object, "Degraded")?["status"] == "True",
                "{object}"
            );
            let progressing = condition(&object, "Progressing")?;
            ensure!(text(&progressing, "/message").contains(hold), "{object}");
        }
        Ok(())
    })
    .await?;
    prints(scene, &["status"], hold).await?;
    prints(scene, &["explain", &format!("node/{node}")], hold).await?;
    prints(scene, &["rollout", "status", "--timeout=1s"], hold).await
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: make test-all"]
async fn a_window_holds_a_node_without_vfs_only_if_its_drain_does_harm() -> Result<()> {
    let nodes = ["empty", "reboots", "used"];
    let mut scene = configured(&nodes, &[]).await?;
    let admin = &scene.admin().clone();
    scene.operator.stop().await?;
    let after = |hours| (time::now() + SignedDuration::from_hours(hours)).strftime("%H:%M");
    let window = format!("{}-{}", after(3), after(4));
    annotate_config(admin, "rollout-window", &window).await?;
    admin.create(&pod("app", "used")).await?;
    admin.create(&plain_pod("plain", "empty")).await?;
    for (node, request) in nodes.into_iter().zip([DRAIN, REBOOT, DRAIN]) {
        report(admin, node, "InProgress", &json!({})).await?;
        set_drain_request(admin, node, request).await?;
    }
    scene.operator.start()?;
    for node in nodes {
        has_event(admin, node, "Normal", "DrainWaiting", "opens on").await?;
        report(
            admin,
            node,
            "InProgress",
            &json!({ "numVfs": 0, "Vfs": null }),
        )
        .await?;
    }
    wait_for_drain_state(admin, "empty", COMPLETE, UNSCHEDULABLE).await?;
    set_drain_request(admin, "empty", IDLE).await?;
    wait_for_drain_state(admin, "empty", IDLE, SCHEDULABLE).await?;
    for node in ["reboots", "used"] {
        is_degraded_and_held(&scene, node, "maintenance window").await?;
        has_drain_state(admin, node, IDLE, SCHEDULABLE).await?;
    }
    ensure!(!is_deleted(admin, "app").await? && !is_deleted(admin, "plain").await?);
    scene.was_allowed_everything()
}

#[tokio::test(start_paused = true)]
async fn each_output_names_the_pause_that_holds_a_drained_and_failed_node() -> Result<()> {
    let scene = configured(&["one"], &[]).await?;
    let admin = scene.admin();
    set_drain_request(admin, "one", DRAIN).await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    annotate_config(admin, "rollout-paused", "true").await?;
    report(admin, "one", "Failed", &json!({})).await?;
    prints(&scene, &["explain", "node/one"], "has failed").await?;
    change_policy(admin, &json!({ "numVfs": 2 })).await?;
    is_degraded_and_held(&scene, "one", "rollout-paused").await
}

#[tokio::test(start_paused = true)]
async fn no_drain_begins_after_the_deletion_of_the_config() -> Result<()> {
    let scene = configured(&["one"], &[]).await?;
    let admin = scene.admin();
    admin.delete(CONFIG, "default").await?;
    scene.is_deleted(CONFIG, "default").await?;
    set_drain_request(admin, "one", DRAIN).await?;
    has_event(admin, "one", "Normal", "DrainWaiting", "is deleted").await?;
    has_drain_state(admin, "one", IDLE, SCHEDULABLE).await
}
