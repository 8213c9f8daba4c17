//! Shows the other controllers which nodes this controller still has to compare with the policies.

use super::PolicyKey;
use crate::controllers::{node_delays::NodeQueue, queue::WeakQueue};

/// The number of waiting nodes above which the queue has a backlog. So many writes keep the API server busy for seconds.
const BACKLOG: usize = 100;

impl NodeQueue for WeakQueue<PolicyKey> {
    fn has_node(&self, node: &str) -> bool {
        // If the controller does not run, all nodes wait.
        self.upgrade().is_none_or(|queue| {
            !queue.is_settled()
                && (queue.is_unsettled(&PolicyKey::All)
                    || queue.is_unsettled(&PolicyKey::Node(node.into())))
        })
    }

    fn has_backlog(&self) -> bool {
        self.upgrade()
            .is_some_and(|queue| queue.has_backlog(BACKLOG))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::controllers::{NodeDelays, Queue};

    #[test]
    fn a_node_is_pending_while_its_node_state_can_change() {
        let delays = NodeDelays::default();
        let is_pending = |node| delays.get_with_pending(node).1;
        assert!(is_pending("idle"), "the controller has not started");
        let queue = Queue::new(Duration::from_secs(1));
        delays.set_queue(queue.downgrade());
        queue.add(PolicyKey::Node("queued".into()));
        delays.update("conflict", |delay| delay.has_conflict = true);
        delays.update("undecided", |delay| delay.is_undecided = true);
        assert_eq!(
            ["queued", "conflict", "undecided"].map(is_pending),
            [true; 3]
        );
        assert!(!is_pending("idle"));
        drop(queue);
        assert!(is_pending("idle"), "the controller has ended");
    }
}
