//! Explains why the change of a node is delayed. No object contains these facts, and they are the only state that controllers share besides
//! the caches.
//!
//! | fact | writer | reader |
//! | --- | --- | --- |
//! | the node state is not yet compared with the policies | `policies` | `rollout_status` |
//! | an administrator holds the change | `policies` | `rollout_status` |
//! | another field manager keeps changing the node state | `policies` | `rollout_status` |
//! | many nodes wait for their spec | `policies` | `rollout_status` |
//! | the drain request can be for an earlier spec | `policies` | `drain` |
//! | the drain is blocked | `drain` | `rollout_status` |
//!
//! A new leader finds the facts again when it reconciles the nodes, except for the time of the last spec.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use parking_lot::Mutex;
use tokio::{sync::Notify, time::Instant};

use crate::rules::rollout::hold::Hold;

/// The time in which config daemon 1.5 can withdraw its request after a new spec. It does not report which spec it has read. Newer
/// config daemons keep their request.
const WITHDRAW_WITHIN: Duration = Duration::from_secs(15);

/// The delays of all nodes. Clones share them.
#[derive(Clone, Default)]
pub struct NodeDelays {
    table: Arc<Mutex<DelayTable>>,
    changed: Arc<Notify>,
}

#[derive(Default)]
struct DelayTable {
    /// A node without facts has no entry.
    nodes: BTreeMap<Box<str>, NodeDelay>,
    /// The nodes for the next call of [`NodeDelays::changed`].
    changed: BTreeSet<Box<str>>,
    queue: Option<Box<dyn NodeQueue>>,
}

/// The queue of the controller of node policies.
pub(super) trait NodeQueue: Send {
    /// Returns true if a reconcile of the node waits, runs or has failed.
    fn has_node(&self, node: &str) -> bool;

    /// Returns true while many nodes wait for their reconcile.
    fn has_backlog(&self) -> bool;
}

/// The delays of one node.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct NodeDelay {
    /// The reason why an administrator holds the change.
    pub(super) hold: Option<Hold>,
    /// The node has a change, and nobody knows yet if it is held.
    pub(super) is_undecided: bool,
    /// Another field manager keeps changing the node state, and the next repair has to wait.
    pub(super) has_conflict: bool,
    pub(super) new_spec: Option<NewSpec>,
    /// The reason why the node cannot drain until a user does something.
    pub(super) blocked_drain: Option<String>,
}

/// A spec that the config daemon may not know yet.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum NewSpec {
    /// The node state does not have the spec. `has_request` is true if the config daemon requests a drain.
    Unwritten { has_request: bool },
    /// The node state got the spec at this time, after the request.
    Written(Instant),
}

impl NodeDelay {
    /// Records that the change is held, or that it is not.
    pub(super) fn decide(&mut self, hold: Option<&Hold>) {
        self.hold = hold.cloned();
        self.is_undecided = false;
    }

    /// Records that the node state has the spec of the policies.
    pub(super) fn record_written(&mut self) {
        if let Some(NewSpec::Unwritten { has_request }) = self.new_spec {
            self.new_spec = has_request.then(|| NewSpec::Written(Instant::now()));
        }
    }

    /// Returns true if a drain request can be for an earlier spec. After a revert of a policy, such a drain would evict pods for
    /// nothing, or let the node apply the reverted settings.
    pub(super) fn has_outdated_request(&self) -> bool {
        self.new_spec.is_some_and(|spec| match spec {
            NewSpec::Unwritten { .. } => true,
            NewSpec::Written(at) => at.elapsed() < WITHDRAW_WITHIN,
        })
    }
}

impl NodeDelays {
    pub(super) fn get(&self, node: &str) -> NodeDelay {
        self.table.lock().get(node)
    }

