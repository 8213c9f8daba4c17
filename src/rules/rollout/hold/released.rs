//! The released way to decide about a rollout, whose input knows neither trials nor versions.

use super::{
    canary_mark::MarkChange,
    decision::{CanaryProgress, RolloutDecisions, RolloutState},
    member::RolloutMember,
    rollout::{RolloutInput, decide_rollout},
    trials::Trials,
};
use crate::rules::rollout::change::versions::Change;

/// Decides which nodes may change now, without a memory of earlier decisions. All new specs count
/// as one change, which each canary without a pending change has.
pub fn decide<'a>(state: &RolloutState<'a>) -> RolloutDecisions<'a> {
    let mut members = Vec::new();
    let mut removed_marks = Vec::new();
    for node in state.nodes {
        let mut member = RolloutMember {
            node: node.clone(),
            ..RolloutMember::default()
        };
        if node.change.is_some_and(|change| change.has_new_spec) {
            member
                .content
                .changes
                .push(Change::removal("the former spec"));
        }
        // Without versions, a canary with an invalid policy would prove each later change.
        let is_held = node.policy_hold.is_some() && node.change.is_some();
        if is_held && node.canary.is_some() && node.progress == CanaryProgress::Ready {
            member.node.canary = None;
            removed_marks.push((node.name, MarkChange::Remove));
        }
        members.push(member);
    }
    let input = RolloutInput {
        pools: state.pools,
        config: state.config,
        members: &members,
        is_complete: state.is_complete,
        now: state.now,
    };
    let mut decisions = decide_rollout(&input, &mut Trials::default());
    decisions.marks.extend(removed_marks);
    decisions
}
