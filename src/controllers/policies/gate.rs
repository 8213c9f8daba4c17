//! Remembers which changes of nodes wait for a decision, and which of them may apply now.
//!
//! A new leader starts without changes, and finds them when it reconciles the nodes.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use jiff::Timestamp;
use parking_lot::Mutex;

use crate::{
    controllers::NodeDelays,
    observe::metrics::Metrics,
    rules::rollout::hold::{CanaryProgress, Hold, HoldReason, PendingChange},
};

/// The changes of nodes that an administrator may hold.
pub(crate) struct RolloutGate {
    delays: NodeDelays,
    metrics: Arc<Metrics>,
    nodes: Mutex<GateNodes>,
}

#[derive(Default)]
struct GateNodes {
    /// The changes that are not in the node state yet.
    waiting: BTreeMap<Box<str>, WaitingChange>,
    /// The nodes that were not reconciled since the start of this leadership. `None` before the first reconcile of all nodes.
    unchecked: Option<BTreeSet<Box<str>>>,
    held: BTreeMap<Box<str>, HoldReason>,
    /// The nodes that have requested a release since the last decision.
    undecided: BTreeSet<Box<str>>,
    canaries: BTreeMap<Box<str>, CanaryAttempts>,
}

/// The report of a canary's config daemon since the node changed.
#[derive(Default)]
struct CanaryAttempts {
    /// The time when the node changed.
    since: Timestamp,
    has_begun: bool,
    /// The reason of the first failure.
    failure: Option<String>,
}

/// A change that is not in the node state yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct WaitingChange {
    /// The hash of the new spec.
    pub(crate) spec_hash: u64,
    pub(crate) change: PendingChange,
    pub(crate) release: Option<ChangeRelease>,
}

/// The permission to apply a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ChangeRelease {
    Normal,
    /// The node is one of the first nodes of its pool.
    Canary,
}

impl Drop for RolloutGate {
    fn drop(&mut self) {
        self.delays.update_all(|delay| delay.decide(None));
        self.metrics.held_nodes.clear();
    }
}

impl RolloutGate {
    pub(crate) fn new(delays: &NodeDelays, metrics: &Arc<Metrics>) -> Self {
        Self {
            delays: delays.clone(),
            metrics: Arc::clone(metrics),
            nodes: Mutex::default(),
        }
    }

    /// Records the nodes that exist at the start.
    pub(crate) fn record_initial_nodes(&self, nodes: &[Box<str>]) {
        let unchecked = &mut self.nodes.lock().unchecked;
        unchecked.get_or_insert_with(|| nodes.iter().cloned().collect());
    }

    /// Returns whether all nodes were reconciled since the start.
    pub(crate) fn is_complete(&self) -> bool {
        let nodes = self.nodes.lock();
        nodes.unchecked.as_ref().is_some_and(BTreeSet::is_empty)
    }

    /// Records that a node has no waiting change. Returns the change that was waiting.
    pub(crate) fn forget_change(&self, node: &str) -> Option<WaitingChange> {
        let mut nodes = self.nodes.lock();
        nodes.mark_reconciled(node);
        nodes.waiting.remove(node)
    }

    /// Records the change of a node. Returns the permission to apply it, if there is one already.
    pub(crate) fn request_release(
        &self,
        node: &str,
        spec_hash: u64,
        change: PendingChange,
    ) -> Option<ChangeRelease> {
        let mut nodes = self.nodes.lock();
        nodes.mark_reconciled(node);
        let known = nodes.waiting.get(node);
        let known = known.filter(|known| {
            known.spec_hash == spec_hash && known.change.has_new_spec == change.has_new_spec
        });
        if let Some(known) = known {
            return known.release;
        }
        let waiting = WaitingChange {
            spec_hash,
            change,
            release: None,
        };
        nodes.waiting.insert(node.into(), waiting);
        if !nodes.held.contains_key(node) {
            // Otherwise, the policy would count as applied until the decision.
            self.delays.update(node, |delay| delay.is_undecided = true);
            nodes.undecided.insert(node.into());
        }
        None
    }

