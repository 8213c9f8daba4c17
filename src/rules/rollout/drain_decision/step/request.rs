//! The guards for a request whose drain has not begun, and the obstacles of such a request.

use std::time::Duration;

use super::{
    decision::{DrainAction, Guarded},
    facts::{DrainFacts, Inquiry},
    refusal::refuse_for,
};
use crate::{
    api::event_reason::Reason,
    rules::{
        drain::{
            CordonExemption, DrainRequest, DrainStep, foreign_cordon::describe_reboot_wait,
            pause::PoolPause, protocol::is_draining_or_drained,
        },
        model::drain_timeout::TimeoutAction,
        rollout::{
            drain_decision::drain_request::{
                PendingRequest, RequestDecision, RequestObstacles, RequestWait,
                cause::describe_start, decide_request,
            },
            terms::{NodeWait, WaitReason},
        },
    },
};

/// The interval at which the controller checks if a request is still for an earlier spec.
const OUTDATED_CHECK: Duration = Duration::from_secs(2);
/// The interval at which the controller checks if the node is compared with the policies.
const COMPARISON_CHECK: Duration = Duration::from_millis(250);
/// The interval at which the controller lists the pods of a held node that has lost its VFs.
const HELD_POD_CHECK: Duration = Duration::from_secs(30);
/// The interval at which the controller lists the pods of a node that somebody else may be
/// draining.
const CORDONED_POD_CHECK: Duration = Duration::from_secs(15);
const POOL_UPDATE: &str = "the node is cordoned while its MachineConfigPool is being updated, so \
    its reboot waits for the end of that update";

pub(super) fn has_request(facts: &DrainFacts<'_>) -> bool {
    match facts.protocol_step() {
        DrainStep::Begin(_) => true,
        // If a reset has reached only the Node, the node state still has the request.
        DrainStep::Idle | DrainStep::Unknown(_) | DrainStep::End { .. } => {
            !is_draining_or_drained(facts.request.state.drain_progress())
                && facts.request.is_doubtful()
        }
        _ => false,
    }
}

/// Begins the drain of a node, lets its request wait, or cancels it.
pub(super) fn answer(facts: &DrainFacts<'_>) -> Guarded {
    if !has_request(facts) {
        return Ok(None);
    }
    let (mut request, answers) = (facts.request, &facts.answers);
    if !request.is_doubtful() {
        if let Some(delay) = answers.new_leader.ok_or(Inquiry::NewLeader)? {
            return Ok(Some(DrainAction::Nothing.again(delay)));
        }
    } else if request.kind() == DrainRequest::Reboot {
        let Some((reported, spec)) = answers.evidence.as_ref().ok_or(Inquiry::Evidence)? else {
            return Ok(Some(DrainAction::Nothing.into()));
        };
        request.evidence = Some((reported, spec));
    }
    let (obstacles, again) = find_obstacles(facts, request.kind())?;
    let comparison = facts.comparison()?;
    // A node does not wait after an administrator has chosen another action.
    let given_up = facts
        .time_limit(request.state.drain_given_up())?
        .filter(|(limit, left)| limit.timeout.action == TimeoutAction::GiveUp && !left.is_zero());
    let obstacles = RequestObstacles {
        given_up: given_up.map(|(limit, _)| limit.clone()),
        // One drain must serve the change that a window has held until the hand-over.
        is_comparing: comparison.is_running || facts.is_handed_over() && comparison.awaits_spec(),
        has_unread_spec: comparison.has_unread_spec,
        looping_node: comparison.looping_node.clone(),
        ..obstacles
    };
    Ok(Some(
        match decide(facts, &request, obstacles, Inquiry::Claim)? {
            RequestDecision::Begin => match answers.is_confirmed.ok_or(Inquiry::Lists)? {
                Some(true) => {
                    DrainAction::Begin.step(Reason::DrainStarted, describe_start(&request))
                }
                _ => DrainAction::Nothing.again(again),
            },
            RequestDecision::Cancel => DrainAction::Cancel.into(),
            RequestDecision::Wait(RequestWait::Confirming) => {
                DrainAction::EndDoubt.again(Duration::ZERO)
            }
            RequestDecision::Wait(wait) => {
                if let Some(refusal) = refuse_for(facts, &wait) {
                    return Ok(Some(refusal));
                }
                let again = match wait {
                    RequestWait::Canceling | RequestWait::Confirming | RequestWait::Incomplete => {
                        None
                    }
                    RequestWait::GivenUp(_) => given_up.map(|(_, left)| *left),
                    RequestWait::Comparison => Some(COMPARISON_CHECK),
                    RequestWait::NewSpec => Some(OUTDATED_CHECK),
                    RequestWait::Held(_) | RequestWait::Pool(_) => again,
                };
                DrainAction::Wait(wait).again(again)
            }
        },
    ))
}

