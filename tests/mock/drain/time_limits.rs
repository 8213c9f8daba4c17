//! The time limit that a pool sets for its drains, and what happens then.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::json;

use super::*;
use crate::steps::drain::{pods::*, time_limits::*};
use crate::support::kinds::{EVENT, POOL};

#[tokio::test(start_paused = true)]
async fn an_event_names_an_invalid_time_limit() -> Result<()> {
    let scene = scene().await?;
    let admin = scene.admin();
    pool(admin, "30", Some("force")).await?;
    for (key, allowed) in [
        (TIMEOUT, "\"30\": must be a duration such as 90s"),
        (ACTION, "\"force\": must be report, delete-pods or give-up"),
    ] {
        eventually(PATIENCE, "the Event", async || {
            let events = admin.list(EVENT).await?;
            let found = events.iter().any(|event| {
                let message = text(event, "/message");
                event["involvedObject"]["name"] == "all"
                    && event["reason"] == "InvalidDrainTimeout"
                    && message.contains(key)
                    && message.contains(allowed)
            });
            ensure!(found, "{events:?}");
            Ok(())
        })
        .await?;
    }
    // An invalid time limit counts as missing.
    join(admin, "one", &json!({})).await?;
    guarded_pod(admin, "one").await?;
    set_drain_request(admin, "one", DRAIN).await?;
    wait_for_drain_state(admin, "one", DRAINING, UNSCHEDULABLE).await?;
    throughout(Duration::from_secs(2), "the drain", async || {
        has_drain_state(admin, "one", DRAINING, UNSCHEDULABLE).await
    })
    .await?;
    scene.was_allowed_everything()
}

#[tokio::test(start_paused = true)]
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