    /// Returns the delays of a node, and whether the operator may still change its node state without an administrator. One lock
    /// covers both, so that a node never counts as ready between its reconcile and its hold.
    pub(super) fn get_with_pending(&self, node: &str) -> (NodeDelay, bool) {
        let table = self.table.lock();
        let delay = table.get(node);
        let is_queued = table
            .queue
            .as_ref()
            .is_none_or(|queue| queue.has_node(node));
        let is_pending = is_queued || delay.is_undecided || delay.has_conflict;
        (delay, is_pending)
    }

    /// Returns true while many nodes wait for their spec.
    pub(super) fn has_backlog(&self) -> bool {
        let table = self.table.lock();
        table
            .queue
            .as_ref()
            .is_some_and(|queue| queue.has_backlog())
    }

    /// Returns why nodes cannot drain, by node.
    pub(super) fn blocked_drains(&self) -> BTreeMap<Box<str>, String> {
        let table = self.table.lock();
        let nodes = table.nodes.iter();
        let blocked =
            nodes.filter_map(|(node, delay)| Some((node.clone(), delay.blocked_drain.clone()?)));
        blocked.collect()
    }

    pub(super) fn set_queue(&self, queue: impl NodeQueue + 'static) {
        self.table.lock().queue = Some(Box::new(queue));
    }

    pub(super) fn update(&self, node: &str, change: impl FnOnce(&mut NodeDelay)) {
        let mut table = self.table.lock();
        let before = table.nodes.remove(node).unwrap_or_default();
        let mut after = before.clone();
        change(&mut after);
        if after.hold != before.hold || after.blocked_drain != before.blocked_drain {
            table.changed.insert(node.into());
            self.changed.notify_one();
        }
        if after != NodeDelay::default() {
            table.nodes.insert(node.into(), after);
        }
    }

    /// Changes all nodes that have a delay.
    pub(super) fn update_all(&self, change: impl Fn(&mut NodeDelay)) {
        let nodes: Vec<Box<str>> = self.table.lock().nodes.keys().cloned().collect();
        for node in nodes {
            self.update(&node, &change);
        }
    }

    /// Waits until a hold or a blocked drain changes, and returns the nodes. Only one task may call this at a time.
    pub(super) async fn changed(&self) -> BTreeSet<Box<str>> {
        loop {
            let changed = std::mem::take(&mut self.table.lock().changed);
            if !changed.is_empty() {
                return changed;
            }
            self.changed.notified().await;
        }
    }
}

impl DelayTable {
    fn get(&self, node: &str) -> NodeDelay {
        self.nodes.get(node).cloned().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;
    use crate::rules::rollout::hold::HoldReason;

    #[test]
    fn holds_and_blocked_drains_are_reported_once() {
        let delays = NodeDelays::default();
        let hold = Hold {
            reason: HoldReason::Paused,
            text: "x".into(),
        };
        let both = Some(["held".into(), "blocked".into()].into());
        for expected in [&both, &None] {
            delays.update("other", |delay| delay.has_conflict = true);
            delays.update("held", |delay| delay.hold = Some(hold.clone()));
            delays.update("blocked", |delay| delay.blocked_drain = Some("y".into()));
            assert_eq!(delays.changed().now_or_never(), *expected);
        }
        assert_eq!(
            delays.blocked_drains(),
            [("blocked".into(), "y".into())].into()
        );
        delays.update_all(|delay| *delay = NodeDelay::default());
        assert_eq!(delays.changed().now_or_never(), both);
        assert!(delays.table.lock().nodes.is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_request_from_before_the_spec_waits_after_the_write() {
        let mut delay = NodeDelay::default();
        for has_request in [false, true] {
            delay.new_spec = Some(NewSpec::Unwritten { has_request });
            assert!(delay.has_outdated_request());
            delay.record_written();
            assert_eq!(delay.has_outdated_request(), has_request);
        }
        tokio::time::advance(WITHDRAW_WITHIN).await;
        delay.record_written();
        assert!(!delay.has_outdated_request());
    }
}
