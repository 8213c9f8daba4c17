//! The guards for the beginning and the end of the protocol, and for a node without a next step.

use super::{
    decision::{DrainAction, DrainDecision, Guarded},
    facts::DrainFacts,
};
use crate::{
    api::{annotations::STATE, event_reason::Reason},
    base::text::quote,
    rules::drain::{CordonAction, DRAIN_COMPLETE, DrainStep, protocol::has_drain_request},
};

/// Records the pool that a draining node has left, so that the next leader counts it there too.
pub(super) fn left_pool(facts: &DrainFacts<'_>) -> Guarded {
    let (_, state) = facts.objects();
    let is_unrecorded = state.view().started_by_operator && state.drain_left_pool().is_none();
    let pool = facts.left_pool.clone().filter(|_| is_unrecorded);
    Ok(pool.map(|pool| DrainAction::RecordLeftPool(pool).into()))
}

pub(super) fn uninitialized(facts: &DrainFacts<'_>) -> Guarded {
    let DrainStep::Initialize {
        wanted,
        current,
        desired,
    } = facts.protocol_step()
    else {
        return Ok(None);
    };
    // After an uninstallation, nobody would remove the annotation of the Node.
    if facts.has_deleted_owner {
        return Ok(Some(
            DrainAction::Rest {
                forgets_given_up: false,
            }
            .into(),
        ));
    }
    // A new Node has no request. Its config daemon would wait without end for the one in the node
    // state of the old Node.
    let has_old_request = wanted && facts.request.state.drain_request(None).is_some();
    let desired = desired || has_old_request;
    let action = DrainAction::Initialize {
        confirms_node: has_old_request,
        state: (current || desired).then_some((current, desired)),
        node: wanted,
    };
    Ok(Some(action.into()))
}

pub(super) fn finished(facts: &DrainFacts<'_>) -> Guarded {
    let (_, state) = facts.objects();
    let DrainStep::End { cordon, report } = facts.protocol_step() else {
        return Ok(None);
    };
    // Take `DrainComplete` back first. If the leader stopped right after the uncordon, the config
    // daemon would apply the newer spec beside new pods.
    if state.has_doubt() && state.drain_progress() == Some(DRAIN_COMPLETE) {
        return Ok(Some(DrainAction::Revoke.into()));
    }
    let end = DrainAction::End { cordon, report };
    Ok(Some(if report {
        end.step(Reason::DrainEnded, "the drain of the node has ended")
    } else {
        end.into()
    }))
}

/// Handles a node to which no guard applies.
pub(super) fn rest(facts: &DrainFacts<'_>) -> DrainDecision {
    let (node, state) = facts.objects();
    let rest = DrainAction::Rest {
        forgets_given_up: state.drain_given_up().is_some()
            && !has_drain_request(node.drain_request()),
    };
    match facts.protocol_step() {
        DrainStep::Forget => DrainAction::End {
            cordon: CordonAction::Forget,
            report: false,
        }
        .into(),
        DrainStep::Unknown(request) => {
            let note = format!(
                "the annotation {STATE} of the Node is {}, but must be Idle, Drain_Required or Reboot_Required",
                quote(request)
            );
            rest.because(Reason::DrainBlocked, note)
        }
        _ if state.is_daemon_away() && !state.view().is_stale => {
            let note = "the node stays drained until its config daemon is back, but \
                spec.configDaemonNodeSelector of the SriovOperatorConfig does not select the node \
                now; to end the drain, delete the SriovNetworkNodeState";
            rest.because(Reason::DrainWaiting, note)
        }
        _ => rest.into(),
    }
}
