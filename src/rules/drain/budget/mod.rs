//! The drain budget: which nodes may drain now, so that no pool exceeds its `maxUnavailable`.
//!
//! [`DrainBudget`] keeps the labels and the drain progress of each node. It computes each decision
//! from all nodes. This takes less than a millisecond for ten thousand nodes, while a drain takes
//! minutes.

mod cordon_facts;
mod cordons;
mod node_result;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    sync::Arc,
};

use jiff::Timestamp;

pub(crate) use self::cordon_facts::CordonExemption;
use self::cordon_facts::{CordonFacts, CountedCordon};
use super::foreign_cordon::describe_counted;
use crate::{
    base::field_error::FieldError,
    rules::model::{
        LabelList,
        pool::{DEFAULT_LIMIT, Pool, selecting_pools},
    },
};

/// The number of names that a message lists.
const LISTED_NAMES: usize = 3;

type SharedName = Arc<str>;

/// The reason why a node may not drain now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DrainDenial {
    /// The maximum number of nodes is draining. The budget reports when the node may drain.
    Full {
        /// `None` for nodes without a pool.
        pool: Option<SharedName>,
        limit: usize,
        /// Some of the draining nodes.
        draining: Vec<SharedName>,
    },
    /// Like [`Self::Full`], but cordons of others count too.
    Cordoned {
        pool: Option<SharedName>,
        /// Some of the nodes that are cordoned, or were so a moment ago.
        nodes: Vec<SharedName>,
    },
    /// `maxUnavailable` of the pool is 0.
    Never(SharedName),
    /// More than one pool selects the node.
    SeveralPools(Vec<SharedName>),
    /// `maxUnavailable` of the pool is invalid.
    Invalid { pool: SharedName, error: FieldError },
    /// The node does not exist.
    NoNode,
}

impl DrainDenial {
    /// Returns whether the node waits until a user changes a pool.
    pub(crate) fn is_lasting(&self) -> bool {
        !self.is_full() && *self != Self::NoNode
    }

    /// Returns whether the node only waits for other nodes.
    pub(crate) fn is_full(&self) -> bool {
        matches!(self, Self::Full { .. } | Self::Cordoned { .. })
    }
}

impl fmt::Display for DrainDenial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Full {
                pool,
                limit,
                draining,
            } => {
                match pool {
                    Some(pool) => write!(f, "pool {pool} has reached its drain limit of {limit}")?,
                    None => write!(
                        f,
                        "the nodes without a pool have reached their drain limit of {limit}"
                    )?,
                }
                if !draining.is_empty() {
                    write!(f, "; draining now: {}", draining.join(", "))?;
                }
                Ok(())
            }
            Self::Cordoned { nodes, .. } => f.write_str(&describe_counted(&nodes.join(", "))),
            Self::Never(pool) => write!(
                f,
                "spec.maxUnavailable of pool {pool} is 0, so that none of its nodes may drain"
            ),
            Self::SeveralPools(pools) => write!(
                f,
                "pools {} all select the node: change their selectors so that only one selects it",
                pools.join(", ")
            ),
            Self::Invalid { pool, error } => write!(f, "pool {pool}: {error}"),
            Self::NoNode => f.write_str("the node does not exist"),
        }
    }
}

/// The known pools and nodes, and their drains.
#[derive(Clone, Debug, Default)]
pub(crate) struct DrainBudget {
    /// Sorted by name.
    pools: Vec<Pool>,
    nodes: BTreeMap<SharedName, DrainNode>,
    /// The nodes that asked for a drain and were denied, each with the time at which its last drain
    /// was given up.
    waiting: BTreeMap<SharedName, Option<Timestamp>>,
    uses_systemd: bool,
}

