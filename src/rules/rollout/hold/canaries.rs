//! Chooses the canaries of a pool, holds the other nodes, and decides how the marks change.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    decision::{CanaryProgress, HoldDecision, RolloutDecisions},
    member::RolloutMember,
    proofs::TrialPool,
    trials::{CanaryRecord, PoolTrials, TRIALS, key_of},
};
use crate::{
    api::annotations::{CANARY_NODES, CANARY_SINCE},
    base::text::ShortList,
    rules::rollout::terms::{MarkChange, NodeWait, WaitReason, versions::Change},
    settings::format_duration,
};

const DOWN: &str = "the node is down (NotReady), so it cannot be a canary, and waits until it is back or the \
                    canaries have passed";

impl<'m, 'a> TrialPool<'m, 'a> {
    /// Releases or holds the nodes in `free`, which have a new spec that nothing else holds.
    pub(super) fn release(
        &self,
        mut free: Vec<&'m RolloutMember<'a>>,
        trials: &mut PoolTrials,
        decisions: &mut RolloutDecisions<'a>,
    ) {
        // A correction goes to the failed canaries first. Among the other nodes, only a ready one
        // can show if the change works. A cordoned one has no pods, and cannot reboot.
        free.sort_by_key(|member| match (member.is_marked(), member.is_ready()) {
            (true, false) => 0,
            (true, true) => 1,
            (false, _) if member.has_foreign_cordon => 4,
            (false, true) => 2,
            (false, false) => 3,
        });
        let mut waiting = Vec::new();
        for member in free {
            let name = member.name;
            let unproven = find_unproven(member, trials);
            // The node may need the change to end its drain, and the canaries may need its share of
            // `maxUnavailable`.
            let is_exempt = member.is_draining_or_drained || member.has_failed_in_systemd_mode;
            if !is_exempt && !unproven.is_empty() && is_down_before_trial(member, trials) {
                decisions.nodes.insert(name, self.hold_while_down());
                continue;
            }
            let full = unproven.iter().find(|it| !self.has_place(name, it, trials));
            if !is_exempt && let Some(change) = full {
                waiting.push((name, change.clone()));
                continue;
            }
            let is_canary = member.is_marked() || (!unproven.is_empty() && !is_exempt);
            if is_canary {
                begin_trial(member, unproven, trials);
            }
            decisions
                .nodes
                .insert(name, HoldDecision::Release { is_canary });
        }
        let mut holds = BTreeMap::new();
        for (name, change) in &waiting {
            let hold = holds
                .entry(change)
                .or_insert_with(|| self.hold(change, trials, decisions));
            let decision = HoldDecision::Hold {
                hold: hold.clone(),
                pool: self.name.map(Into::into),
            };
            decisions.nodes.insert(name, decision);
        }
    }

    /// Returns the existing canaries that have not been ready for long enough, whichever change
    /// they test. So a separate policy for each node is as safe as one policy for all nodes.
    fn unfinished(&self, trials: &PoolTrials) -> Vec<&'m RolloutMember<'a>> {
        // A canary without a record can have any change.
        let mut canaries = self.marked.clone();
        canaries.retain(|member| {
            !trials.canaries.contains_key(member.name)
                && (!self.has_passed(member) || member.is_uncompared)
        });
        for (name, record) in &trials.canaries {
            let Some(member) = self.members.get(&**name).copied() else {
                continue;
            };
            let is_testing = member.is_marked() && !self.has_passed(member);
            if is_testing || record.changes.iter().any(|own| member.wants(own)) {
                canaries.push(member);
            }
        }
        canaries
    }

    /// Returns true if a node may get an unproven change.
    fn has_place(&self, name: &str, change: &Change, trials: &PoolTrials) -> bool {
        let mut taken: BTreeSet<&str> = trials.testers(change).collect();
        if taken.contains(name) {
            return true;
        }
        let unfinished = self.unfinished(trials);
        if unfinished.iter().all(|member| member.name != name) {
            taken.extend(unfinished.iter().map(|member| member.name));
        }
        taken.len() < self.canary.nodes
    }

    fn hold_while_down(&self) -> HoldDecision {
        let hold = NodeWait::new(WaitReason::WaitingForCanary, DOWN);
        HoldDecision::Hold {
            hold,
            pool: self.name.map(Into::into),
        }
    }