/// Decides about a request. `share` asks the budget, once nothing else delays the drain.
pub(super) fn decide(
    facts: &DrainFacts<'_>,
    request: &PendingRequest<'_>,
    obstacles: RequestObstacles,
    share: fn(CordonExemption) -> Inquiry,
) -> Result<RequestDecision, Inquiry> {
    let mut is_unknown = false;
    let decision = decide_request(request, obstacles, || {
        is_unknown = facts.answers.share.is_none();
        facts.answers.share.clone().unwrap_or(Ok(()))
    });
    if is_unknown {
        return Err(share(find_exemption(facts, request.kind())?));
    }
    Ok(decision)
}

/// Returns if the cordons of others count against a request. They do not if the program behind them
/// can be waiting for the VFs of this node.
fn find_exemption(facts: &DrainFacts<'_>, kind: DrainRequest) -> Result<CordonExemption, Inquiry> {
    let (node, state) = facts.objects();
    let is_partial = facts.is_partial(kind);
    let evicts_nothing = || {
        let pods = facts.pods()?;
        Ok(!pods.can_evict && (is_partial || !pods.can_evict_any))
    };
    let has_cordons = || facts.answers.has_cordons.ok_or(Inquiry::Cordons);
    let awaits_first_vfs =
        state.written.resources.iter().next().is_some() && !state.is_offered_by(node);
    let is_exempt = facts.request.has_lost_vfs
        || awaits_first_vfs && (facts.is_young || has_cordons()? && evicts_nothing()?)
        || is_partial
            && node.foreign_cordon().is_some()
            && facts.pool_update()?.is_none()
            && evicts_nothing()?;
    Ok(match (is_exempt, is_partial) {
        (false, _) => CordonExemption::None,
        (true, true) => CordonExemption::Drain,
        (true, false) => CordonExemption::Reboot,
    })
}

/// Returns the hold and the effect of a foreign cordon, and the delay after which one of them can
/// change without a change of an object.
pub(super) fn find_obstacles(
    facts: &DrainFacts<'_>,
    kind: DrainRequest,
) -> Result<(RequestObstacles, Option<Duration>), Inquiry> {
    let (node, _) = facts.objects();
    let (hold, mut again) = facts.answers.hold.clone().ok_or(Inquiry::Hold)?;
    let mut check_after = |delay: Duration| again = Some(again.map_or(delay, |it| it.min(delay)));
    let mut obstacles = RequestObstacles {
        hold: hold.filter(|it| !(it.is_window() && facts.is_handed_over())),
        ..RequestObstacles::default()
    };
    let is_partial = facts.is_partial(kind);
    // A window does not hold a repair that harms no pod.
    if obstacles.hold.as_ref().is_some_and(NodeWait::is_window)
        && is_partial
        && !node.is_down
        && facts.request.has_lost_vfs
    {
        if facts.pods()?.can_evict {
            check_after(HELD_POD_CHECK);
        } else {
            obstacles.hold = None;
        }
    }
    if obstacles.hold.is_some() || node.foreign_cordon().is_none() {
        return Ok((obstacles, again));
    }
    let update = facts.pool_update()?;
    if is_partial {
        obstacles.needs_no_place = update.is_none() && facts.pods()?.users.is_empty();
        if !obstacles.needs_no_place {
            check_after(CORDONED_POD_CHECK);
        }
    } else if facts.forbids_reboot {
        obstacles.cordon = Some(match update {
            None => NodeWait::new(
                WaitReason::ForeignCordon,
                describe_reboot_wait(facts.name, facts.name),
            ),
            Some(PoolPause::Blocked(note)) => NodeWait::new(WaitReason::DrainBlocked, note.clone()),
            Some(_) => NodeWait::new(WaitReason::MachinePoolUpdate, POOL_UPDATE),
        });
    }
    Ok((obstacles, again))
}
