//! Finds out if the operator still owes a write to a node state.
//!
//! A new leader keeps the conditions for some seconds, and a config daemon has ten seconds to
//! answer a spec. The operator is silent meanwhile, so silence alone does not show that it is done.

use anyhow::{Result, ensure};
use serde_json::Value;

use super::{
    kinds::{NODE_STATE, text},
    user::User,
    world::condition,
};

/// Fails if the phase of a node state has yet to follow its spec or its report.
pub(super) async fn check_final_phases(admin: &User) -> Result<()> {
    for state in admin.list(NODE_STATE).await? {
        ensure!(!awaits_write(&state), "the phase is not final: {state}");
    }
    Ok(())
}

fn awaits_write(state: &Value) -> bool {
    // Nothing delays the first conditions.
    let Ok(phase) = condition(state, "Phase") else {
        return false;
    };
    if phase["observedGeneration"] != state["metadata"]["generation"] {
        return true;
    }
    let has_reason =
        |kind, reason: &str| condition(state, kind).is_ok_and(|it| it["reason"] == reason);
    let has_succeeded = state["status"]["syncStatus"] == "Succeeded";
    match text(&phase, "/reason") {
        "Starting" => has_succeeded,
        "Reading" => !has_reason("Ready", "SpecNotRead"),
        "Configuring" => has_succeeded && has_reason("DrainComplete", "DrainNotNeeded"),
        _ => false,
    }
}