    /// Returns why the other nodes wait for a change.
    fn hold(
        &self,
        change: &Change,
        trials: &PoolTrials,
        decisions: &RolloutDecisions<'_>,
    ) -> NodeWait {
        let owner = match self.name {
            Some(pool) => format!("pool {pool}"),
            None => "the nodes without a pool".to_owned(),
        };
        let is_full = trials.testers(change).count() >= self.canary.nodes;
        // With one policy for each node, the names of the other canaries would change the message of
        // each waiting node after each canary.
        let (related, others): (Vec<_>, Vec<_>) =
            self.unfinished(trials).into_iter().partition(|member| {
                match trials.canaries.get(member.name) {
                    // If the change has enough canaries, the other nodes wait only for these.
                    Some(record) => !is_full && tests_subject(member, record, change),
                    None => true,
                }
            });
        let canaries: BTreeMap<&str, &RolloutMember<'_>> = self
            .active_testers(trials, change)
            .into_iter()
            .chain(related)
            .map(|member| (member.name, member))
            .collect();
        let failure = canaries
            .values()
            .chain(others.iter().filter(|_| !is_full))
            .filter(|member| member.is_marked() && !is_released(member, decisions))
            .find_map(|member| match &member.progress {
                CanaryProgress::Failed { reason } => Some((member.name, reason)),
                _ => None,
            });
        let (reason, text) = if let Some((node, reason)) = failure {
            let text = format!(
                "node {node} of {owner} changed first and has failed: {reason}. To continue, \
                 correct the policy, or remove the annotation {CANARY_NODES}. If the node itself \
                 is defective, remove the annotation {CANARY_SINCE} of its node state, and \
                 another node becomes the canary"
            );
            (WaitReason::CanaryFailed, text)
        } else if canaries.is_empty() && !is_full {
            let text = format!(
                "the canaries of {owner} test another change, and must be ready for {} before the others change",
                format_duration(self.canary.ready_for)
            );
            (WaitReason::WaitingForCanary, text)
        } else if canaries.is_empty() {
            let text = format!(
                "the canaries of {owner} for {change} were deleted, relabeled or given another \
                 policy before they passed: {}. Correct the change, or remove the key {} from the \
                 ConfigMap {TRIALS} to start a new trial",
                trials.testers(change).collect::<ShortList>().join(", "),
                key_of(self.name)
            );
            (WaitReason::CanaryFailed, text)
        } else {
            let text = format!(
                "the canaries of {owner} must be ready for {} before the others change: {}",
                format_duration(self.canary.ready_for),
                canaries.keys().collect::<ShortList>().join(", ")
            );
            (WaitReason::WaitingForCanary, text)
        };
        NodeWait::new(reason, text)
    }

    /// Decides how the marks change, and when the next canary passes.
    pub(super) fn update_marks(&self, trials: &PoolTrials, decisions: &mut RolloutDecisions<'a>) {
        let wanted = self.wanted();
        for (name, member) in &self.members {
            let Some(mark) = member.canary else {
                continue;
            };
            let is_released = is_released(member, decisions);
            let is_awaited = trials
                .canaries
                .get(*name)
                .into_iter()
                .flat_map(|record| &record.changes)
                .chain(wanted.iter().copied())
                .any(|change| member.has(change));
            let has_ended =
                self.has_passed(member) && !member.is_uncompared && !is_awaited && !is_released;
            let change = match (mark.ready_since, member.is_ready() && !is_released) {
                _ if has_ended => Some(MarkChange::Remove),
                (None, true) => Some(MarkChange::Ready),
                (Some(_), false) => Some(MarkChange::NotReady),
                _ => None,
            };
            decisions.marks.extend(change.map(|change| (*name, change)));
            let next = member.passes_at(self.canary).filter(|at| *at > self.now);
            decisions.next = decisions.next.into_iter().chain(next).min();
        }
    }
}

/// Returns true if a node is down, and is not chosen as a canary yet. As a canary, the node would
/// fail without having read the change, and stop the rollout in its pool.
fn is_down_before_trial(member: &RolloutMember<'_>, trials: &PoolTrials) -> bool {
    // The operator stores a canary before it writes the mark.
    let record = trials.canaries.get(member.name);
    let awaits_mark = record.is_some_and(|it| it.changes.iter().any(|change| member.wants(change)));
    member.is_down && !member.is_marked() && !awaits_mark
}

/// Returns true if a canary tests a version of the subject of a change.
fn tests_subject(member: &RolloutMember<'_>, record: &CanaryRecord, change: &Change) -> bool {
    let mut changes = record.changes.iter();
    changes.any(|own| own.subject == change.subject && (member.has(own) || member.wants(own)))
}

/// Returns true if a canary gets a new spec now, with a new mark.
fn is_released(member: &RolloutMember<'_>, decisions: &RolloutDecisions<'_>) -> bool {
    decisions.nodes.get(member.name) == Some(&HoldDecision::Release { is_canary: true })
}

/// Returns the changes in the new spec of a node that need a trial.
fn find_unproven(member: &RolloutMember<'_>, trials: &PoolTrials) -> Vec<Change> {
    if member.content.changes.is_empty() {
        // A version that is on trial can have had no effect on the node until a NIC appeared.
        let known = member.origin.versions.known();
        return known.filter(|change| trials.is_on_trial(change)).collect();
    }
    let mut changes = member.content.changes.clone();
    changes.retain(|change| !trials.is_proven(change));
    changes
}

/// Stores a node as a canary of these changes.
fn begin_trial(member: &RolloutMember<'_>, changes: Vec<Change>, trials: &mut PoolTrials) {
    // If one edit enables the canaries of a pool and changes a policy, the earlier version has no
    // proof yet. That version works on this ready node, so record it as proven.
    if member.is_ready() && !member.is_marked() {
        for before in member.origin.versions.known() {
            let is_same_subject = |change: &Change| change.subject == before.subject;
            if changes.iter().any(is_same_subject)
                && !trials.proven.iter().any(is_same_subject)
                && !trials.is_on_trial(&before)
            {
                trials.proven.push(before);
            }
        }
    }
    let record = trials.canaries.entry(member.name.into()).or_default();
    record.changes.extend(changes);
    record.marked_node = Some(member.uid.clone());
}
