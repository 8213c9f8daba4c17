//! Shares the [`RolloutTracker`] between the controllers. This file owns the lock of the tracker,
//! its clock and the notification about its changes.

use std::{collections::BTreeSet, sync::Arc};

use parking_lot::Mutex;
use tokio::{sync::Notify, time::Instant};

use crate::rules::rollout::progress::tracker::{
    NodeRolloutFacts, Requeues, RolloutEvent, RolloutTracker,
};

/// The reasons why the changes of nodes are delayed. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct NodeDelays {
    shared: Arc<Mutex<SharedTracker>>,
    pub(crate) changed: Arc<Notify>,
}

#[derive(Default)]
struct SharedTracker {
    tracker: RolloutTracker,
    /// The nodes for the next call of [`NodeDelays::changed`].
    changed: BTreeSet<Box<str>>,
}

impl NodeDelays {
    /// Records an event, and returns what the controllers have to do because of it.
    pub(crate) fn record(&self, event: RolloutEvent<'_>) -> Requeues {
        let mut shared = self.shared.lock();
        let next = shared.tracker.apply(event, Instant::now().into_std());
        if !next.outdated_status.is_empty() {
            shared.changed.extend(next.outdated_status.iter().cloned());
            self.changed.notify_one();
        }
        next
    }

    /// Reads the tracker.
    pub(crate) fn read<T>(&self, read: impl FnOnce(&RolloutTracker) -> T) -> T {
        read(&self.shared.lock().tracker)
    }

    pub(crate) fn get(&self, node: &str) -> NodeRolloutFacts {
        self.read(|tracker| tracker.node(node))
    }

    /// Returns the facts about a node, and whether the node is pending. One lock covers both, so
    /// that a node never counts as ready between its reconcile and its hold.
    pub(crate) fn get_with_pending(&self, node: &str) -> (NodeRolloutFacts, bool) {
        self.read(|tracker| (tracker.node(node), tracker.is_pending(node)))
    }

    /// Returns true if the drain request of a node can be for an earlier spec.
    pub(crate) fn has_outdated_request(&self, node: &str) -> bool {
        self.get(node)
            .has_outdated_request(Instant::now().into_std())
    }

    /// Waits until a hold or a blocked drain changes, and returns the nodes. Only one task may call
    /// this at a time.
    pub(crate) async fn changed(&self) -> BTreeSet<Box<str>> {
        loop {
            let changed = std::mem::take(&mut self.shared.lock().changed);
            if !changed.is_empty() {
                return changed;
            }
            self.changed.notified().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;
    use crate::rules::rollout::{
        hold::HoldDecision,
        terms::{NodeWait, WaitReason},
    };

    #[test]
    fn a_new_hold_is_reported_once_and_counted() {
        let delays = NodeDelays::default();
        let paused = WaitReason::Paused;
        let hold = NodeWait::new(WaitReason::Paused, "x");
        let decisions = [("held", HoldDecision::Hold { hold, pool: None })].into();
        for expected in [Some(["held".into()].into()), None] {
            delays.record(RolloutEvent::Decided(&decisions));
            assert_eq!(delays.changed().now_or_never(), expected);
            assert_eq!(delays.read(|tracker| tracker.count_held(paused)), 1);
        }
        delays.record(RolloutEvent::LeadershipLost);
        assert_eq!(
            delays.changed().now_or_never(),
            Some(["held".into()].into())
        );
        assert_eq!(delays.read(|tracker| tracker.count_held(paused)), 0);
    }
}
