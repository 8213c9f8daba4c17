//! The objects in a cache. The watch and the writes of this process change them, and each change
//! notifies the subscribers.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::{Arc, Weak},
};

use parking_lot::{Mutex, RwLock};
use tokio::sync::watch;
use tracing::warn;

use super::{CacheChange, Cached, subscription::Subscriber};
use crate::k8s::{
    collection::Collection,
    health::WatchHealth,
    object::{ObjectKey, RawObject},
    versions::CacheVersions,
    watch::AnyCache,
};

/// The objects of a cache, and everything that is necessary to change them.
pub(super) struct CacheContents<T> {
    pub(super) name: String,
    omits_foreground_deletions: bool,
    pub(super) health: WatchHealth,
    pub(super) decode: Box<Decode<T>>,
    pub(super) objects: RwLock<BTreeMap<ObjectKey, Arc<Cached<T>>>>,
    /// Locked while an object changes, so that subscribers see the changes in the right order.
    pub(super) order: Mutex<CacheWriteState<T>>,
    pub(super) changed: watch::Sender<()>,
}

/// The state that changes together with the objects.
pub(super) struct CacheWriteState<T> {
    pub(super) versions: CacheVersions,
    pub(super) subscribers: Vec<Weak<Subscriber<T>>>,
    /// Versions of objects that cannot be decoded, so that each is logged once.
    pub(super) malformed: HashMap<ObjectKey, u64>,
}

type Decode<T> = dyn Fn(&str) -> Result<T, String> + Send + Sync;

impl<T: Send + Sync + 'static> CacheContents<T> {
    pub(super) fn new(
        collection: &Collection,
        decode: impl Fn(&str) -> Result<T, String> + Send + Sync + 'static,
    ) -> Self {
        Self {
            name: collection.name().to_owned(),
            omits_foreground_deletions: collection.omits_foreground_deletions,
            health: WatchHealth::new(),
            decode: Box::new(decode),
            objects: RwLock::default(),
            order: Mutex::new(CacheWriteState {
                versions: CacheVersions::default(),
                subscribers: Vec::new(),
                malformed: HashMap::new(),
            }),
            changed: watch::Sender::new(()),
        }
    }

    /// Changes an object and tells the subscribers.
    pub(super) fn set(
        &self,
        order: &mut CacheWriteState<T>,
        key: &ObjectKey,
        after: Option<Cached<T>>,
    ) {
        let after = after.map(Arc::new);
        let before = {
            let mut objects = self.objects.write();
            match &after {
                Some(after) => objects.insert(key.clone(), Arc::clone(after)),
                None => objects.remove(key),
            }
        };
        if before.is_none() && after.is_none() {
            return;
        }
        let change = CacheChange {
            key,
            before: before.as_ref(),
            after: after.as_ref(),
        };
        order.subscribers.retain(|subscriber| {
            let subscriber = subscriber.upgrade();
            if let Some(subscriber) = &subscriber {
                subscriber.0(&change);
            }
            subscriber.is_some()
        });
        self.changed.send_replace(());
    }

    /// Decodes and stores an object. Removes the object if it cannot be decoded.
    fn take(&self, order: &mut CacheWriteState<T>, seen: RawObject) {
        if self.omits_foreground_deletions && seen.is_deleted_in_foreground() {
            // Otherwise, the answer to a late write of its status would restore the object.
            order.versions.delete(&seen.key, &seen.uid, seen.version);
            self.set(order, &seen.key, None);
            return;
        }
        let RawObject {
            key,
            uid,
            version,
            text,
        } = seen;
        let body = match (self.decode)(&text) {
            Ok(body) => {
                order.malformed.remove(&key);
                Some(Cached { uid, version, body })
            }
            Err(reason) => {
                if order.malformed.insert(key.clone(), version) != Some(version) {
                    warn!(cache = self.name, object = %key, version, reason, "ignoring malformed object");
                    self.health.count_ignored();
                }
                None
            }
        };
        self.set(order, &key, body);
    }
}

impl<T: Send + Sync + 'static> AnyCache for CacheContents<T> {
    fn begin_list(&self) {
        self.order.lock().versions.begin_list();
    }

    fn put_listed(&self, object: RawObject) {
        let mut order = self.order.lock();
        let is_known = self
            .objects
            .read()
            .get(&object.key)
            .is_some_and(|held| held.version == object.version && held.uid == object.uid);
        if (!is_known || order.versions.has_write(&object.key))
            && order
                .versions
                .can_accept_listed(&object.key, &object.uid, object.version)
        {
            self.take(&mut order, object);
        }
    }

    fn end_list(&self, listed: &HashSet<ObjectKey>, version: u64) {
        let mut order = self.order.lock();
        order.malformed.retain(|key, _| listed.contains(key));
        let missing: Vec<ObjectKey> = {
            let objects = self.objects.read();
            let missing = objects.keys().filter(|key| !listed.contains(key));
            missing.cloned().collect()
        };
        for key in missing {
            if order.versions.can_remove_unlisted(&key, version) {
                self.set(&mut order, &key, None);
            }
        }
        order.versions.end_list(version);
    }

    fn put(&self, object: RawObject) {
        let mut order = self.order.lock();
        if order
            .versions
            .record_change(&object.key, &object.uid, object.version)
        {
            self.take(&mut order, object);
        }
    }

    fn remove(&self, object: &RawObject) {
        let mut order = self.order.lock();
        order.malformed.remove(&object.key);
        if order.versions.record_deletion(&object.key, object.version) {
            self.set(&mut order, &object.key, None);
        }
    }

    fn bookmark(&self, version: u64) {
        self.order.lock().versions.bookmark(version);
    }

    fn health(&self) -> &WatchHealth {
        &self.health
    }

    fn len(&self) -> usize {
        self.objects.read().len()
    }
}