    /// Returns the progress of a canary that changed at `since`. After a failure, its config daemon keeps retrying. Meanwhile the
    /// canary counts as failed, because the conditions of all nodes that wait for it would change with each attempt.
    pub(crate) fn canary_progress(
        &self,
        node: &str,
        since: Timestamp,
        is_working: bool,
        progress: CanaryProgress,
    ) -> CanaryProgress {
        let mut nodes = self.nodes.lock();
        let attempts = nodes.canaries.entry(node.into()).or_default();
        if attempts.since != since || progress == CanaryProgress::Ready {
            *attempts = CanaryAttempts {
                since,
                ..CanaryAttempts::default()
            };
        }
        // Before the first attempt, the config daemon reports the failure of the earlier spec.
        attempts.has_begun |= is_working;
        if let CanaryProgress::Failed { reason } = &progress
            && attempts.has_begun
        {
            attempts.failure.get_or_insert_with(|| reason.clone());
        }
        match &attempts.failure {
            Some(reason) => CanaryProgress::Failed {
                reason: reason.clone(),
            },
            None => progress,
        }
    }

    /// Forgets the attempts of a node that does not run the config daemon.
    pub(crate) fn forget_canary(&self, node: &str) {
        self.nodes.lock().canaries.remove(node);
    }

    /// Returns the change of a node.
    pub(crate) fn get(&self, node: &str) -> Option<WaitingChange> {
        self.nodes.lock().waiting.get(node).cloned()
    }

    /// Returns the nodes with a change.
    pub(crate) fn waiting(&self) -> Vec<Box<str>> {
        self.nodes.lock().waiting.keys().cloned().collect()
    }

    /// Records whether the change of a node needs a drain.
    pub(crate) fn set_needs_drain(&self, node: &str, spec_hash: u64, needs_drain: bool) {
        let mut nodes = self.nodes.lock();
        let waiting = nodes.waiting.get_mut(node);
        if let Some(waiting) = waiting.filter(|waiting| waiting.spec_hash == spec_hash) {
            waiting.change.needs_drain = Some(needs_drain);
        }
    }

    /// Allows the change of a node, or withdraws the permission. Returns the permission that the node has now.
    pub(crate) fn set_release(
        &self,
        node: &str,
        release: Option<ChangeRelease>,
    ) -> Option<ChangeRelease> {
        let mut nodes = self.nodes.lock();
        nodes.waiting.get_mut(node)?.release = release;
        release
    }

    /// Replaces the list of the held nodes.
    pub(crate) fn set_held(&self, held: &BTreeMap<&str, &Hold>) {
        let mut nodes = self.nodes.lock();
        let undecided = std::mem::take(&mut nodes.undecided);
        let before = nodes.held.keys().chain(&undecided);
        for node in before.filter(|node| !held.contains_key(&***node)) {
            self.delays.update(node, |delay| delay.decide(None));
        }
        let reasons = held.iter().map(|(node, hold)| {
            self.delays.update(node, |delay| delay.decide(Some(hold)));
            (Box::from(*node), hold.reason)
        });
        nodes.held = reasons.collect();
        for reason in HoldReason::ALL {
            let count = nodes.held.values().filter(|held| **held == reason).count();
            let metric = self.metrics.held_nodes.with([reason.as_str()]);
            metric.set(i64::try_from(count).unwrap_or(i64::MAX));
        }
    }

    /// Returns whether a node is held or has a change that waits.
    pub(crate) fn has_nodes(&self) -> bool {
        let nodes = self.nodes.lock();
        !nodes.waiting.is_empty() || !nodes.held.is_empty() || !nodes.undecided.is_empty()
    }
}

