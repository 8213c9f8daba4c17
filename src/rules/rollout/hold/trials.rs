//! The stored trials: for each pool, the changes that are proven, and the nodes that have got a
//! change that is not. The ConfigMap has no owner, so it outlasts the nodes, the pools and the
//! config.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::rules::{model::pool::Pool, rollout::terms::versions::Change};

/// The name of the ConfigMap. It has one key for each pool with canaries.
pub(crate) const TRIALS: &str = "sriov-operator-trials";
/// The key of the nodes without a pool. No pool can have this name.
const WITHOUT_POOL: &str = "_default";
/// The number of proven changes, and of freed canaries, that a pool remembers although no node has
/// them any more.
const MAX_UNUSED: usize = 32;

/// Returns the key of a pool in the ConfigMap.
pub(super) fn key_of(pool: Option<&str>) -> &str {
    pool.unwrap_or(WITHOUT_POOL)
}

/// The trials of all pools, by key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(from = "TrialsObject")]
pub(crate) struct Trials(pub(super) BTreeMap<String, PoolTrials>);

#[derive(Deserialize)]
struct TrialsObject {
    data: Option<BTreeMap<String, String>>,
}

impl From<TrialsObject> for Trials {
    /// Ignores a malformed key, so that its pool proves each change again.
    fn from(object: TrialsObject) -> Self {
        let pools = object
            .data
            .into_iter()
            .flatten()
            .filter_map(|(key, text)| Some((key, serde_json::from_str(&text).ok()?)));
        Self(pools.collect())
    }
}

impl Trials {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the names of the nodes that have got an unproven change.
    pub(crate) fn canaries(&self) -> impl Iterator<Item = &str> {
        self.0
            .values()
            .flat_map(|pool| pool.canaries.keys())
            .map(AsRef::as_ref)
    }

    /// Returns the pools that have canaries here, but do not exist.
    pub(crate) fn missing_pools<'a>(&'a self, pools: &'a [Pool]) -> impl Iterator<Item = &'a str> {
        let with_canaries = self.0.iter().filter(|(_, it)| !it.canaries.is_empty());
        with_canaries
            .map(|(key, _)| key.as_str())
            .filter(|key| *key != WITHOUT_POOL && pools.iter().all(|it| **it.name() != **key))
    }

    /// Returns true if the pool with this key has given a node its mark.
    pub(super) fn has_marked(&self, key: &str, node: &str) -> bool {
        let record = self.0.get(key).and_then(|pool| pool.canaries.get(node));
        record.is_some_and(|record| record.marked_node.is_some())
    }

    /// Returns the keys of the ConfigMap that differ from `stored`. `None` removes a key.
    pub(crate) fn changed_keys<'a>(
        &'a self,
        stored: &'a Self,
    ) -> BTreeMap<&'a str, Option<String>> {
        let mut data = BTreeMap::new();
        for key in self.0.keys().chain(stored.0.keys()) {
            let pool = self.0.get(key);
            if pool != stored.0.get(key) {
                let text = pool.and_then(|pool| serde_json::to_string(pool).ok());
                data.insert(key.as_str(), text);
            }
        }
        data
    }
}

/// The trials of one pool.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct PoolTrials {
    /// The oldest change comes first.
    pub(super) proven: Vec<Change>,
    /// A node is stored here before it gets its change, and stays after its deletion.
    pub(super) canaries: BTreeMap<Box<str>, CanaryRecord>,
}

/// The unproven changes of one node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct CanaryRecord {
    pub(super) changes: BTreeSet<Change>,
    /// The uid of the Node, until the operator removes its mark. If this Node lacks the mark, a
    /// person has removed it.
    pub(super) marked_node: Option<Box<str>>,
    /// The changes with which the node was ready when the operator last saw it.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) ready_with: BTreeSet<Change>,
    /// The value of `ready_with` when the autoscaler tainted the Node. The server can stop before
    /// its Node is deleted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) tainted_with: Option<BTreeSet<Change>>,
    /// The Node is deleted.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_gone: bool,
}

impl CanaryRecord {
    /// Returns true if the node counts toward the number of canaries of a change. A deleted node
    /// does not count if it worked with the change until its deletion.
    pub(super) fn takes_place(&self, change: &Change) -> bool {
        let mut working = self.tainted_with.iter().chain([&self.ready_with]);
        let is_freed = self.is_gone && working.any(|changes| changes.contains(change));
        self.changes.contains(change) && !is_freed
    }
}

impl PoolTrials {
    pub(super) fn is_proven(&self, change: &Change) -> bool {
        self.proven.contains(change)
    }

    /// Returns the names of the nodes that count as canaries of a change.
    pub(super) fn testers<'a>(&'a self, change: &'a Change) -> impl Iterator<Item = &'a str> {
        self.canaries
            .iter()
            .filter(|(_, record)| record.takes_place(change))
            .map(|(name, _)| &**name)
    }

    pub(super) fn is_on_trial(&self, change: &Change) -> bool {
        let mut records = self.canaries.values();
        records.any(|record| record.changes.contains(change))
    }

    /// Limits the records of deleted nodes that no longer count as canaries, because an autoscaler
    /// can delete each canary before it passes.
    pub(super) fn forget_freed(&mut self) {
        let mut freed = 0;
        self.canaries.retain(|_, record| {
            let is_freed =
                record.is_gone && record.changes.iter().all(|it| !record.takes_place(it));
            freed += usize::from(is_freed);
            !is_freed || freed <= MAX_UNUSED
        });
    }

    /// Removes the oldest of the proven changes that are not in use.
    pub(super) fn forget_unused(&mut self, is_used: impl Fn(&Change) -> bool) {
        if self.proven.len() <= MAX_UNUSED {
            return;
        }
        let forgotten: Vec<Change> = self
            .proven
            .iter()
            .rev()
            .filter(|change| !is_used(change))
            .skip(MAX_UNUSED)
            .cloned()
            .collect();
        self.proven.retain(|change| !forgotten.contains(change));
    }
}
