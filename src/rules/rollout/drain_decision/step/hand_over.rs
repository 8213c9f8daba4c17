//! The guards for a cordon that somebody has handed over with `cordoned-by`. The operator applies
//! the pending change and lifts the cordon, or gives the cordon back.

use std::time::Duration;

use super::{
    decision::{DrainAction, Guarded},
    facts::DrainFacts,
    refusal::{give_back, refuse},
    request::{answer, has_request},
};
use crate::rules::{drain::DrainStep, rollout::terms::NodePhase};

/// The interval at which the controller checks if the node has applied its spec.
const RESULT_CHECK: Duration = Duration::from_secs(1);
const POOL_UPDATE: &str = "the MachineConfigPool of the node is being updated";

/// Keeps the cordon until the node has applied its pending change, or asks for a drain.
pub(super) fn before_request(facts: &DrainFacts<'_>) -> Guarded {
    if !facts.is_handed_over() || !matches!(facts.protocol_step(), DrainStep::End { .. }) {
        return Ok(None);
    }
    if has_request(facts) {
        return answer(facts);
    }
    let comparison = facts.comparison()?;
    let hold = comparison.hold.as_ref().filter(|it| !it.is_window());
    let stop = facts.phase.filter(|it| {
        // The pending change can be the repair of a failure.
        it.is_failure() && facts.is_spec_judged && !comparison.awaits_spec()
            || matches!(
                it,
                NodePhase::Down | NodePhase::Interrupted | NodePhase::Away
            )
    });
    let obstacle = (facts.pool_update()?.map(|_| POOL_UPDATE))
        .or(hold.map(|it| &*it.text))
        .or(stop.map(NodePhase::text));
    if let Some(obstacle) = obstacle {
        return Ok(give_back(facts, obstacle));
    }
    let has_applied = facts.is_spec_judged && facts.phase == Some(NodePhase::Ready);
    let is_done = has_applied && !comparison.has_change;
    Ok((!is_done).then(|| DrainAction::Nothing.again(RESULT_CHECK)))
}

/// Removes `cordoned-by` from a node that waits for its drain, unless it hands a cordon over.
pub(super) fn with_request(facts: &DrainFacts<'_>) -> Guarded {
    let (node, _) = facts.objects();
    // A drain that waits for its MachineConfigPool can have the cordon of that pool's update.
    let has_other_cordon =
        facts.was_cordon_foreign && matches!(facts.protocol_step(), DrainStep::Drain(_));
    if !node.is_cordoned_by_operator() || !(has_request(facts) || has_other_cordon) {
        return Ok(None);
    }
    // Without a cordon, the annotation would make the next foreign one look like ours.
    if !node.is_cordoned() {
        return Ok(Some(DrainAction::ForgetCordon.into()));
    }
    Ok(facts.pool_update()?.map(|_| refuse(POOL_UPDATE)))
}
