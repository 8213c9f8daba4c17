//! The released way to decide about a rollout, whose input knows neither trials nor versions.

use jiff::Timestamp;

use crate::rules::{
    model::{Cluster, pool::Pool, rollout_settings::RolloutSettings},
    rollout::{
        change::versions::Change,
        hold::{
            CanaryProgress, Hold, MarkChange, RolloutDecisions, RolloutInput, RolloutMember,
            RolloutNode, Trials, UsedPolicies, decide_rollout,
        },
    },
};

/// The input of [`decide`].
#[derive(Clone, Copy, Debug)]
pub struct RolloutState<'a> {
    pub pools: &'a [Pool],
    pub config: &'a RolloutSettings,
    /// Sorted by name.
    pub nodes: &'a [RolloutNode<'a>],
    /// False if some nodes were not compared with their node state yet.
    pub is_complete: bool,
    pub now: Timestamp,
}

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

#[doc(hidden)]
impl UsedPolicies {
    /// Returns the hold of the node if one of its policies is invalid.
    pub fn find_hold(&self, cluster: &Cluster) -> Option<Hold> {
        let mut invalid = cluster.invalid_policies();
        let (name, error) = invalid.find(|(name, _)| self.contains(name))?;
        Some(Hold::of_policy(name, error))
    }
}
