//! The state of a rollout that no object contains: which nodes wait for a reconcile, for a decision
//! or for an administrator.
//!
//! [`RolloutTracker`] takes a [`RolloutEvent`] and the time, and returns what the controllers have
//! to do next. Besides it, the controllers share only the caches and the verdicts about the nodes.
//!
//! ```text
//! Queued -> ReconcileBegan -> ChangeFound -> ReconcileEnded -> Decided -+-> held, until another decision
//!              ^                                                        |
//!              '------------------- released ---------------------------'   then SpecWritten and NoChange
//! ```
//!
//! | fact | writer | reader |
//! | --- | --- | --- |
//! | the node state is not yet compared with the policies | `policies` | `drain`, `rollout_status` |
//! | a change waits for a decision, is held, or is released | `policies` | `policies`, `rollout_status` |
//! | a node waits for something that is missing | `policies` | `policies`, `rollout_status` |
//! | another field manager keeps changing the node state | `policies` | `rollout_status` |
//! | the drain request can be for an earlier spec | `policies` | `drain` |
//! | the drain waits or is blocked | `drain` | `drain`, `rollout_status` |
//!
//! A new leader finds the facts again when it reconciles the nodes, except for the time of the last
//! spec.

mod event;
mod node;
mod reconciles;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Instant,
};

use self::reconciles::Reconciles;
pub(crate) use self::{
    event::{ReconcileStep, Requeues, RolloutEvent},
    node::{ChangeRelease, NodeRolloutFacts},
};
use crate::rules::{
    node::config_daemon::READ_WITHIN,
    rollout::{hold::HoldDecision, terms::WaitReason},
};

/// The state of the rollout of all nodes.
#[derive(Debug, Default)]
pub(crate) struct RolloutTracker {
    /// A node without facts has no entry.
    nodes: BTreeMap<Box<str>, NodeRolloutFacts>,
    /// `None` while this replica is not the leader.
    reconciles: Option<Reconciles>,
    /// The nodes that were not reconciled since the start of this leadership. `None` before
    /// [`RolloutEvent::NodesListed`].
    unchecked: Option<BTreeSet<Box<str>>>,
    /// The last time at which there was a backlog.
    backlog_at: Option<Instant>,
}

impl RolloutTracker {
    /// Records an event, and returns what the controllers have to do because of it.
    pub(crate) fn apply(&mut self, event: RolloutEvent<'_>, now: Instant) -> Requeues {
        let mut next = Requeues::default();
        match event {
            RolloutEvent::LeadershipBegan => self.reconciles = Some(Reconciles::new()),
            RolloutEvent::LeadershipLost => {
                self.reconciles = None;
                self.unchecked = None;
                self.update_all(&mut next, NodeRolloutFacts::forget_decisions);
            }
            RolloutEvent::DrainsRestarted => {
                self.update_all(&mut next, |node| node.drain_wait = None);
            }
            RolloutEvent::NodesListed(nodes) => {
                self.unchecked
                    .get_or_insert_with(|| nodes.iter().cloned().collect());
            }
            RolloutEvent::Reconcile { node, step } => {
                if let Some(reconciles) = &mut self.reconciles {
                    reconciles.record(node, step);
                    if reconciles.has_backlog() {
                        self.backlog_at = Some(now);
                    }
                }
            }
            RolloutEvent::ChangeFound {
                node,
                spec_hash,
                change,
                content,
            } => {
                self.mark_checked(node);
                let release = self.update(node, &mut next, |node| {
                    node.request(spec_hash, change, content)
                });
                next.needs_decision = release.is_none();
            }
            RolloutEvent::NoChange(node) => {
                self.mark_checked(node);
                next.needs_decision = self.update(node, &mut next, |node| node.end_change(None));
            }
            RolloutEvent::Waits { node, wait } => {
                self.mark_checked(node);
                next.needs_decision =
                    self.update(node, &mut next, |node| node.end_change(Some(wait)));
            }
            RolloutEvent::HoldsChanged => {
                self.update_all(&mut next, NodeRolloutFacts::revoke_release);
                next.needs_decision = true;
            }
            RolloutEvent::Unselected(node) => {
                next = self.apply(RolloutEvent::NoChange(node), now);
                self.update(node, &mut next, NodeRolloutFacts::forget_daemon);
            }
            RolloutEvent::Compared {
                node,
                spec_hash,
                needs_drain,
            } => {
                self.update(node, &mut next, |node| node.compare(spec_hash, needs_drain));
            }
            RolloutEvent::Decided(decisions) => self.decide(decisions, &mut next),
            RolloutEvent::SpecFound { node, has_request } => {
                self.update(node, &mut next, |node| {
                    node.record_unwritten_spec(has_request);
                });
            }
            RolloutEvent::SpecWritten(node) => {
                self.update(node, &mut next, |node| node.record_written_spec(now));
            }
            RolloutEvent::Conflict { node, has_conflict } => {
                self.update(node, &mut next, |node| node.has_conflict = has_conflict);
            }
            RolloutEvent::DrainWaits { node, wait } => {
                self.update(node, &mut next, |node| {
                    node.drain_wait = wait.cloned();
                });
            }
        }
        next
    }

