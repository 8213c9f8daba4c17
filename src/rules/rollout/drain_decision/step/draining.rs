//! The guards for a drain that has begun: it pauses the MachineConfigPool, cordons the node, and
//! evicts its pods until none is left.

use std::time::Duration;

use super::{
    decision::{DrainAction, DrainNote, Guarded},
    facts::{DrainFacts, EvictionProgress, Inquiry},
    request::{decide, find_obstacles},
};
use crate::{
    api::event_reason::Reason,
    rules::{
        drain::{
            DrainRequest, DrainStep, pause::PoolPause, protocol::end_of_own_cordon,
            reboot_stop::StopStep,
        },
        model::drain_timeout::TimeoutAction,
        rollout::{
            drain_decision::drain_request::{RequestDecision, is_before_cordon},
            terms::NodePhase,
        },
    },
};

/// The delay after which the controller tries to list the pods again.
const LIST_CHECK: Duration = Duration::from_secs(5);

fn running(facts: &DrainFacts<'_>) -> Option<DrainRequest> {
    match facts.protocol_step() {
        DrainStep::Drain(request) => Some(request),
        _ => None,
    }
}

/// Returns true for the reboot of the only node, whose pods could run nowhere else.
fn is_alone(facts: &DrainFacts<'_>) -> bool {
    running(facts) == Some(DrainRequest::Reboot) && facts.is_only_node
}

/// Removes the start time of a drain that evicts no pod for now. Otherwise, its time limit could
/// expire, and delete pods before the first eviction.
fn suspend(facts: &DrainFacts<'_>, forgets_cordon: bool) -> DrainAction {
    DrainAction::Suspend {
        forgets_cordon,
        stops_clock: facts.request.state.drain_started().is_some(),
    }
}

pub(super) fn foreign_cordon(facts: &DrainFacts<'_>) -> Guarded {
    let is_forbidden = running(facts).is_some_and(|request| {
        request == DrainRequest::Reboot && facts.forbids_reboot || facts.is_parked_and_off()
    });
    Ok(is_forbidden.then(|| DrainAction::Withdraw.into()))
}

/// Leaves a node uncordoned if somebody has uncordoned it after its drain, and a pause holds it.
pub(super) fn paused_after_uncordon(facts: &DrainFacts<'_>) -> Guarded {
    let (node, state) = facts.objects();
    if running(facts).is_none() || !state.is_reopened() || node.is_cordoned() {
        return Ok(None);
    }
    let (hold, _) = facts.answers.hold.as_ref().ok_or(Inquiry::Hold)?;
    let pause = hold.clone().filter(|hold| hold.reason.is_pause());
    Ok(pause
        .map(|pause| suspend(facts, node.is_cordoned_by_operator()).with(DrainNote::Wait(pause))))
}

/// Keeps a node whose reboots the operator has stopped, until somebody has acted.
pub(super) fn stopped_reboots(facts: &DrainFacts<'_>) -> Guarded {
    let (node, state) = facts.objects();
    let Some(stop) = running(facts).and(state.reboot_stop()) else {
        return Ok(None);
    };
    if !is_alone(facts) && !node.is_cordoned() {
        return Ok(Some(DrainAction::Cordon.into()));
    }
    let is_looping = facts.phase.is_none_or(|it| it == NodePhase::RebootLoop);
    Ok(
        match stop.next_step(node, is_looping, facts.request.settings) {
            StopStep::Wait => Some(suspend(facts, false).into()),
            StopStep::Record(stop) => Some(DrainAction::Reopen(Some(stop)).into()),
            StopStep::Grant => None,
        },
    )
}

