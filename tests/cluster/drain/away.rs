//! A config daemon that leaves its node for some minutes.

use super::{configured::*, *};
use crate::support::config_daemons::set_ready;

#[tokio::test]
async fn a_drain_lasts_while_the_config_daemon_is_away_and_ends_when_it_is_gone() -> Result<()> {
    let scene = configured(&["one", "two"], &[]).await?;
    let admin = scene.admin();
    set_drain_request(admin, "one", REBOOT).await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    set_drain_request(admin, "two", DRAIN).await?;
    set_ready(admin, "one", false).await?;
    set_driver(admin, "one", "loading").await?;
    has_event(
        admin,
        "one",
        "Normal",
        "DrainWaiting",
        "until its config daemon is back",
    )
    .await?;
    set_ready(admin, "one", true).await?;
    throughout(A_WHILE, "the drain to last", async || {
        has_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
        has_drain_state(admin, "two", IDLE, SCHEDULABLE).await
    })
    .await?;

    set_driver(admin, "one", "ready").await?;
    has_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    set_drain_request(admin, "one", IDLE).await?;
    wait_for_drain_state(admin, "two", COMPLETE, UNSCHEDULABLE).await?;

    set_driver(admin, "two", "removed").await?;
    let expired =
        json!({ "sriovnetwork.openshift.io/config-daemon-away-until": "2020-01-01T00:00:00Z" });
    admin
        .merge(
            NODE_STATE,
            "two",
            &json!({ "metadata": { "annotations": expired } }),
        )
        .await?;
    wait_for_drain_state(admin, "two", IDLE, SCHEDULABLE).await?;
    scene.was_allowed_everything()
}
