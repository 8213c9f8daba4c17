//! The caches that a controller reads, and how their changes become keys in its queue.

use std::{hash::Hash, sync::Arc, time::Duration};

use futures::future::join_all;
use tokio::time::timeout;
use tracing::warn;

use super::Queue;
use crate::k8s::{
    cache::{Cache, CacheChange, Subscription},
    watch::AnyCache,
};

/// The time for which a controller waits for a cache before it logs a warning.
const LIST_WARNING_AFTER: Duration = Duration::from_secs(10);

/// The caches that a controller reads during one leadership, and its queue.
pub(crate) struct ControllerInputs<K> {
    pub(crate) queue: Queue<K>,
    duty: &'static str,
    pub(crate) lists: FirstLists,
    pub(crate) subscriptions: Vec<Subscription>,
}

/// The first lists of the caches that a controller reads.
#[derive(Clone, Default)]
pub(crate) struct FirstLists(Vec<(String, Arc<dyn AnyCache>)>);

impl FirstLists {
    /// Names the objects that the API server has not shown yet, with its error if there is one.
    pub(crate) fn missing(&self) -> Vec<String> {
        let missing = self
            .0
            .iter()
            .filter(|(_, cache)| !cache.health().is_filled());
        missing
            .map(|(name, cache)| match cache.health().error() {
                Some(error) => format!("{name} ({error})"),
                None => name.clone(),
            })
            .collect()
    }

    /// Calls `on_listed` after each of these lists.
    pub(crate) async fn follow(&self, on_listed: impl Fn()) {
        let follow = self.0.iter().map(async |(_, cache)| {
            cache.health().wait_filled().await;
            on_listed();
        });
        join_all(follow).await;
    }

    /// Waits for all lists, and logs which one is late and why.
    pub(crate) async fn wait(&self, controller: &str) {
        for (name, cache) in &self.0 {
            while timeout(LIST_WARNING_AFTER, cache.health().wait_filled())
                .await
                .is_err()
            {
                let error = cache.health().error().map(tracing::field::display);
                warn!(
                    controller,
                    cache = name,
                    error,
                    "waiting for the first list of these objects"
                );
            }
        }
    }
}

impl<K: Clone + Eq + Hash + Ord + Send + 'static> ControllerInputs<K> {
    pub(crate) fn new(longest_retry: Duration, duty: &'static str) -> Self {
        Self {
            queue: Queue::new(longest_retry),
            duty,
            lists: FirstLists::default(),
            subscriptions: Vec::new(),
        }
    }

    pub(crate) fn queue(&self) -> &Queue<K> {
        &self.queue
    }

    /// The first lists of all caches that the controller reads until now.
    pub(crate) fn lists(&self) -> &FirstLists {
        &self.lists
    }

    /// Registers a cache that the controller reads. Its changes trigger no reconcile.
    pub(crate) fn read<T: Send + Sync + 'static>(&mut self, cache: Cache<T>) -> Cache<T> {
        let list = (cache.name().to_owned(), cache.as_any_cache());
        if self.lists.0.iter().all(|(name, _)| name != cache.name()) {
            self.lists.0.push(list);
        }
        cache.health().add_duty(self.duty);
        cache
    }

    /// Reads a cache, and calls `on_change` for each object that exists and for every change.
    /// `on_change` adds the affected keys to the queue.
    pub(crate) fn watch<T: Send + Sync + 'static>(
        &mut self,
        cache: Cache<T>,
        on_change: impl Fn(&CacheChange<'_, T>, &Queue<K>) + Send + Sync + 'static,
    ) -> Cache<T> {
        let queue = self.queue.clone();
        let subscription = cache.subscribe(move |change| on_change(change, &queue));
        self.subscriptions.push(subscription);
        self.read(cache)
    }
}