#[derive(Clone, Debug, Default)]
struct DrainNode {
    /// `None` if only the node state is known.
    labels: Option<LabelList>,
    /// The groups that the node belongs to.
    groups: Vec<usize>,
    /// The name of the group that the node has left during its drain.
    left_pool: Option<SharedName>,
    /// The pools that the spec of a draining node names. They outlast a missing label.
    kept_pools: Box<[Box<str>]>,
    /// The labels that selected a draining node. A new pool can select a label that is missing.
    kept_labels: BTreeMap<Box<str>, Box<str>>,
    /// The node state says that the node is draining or drained.
    is_draining: bool,
    /// The node may drain, and its node state does not say so yet.
    is_granted: bool,
    /// The drain has ended, and the pods that have stayed on the node may not work yet.
    awaits_pods: bool,
    result: NodeResult,
    cordon: CordonFacts,
}

impl DrainNode {
    fn has_drain(&self) -> bool {
        self.is_draining || self.is_granted
    }

    fn is_unavailable(&self) -> bool {
        self.has_drain() || self.awaits_pods
    }
}

/// The nodes of one pool, or the nodes without a pool. The index of a group is the index of its
/// pool, and the last group is that of the nodes without a pool.
#[derive(Clone, Debug, Default)]
struct DrainGroup<'a> {
    size: usize,
    draining: Vec<&'a SharedName>,
    /// The nodes without a drain that count because of their [`NodeResult`].
    awaited: Vec<&'a SharedName>,
    failed: usize,
    cordoned: Vec<CountedCordon<'a>>,
}

impl DrainGroup<'_> {
    /// Returns the number of other nodes that count for the request of a node. If that node lacks a
    /// success itself, no failed node counts, so that failed nodes can be repaired in turn.
    fn count_unavailable(&self, name: &str, node: &DrainNode, is_repair: bool) -> usize {
        let without_drain = if is_repair {
            0
        } else {
            self.awaited.len() + self.failed
        };
        let cordons = self.cordons_against(name, node);
        let count =
            self.draining.len() + without_drain + cordons.filter(|it| it.is_only_reason).count();
        count.saturating_sub(usize::from(node.is_unavailable()))
    }
}

/// The result that the config daemon of a node has reported.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum NodeResult {
    /// The node has succeeded, or no longer has a config daemon.
    #[default]
    Settled,
    /// The node was drained, and has reported no result since.
    Awaited,
    Failed,
}

impl DrainBudget {
    /// Replaces all pools. Returns the nodes to reconcile.
    pub(crate) fn set_pools(&mut self, mut pools: Vec<Pool>) -> Vec<SharedName> {
        pools.sort_by(|a, b| a.name().cmp(b.name()));
        for node in self.nodes.values_mut() {
            node.groups = groups_of(&pools, node.labels.as_ref());
        }
        self.pools = pools;
        self.waiting.keys().cloned().collect()
    }

    /// Like [`Self::set_pools`], but a draining node still counts for the group that it leaves.
    pub(crate) fn edit_pools(&mut self, pools: Vec<Pool>) -> Vec<SharedName> {
        let draining: Vec<(SharedName, SharedName)> = self
            .nodes
            .iter()
            .filter(|(_, node)| node.is_draining && node.groups.len() == 1)
            .map(|(name, _)| (Arc::clone(name), self.pool_of(name).unwrap_or_default()))
            .collect();
        let mut next = self.set_pools(pools);
        for (name, before) in draining {
            if self.pool_of(&name).unwrap_or_default() != before {
                self.set_left_pool(&name, &before);
                next.push(name);
            }
        }
        next
    }

    /// Records the pools and the labels that the spec of a draining node names. Returns the nodes
    /// to reconcile.
    pub(crate) fn set_kept_pools(
        &mut self,
        name: &str,
        pools: &BTreeSet<Box<str>>,
        labels: &BTreeMap<Box<str>, Box<str>>,
    ) -> Vec<SharedName> {
        let Some(node) = self.nodes.get_mut(name).filter(|node| node.is_draining) else {
            return Vec::new();
        };
        node.kept_pools = pools.iter().cloned().collect();
        node.kept_labels.clone_from(labels);
        self.next_nodes()
    }

