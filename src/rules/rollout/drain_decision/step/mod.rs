//! Chooses the next step of the drain of a node.
//!
//! The first of the [`GUARDS`] that applies decides. A guard can need a fact that costs a request.
//! It then returns an [`Inquiry`], and the controller calls the function again with the answer.

#![expect(clippy::unnecessary_wraps, reason = "all guards have one type")]

mod decision;
mod draining;
mod facts;
mod hand_over;
mod moving;
mod refusal;
mod request;
mod resting;
mod taking_back;
#[cfg(test)]
mod tests;

use self::decision::Guarded;
pub(crate) use self::{
    decision::{DrainAction, DrainDecision, DrainNote},
    facts::{
        Answers, Comparison, DrainFacts, EvictionProgress, Inquiry, MoveAnswer, VfPods,
        expects_reboot,
    },
};

type Guard = fn(&DrainFacts<'_>) -> Guarded;

/// The guards in their order, with the names that `docs/develop/architecture.md` explains.
const GUARDS: &[(&str, Guard)] = &[
    ("left pool", resting::left_pool),
    ("reboot expected", taking_back::reboot_expected),
    ("unprotected", taking_back::unprotected),
    ("uninitialized", resting::uninitialized),
    ("hand-over", hand_over::before_request),
    ("finished", resting::finished),
    ("refused hand-over", hand_over::with_request),
    ("request", request::answer),
    ("foreign cordon", draining::foreign_cordon),
    ("paused after uncordon", draining::paused_after_uncordon),
    ("stopped reboots", draining::stopped_reboots),
    ("new obstacle", draining::new_obstacle),
    ("machine pool", draining::machine_pool),
    ("evictions", draining::evictions),
    ("move", moving::next_move),
    ("reboot loop", taking_back::reboot_loop),
];

/// Returns the next action for a node with the name of its guard, or the fact that is missing.
pub(crate) fn decide_step(
    facts: &DrainFacts<'_>,
) -> Result<(&'static str, DrainDecision), Inquiry> {
    for (name, guard) in GUARDS {
        if let Some(decision) = guard(facts)? {
            return Ok((name, decision));
        }
    }
    Ok(("rest", resting::rest(facts)))
}
