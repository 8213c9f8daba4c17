//! The nodes whose node state the controller of node policies has still to compare with the policies.

use std::{collections::BTreeSet, sync::Arc};

use parking_lot::Mutex;

use super::PolicyKey;
use crate::controllers::queue::{Queue, WeakQueue};

/// More waiting nodes keep the API server busy for seconds.
const BACKLOG: usize = 100;

/// Tells the controller of the status which node states are up to date. Clones are the same.
#[derive(Clone, Default)]
pub struct PendingNodes(Arc<SharedPendingNodes>);

#[derive(Default)]
struct SharedPendingNodes {
    queue: Mutex<Option<WeakQueue<PolicyKey>>>,
    /// The nodes whose node state has the settings of another field manager, because it keeps changing the node state.
    conflicts: Mutex<BTreeSet<Box<str>>>,
}

impl PendingNodes {
    /// Reads the queue of the controller until the controller ends.
    pub(super) fn follow(&self, queue: &Queue<PolicyKey>) {
        *self.0.queue.lock() = Some(queue.downgrade());
        self.0.conflicts.lock().clear();
    }

    /// Records whether another field manager has changed the node state, and the next repair has to wait.
    pub(super) fn set_has_conflict(&self, node: &str, has_conflict: bool) {
        let mut conflicts = self.0.conflicts.lock();
        if !has_conflict {
            conflicts.remove(node);
        } else if !conflicts.contains(node) {
            conflicts.insert(node.into());
        }
    }

    /// Returns true if the operator may still change the node state, because a reconcile waits, runs or has failed, or because a repair
    /// has to wait.
    pub fn contains(&self, node: &str) -> bool {
        if self.0.conflicts.lock().contains(node) {
            return true;
        }
        self.queue().is_none_or(|queue| {
            !queue.is_settled()
                && (queue.is_unsettled(&PolicyKey::All)
                    || queue.is_unsettled(&PolicyKey::Node(node.into())))
        })
    }

    /// Returns true while many nodes wait for their reconcile.
    pub fn has_backlog(&self) -> bool {
        self.queue().is_some_and(|queue| queue.has_backlog(BACKLOG))
    }

    /// Returns the queue. There is none if the controller does not run.
    fn queue(&self) -> Option<Queue<PolicyKey>> {
        let queue = self.0.queue.lock();
        queue.as_ref().and_then(WeakQueue::upgrade)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_node_state_that_others_keep_changing_is_pending() {
        let pending = PendingNodes::default();
        assert!(pending.contains("a"), "the controller does not run");
        let queue = Queue::new(Duration::from_secs(1));
        pending.follow(&queue);
        assert!(!pending.contains("a"));
        pending.set_has_conflict("a", true);
        assert!(pending.contains("a") && !pending.contains("b"));
        pending.set_has_conflict("a", false);
        assert!(!pending.contains("a"));
    }
}
