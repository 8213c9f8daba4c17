//! The caches with the released types of policies and pools. Each starts a watch of its own.

use crate::{
    caches::{Cache, Caches},
    rules::{
        model::pool::Pool,
        rollout::stored::{StoredPolicy, StoredPool},
    },
};

#[doc(hidden)]
impl Caches {
    pub fn policies(&self) -> Cache<StoredPolicy> {
        self.get(self.policy_collection())
    }

    pub fn pools(&self) -> Cache<StoredPool> {
        self.get(self.pool_collection())
    }
}

#[doc(hidden)]
impl Cache<StoredPool> {
    pub fn node_pools(&self) -> Vec<Pool> {
        self.read(|pools| pools.values().filter_map(|it| it.nodes.clone()).collect())
    }
}
