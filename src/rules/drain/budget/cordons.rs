//! The cordons of people and other programs, which count toward `maxUnavailable` while they are
//! young. So the operator drains no node beside an upgrade, and a parked node stops no pool for
//! long.

use std::{collections::BTreeSet, time::Duration};

use jiff::Timestamp;

use super::{
    DrainBudget, DrainGroup, DrainNode, SharedName,
    cordon_facts::{CordonFacts, CountedCordon, SeenCordon},
};
use crate::{
    base::time::{after, span},
    rules::model::NodeSummary,
};

/// The time for which a cordon still counts after its end. It bridges the gap to the next node of
/// an upgrade.
const AFTER_CORDON: Duration = Duration::from_mins(2);

impl DrainGroup<'_> {
    /// Returns the cordons that count against the drain of a node. Nodes that are handed over would
    /// wait for each other.
    pub(super) fn cordons_against<'s>(
        &'s self,
        name: &'s str,
        node: &'s DrainNode,
    ) -> impl Iterator<Item = CountedCordon<'s>> {
        let facts = &node.cordon;
        let is_exempt = move |other: &CountedCordon<'_>| {
            facts.has_lost_vfs
                || **other.node == *name && facts.lasting.is_some()
                || other.is_handed_over && facts.is_handed_over()
        };
        self.cordoned
            .iter()
            .copied()
            .filter(move |it| !is_exempt(it))
    }
}

impl DrainBudget {
    /// Records the cordon of a known Node, which is young for `timeout`. Returns the nodes to
    /// reconcile.
    pub(crate) fn set_cordon(
        &mut self,
        name: &str,
        node: &NodeSummary,
        timeout: Duration,
        now: Timestamp,
    ) -> Vec<SharedName> {
        self.change_cordon(name, |facts| {
            if node.cordon.is_none() && facts.is_foreign() && facts.counts_while_lasting() {
                facts.ended_counts_until = Some(Box::new(after(now, AFTER_CORDON)));
            }
            let seen = facts.lasting.as_ref().map_or(now, |it| it.since);
            let was_foreign = facts.lasting.as_ref().is_some_and(|it| it.was_foreign);
            facts.lasting = node.cordon.as_ref().map(|cordon| {
                let since = cordon.since(seen);
                Box::new(SeenCordon {
                    since,
                    has_joined: cordon.has_joined(seen),
                    was_foreign: was_foreign || !node.is_cordoned_by_operator(),
                    counts_until: Some(after(since, timeout)).filter(|end| now < *end),
                })
            });
            facts.is_marked_as_ours = node.is_cordoned_by_operator();
        })
    }

    /// Records the facts of a node state that matter for a cordon. Returns the nodes to reconcile.
    pub(crate) fn set_settings(
        &mut self,
        name: &str,
        has_settings: bool,
        is_adopted: bool,
    ) -> Vec<SharedName> {
        if has_settings && !self.nodes.contains_key(name) {
            self.nodes.insert(name.into(), DrainNode::default());
        }
        let next = self.change_cordon(name, |facts| {
            (facts.has_settings, facts.is_adopted) = (has_settings, is_adopted);
        });
        self.change(name, |_| ());
        next
    }

    /// Ends the times of a node that have passed. Returns the nodes to reconcile, and the delay
    /// until the next time ends.
    pub(crate) fn follow_cordon(
        &mut self,
        name: &str,
        has_lost_vfs: bool,
        now: Timestamp,
    ) -> (Vec<SharedName>, Option<Duration>) {
        let mut next_end = None;
        let next = self.change_cordon(name, |facts| {
            facts.has_lost_vfs = has_lost_vfs;
            facts.ended_counts_until.take_if(|end| **end <= now);
            let lasting = facts.lasting.as_mut().and_then(|it| {
                it.counts_until.take_if(|end| *end <= now);
                it.counts_until
            });
            let ended = facts.ended_counts_until.as_deref().copied();
            next_end = lasting.into_iter().chain(ended).min();
        });
        (next, next_end.map(|end| span(now, end)))
    }

    /// Returns true if the node has a cordon that the operator does not lift.
    pub(crate) fn has_foreign_cordon(&self, name: &str) -> bool {
        self.nodes
            .get(name)
            .is_some_and(|it| it.cordon.is_foreign())
    }

    /// Returns true if somebody else may be working on the node, however old the cordon is.
    pub(crate) fn forbids_reboot(&self, name: &str) -> bool {
        let cordon = || self.nodes.get(name)?.cordon.lasting.as_deref();
        self.has_foreign_cordon(name) && cordon().is_some_and(|it| !it.has_joined)
    }

    /// Returns the nodes whose cordons count against a node that waits for its turn.
    pub(crate) fn find_awaited_cordons(&self) -> Vec<SharedName> {
        if self.waiting.is_empty() {
            return Vec::new();
        }
        let groups = self.groups();
        let mut names = BTreeSet::new();
        for (name, node) in self
            .waiting
            .keys()
            .filter_map(|it| self.nodes.get_key_value(it))
        {
            if let [index] = node.groups[..]
                && let Some(group) = groups.get(index)
            {
                names.extend(group.cordons_against(name, node).map(|it| it.node));
            }
        }
        names.into_iter().cloned().collect()
    }

    fn change_cordon(
        &mut self,
        name: &str,
        change: impl FnOnce(&mut CordonFacts),
    ) -> Vec<SharedName> {
        let Some(node) = self.nodes.get_mut(name) else {
            return Vec::new();
        };
        let counted = node.cordon.counts();
        change(&mut node.cordon);
        if node.cordon.counts() == counted || self.waiting.is_empty() {
            return Vec::new();
        }
        // The reason of each wait changes with the first and the last cordon of a group. Each
        // cordoned node that waits can be the only other one.
        let own = self.nodes.get(name).map_or_default(|it| it.groups.clone());
        let groups = self.groups();
        let mut of_node = own.iter().filter_map(|index| groups.get(*index));
        if of_node.any(|it| it.cordoned.len() <= usize::from(!counted)) {
            return self.waiting.keys().cloned().collect();
        }
        let mut next = self.next_nodes();
        let is_cordoned = |it: &&SharedName| self.has_foreign_cordon(it);
        next.extend(self.waiting.keys().filter(is_cordoned).cloned());
        next
    }
}

impl DrainNode {
    pub(super) fn has_settings(&self) -> bool {
        self.cordon.has_settings
    }
}