    /// Adds or changes a node with its labels, or removes it. Returns the nodes to reconcile.
    pub(crate) fn set_node(&mut self, name: &str, labels: Option<&LabelList>) -> Vec<SharedName> {
        let groups = groups_of(&self.pools, labels);
        if let Some(&[before]) = self.nodes.get(name).map(|node| &*node.groups)
            && labels.is_some()
            && groups != [before]
        {
            let pool = self.pools.get(before).map(|pool| Arc::clone(pool.name()));
            self.set_left_pool(name, &pool.unwrap_or_default());
        }
        self.change(name, |node| {
            node.labels = labels.cloned();
            node.groups = groups;
        });
        self.next_nodes()
    }

    /// Records that a draining node has left a pool, unless it has left another one before. An
    /// empty name means the nodes without a pool.
    pub(crate) fn set_left_pool(&mut self, name: &str, pool: &str) {
        if let Some(node) = self.nodes.get_mut(name).filter(|node| node.is_draining) {
            node.left_pool.get_or_insert_with(|| pool.into());
        }
    }

    /// Returns the value of [`Self::set_left_pool`].
    pub(crate) fn left_pool(&self, name: &str) -> Option<SharedName> {
        self.nodes.get(name)?.left_pool.clone()
    }

    /// Records whether the node state says that the node is draining or drained. Returns the nodes
    /// to reconcile.
    pub(crate) fn set_draining(&mut self, name: &str, is_draining: bool) -> Vec<SharedName> {
        if is_draining {
            self.waiting.remove(name);
        }
        let was_draining = self.nodes.get(name).is_some_and(|node| node.is_draining);
        self.change(name, |node| {
            node.is_draining = is_draining;
            node.is_granted &= !is_draining;
            if !is_draining {
                node.left_pool = None;
                node.kept_pools = Box::default();
                node.kept_labels.clear();
            }
        });
        let awaits_pods = self.nodes.get(name).is_some_and(|node| node.awaits_pods);
        if was_draining != is_draining && (awaits_pods || self.has_failed_nodes()) {
            // The message of each wait changes. A node that waits for failed nodes counts as
            // blocked only while no node drains.
            return self.waiting.keys().cloned().collect();
        }
        self.next_nodes()
    }

    /// Records whether a node still counts after its drain, because it waits for pods. Returns the
    /// nodes to reconcile.
    pub(crate) fn set_awaits_pods(&mut self, name: &str, awaits: bool) -> Vec<SharedName> {
        match self.nodes.get_mut(name) {
            Some(node) if node.awaits_pods != awaits => node.awaits_pods = awaits,
            _ => return Vec::new(),
        }
        self.next_nodes()
    }

    /// Claims a share of the budget for a node. On success, the node counts as draining until its
    /// node state shows the end of the drain, or until [`Self::release_slot`]. Otherwise, the node
    /// waits.
    ///
    /// A node whose drain was `given_up` waits behind the nodes that have not had an attempt since
    /// then. Otherwise, two blocked nodes could take turns forever.
    pub(crate) fn claim(
        &mut self,
        name: &str,
        given_up: Option<Timestamp>,
    ) -> Result<(), DrainDenial> {
        let known = self.nodes.get_key_value(name);
        let Some((name, node)) = known.filter(|(_, node)| node.labels.is_some()) else {
            return Err(DrainDenial::NoNode);
        };
        if node.has_drain() {
            return Ok(());
        }
        let name = Arc::clone(name);
        let decision = self.decide(&name, node, given_up);
        if decision.is_ok() {
            self.waiting.remove(&name);
            self.change(&name, |node| node.is_granted = true);
        } else {
            self.waiting.insert(name, given_up);
        }
        decision
    }

    /// Checks that `maxUnavailable` still allows a drain that has begun. The pools can change
    /// before the cordon.
    pub(crate) fn confirm(&self, name: &str) -> Result<(), DrainDenial> {
        let node = self.nodes.get(name).filter(|node| node.labels.is_some());
        self.decide(name, node.ok_or(DrainDenial::NoNode)?, None)
    }

    /// Records that the node does not need to drain now. Returns the nodes to reconcile.
    pub(crate) fn release_slot(&mut self, name: &str) -> Vec<SharedName> {
        let is_granted = self.nodes.get(name).is_some_and(|node| node.is_granted);
        let was_waiting = self.waiting.remove(name).is_some();
        if !was_waiting && !is_granted {
            return Vec::new();
        }
        self.change(name, |node| node.is_granted = false);
        self.next_nodes()
    }

