//! Drains whose cause disappears.

use super::{configured::*, moves::prints, *};

const DAEMON: &str = "sriov-network-config-daemon";
const SHORT_WAIT: &str = "--node-progress-timeout=1s";

async fn has_daemon(admin: &User, name: &str) -> Result<bool> {
    Ok(admin
        .get(POD, &format!("{NAMESPACE}/{name}"))
        .await?
        .is_some())
}

#[tokio::test]
async fn a_blocked_drain_is_canceled_once_after_a_revert() -> Result<()> {
    let scene = configured(&["one"], &[SHORT_WAIT]).await?;
    let admin = scene.admin();
    admin.create(&component_pod("old", "one", DAEMON)).await?;
    admin.create(&unkillable_pod("slow", "one")).await?;
    apply_spec(admin, "one").await?;
    change_policy(admin, &json!({ "numVfs": 8 })).await?;
    has_spec(admin, "one", "/numVfs", &json!(8)).await?;
    let drains = async || {
        report(admin, "one", "InProgress", &json!({})).await?;
        set_drain_request(admin, "one", DRAIN).await?;
        wait_for_drain_state(admin, "one", DRAINING, UNSCHEDULABLE).await?;
        throughout(A_WHILE, "the drain to last", async || {
            has_drain_state(admin, "one", DRAINING, UNSCHEDULABLE).await
        })
        .await
    };
    drains().await?;

    change_policy(admin, &json!({ "numVfs": 4 })).await?;
    has_event(
        admin,
        "one",
        "Normal",
        "ConfigDaemonRestarted",
        "its pod old",
    )
    .await?;
    ensure!(!has_daemon(admin, "old").await?);
    // The DaemonSet replaces the pod. If the cancellation has met another write, its retry needs a
    // config daemon.
    admin.create(&component_pod("new", "one", DAEMON)).await?;
    wait_for_drain_state(admin, "one", IDLE, SCHEDULABLE).await?;
    has_event(
        admin,
        "one",
        "Normal",
        "DrainCanceled",
        "settings of the spec",
    )
    .await?;
    ensure!(annotation(&admin.must_get(NODE_STATE, "one").await?, DESIRED) == IDLE);

    // The config daemon knows another cause.
    drains().await?;
    scene.was_allowed_everything()
}

#[tokio::test]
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