    /// Returns the facts about a node.
    pub(crate) fn node(&self, name: &str) -> NodeRolloutFacts {
        self.nodes.get(name).cloned().unwrap_or_default()
    }

    /// Returns true if the operator may still change the node state without an administrator. Such
    /// a node is not ready.
    pub(crate) fn is_pending(&self, name: &str) -> bool {
        let node = self.nodes.get(name);
        let reconciles = self.reconciles.as_ref();
        reconciles.is_none_or(|reconciles| reconciles.has_node(name))
            || node.is_some_and(|node| node.is_undecided || node.has_conflict)
    }

    /// Returns true if a reconcile of the node is to come. One that keeps failing does not count.
    pub(crate) fn awaits_reconcile(&self, name: &str) -> bool {
        self.reconciles
            .as_ref()
            .is_none_or(|it| it.has_node(name) && !it.has_failed(name))
    }

    /// Returns true if a reconcile of the node is queued or runs.
    pub(crate) fn is_comparing(&self, name: &str) -> bool {
        self.reconciles
            .as_ref()
            .is_none_or(|it| it.is_unfinished(name))
    }

    /// Returns the nodes that keep their settings, each with the reason.
    pub(crate) fn held(&self) -> impl Iterator<Item = (&str, &str)> {
        self.nodes
            .iter()
            .filter_map(|(name, node)| Some((&**name, &*node.shown_hold()?.text)))
    }

    /// Returns the nodes that wait for something that is missing.
    pub(crate) fn with_absence(&self) -> Vec<Box<str>> {
        self.nodes
            .iter()
            .filter(|(_, node)| node.absence.is_some())
            .map(|(name, _)| name.clone())
            .collect()
    }

    /// Returns the nodes whose waiting change includes a change or the removal of a policy.
    pub(crate) fn waiting_for_policy(&self, policy: &str) -> Vec<Box<str>> {
        let waits = |node: &NodeRolloutFacts| {
            let mut changes = node.waiting.iter().flat_map(|it| &it.content.changes);
            changes.any(|change| change.policy() == Some(policy))
        };
        let nodes = self.nodes.iter().filter(|(_, node)| waits(node));
        nodes.map(|(name, _)| name.clone()).collect()
    }

    /// Returns true while many nodes wait for their spec.
    pub(crate) fn has_backlog(&self) -> bool {
        self.reconciles
            .as_ref()
            .is_some_and(Reconciles::has_backlog)
    }

    /// Returns true if config daemons may still be reading the specs of a backlog. The operator
    /// writes the last specs when too few nodes wait to count as a backlog.
    pub(crate) fn had_backlog(&self, now: Instant) -> bool {
        self.backlog_at
            .is_some_and(|at| now.duration_since(at) < 2 * READ_WITHIN)
    }