    /// Returns the pool of a node. `None` if no pool selects the node, or more than one.
    pub(crate) fn pool_of(&self, name: &str) -> Option<SharedName> {
        let [index] = self.nodes.get(name)?.groups[..] else {
            return None;
        };
        Some(Arc::clone(self.pools.get(index)?.name()))
    }

    /// Returns the nodes that cannot drain before one of these nodes has ended its drain.
    pub(crate) fn find_waiting_for(&self, names: &[&str]) -> Vec<SharedName> {
        let nodes = names.iter().filter_map(|name| self.nodes.get(*name));
        let groups: BTreeSet<&[usize]> = nodes
            .filter(|node| node.is_draining || self.lacks_success(node))
            .map(|node| &*node.groups)
            .collect();
        let waits = |name: &&SharedName| {
            let node = self.nodes.get(*name);
            node.filter(|node| !self.lacks_success(node))
                .is_some_and(|node| node.groups.len() == 1 && groups.contains(&*node.groups))
        };
        self.waiting.keys().filter(waits).cloned().collect()
    }

    fn change(&mut self, name: &str, change: impl FnOnce(&mut DrainNode)) {
        let known = self.nodes.remove_entry(name);
        let (name, mut node) = known.unwrap_or_else(|| (name.into(), DrainNode::default()));
        change(&mut node);
        if node.labels.is_none() {
            self.waiting.remove(&name);
        }
        let has_state =
            node.is_draining || node.result != NodeResult::Settled || node.has_settings();
        if node.labels.is_some() || has_state {
            self.nodes.insert(name, node);
        }
    }

    /// Returns the further groups in which a draining node counts. A label or a pool can change
    /// while the node reboots, and the former pool then still lacks the node.
    fn former_groups(&self, node: &DrainNode) -> BTreeSet<usize> {
        let Some(labels) = node.labels.as_ref().filter(|_| node.is_draining) else {
            return BTreeSet::new();
        };
        let kept_label = |key: &str| {
            let kept = || node.kept_labels.get(key).map(AsRef::as_ref);
            labels.get(key).or_else(kept)
        };
        node.kept_pools
            .iter()
            .map(|name| &**name)
            .chain(node.left_pool.as_deref())
            .filter_map(|name| match name {
                "" => Some(self.pools.len()),
                _ => self.pools.iter().position(|pool| **pool.name() == *name),
            })
            .chain(selecting_groups(&self.pools, kept_label))
            .filter(|index| !node.groups.contains(index))
            .collect()
    }

