//! The guard that takes a drained node through the steps of its move between the device plugin and
//! the DRA driver.

use std::time::Duration;

use super::{
    decision::{DrainAction, DrainDecision, DrainNote, Guarded},
    facts::{DrainFacts, Inquiry, VfPods},
};
use crate::{
    api::{DEVICE_PLUGIN_LABEL, event_reason::Reason},
    rules::{
        drain::{DRAIN_COMPLETE, DrainStep, IDLE},
        model::{NodeSummary, allocation::MoveStep},
        rollout::{
            change::moves::{MoveFacts, MoveWait, allocation_patch, next_step},
            stored::NodeStateSummary,
            terms::DaemonReport,
        },
    },
};

/// The delay between two lists of the pods of a node.
const DELAY: Duration = Duration::from_secs(3);
/// The delay between two lists if the move waits for a user.
const BLOCKED_DELAY: Duration = Duration::from_secs(10);

/// Returns true if the move of a node can go on, because the node is drained and its config daemon
/// does not use the drain.
fn can_move(node: &NodeSummary, state: &NodeStateSummary) -> bool {
    node.allocation().step.is_some()
        && node.daemon_request() == Some(IDLE)
        && state.drain_progress() == Some(DRAIN_COMPLETE)
        && state.written.keep_until.is_none()
}

/// Returns true if the config daemon uses the drain of a move.
fn is_daemon_working(state: &NodeStateSummary, is_late: bool) -> bool {
    match state.report {
        DaemonReport::InProgress(_) | DaemonReport::Failed(_) => true,
        // A spec can need a reboot although the NICs have its settings.
        DaemonReport::Applied => !is_late && state.drain_request(None).is_some(),
        // An idle config daemon does not correct each detail of its report.
        _ => !is_late || state.lacks_vfs(),
    }
}

pub(super) fn next_move(facts: &DrainFacts<'_>) -> Guarded {
    let (node, state) = facts.objects();
    if facts.protocol_step() != DrainStep::Idle || !can_move(node, state) {
        return Ok(None);
    }
    let allocation = node.allocation();
    let no_pods = VfPods::default();
    let pods = match allocation.step {
        Some(MoveStep::Start) => &no_pods,
        _ => facts.pods()?,
    };
    let history = facts.answers.moving.ok_or(Inquiry::Move)?;
    // Pods can have come since the drain. Those that come back again and again must not be evicted
    // without end.
    if allocation.step == Some(MoveStep::Drain)
        && pods.can_evict
        && (history.last_step != Some(allocation) || !node.is_cordoned())
    {
        return Ok(Some(DrainAction::Repeat.into()));
    }
    let existing = state.vfs.iter().filter(|(_, count)| *count > 0);
    let offered =
        existing.filter_map(|(resource, _)| node.offered(Some(facts.resource_prefix), resource));
    let moving = MoveFacts {
        label: node.labels.get(DEVICE_PLUGIN_LABEL),
        has_users: !pods.users.is_empty(),
        has_program: pods.program.is_some(),
        offers_any: offered.clone().any(|count| count > 0),
        offers_all: offered.clone().all(|count| count > 0),
        is_daemon_working: is_daemon_working(state, history.is_late),
        is_late: history.is_late,
    };
    Ok(Some(match next_step(allocation, moving) {
        Ok(next) => {
            let action = DrainAction::Move {
                annotations: allocation_patch(allocation, next),
                // The end of the drain would let the next node fail in the same way.
                keeps_drain: next.step.is_none() && moving.is_daemon_working,
            };
            let note = next
                .move_text()
                .unwrap_or_else(|| format!("the node uses {}", next.mode));
            action.step(Reason::NodeMoving, note)
        }
        // Clear an earlier obstacle, because the write that ended it can have lost its answer.
        Err(wait) if wait != MoveWait::Users && !history.is_late => {
            DrainAction::Nothing.with(DrainNote::Unblocked).again(DELAY)
        }
        Err(wait) => blocked(facts, wait, pods),
    }))
}

fn blocked(facts: &DrainFacts<'_>, wait: MoveWait, pods: &VfPods) -> DrainDecision {
    let allocation = facts.request.node.allocation();
    let (name, mode, target) = (facts.name, allocation.mode, allocation.target());
    let cause = match wait {
        MoveWait::Users => format!(
            "these pods have VFs, and the drain does not remove them: {}",
            pods.users.join(", ")
        ),
        MoveWait::OldProgram => format!(
            "the pod {} of {mode} does not stop",
            pods.program.as_deref().unwrap_or_default()
        ),
        MoveWait::OldOffer => format!("{mode} has stopped, but the node still offers its VFs"),
        MoveWait::NewOffer => {
            format!("{mode} does not offer the VFs; see: kubectl sriov explain node/{name}")
        }
    };
    let note = format!("the move to {target} waits, because {cause}");
    DrainAction::Nothing
        .because(Reason::DrainBlocked, note)
        .again(BLOCKED_DELAY)
}