/// Withdraws a drain that could no longer begin, unless it has cordoned its node. The next
/// reconcile names the reason, or cancels the request.
pub(super) fn new_obstacle(facts: &DrainFacts<'_>) -> Guarded {
    let (node, state) = facts.objects();
    let Some(request) = running(facts).filter(|_| is_before_cordon(node, state)) else {
        return Ok(None);
    };
    let (mut obstacles, _) = find_obstacles(facts, request)?;
    // The reboot of this drain has its own guard.
    obstacles.cordon = None;
    let decision = decide(facts, &facts.request, obstacles, Inquiry::Share)?;
    Ok((decision != RequestDecision::Begin).then(|| DrainAction::Withdraw.into()))
}

/// Waits until the MachineConfigPool is paused, and until lists confirm that no hold has arrived
/// meanwhile. The time limit does not count these waits.
pub(super) fn machine_pool(facts: &DrainFacts<'_>) -> Guarded {
    let (node, state) = facts.objects();
    let Some(request) = running(facts) else {
        return Ok(None);
    };
    let pause = facts.answers.pause.as_ref().ok_or(Inquiry::Pause)?;
    let can_evict = *pause == PoolPause::Paused;
    let mut again = None;
    if is_before_cordon(node, state) {
        again = find_obstacles(facts, request)?.1;
        if can_evict {
            match facts.answers.is_confirmed.ok_or(Inquiry::Lists)? {
                Some(true) => {}
                Some(false) => return Ok(Some(DrainAction::Nothing.again(again))),
                None => return Ok(Some(suspend(facts, false).into())),
            }
        }
    }
    if state.view().started_by_operator && can_evict != state.drain_started().is_some() {
        return Ok(Some(DrainAction::SetClock(can_evict).again(Duration::ZERO)));
    }
    let wait = |reason, note: &str| DrainAction::Nothing.because(reason, note).again(again);
    Ok(match pause {
        PoolPause::Paused => None,
        PoolPause::Updating(note) => Some(wait(Reason::DrainWaiting, note)),
        PoolPause::Blocked(note) => Some(wait(Reason::DrainBlocked, note)),
        PoolPause::Unknown(reason) => {
            let note = format!("failed to find the MachineConfigPool of the node: {reason}");
            Some(DrainAction::Retry.because(Reason::DrainBlocked, note))
        }
    })
}

/// Completes the drain when no pod is left, or gives it up after the time limit of the pool.
pub(super) fn evictions(facts: &DrainFacts<'_>) -> Guarded {
    let (node, state) = facts.objects();
    let Some(request) = running(facts) else {
        return Ok(None);
    };
    let complete = |note| DrainAction::Complete.step(Reason::DrainCompleted, note);
    if is_alone(facts) {
        return Ok(Some(complete(
            "the operator evicts no pods, because the cluster has no other node",
        )));
    }
    let limit = facts.time_limit(state.drain_started())?;
    let exceeded = limit
        .filter(|(_, left)| left.is_zero())
        .map(|(limit, _)| limit);
    let overdue = exceeded.map(|limit| limit.timeout.action);
    let progress = facts.answers.evictions.as_ref();
    Ok(Some(
        match progress.ok_or(Inquiry::Evictions(request, overdue))? {
            EvictionProgress::Listing => DrainAction::Nothing.again(LIST_CHECK),
            EvictionProgress::Done => complete("the node is drained"),
            EvictionProgress::Waiting { reason, again } => {
                let reason = exceeded
                    .map(|limit| limit.exceeded_message(reason.as_deref()))
                    .or_else(|| reason.clone());
                let note = match reason {
                    Some(note) if overdue == Some(TimeoutAction::GiveUp) => {
                        let action = DrainAction::GiveUp(end_of_own_cordon(node.view()));
                        return Ok(Some(action.step(Reason::DrainGivenUp, note)));
                    }
                    Some(note) => DrainNote::Cause(Reason::DrainBlocked, note),
                    None => DrainNote::Unblocked,
                };
                let left = limit.map(|(_, left)| *left).filter(|left| !left.is_zero());
                DrainAction::Nothing.with(note).again(*again).again(left)
            }
        },
    ))
}
