//! Drains whose cause disappears.

use super::{configured::*, pods::*, *};

#[tokio::test(start_paused = true)]
async fn a_node_that_has_lost_its_vfs_does_not_wait_for_a_blocked_drain() -> Result<()> {
    let nodes = ["blocked", "rebooted"];
    let scene = configured(&nodes, &[]).await?;
    let admin = scene.admin();
    admin
        .create(&component_pod("old", "rebooted", DAEMON))
        .await?;
    admin.create(&unkillable_pod("slow", "blocked")).await?;
    for node in nodes {
        apply_spec(admin, node).await?;
    }
    change_policy(admin, &json!({ "numVfs": 8 })).await?;
    for node in nodes {
        has_spec(admin, node, "/numVfs", &json!(8)).await?;
        report(admin, node, "InProgress", &json!({})).await?;
        set_drain_request(admin, node, DRAIN).await?;
        wait_for_drain_state(admin, "blocked", DRAINING, UNSCHEDULABLE).await?;
    }
    has_event(admin, "rebooted", "Normal", "DrainWaiting", "drain limit").await?;
    ensure!(has_daemon(admin, "old").await?);

    let without_vfs = json!({ "numVfs": 0, "Vfs": null });
    report(admin, "rebooted", "InProgress", &without_vfs).await?;
    has_event(admin, "rebooted", "Normal", "DrainCanceled", "").await?;
    ensure!(!has_daemon(admin, "old").await?);
    ensure!(annotation(&admin.must_get(NODE_STATE, "rebooted").await?, DESIRED) == IDLE);

    // The new config daemon knows another cause, so only a person can help.
    admin
        .create(&component_pod("new", "rebooted", DAEMON))
        .await?;
    set_drain_request(admin, "rebooted", DRAIN).await?;
    prints(
        &scene,
        &["status", "-o", "json"],
        "raise spec.maxUnavailable",
    )
    .await?;
    throughout(A_WHILE, "the request to wait", async || {
        ensure!(has_daemon(admin, "new").await?);
        has_drain_state(admin, "rebooted", IDLE, SCHEDULABLE).await
    })
    .await?;
    scene.was_allowed_everything()
}
