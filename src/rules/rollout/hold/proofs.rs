//! Brings the stored trials of a pool up to date with its nodes, and finds the proven changes.
//!
//! A canary that moves to another pool proves nothing there. Only a pool that replaces a deleted
//! one takes over its canaries. A deleted canary no longer counts if it was ready with the change
//! at its deletion, or when the cluster autoscaler tainted it. If its Node returns, it counts
//! again.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;

use super::{
    member::RolloutMember,
    trials::{CanaryRecord, PoolTrials},
};
use crate::rules::{model::rollout_settings::CanarySettings, rollout::terms::versions::Change};

/// The nodes of a pool with canaries.
pub(super) struct TrialPool<'m, 'a> {
    /// `None` for the nodes without a pool.
    pub(super) name: Option<&'m str>,
    pub(super) canary: CanarySettings,
    pub(super) members: BTreeMap<&'a str, &'m RolloutMember<'a>>,
    /// The members with the mark of a canary.
    pub(super) marked: Vec<&'m RolloutMember<'a>>,
    /// The members that have got their mark in another pool which still exists.
    pub(super) moved: BTreeSet<&'a str>,
    pub(super) now: Timestamp,
}

impl<'m, 'a> TrialPool<'m, 'a> {
    pub(super) fn has_passed(&self, member: &RolloutMember<'_>) -> bool {
        member
            .passes_at(self.canary)
            .is_some_and(|at| at <= self.now)
    }

