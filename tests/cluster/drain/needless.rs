//! Drains whose cause disappears.

use super::{configured::*, pods::*, *};

const SHORT_WAIT: &str = "--node-progress-timeout=1s";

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
