//! Reads the time limits that pools set for their drains.

use jiff::Timestamp;

use super::{DrainController, key::DrainKey};
use crate::{
    controllers::writes::calls::{POOL, ResourceRef},
    rules::drain::{TimeLimit, protocol},
};

impl DrainController {
    /// Returns the time limit of the pool of a node, counted from `since`.
    pub(super) fn time_limit(&self, node: &str, since: Timestamp) -> Option<TimeLimit> {
        let pool = self.caches.budget(|budget| budget.pool_of(node))?;
        let stored = self.caches.pools.get(&self.namespace, &pool)?;
        let timeout = stored.drain_timeout.timeout?;
        Some(TimeLimit {
            pool,
            timeout,
            since,
        })
    }

    /// Records the invalid annotations of a pool, and reconciles the nodes that its time limit can
    /// affect.
    pub(super) fn reconcile_pool(&self, name: &str) {
        let affected = self.caches.states.find_names(|state| {
            protocol::is_draining_or_drained(state.drain_progress())
                || state.drain_given_up().is_some()
        });
        for node in affected {
            self.queue.add(DrainKey::Node(node));
        }
        if let Some(pool) = self.caches.pools.get(&self.namespace, name) {
            let errors: Vec<String> = pool
                .drain_timeout
                .errors
                .iter()
                .map(ToString::to_string)
                .collect();
            let about = ResourceRef::new(POOL, &self.namespace, name, &pool.uid).for_events();
            self.events.record_errors(&about, &errors);
        }
    }
}
