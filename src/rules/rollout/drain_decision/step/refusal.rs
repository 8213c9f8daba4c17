//! Gives a cordon back that somebody has handed over, so that it stays its owner's.

use super::{
    decision::{DrainAction, DrainDecision},
    facts::DrainFacts,
};
use crate::{
    api::event_reason::Reason, rules::rollout::drain_decision::drain_request::RequestWait,
};

/// Gives the cordon back if a request waits for something else than other drains.
pub(super) fn refuse_for(facts: &DrainFacts<'_>, wait: &RequestWait) -> Option<DrainDecision> {
    match wait {
        _ if !facts.is_handed_over() => None,
        RequestWait::Held(wait) => give_back(facts, &wait.text),
        RequestWait::Pool(denial) if denial.is_lasting() => give_back(facts, &denial.to_string()),
        _ => None,
    }
}

/// Returns `None` if the cordon can be the operator's own, which nobody else would lift.
pub(super) fn give_back(facts: &DrainFacts<'_>, obstacle: &str) -> Option<DrainDecision> {
    let (node, state) = facts.objects();
    // The operator's cordon outlasts its drain only if the node state of that drain is deleted.
    let cordon = node.cordon.as_deref().zip(state.times.created);
    let is_older = cordon.is_some_and(|(cordon, created)| cordon.is_older_than(created));
    (facts.was_cordon_foreign || !is_older).then(|| refuse(obstacle))
}

pub(super) fn refuse(obstacle: &str) -> DrainDecision {
    let note =
        format!("the operator takes no cordon over, and leaves the node cordoned: {obstacle}");
    DrainAction::ForgetCordon.because(Reason::DrainWaiting, note)
}
