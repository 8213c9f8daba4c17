//! Decides which nodes may change now, because an administrator can hold a rollout with annotations of a pool or the config. A mistake
//! in a policy or a pool also holds nodes.
//!
//! ```text
//! annotations -> cluster::RolloutSettings -> current: pause and window ------+
//! nodes with a pending change, their canary marks and progress --------------+-> decide -> release or hold, marks, next time
//! ```
//!
//! The config daemon acts only on the spec of its node state, so a node is held if the operator does not write the new spec. A drain
//! that has not begun also waits, so that a pause stops a rollout whose node states are written already.
//!
//! # The rules
//!
//! - The annotations of the config hold all nodes, and those of a pool hold its nodes. A change must pass both. The annotation for
//!   canaries on the config applies to the nodes without a pool.
//! - An invalid annotation pauses all nodes of its pool or config.
//! - A pool with an invalid selector holds the nodes without a pool if
//!   it has these annotations or allows no drain, because its nodes are among them.
//! - A policy that cannot be parsed holds the changes of the nodes that have its virtual functions.
//! - A closed maintenance window holds changes that need a drain, or all changes.
//! - With canaries, the first nodes of the pool change, and the others wait until those are ready for some time. The node states of the
//!   canaries have annotations, so that another leader continues the rollout. The operator removes them from a canary that has passed,
//!   when no node of the pool has a pending change.
//! - A node whose drain has begun does not wait for canaries. It may need the change to end its drain, and the canaries may need its share of `maxUnavailable`.

mod canaries;
mod canary_mark;
mod current;
mod decision;
mod effect;
mod reason;
mod used_policies;

use std::collections::BTreeMap;

use canaries::CanaryGroup;
pub(crate) use canaries::LoneCanaries;
pub use canary_mark::{CANARY_READY_SINCE, CANARY_SINCE, CanaryMark, MarkChange};
pub use current::CurrentHolds;
pub use decision::{
    CanaryProgress, HoldDecision, PendingChange, RolloutDecisions, RolloutNode, RolloutState,
};
pub use effect::is_drain_needed;
pub use reason::{Hold, HoldReason};
pub use used_policies::UsedPolicies;

use crate::{
    api::SriovOperatorConfig,
    rules::model::{pool::Pool, rollout_settings::RolloutSettings},
};

/// Returns the annotations of the config that hold all nodes.
pub fn rollout_settings(config: Option<&SriovOperatorConfig>) -> RolloutSettings {
    let annotations = config.and_then(|config| config.metadata.annotations.as_ref());
    RolloutSettings::of_config(|key| annotations?.get(key).map(String::as_str))
}

/// Returns the pool whose canaries a node waits for. If several pools select the node, one of them may have no canaries.
fn canary_pool(node: &RolloutNode<'_>, pools: &[Pool]) -> Option<usize> {
    let has_canaries = |index: &&usize| {
        let pool = pools.get(**index);
        pool.is_some_and(|pool| pool.rollout().canary.is_some())
    };
    let with_canaries = node.pools.iter().find(has_canaries);
    with_canaries.or(node.pools.first()).copied()
}

/// Decides which nodes may change now, without a memory of earlier decisions.
pub fn decide<'a>(state: &RolloutState<'a>) -> RolloutDecisions<'a> {
    decide_again(state, &mut LoneCanaries::default())
}

/// Decides which nodes may change now. The caller passes the same `lone` to each call.
pub(crate) fn decide_again<'a>(
    state: &RolloutState<'a>,
    lone: &mut LoneCanaries,
) -> RolloutDecisions<'a> {
    let current = CurrentHolds::new(state.pools, state.config, state.now);
    let mut decisions = RolloutDecisions::default();
    let mut groups: BTreeMap<Option<usize>, CanaryGroup<'a>> = BTreeMap::new();
    for node in state.nodes {
        let group = groups.entry(canary_pool(node, state.pools)).or_default();
        if let (Some(hold), Some(_)) = (&node.policy_hold, &node.change) {
            // The node can wait for days, so it takes no part in the rollouts of other policies.
            let (hold, removal) = (hold.clone(), (node.name, MarkChange::Remove));
            decisions
                .nodes
                .insert(node.name, HoldDecision::Hold { hold, pool: None });
            // But a canary must first finish the change that it has, because the next node can get the same one.
            match (node.canary, &node.progress) {
                (None, _) => {}
                (Some(_), CanaryProgress::Ready) => decisions.marks.push(removal),
                (Some(_), _) => group.canaries.push(node),
            }
            continue;
        }
        if node.canary.is_some() {
            group.canaries.push(node);
        }
        let needs_drain = match &node.change {
            Some(change) => change.needs_drain.unwrap_or(true),
            None if node.waits_for_drain => true,
            None => continue,
        };
        group.is_pending |= node.change.is_some();
        if let Some((hold, pool)) = current.hold(&node.pools, needs_drain) {
            let is_unclear = node
                .change
                .is_some_and(|change| change.needs_drain.is_none());
            if is_unclear && current.hold(&node.pools, false).is_none() {
                decisions.unclear.push(node.name);
            }
            let (hold, pool) = (hold.clone(), pool.cloned());
            decisions
                .nodes
                .insert(node.name, HoldDecision::Hold { hold, pool });
        } else if let Some(change) = &node.change {
            if change.has_new_spec && (!node.is_draining_or_drained || node.canary.is_some()) {
                group.free.push(node);
            } else {
                let release = HoldDecision::Release { is_canary: false };
                decisions.nodes.insert(node.name, release);
            }
        }
    }
    for (pool, group) in groups {
        let pool = pool.and_then(|index| state.pools.get(index));
        let settings = pool.map_or(state.config, |pool| &**pool.rollout());
        group.decide(settings, state, lone, &mut decisions);
    }
    // A window that closes also holds the drains that have not begun.
    if !decisions.nodes.is_empty() || state.nodes.iter().any(|node| node.waits_for_drain) {
        decisions.next = decisions.next.into_iter().chain(current.changes_at()).min();
    }
    decisions
}

#[cfg(test)]
mod tests;
