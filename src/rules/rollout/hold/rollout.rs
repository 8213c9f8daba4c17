//! Decides about all nodes: first by the pauses and windows, and then by the trials of their pools.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::{
    current::CurrentHolds,
    decision::{HoldDecision, RolloutDecisions},
    member::RolloutMember,
    proofs::TrialPool,
    trials::{PoolTrials, Trials, key_of},
};
use crate::rules::{
    model::{pool::Pool, rollout_settings::RolloutSettings},
    rollout::terms::{MarkChange, NodeWait, WaitReason},
};

/// The input of [`decide`].
pub(crate) struct RolloutInput<'m, 'a> {
    pub(crate) pools: &'m [Pool],
    pub(crate) config: &'m RolloutSettings,
    /// Sorted by name. A pool with canaries needs all of its nodes here, and its stored canaries.
    pub(crate) members: &'m [RolloutMember<'a>],
    /// False if some nodes were not compared with their node state yet.
    pub(crate) is_complete: bool,
    pub(crate) now: Timestamp,
}

/// The nodes of one pool, or those without a pool.
#[derive(Default)]
struct PoolMembers<'m, 'a> {
    all: BTreeMap<&'a str, &'m RolloutMember<'a>>,
    /// The nodes with a new spec that only a trial can hold.
    free: Vec<&'m RolloutMember<'a>>,
}

/// Decides which nodes may change now. Store the changed `trials` before you act on the result.
pub(crate) fn decide<'a>(
    input: &RolloutInput<'_, 'a>,
    trials: &mut Trials,
) -> RolloutDecisions<'a> {
    let current = CurrentHolds::new(input.pools, input.config, input.now);
    let mut decisions = RolloutDecisions::default();
    let mut groups: BTreeMap<Option<usize>, PoolMembers<'_, 'a>> = BTreeMap::new();
    for member in input.members.iter().filter(|member| !member.is_outside) {
        let group = groups.entry(canary_pool(member, input.pools)).or_default();
        group.all.insert(member.name, member);
        let needs_drain = match member.change {
            Some(change) => change.needs_drain,
            None if member.waits_for_drain => Some(true),
            None => continue,
        };
        let decision = decide_node(member, &current, needs_drain.unwrap_or(true));
        if needs_drain.is_none() && decision != decide_node(member, &current, false) {
            decisions.unclear.push(member.name);
        }
        if let Some(decision) = decision {
            decisions.nodes.insert(member.name, decision);
        } else if member.change.is_some() {
            group.free.push(member);
        }
    }
    for (index, pool) in input.pools.iter().enumerate() {
        let group = groups.remove(&Some(index)).unwrap_or_default();
        decide_pool(input, pool.rollout(), group, trials, &mut decisions);
    }
    let without_pool = groups.remove(&None).unwrap_or_default();
    decide_pool(input, input.config, without_pool, trials, &mut decisions);
    if !input.is_complete {
        decisions.marks.retain(|(_, it)| *it != MarkChange::Remove);
    }
    record_removed_marks(&decisions, trials);
    // A window that closes also holds the drains that have not begun.
    if !decisions.nodes.is_empty() || input.members.iter().any(|it| it.waits_for_drain) {
        decisions.next = decisions.next.into_iter().chain(current.changes_at()).min();
    }
    decisions
}

