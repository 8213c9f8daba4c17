//! The time limit that a pool sets for its drains, and what happens then.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::json;

use super::*;
use crate::steps::drain::{pods::*, time_limits::*};
use crate::support::kinds::EVENT;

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
