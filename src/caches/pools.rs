//! Reads the pools from their cache.

use crate::{
    k8s::cache::Cache,
    rules::{model::pool::Pool, rollout::stored::StoredPool},
};

impl Cache<StoredPool> {
    /// Returns the pools that select nodes.
    pub fn node_pools(&self) -> Vec<Pool> {
        self.read(|pools| {
            pools
                .values()
                .filter_map(|pool| pool.nodes.clone())
                .collect()
        })
    }
}