    fn groups(&self) -> Vec<DrainGroup<'_>> {
        let mut groups = vec![DrainGroup::default(); self.pools.len() + 1];
        for (name, node) in &self.nodes {
            let former = self.former_groups(node);
            for index in node.groups.iter().chain(&former) {
                if let Some(group) = groups.get_mut(*index) {
                    group.size += 1;
                    if node.is_unavailable() {
                        group.draining.push(name);
                    } else if self.has_failed(node) {
                        group.failed += 1;
                    } else if self.lacks_success(node) {
                        group.awaited.push(name);
                    }
                    let is_counted = node.is_unavailable() || self.lacks_success(node);
                    group
                        .cordoned
                        .extend(node.cordon.counted(name, !is_counted));
                }
            }
        }
        groups
    }

    /// Decides whether a node may drain beside the other nodes of its group.
    fn decide(
        &self,
        name: &str,
        node: &DrainNode,
        given_up: Option<Timestamp>,
    ) -> Result<(), DrainDenial> {
        let groups = &*node.groups;
        let [index] = groups else {
            let pools = groups.iter().filter_map(|index| self.pools.get(*index));
            let names = pools.map(|pool| Arc::clone(pool.name())).collect();
            return Err(DrainDenial::SeveralPools(names));
        };
        let is_repair = self.lacks_success(node);
        // A failed node must not queue behind the nodes that wait for its repair.
        let competes =
            |other: &DrainNode| other.groups == groups && (!is_repair || self.lacks_success(other));
        let is_ahead = |(name, other): &(&SharedName, &Option<Timestamp>)| {
            **other < given_up && self.nodes.get(*name).is_some_and(competes)
        };
        let ahead = self.waiting.iter().filter(is_ahead).count();
        let groups = self.groups();
        let Some(group) = groups.get(*index) else {
            return Err(DrainDenial::NoNode);
        };
        let limit = drain_limit(self.pools.get(*index), group.size)?;
        if group.count_unavailable(name, node, is_repair) + ahead < limit {
            return Ok(());
        }
        let pool = self.pools.get(*index).map(|pool| Arc::clone(pool.name()));
        let cordoned = group.cordons_against(name, node).take(LISTED_NAMES);
        let nodes: Vec<SharedName> = cordoned.map(|it| Arc::clone(it.node)).collect();
        if !nodes.is_empty() {
            return Err(DrainDenial::Cordoned { pool, nodes });
        }
        let draining = group
            .draining
            .iter()
            .chain(&group.awaited)
            .take(LISTED_NAMES);
        let describe = |name: &&SharedName| match self.nodes.get(*name) {
            Some(node) if node.awaits_pods && !node.has_drain() => {
                format!("{name} (until its pods are ready)").into()
            }
            _ => Arc::clone(name),
        };
        Err(DrainDenial::Full {
            pool,
            limit,
            draining: draining.map(describe).collect(),
        })
    }

    /// Returns the waiting nodes that may drain now. Nodes whose drain was given up come last, and
    /// the others are in the order of their names.
    fn next_nodes(&self) -> Vec<SharedName> {
        if self.waiting.is_empty() {
            return Vec::new();
        }
        let groups = self.groups();
        let limits: Vec<usize> = groups
            .iter()
            .enumerate()
            .map(|(index, group)| drain_limit(self.pools.get(index), group.size).unwrap_or(0))
            .collect();
        let mut chosen = vec![0; groups.len()];
        let mut may_drain = |name: &&SharedName| {
            let node = self.nodes.get(*name)?;
            let [index] = node.groups[..] else {
                return None;
            };
            let chosen = chosen.get_mut(index)?;
            let unavailable =
                groups
                    .get(index)?
                    .count_unavailable(name, node, self.lacks_success(node));
            (unavailable + *chosen < *limits.get(index)?).then(|| *chosen += 1)
        };
        let mut waiting: Vec<_> = self.waiting.iter().collect();
        waiting.sort_by_key(|(_, given_up)| **given_up);
        let names = waiting.into_iter().map(|(name, _)| name);
        let next = names.filter(|name| may_drain(name).is_some());
        next.cloned().collect()
    }
}

/// Returns how many nodes of a pool with `size` nodes may drain at the same time, at least 1.
/// `None` means the nodes without a pool.
pub(super) fn drain_limit(pool: Option<&Pool>, size: usize) -> Result<usize, DrainDenial> {
    let Some(pool) = pool else {
        return Ok(DEFAULT_LIMIT);
    };
    match pool.drain_limit(|| size) {
        Ok(0) => Err(DrainDenial::Never(Arc::clone(pool.name()))),
        Ok(limit) => Ok(limit),
        Err(error) => Err(DrainDenial::Invalid {
            pool: Arc::clone(pool.name()),
            error: error.clone(),
        }),
    }
}

/// Returns the groups of a node with these labels.
fn groups_of(pools: &[Pool], labels: Option<&LabelList>) -> Vec<usize> {
    labels.map_or_else(Vec::new, |labels| {
        selecting_groups(pools, |key| labels.get(key))
    })
}

/// Returns the groups of a node. `label` returns the value of a label of the node.
fn selecting_groups<'l>(pools: &[Pool], label: impl Fn(&str) -> Option<&'l str>) -> Vec<usize> {
    let groups = selecting_pools(pools, label);
    if groups.is_empty() {
        vec![pools.len()]
    } else {
        groups
    }
}

#[cfg(test)]
mod tests;