    /// Returns true if all nodes were reconciled since the start of this leadership.
    pub(crate) fn is_complete(&self) -> bool {
        self.unchecked.as_ref().is_some_and(BTreeSet::is_empty)
    }

    /// Returns true while the first reconcile of a node is still to come. A node whose reconcile
    /// fails does not count, because it must not stop the others.
    pub(crate) fn awaits_nodes(&self) -> bool {
        let (Some(reconciles), Some(unchecked)) = (&self.reconciles, &self.unchecked) else {
            return true;
        };
        unchecked.iter().any(|node| !reconciles.has_failed(node))
    }

    /// Returns true if a node is held or has a change that waits.
    pub(crate) fn has_decisions(&self) -> bool {
        self.nodes.values().any(NodeRolloutFacts::has_decision)
    }

    /// Returns the nodes with a change that is not in their node state yet.
    pub(crate) fn waiting(&self) -> Vec<Box<str>> {
        let waiting = self.nodes.iter().filter(|(_, node)| node.waiting.is_some());
        waiting.map(|(name, _)| name.clone()).collect()
    }

    /// Returns the number of nodes that keep their settings for this reason.
    pub(crate) fn count_held(&self, reason: WaitReason) -> usize {
        self.nodes
            .values()
            .flat_map(|node| node.shown_hold().into_iter().chain(&node.drain_wait))
            .filter(|wait| wait.reason.label() == reason.label())
            .count()
    }

    /// Returns the nodes whose drain has this wait.
    pub(crate) fn drains_waiting_for(&self, reason: WaitReason) -> Vec<Box<str>> {
        let waits = |node: &NodeRolloutFacts| node.drain_wait.iter().any(|it| it.reason == reason);
        let nodes = self.nodes.iter().filter(|(_, node)| waits(node));
        nodes.map(|(name, _)| name.clone()).collect()
    }

    /// Returns why nodes cannot drain, by node.
    pub(crate) fn blocked_drains(&self) -> BTreeMap<Box<str>, String> {
        self.nodes
            .iter()
            .filter_map(|(name, node)| Some((name.clone(), node.blocked_drain()?.to_owned())))
            .collect()
    }

    fn decide(&mut self, decisions: &BTreeMap<&str, HoldDecision>, next: &mut Requeues) {
        let others = self
            .nodes
            .keys()
            .filter(|name| !decisions.contains_key(&***name));
        for name in others.cloned().collect::<Vec<_>>() {
            self.update(&name, next, |node| node.decide(None));
        }
        for (&name, decision) in decisions {
            if self.update(name, next, |node| node.decide(Some(decision))) {
                // Count the reconcile as queued at once. Otherwise, the node would look ready
                // between the end of its hold and its reconcile.
                if let Some(reconciles) = &mut self.reconciles {
                    reconciles.record(Some(name), ReconcileStep::Queued);
                }
                next.released.push(name.into());
            }
        }
    }

    fn mark_checked(&mut self, name: &str) {
        if let Some(unchecked) = &mut self.unchecked {
            unchecked.remove(name);
        }
    }

    fn update<T>(
        &mut self,
        name: &str,
        next: &mut Requeues,
        change: impl FnOnce(&mut NodeRolloutFacts) -> T,
    ) -> T {
        let mut node = self.nodes.remove(name).unwrap_or_default();
        let hold = node.hold.clone();
        let absence = node.absence.clone();
        let drain_wait = node.drain_wait.clone();
        let result = change(&mut node);
        if node.hold != hold || node.absence != absence || node.drain_wait != drain_wait {
            next.outdated_status.push(name.into());
        }
        if node != NodeRolloutFacts::default() {
            self.nodes.insert(name.into(), node);
        }
        result
    }

    fn update_all(&mut self, next: &mut Requeues, change: impl Fn(&mut NodeRolloutFacts)) {
        for name in self.nodes.keys().cloned().collect::<Vec<_>>() {
            self.update(&name, next, &change);
        }
    }
}