    /// Returns the changes that nodes of the pool wait for.
    pub(super) fn wanted(&self) -> BTreeSet<&'m Change> {
        self.members
            .values()
            .filter(|member| member.policy_hold.is_none())
            .flat_map(|member| &member.content.changes)
            .collect()
    }

    /// Returns the canaries of a change that can still pass, because they have it or will get it.
    pub(super) fn active_testers(
        &self,
        trials: &PoolTrials,
        change: &Change,
    ) -> Vec<&'m RolloutMember<'a>> {
        trials
            .testers(change)
            .filter_map(|name| self.members.get(name).copied())
            .filter(|member| member.wants(change) || (member.is_marked() && member.has(change)))
            .collect()
    }

    /// Updates the trials. `all` has the nodes of all pools, sorted by name.
    pub(super) fn update(&self, trials: &mut PoolTrials, all: &[RolloutMember<'_>]) {
        trials.canaries.retain(|name, record| {
            let index = all.binary_search_by_key(&&**name, |member| member.name);
            let member = index.ok().and_then(|index| all.get(index));
            record.is_gone = member.is_none();
            match member {
                Some(member) => self.update_record(record, member),
                None => !record.changes.is_empty(),
            }
        });
        trials.forget_freed();
        let wanted = self.wanted();
        self.adopt_canaries(trials, &wanted);
        let is_compared = self.members.values().all(|member| !member.is_uncompared);
        let is_rolled_out = |change: &Change| is_compared && !wanted.contains(change);
        for change in self.find_passed(trials, is_rolled_out) {
            self.prove(trials, change);
        }
        for change in self.find_established(trials, is_rolled_out) {
            trials.proven.push(change);
        }
        trials.forget_unused(|change| {
            wanted.contains(change)
                || self.members.values().any(|member| {
                    let mut known = member.origin.versions.known();
                    known.any(|known| known == *change)
                })
        });
    }

    /// Returns false if the node no longer counts as a canary.
    fn update_record(&self, record: &mut CanaryRecord, member: &RolloutMember<'_>) -> bool {
        record_readiness(record, member);
        if member.is_uncompared {
            return true;
        }
        if !member.is_marked() {
            // The mark comes with the change. Until then, the earlier trials of the node count.
            let awaits_mark = record.changes.iter().any(|change| member.wants(change));
            if !awaits_mark && record.marked_node.as_ref() == Some(&member.uid) {
                // Either a person has removed the mark, or the node never got the change.
                return false;
            }
            return !record.changes.is_empty();
        }
        if record.marked_node.is_some() {
            // The node state keeps its mark if the Node registers again.
            record.marked_node = Some(member.uid.clone());
        }
        if self.members.contains_key(member.name) && self.has_passed(member) {
            // The node works with a correction or a revert, so its earlier trials are over.
            let versions = &member.origin.versions;
            record
                .changes
                .retain(|change| member.wants(change) || !versions.has_other_version(change));
        }
        true
    }

    /// Stores the marked nodes that have no record, as after an upgrade or in a renamed pool.
    fn adopt_canaries(&self, trials: &mut PoolTrials, wanted: &BTreeSet<&Change>) {
        for (name, member) in &self.members {
            if !member.is_marked() || member.is_uncompared || trials.canaries.contains_key(*name) {
                continue;
            }
            // The trial of another pool says nothing about the hardware of this one.
            if self.moved.contains(name) {
                continue;
            }
            // The mark does not say which change the node tests, so the node counts as a canary of
            // each change that it has or waits for.
            let mut changes: BTreeSet<Change> = wanted
                .iter()
                .filter(|change| member.has(change) || member.wants(change))
                .map(|change| (*change).clone())
                .collect();
            if changes.is_empty() && !member.origin.has_known_versions() {
                continue;
            }
            changes.extend(member.origin.versions.known());
            changes.retain(|change| !trials.is_proven(change));
            let record = CanaryRecord {
                changes,
                marked_node: Some(member.uid.clone()),
                ..CanaryRecord::default()
            };
            trials.canaries.insert((*name).into(), record);
        }
    }

    /// Returns the changes whose canaries have passed.
    fn find_passed(
        &self,
        trials: &PoolTrials,
        is_rolled_out: impl Fn(&Change) -> bool,
    ) -> BTreeSet<Change> {
        let has_passed = |change: &&Change| {
            let active = self.active_testers(trials, change);
            let has_enough = trials.testers(change).count() >= self.canary.nodes;
            let is_proof =
                |member: &&RolloutMember<'_>| member.has(change) && self.has_passed(member);
            !active.is_empty()
                && active.iter().all(is_proof)
                && (has_enough || is_rolled_out(change))
        };
        trials
            .canaries
            .values()
            .flat_map(|record| &record.changes)
            .filter(has_passed)
            .cloned()
            .collect()
    }

    /// Returns the settings that work in the whole pool without a trial. One node is not enough,
    /// because a new version can leave that node as it is, and change others.
    fn find_established(
        &self,
        trials: &PoolTrials,
        is_rolled_out: impl Fn(&Change) -> bool,
    ) -> BTreeSet<Change> {
        let members = || self.members.values();
        let mut established: BTreeSet<Change> = members()
            .filter(|it| it.is_ready() && !it.is_marked() && it.change.is_none())
            .flat_map(|member| member.origin.versions.known())
            .filter(|change| !trials.is_proven(change))
            .collect();
        established.retain(|change| {
            is_rolled_out(change)
                && !trials.is_on_trial(change)
                && !members().any(|member| member.origin.versions.has_other_version(change))
        });
        established
    }

    fn prove(&self, trials: &mut PoolTrials, change: Change) {
        for (name, record) in &mut trials.canaries {
            record.changes.remove(&change);
            // Without this, each canary that the pool has ever lost would stay in the ConfigMap.
            if !self.members.contains_key(&**name) {
                record.changes.retain(|it| it.subject != change.subject);
            }
        }
        trials.proven.push(change);
    }
}

/// Stores with which changes a canary works, because nobody can find that out after its deletion.
fn record_readiness(record: &mut CanaryRecord, member: &RolloutMember<'_>) {
    let works = |change: &&Change| member.is_marked() && member.is_ready() && member.has(change);
    record.ready_with = record.changes.iter().filter(works).cloned().collect();
    if !member.is_leaving {
        record.tainted_with = None;
    } else if record.tainted_with.is_none() {
        // The taint alone proves nothing, because the autoscaler also taints a broken, empty
        // canary.
        record.tainted_with = Some(record.ready_with.clone());
    }
}