impl GateNodes {
    fn mark_reconciled(&mut self, node: &str) {
        if let Some(unchecked) = &mut self.unchecked {
            unchecked.remove(node);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CHANGE: PendingChange = PendingChange {
        has_new_spec: true,
        needs_drain: None,
    };

    #[test]
    fn a_permission_is_for_one_change() {
        let gate = RolloutGate::new(&NodeDelays::default(), &Arc::default());
        assert_eq!(gate.request_release("a", 1, CHANGE), None);
        assert!(gate.set_release("a", Some(ChangeRelease::Canary)).is_some());
        assert_eq!(
            gate.request_release("a", 1, CHANGE),
            Some(ChangeRelease::Canary)
        );
        assert_eq!(
            gate.request_release("a", 2, CHANGE),
            None,
            "the policy has changed"
        );
        gate.set_needs_drain("a", 1, false);
        assert_eq!(gate.get("a").unwrap().change.needs_drain, None);
        assert!(gate.forget_change("a").is_some() && gate.forget_change("a").is_none());
        assert!(gate.set_release("a", Some(ChangeRelease::Normal)).is_none());
    }

    #[test]
    fn a_new_leader_knows_all_changes_after_it_has_reconciled_all_nodes() {
        let gate = RolloutGate::new(&NodeDelays::default(), &Arc::default());
        gate.forget_change("a");
        assert!(!gate.is_complete());
        gate.record_initial_nodes(&["a".into(), "b".into()]);
        gate.request_release("a", 1, CHANGE);
        assert!(!gate.is_complete());
        gate.forget_change("b");
        gate.record_initial_nodes(&["c".into()]);
        assert!(gate.is_complete());
    }

    #[test]
    fn a_canary_counts_as_failed_until_it_is_ready_or_changes_again() {
        let gate = RolloutGate::new(&NodeDelays::default(), &Arc::default());
        let failed = |reason: &str| CanaryProgress::Failed {
            reason: reason.to_owned(),
        };
        let working = || CanaryProgress::Working { fails_at: None };
        let (first, second) = (Timestamp::UNIX_EPOCH, Timestamp::MAX);
        for (since, is_working, progress, expected) in [
            (first, false, failed("old"), failed("old")),
            (first, true, working(), working()),
            (first, false, failed("a"), failed("a")),
            (first, true, working(), failed("a")),
            (first, false, failed("b"), failed("a")),
            (second, true, working(), working()),
            (second, false, failed("b"), failed("b")),
            (second, false, CanaryProgress::Ready, CanaryProgress::Ready),
            (second, true, working(), working()),
        ] {
            let progress = gate.canary_progress("a", since, is_working, progress);
            assert_eq!(progress, expected);
        }
    }

    #[test]
    fn a_node_with_a_change_is_undecided_until_the_decision() {
        let delays = NodeDelays::default();
        let gate = RolloutGate::new(&delays, &Arc::default());
        gate.request_release("a", 1, CHANGE);
        assert!(delays.get("a").is_undecided && gate.has_nodes());
        gate.set_held(&BTreeMap::new());
        assert!(!delays.get("a").is_undecided);
        assert_eq!(delays.get("a").hold, None);
    }

    #[test]
    fn held_nodes_are_shared_until_the_leadership_ends() {
        let delays = NodeDelays::default();
        let metrics = Arc::new(Metrics::new());
        let gate = RolloutGate::new(&delays, &metrics);
        let hold = Hold {
            reason: HoldReason::Paused,
            text: "x".into(),
        };
        gate.set_held(&BTreeMap::from([("a", &hold), ("b", &hold)]));
        gate.set_held(&BTreeMap::from([("b", &hold)]));
        assert_eq!(
            (delays.get("a").hold, delays.get("b").hold),
            (None, Some(hold))
        );
        assert_eq!(metrics.held_nodes.with(["Paused"]).get(), 1);
        drop(gate);
        assert_eq!(delays.get("b").hold, None);
    }
}
