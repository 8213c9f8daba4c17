//! The objects of a collection in memory, shared by everybody who reads them.
//!
//! ```text
//! let pods: Cache<Pod> = reflectors.cache(Collection::new("/api/v1/pods"));
//! pods.get("ns", "name"), pods.list(), pods.read(|pods| ..)   // what the API server shows
//! let _subscription = pods.subscribe(|change| ..);            // before and after of each change, until it is dropped
//! pods.record_write(&answer);                                 // the next get() has this write or a newer one
//! ```
//!
//! `T` is the part of an object that is used. Fields that it does not name are dropped while the
//! object is decoded, so that `T` decides how much memory the cache takes.

mod cached;
mod contents;
mod status;
mod subscription;

use std::{collections::BTreeMap, convert::Infallible, sync::Arc};

use futures::future::BoxFuture;
use kube::Client;
use serde::Serialize;
use tokio::sync::watch;
use tracing::{debug, warn};

pub(crate) use self::{
    cached::{from_json, version_of},
    status::CacheStatus,
    subscription::{CacheChange, Subscription},
};
use self::{contents::CacheContents, subscription::Subscriber};
use super::{
    collection::Collection,
    health::WatchHealth,
    object::{ObjectKey, RawObject},
    watch::{AnyCache, run},
};
use crate::base::object::Cached;

/// The objects of a collection. Clones are the same cache.
pub(crate) struct Cache<T>(Arc<CacheContents<T>>);

