//! Decides about a request that the config daemon no longer needs, because it never withdraws one.

use crate::rules::{
    drain::{
        DRAIN_COMPLETE, DRAIN_REQUIRED,
        protocol::{has_drain_request, is_draining_or_drained},
    },
    model::NodeSummary,
    node::config_daemon::DrainCause,
    rollout::{drain_decision::drain_request::has_any_request, stored::NodeStateSummary},
};

/// The next step of the cancellation of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CancellationStep<'a> {
    Nothing,
    /// Deletes the pod of the config daemon, which has this uid. That pod would repeat a request
    /// for a reboot, and can mistake a new spec for an applied one.
    StopDaemon(&'a str),
    ResetRequest,
    /// Looks for the cause of a drain that has begun.
    CheckCause,
    EndDoubt,
    ForgetCancellation,
}

/// The pod that must stop before the operator resets the request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OldDaemon {
    Running,
    Stopping,
    Gone,
}

/// Returns the uid of the pod whose request is being canceled.
pub(crate) fn canceled_daemon(state: &NodeStateSummary) -> Option<&str> {
    state
        .canceled_daemon()
        .filter(|_| state.drain_progress() != Some(DRAIN_COMPLETE))
}

/// `has_applied` is true if the config daemon has reported success for the present spec.
pub(crate) fn next_cancellation_step<'a>(
    node: &NodeSummary,
    state: &'a NodeStateSummary,
    old_daemon: OldDaemon,
    disables_drain: bool,
    has_applied: bool,
) -> CancellationStep<'a> {
    if let Some(daemon) = canceled_daemon(state) {
        match old_daemon {
            OldDaemon::Stopping => CancellationStep::Nothing,
            // If drains were just turned off, the config daemon can be changing the NICs.
            OldDaemon::Running if !disables_drain => CancellationStep::StopDaemon(daemon),
            OldDaemon::Running | OldDaemon::Gone => CancellationStep::ResetRequest,
        }
    } else if can_lose_cause(node, state) {
        CancellationStep::CheckCause
    } else if has_any_request(node, state) || !has_applied {
        CancellationStep::Nothing
    } else if state.has_doubt() {
        CancellationStep::EndDoubt
    } else if state.has_canceled_request() && !state.details.has_only_unbound_vfs {
        // A later request has another cause, unless a VF has stayed without its driver.
        CancellationStep::ForgetCancellation
    } else {
        CancellationStep::Nothing
    }
}

/// The way in which a drain without a cause ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NeedlessDrain {
    Cancel,
    /// The new config daemon ends the completed drain.
    RestartDaemon,
}

/// Returns how a drain that has begun ends, unless it may still have a cause. `is_stalled` is true
/// if the node has not changed for the progress timeout.
pub(crate) fn find_needless_drain(
    state: &NodeStateSummary,
    cause: DrainCause,
    is_stalled: bool,
) -> Option<NeedlessDrain> {
    let is_drained = state.drain_progress() == Some(DRAIN_COMPLETE);
    match cause {
        DrainCause::Gone if is_drained => Some(NeedlessDrain::RestartDaemon),
        // A restart must not interrupt slow hardware.
        DrainCause::Possible if is_drained && is_stalled => Some(NeedlessDrain::RestartDaemon),
        // If the config daemon has repeated a canceled request, it knows a cause that the node
        // state does not show.
        DrainCause::Gone if !state.has_canceled_generation() => Some(NeedlessDrain::Cancel),
        _ => None,
    }
}

/// Returns true if a node drains or is drained, and its config daemon can answer. The operator
/// cannot see all causes of a reboot, so it cancels only the evictions of pods with VFs.
fn can_lose_cause(node: &NodeSummary, state: &NodeStateSummary) -> bool {
    let request = node.daemon_request();
    let progress = state.drain_progress();
    let is_present = !node.is_down && state.written.keep_until.is_none() && !state.nics.is_empty();
    let can_cancel = request == Some(DRAIN_REQUIRED) && !state.view().external;
    is_present
        && has_drain_request(request)
        && is_draining_or_drained(progress)
        && (can_cancel || progress == Some(DRAIN_COMPLETE))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        api::annotations::{CURRENT_STATE, EXTERNAL_DRAINER, STATE},
        rules::{
            drain::{DRAINING, IDLE, REBOOT_REQUIRED},
            rollout::stored::KEEP_UNTIL,
        },
    };

    #[test]
    fn only_a_config_daemon_that_can_answer_is_asked_again() {
        for (request, current, ready, other, expected) in [
            (DRAIN_REQUIRED, DRAINING, "True", "none", true),
            (REBOOT_REQUIRED, DRAIN_COMPLETE, "True", "none", true),
            (
                DRAIN_REQUIRED,
                DRAIN_COMPLETE,
                "True",
                EXTERNAL_DRAINER,
                true,
            ),
            (DRAIN_REQUIRED, DRAINING, "True", EXTERNAL_DRAINER, false),
            (REBOOT_REQUIRED, DRAINING, "True", "none", false),
            (DRAIN_REQUIRED, IDLE, "True", "none", false),
            (IDLE, DRAIN_COMPLETE, "True", "none", false),
            (DRAIN_REQUIRED, DRAIN_COMPLETE, "Unknown", "none", false),
            (DRAIN_REQUIRED, DRAIN_COMPLETE, "True", KEEP_UNTIL, false),
        ] {
            let node = json!({
                "metadata": {"annotations": {STATE: request}}, "status": {"conditions": [{"type": "Ready", "status": ready}]},
            });
            let state = NodeStateSummary::of(&json!({
                "metadata": {"annotations": {CURRENT_STATE: current, other: "true"}},
                "status": {"interfaces": [{"pciAddress": "a"}]},
            }));
            let found = can_lose_cause(&serde_json::from_value(node).unwrap(), &state.unwrap());
            assert_eq!(found, expected, "{request} {current} {ready} {other}");
        }
    }
}
