//! The caches of a process. Two callers that ask for the same `T` of the same collection share one
//! cache and one watch, which last as long as the process.
//!
//! ```text
//! let (reflectors, run) = Reflectors::new(client);            // one for each process; the caller has to poll `run`
//! let pods: Cache<Pod> = reflectors.cache(Collection::new("/api/v1/pods"));
//! ```

use std::{any::Any, convert::Infallible, sync::Arc};

use futures::future::BoxFuture;
use kube::Client;
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use tokio::{sync::mpsc, task::JoinSet};

use super::{
    cache::{Cache, CacheStatus, from_json},
    collection::Collection,
    watch::AnyCache,
};

/// All caches of a process. Clones share the caches.
#[derive(Clone)]
pub(crate) struct Reflectors(Arc<StartedCaches>);

struct StartedCaches {
    client: Client,
    tasks: mpsc::UnboundedSender<BoxFuture<'static, Infallible>>,
    caches: Mutex<Vec<StartedCache>>,
}

struct StartedCache {
    collection: Collection,
    watched: Arc<dyn AnyCache>,
    /// The [`Cache`] for the callers that ask for its type.
    cache: Box<dyn Any + Send + Sync>,
}

impl Reflectors {
    /// Returns an empty set of caches, and the task that runs their watches. The task ends only if
    /// a watch panics.
    pub(crate) fn new(client: Client) -> (Self, impl Future<Output = ()> + Send + use<>) {
        let (tasks, mut started) = mpsc::unbounded_channel();
        let reflectors = Self(Arc::new(StartedCaches {
            client,
            tasks,
            caches: Mutex::default(),
        }));
        let run = async move {
            let mut running = JoinSet::new();
            loop {
                tokio::select! {
                    biased;
                    Some(task) = started.recv() => drop(running.spawn(task)),
                    Some(_) = running.join_next() => return,
                    // All watches have ended, and no caller can start another one.
                    else => std::future::pending::<()>().await,
                }
            }
        };
        (reflectors, run)
    }

    /// Returns the cache of a collection. The first call starts its watch.
    pub(crate) fn cache<T>(&self, collection: Collection) -> Cache<T>
    where
        T: DeserializeOwned + Send + Sync + 'static,
    {
        self.cache_with(collection, from_json)
    }

    /// Like [`Self::cache`], for a `T` that needs its own decoder. Only the `decode` of the first
    /// call is used.
    pub(crate) fn cache_with<T: Send + Sync + 'static>(
        &self,
        collection: Collection,
        decode: impl Fn(&str) -> Result<T, String> + Send + Sync + 'static,
    ) -> Cache<T> {
        let mut caches = self.0.caches.lock();
        let mut known = caches
            .iter()
            .filter(|known| known.collection == collection)
            .filter_map(|known| known.cache.downcast_ref::<Cache<T>>());
        if let Some(cache) = known.next() {
            return cache.clone();
        }
        let (cache, reflector) = Cache::new(&self.0.client, collection.clone(), decode);
        caches.push(StartedCache {
            collection,
            watched: cache.as_any_cache(),
            cache: Box::new(cache.clone()),
        });
        // Fails only if the process is ending.
        let _ = self.0.tasks.send(reflector);
        cache
    }

    /// Returns the status of each cache.
    pub(crate) fn status(&self) -> Vec<CacheStatus> {
        let caches = self.0.caches.lock();
        let status =
            |cache: &StartedCache| CacheStatus::of(&*cache.watched, cache.collection.name());
        caches.iter().map(status).collect()
    }
}