impl<T> Clone for Cache<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T: Send + Sync + 'static> Cache<T> {
    /// Returns an empty cache, and the task that keeps it equal to the collection. Use
    /// `Reflectors::cache` to share a cache.
    pub(crate) fn new(
        client: &Client,
        collection: Collection,
        decode: impl Fn(&str) -> Result<T, String> + Send + Sync + 'static,
    ) -> (Self, BoxFuture<'static, Infallible>) {
        let cache = Self(Arc::new(CacheContents::new(&collection, decode)));
        let reflector = run(client.clone(), collection, Arc::clone(&cache.0) as _);
        (cache, reflector)
    }

    /// The name in logs and metrics.
    pub(crate) fn name(&self) -> &str {
        &self.0.name
    }

    /// One object. `namespace` is empty if the kind has none.
    pub(crate) fn get(&self, namespace: &str, name: &str) -> Option<Arc<Cached<T>>> {
        let key = ObjectKey::new(namespace, name);
        self.0.objects.read().get(&key).cloned()
    }

    /// All objects, by namespace and name.
    pub(crate) fn list(&self) -> Vec<Arc<Cached<T>>> {
        self.read(|objects| objects.values().cloned().collect())
    }

    /// Returns the names of all objects.
    pub(crate) fn names(&self) -> Vec<Box<str>> {
        self.find_names(|_| true)
    }

    /// Returns the names of the objects that pass a test. Changes of the cache wait for `test`.
    pub(crate) fn find_names(&self, test: impl Fn(&T) -> bool) -> Vec<Box<str>> {
        self.read(|objects| {
            let found = objects.iter().filter(|(_, object)| test(&object.body));
            found.map(|(key, _)| key.name.clone()).collect()
        })
    }

    /// Calls `read` with all objects, without a copy. Keep `read` short, because changes of the
    /// cache wait meanwhile.
    pub(crate) fn read<R>(
        &self,
        read: impl FnOnce(&BTreeMap<ObjectKey, Arc<Cached<T>>>) -> R,
    ) -> R {
        read(&self.0.objects.read())
    }

    /// Calls `on_change` for each object that exists, and for every change from now on.
    ///
    /// `on_change` can read this cache, which has the change already. It must neither wait nor
    /// record writes.
    pub(crate) fn subscribe(
        &self,
        on_change: impl Fn(&CacheChange<'_, T>) + Send + Sync + 'static,
    ) -> Subscription {
        let subscriber = Arc::new(Subscriber(Box::new(on_change)));
        let mut order = self.0.order.lock();
        let existing: Vec<_> = self.read(|objects| {
            objects
                .iter()
                .map(|(key, object)| (key.clone(), Arc::clone(object)))
                .collect()
        });
        for (key, object) in &existing {
            subscriber.0(&CacheChange {
                key,
                before: None,
                after: Some(object),
            });
        }
        order.subscribers.push(Arc::downgrade(&subscriber));
        Subscription::new(subscriber)
    }

    /// Waits until the subscribers know every change that the cache shows.
    pub(crate) fn wait_for_subscribers(&self) {
        drop(self.0.order.lock());
    }

    /// Returns a receiver that is notified after each change. It does not say which object has
    /// changed.
    pub(crate) fn changes(&self) -> watch::Receiver<()> {
        self.0.changed.subscribe()
    }

    /// Calls `on_change` with an object when the first list has ended and after each change, until
    /// dropped.
    pub(crate) async fn follow(&self, namespace: &str, name: &str, on_change: impl Fn(Option<&T>)) {
        let mut changes = self.changes();
        self.0.health.wait_filled().await;
        loop {
            {
                let object = self.get(namespace, name);
                on_change(object.as_ref().map(|object| &object.body));
            }
            if changes.changed().await.is_err() {
                return;
            }
        }
    }

    /// Records the object that the API server returned for a write of this process. The cache has
    /// it from now on, unless the watch has shown it already, or a newer version.
    pub(crate) fn record_write(&self, answer: &impl Serialize) {
        self.record_written_text(&serde_json::to_string(answer).unwrap_or_default());
    }

    /// Like [`Self::record_write`], with the JSON text of the object.
    pub(crate) fn record_written_text(&self, text: &str) {
        let seen = RawObject::parse(text).map_err(|error| error.to_string());
        let decoded = seen.and_then(|seen| {
            let body = (self.0.decode)(text)?;
            Ok((seen.key, seen.uid, seen.version, body))
        });
        match decoded {
            Ok((key, uid, version, body)) => self.record(&key, Cached { uid, version, body }),
            Err(error) => debug!(
                cache = self.0.name,
                error, "failed to decode the answer to a write"
            ),
        }
    }

    /// Like [`Self::record_write`], if the API server returned only a part of the object.
    pub(crate) fn record(&self, key: &ObjectKey, object: Cached<T>) {
        let mut order = self.0.order.lock();
        if order
            .versions
            .record_write(key, &object.uid, object.version)
        {
            self.0.set(&mut order, key, Some(object));
        }
    }

    /// Records that this process has deleted the object with this uid, and that no finalizer delays
    /// the deletion.
    pub(crate) fn record_deletion(&self, namespace: &str, name: &str, uid: &str) {
        let key = ObjectKey::new(namespace, name);
        let mut order = self.0.order.lock();
        let held = self.read(|objects| objects.get(&key).cloned());
        if let Some(held) = held.filter(|held| *held.uid == *uid) {
            order.versions.delete(&key, uid, held.version);
            self.0.set(&mut order, &key, None);
        }
    }

    /// Logs and counts that a part of an object is ignored because it is malformed.
    pub(crate) fn report_ignored(&self, key: &ObjectKey, reason: &str) {
        warn!(cache = self.0.name, object = %key, reason, "ignoring malformed object");
        self.0.health.count_ignored();
    }

    /// Returns the health of the watch.
    pub(crate) fn health(&self) -> &WatchHealth {
        &self.0.health
    }

    /// Checks that the first list has ended.
    pub(crate) fn check_filled(&self) -> Result<(), String> {
        if self.0.health.is_filled() {
            Ok(())
        } else {
            Err(format!("{}: not listed yet", self.0.name))
        }
    }

    #[cfg(test)]
    pub(crate) fn status(&self) -> CacheStatus {
        CacheStatus::of(&*self.0, &self.0.name)
    }

    /// Returns the same cache without its type, for callers that do not read the objects.
    pub(crate) fn as_any_cache(&self) -> Arc<dyn AnyCache> {
        Arc::clone(&self.0) as _
    }
}

#[cfg(test)]
mod tests;