/// Takes back the decisions that depend on trials which the operator has failed to store. A
/// correction still reaches the canaries that have their marks.
pub(crate) fn hold_new_canaries(
    members: &[RolloutMember<'_>],
    error: &str,
    decisions: &mut RolloutDecisions<'_>,
) {
    decisions.marks.retain(|(_, it)| *it != MarkChange::Remove);
    for member in members.iter().filter(|member| !member.is_marked()) {
        if let Some(decision @ HoldDecision::Release { is_canary: true }) =
            decisions.nodes.get_mut(member.name)
        {
            let hold = NodeWait::new(
                WaitReason::TrialNotStored,
                format!("the trial cannot begin: {error}"),
            );
            *decision = HoldDecision::Hold { hold, pool: None };
        }
    }
}

/// Returns the decision about a node that does not depend on other nodes, if there is one.
fn decide_node(
    member: &RolloutMember<'_>,
    current: &CurrentHolds<'_>,
    needs_drain: bool,
) -> Option<HoldDecision> {
    if let Some(hold) = member.held_by_policy(needs_drain) {
        let hold = hold.clone();
        return Some(HoldDecision::Hold { hold, pool: None });
    }
    if member.is_restored(needs_drain) {
        let is_canary = member.is_marked();
        return Some(HoldDecision::Release { is_canary });
    }
    // A window protects pods, so it holds a drained node only if more of them would have to leave.
    let evicts_more = member.has_partial_drain && needs_drain;
    let hold = if member.is_draining_or_drained && !evicts_more || member.is_handed_over {
        current
            .hold(&member.pools, needs_drain)
            .filter(|(hold, _)| hold.reason.is_pause())
    } else {
        current.hold(&member.pools, needs_drain)
    };
    if let Some((hold, pool)) = hold {
        return Some(HoldDecision::Hold {
            hold: hold.clone(),
            pool: pool.cloned(),
        });
    }
    let changes_only_plugin = member.change.is_some_and(|change| !change.has_new_spec);
    changes_only_plugin.then_some(HoldDecision::Release { is_canary: false })
}

fn decide_pool<'m, 'a>(
    input: &RolloutInput<'m, 'a>,
    settings: &'m RolloutSettings,
    group: PoolMembers<'m, 'a>,
    trials: &mut Trials,
    decisions: &mut RolloutDecisions<'a>,
) {
    // An invalid annotation pauses the pool, and must not end its trials.
    if !settings.errors.is_empty() && settings.canary.is_none() {
        return;
    }
    let key = key_of(settings.pool.as_deref());
    let mut own = trials.0.remove(key).unwrap_or_default();
    let Some(canary) = settings.canary else {
        for member in group.free {
            let release = HoldDecision::Release { is_canary: false };
            decisions.nodes.insert(member.name, release);
        }
        // The nodes of a pool with an invalid selector count as nodes without a pool. Keep their
        // marks, which they need again after the correction.
        let may_have_pool =
            settings.pool.is_none() && input.pools.iter().any(|it| it.selector_error().is_some());
        // The canary of a removal has no settings, so only the other nodes wait for its pool.
        let is_awaited = |pool: &&str| {
            let mut members = input.members.iter();
            members.any(|it| it.origin.selected_by.pools.contains(*pool))
        };
        let awaited: Vec<&str> = trials
            .missing_pools(input.pools)
            .filter(is_awaited)
            .collect();
        for (name, member) in group.all {
            let awaits_pool = awaited.iter().any(|pool| trials.has_marked(pool, name));
            if member.is_marked() && !may_have_pool && !awaits_pool {
                decisions.marks.push((name, MarkChange::Remove));
            }
        }
        return;
    };
    let marked: Vec<_> = group
        .all
        .values()
        .copied()
        .filter(|it| it.is_marked())
        .collect();
    let other_keys = || {
        input
            .pools
            .iter()
            .map(|pool| &**pool.name())
            .chain([key_of(None)])
    };
    let has_moved = |name: &&str| other_keys().any(|key| trials.has_marked(key, name));
    let pool = TrialPool {
        name: settings.pool.as_deref(),
        canary,
        moved: marked.iter().map(|it| it.name).filter(has_moved).collect(),
        marked,
        members: group.all,
        now: input.now,
    };
    pool.update(&mut own, input.members);
    pool.release(group.free, &mut own, decisions);
    pool.update_marks(&own, decisions);
    if own != PoolTrials::default() {
        trials.0.insert(key.to_owned(), own);
    }
}

/// Stores which marks the operator removes, because only a removal by a person gives a canary up.
fn record_removed_marks(decisions: &RolloutDecisions<'_>, trials: &mut Trials) {
    for (name, change) in &decisions.marks {
        for pool in trials.0.values_mut() {
            if *change == MarkChange::Remove
                && let Some(record) = pool.canaries.get_mut(*name)
            {
                record.marked_node = None;
            }
        }
    }
}

/// Returns the pool whose canaries a node waits for. If several pools select the node, one of them
/// may have no canaries.
fn canary_pool(member: &RolloutMember<'_>, pools: &[Pool]) -> Option<usize> {
    let known = || {
        member
            .pools
            .iter()
            .filter_map(|index| Some((*index, pools.get(*index)?)))
    };
    known()
        .find(|(_, pool)| pool.rollout().canary.is_some())
        .or_else(|| known().next())
        .map(|(index, _)| index)
}
