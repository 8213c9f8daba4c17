//! The time limit that a pool sets for its drains, and what happens then.

use anyhow::{Result, ensure};
use serde_json::json;

use super::*;
use crate::steps::drain::{pods::*, time_limits::*};
use crate::support::kinds::{CONFIG, POOL};
use crate::support::world;

#[tokio::test]
async fn a_late_drain_is_reported_and_can_delete_protected_pods() -> Result<()> {
    let mut scene = scene().await?;
    let admin = &scene.admin().clone();
    let config = world::custom(CONFIG, "default", &json!({}));
    admin.create(&config).await?;
    join(admin, "one", &json!({})).await?;
    join(admin, "other", &json!({})).await?;
    guarded_pod(admin, "one").await?;
    pool(admin, "2s", None).await?;
    set_drain_request(admin, "one", DRAIN).await?;
    let note = "and has exceeded 2s, the time limit of pool all: the operator continues; pod default/guarded is not evicted";
    has_event(admin, "one", "Warning", "DrainBlocked", note).await?;
    eventually(PATIENCE, "the condition", async || {
        let config = admin.must_get(CONFIG, "default").await?;
        let condition = world::condition(&config, "Draining")?;
        ensure!(
            condition["reason"] == "DrainBlocked" && text(&condition, "/message").contains(note),
            "{condition}"
        );
        Ok(())
    })
    .await?;
    has_drain_state(admin, "one", DRAINING, UNSCHEDULABLE).await?;

    // Another replica continues to count.
    let started = admin.must_get(NODE_STATE, "one").await?;
    let started = annotation(&started, STARTED).to_owned();
    scene.operator.stop().await?;
    let other = annotations("2s", Some("delete-pods"));
    admin.merge(POOL, "all", &other).await?;
    scene.operator.start()?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    ensure!(is_deleted(admin, "guarded").await?, "the pod still exists");
    let state = admin.must_get(NODE_STATE, "one").await?;
    ensure!(annotation(&state, STARTED) == started, "{state}");
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_new_request_does_not_wait_for_a_drain_that_was_given_up() -> Result<()> {
    const GIVEN_UP: &str = "sriovnetwork.openshift.io/drain-given-up";
    let scene = scene().await?;
    let admin = scene.admin();
    join(admin, "one", &json!({})).await?;
    guarded_pod(admin, "one").await?;
    pool(admin, "4s", Some("give-up")).await?;
    set_drain_request(admin, "one", DRAIN).await?;
    has_event(admin, "one", "Warning", "DrainGivenUp", "guarded").await?;
    let waits = "the operator gave up the drain of the node at";
    has_event(admin, "one", "Warning", "DrainBlocked", waits).await?;
    admin
        .merge(POOL, "all", &annotations("1h", Some("give-up")))
        .await?;
    set_drain_request(admin, "one", IDLE).await?;
    eventually(PATIENCE, "the end of the wait", async || {
        let state = admin.must_get(NODE_STATE, "one").await?;
        ensure!(annotation(&state, GIVEN_UP).is_empty(), "{state}");
        Ok(())
    })
    .await?;
    set_drain_request(admin, "one", DRAIN).await?;
    wait_for_drain_state(admin, "one", DRAINING, UNSCHEDULABLE).await?;
    scene.was_allowed_everything()
}
