//! The cordons of people and other programs, which count toward `maxUnavailable` while they are
//! young. So the operator drains no node beside an upgrade, and a parked node stops no pool for
//! long.

use std::{collections::BTreeSet, time::Duration};

use jiff::Timestamp;

use super::{
    DrainBudget, DrainGroup, DrainNode, SharedName,
    cordon_facts::{CordonExemption, CordonFacts, CountedCordon, SeenCordon, SeenSchedulable},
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
            let is_ignored = match facts.exemption {
                CordonExemption::None => false,
                CordonExemption::Drain => true,
                CordonExemption::Reboot => !(facts.is_control_plane && other.is_control_plane),
            };
            is_ignored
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
            if std::mem::replace(&mut facts.node, node.identity) != node.identity {
                (facts.lasting, facts.schedulable) = (None, SeenSchedulable::Never);
            }
            let earlier = facts.lasting.as_deref().copied();
            facts.lasting = node.cordon.as_ref().map(|cordon| {
                let since = cordon.since(earlier.map_or(now, |it| it.since));
                let has_unknown_age =
                    !cordon.has_time() && facts.schedulable == SeenSchedulable::Never;
                Box::new(SeenCordon {
                    since,
                    has_joined: node.is_joining(since)
                        && facts.schedulable != SeenSchedulable::Later
                        || has_unknown_age && earlier.is_some_and(|it| it.has_joined),
                    has_unknown_age,
                    was_foreign: earlier.is_some_and(|it| it.was_foreign)
                        || !node.is_cordoned_by_operator(),
                    counts_until: Some(after(since, timeout)).filter(|end| now < *end),
                })
            });
            if !node.is_cordoned() {
                facts.schedulable = if node.is_joining(now) {
                    SeenSchedulable::WhileJoining
                } else {
                    SeenSchedulable::Later
                };
            }
            facts.is_control_plane = node.is_control_plane();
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

    /// Records which cordons count against the request of a node. Returns the nodes to reconcile.
    pub(crate) fn set_exemption(
        &mut self,
        name: &str,
        exemption: CordonExemption,
    ) -> Vec<SharedName> {
        let Some(node) = self.nodes.get_mut(name) else {
            return Vec::new();
        };
        // The budget may have chosen this node as the next one, for an exemption that has ended.
        let before = std::mem::replace(&mut node.cordon.exemption, exemption);
        if before == exemption || before == CordonExemption::None {
            return Vec::new();
        }
        self.next_nodes()
    }

    /// Returns true if a cordon counts in the pool of a node.
    pub(crate) fn has_counted_cordon(&self, name: &str) -> bool {
        let groups = self.nodes.get(name).map(|it| &it.groups);
        let mut nodes = self.nodes.values();
        nodes.any(|it| it.cordon.counts() && Some(&it.groups) == groups)
    }

    /// Returns true if this leader has seen the present cordon without `cordoned-by`.
    pub(crate) fn was_cordon_foreign(&self, name: &str) -> bool {
        let cordon = || self.nodes.get(name)?.cordon.lasting.as_deref();
        cordon().is_some_and(|it| it.was_foreign)
    }

    /// Ends the times of a node that have passed. `is_new` is true for a young Node that has never
    /// offered VFs. Returns the nodes to reconcile, and the delay until the next time ends.
    pub(crate) fn follow_cordon(
        &mut self,
        name: &str,
        is_new: bool,
        now: Timestamp,
    ) -> (Vec<SharedName>, Option<Duration>) {
        let mut next_end = None;
        let next = self.change_cordon(name, |facts| {
            facts.ended_counts_until.take_if(|end| **end <= now);
            let lasting = facts.lasting.as_mut().and_then(|it| {
                it.has_joined |= it.has_unknown_age && is_new;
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
