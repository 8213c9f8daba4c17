//! Remembers what the last request about each object found. This result is valid until a cache
//! shows that somebody has changed the object. So a reconcile without a change sends no request.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures::future::join_all;
use kube::api::DynamicObject;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::time::timeout;

use super::{
    ObjectRef,
    damage::Damage,
    kinds::KindWatch,
    live::{AppliedMetadata, LiveObject},
    ownership::ObjectOwner,
};
use crate::k8s::{
    cache::{Cache, Subscription},
    reflectors::Reflectors,
};

/// The time to wait for the first list of a kind that the API server seems not to know.
const LIST_TIMEOUT: Duration = Duration::from_secs(5);

/// The result of the last request about an object.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum KnownObject {
    /// The object is as rendered.
    Applied {
        rendering: Value,
        /// The object after the apply.
        state: AppliedMetadata,
    },
    /// The object does not exist.
    Absent,
    /// The object belongs to others.
    OfOthers {
        owner: ObjectOwner,
        state: AppliedMetadata,
    },
}

/// The caches of the deployed objects.
struct ObjectCaches {
    reflectors: Reflectors,
    /// The cache that shows each object as long as it belongs to the operator.
    deployed: BTreeMap<ObjectRef, Cache<LiveObject>>,
    on_change: Box<dyn Fn() + Send + Sync>,
}

/// The known state of each object.
pub(super) struct KnownObjects {
    namespace: String,
    caches: Option<ObjectCaches>,
    /// Not locked while a cache changes, because the caches call [`Self::changed`].
    known: Mutex<BTreeMap<ObjectRef, KnownObject>>,
}

impl KnownObjects {
    /// Creates an instance without caches. Each result stays valid until the caller forgets it.
    pub(super) fn without_caches(namespace: &str) -> Self {
        Self {
            namespace: namespace.to_owned(),
            caches: None,
            known: Mutex::default(),
        }
    }

    /// Watches `objects`, and calls `on_change` if one of them needs a reconcile.
    pub(super) fn watching(
        namespace: &str,
        reflectors: &Reflectors,
        objects: &[ObjectRef],
        on_change: impl Fn() + Send + Sync + 'static,
    ) -> (Arc<Self>, Vec<Subscription>) {
        let cache = |object: &ObjectRef| {
            Some((object.clone(), watch(reflectors, object, namespace, false)?))
        };
        let known = Arc::new(Self {
            namespace: namespace.to_owned(),
            caches: Some(ObjectCaches {
                reflectors: reflectors.clone(),
                deployed: objects.iter().filter_map(cache).collect(),
                on_change: Box::new(on_change),
            }),
            known: Mutex::default(),
        });
        let deployed = known.caches.iter().flat_map(|caches| &caches.deployed);
        let subscriptions = deployed
            .map(|(object, cache)| known.subscribe(object, cache))
            .collect();
        (known, subscriptions)
    }

    fn subscribe(self: &Arc<Self>, object: &ObjectRef, cache: &Cache<LiveObject>) -> Subscription {
        let known = Arc::clone(self);
        let object = object.clone();
        cache.subscribe(move |change| {
            if *change.key.name == *object.name {
                known.changed(&object);
            }
        })
    }

    /// Calls `on_change` if a cache shows that the object differs from its known state.
    fn changed(&self, object: &ObjectRef) {
        let known = self.known.lock().get(object).cloned();
        if let (Some(caches), Some(known)) = (&self.caches, known)
            && !self.is_unchanged(object, &known)
        {
            (caches.on_change)();
        }
    }

    /// Returns what is known about an object, unless somebody has changed the object.
    pub(super) fn get(&self, object: &ObjectRef) -> Option<KnownObject> {
        let known = self.known.lock().get(object).cloned();
        known.filter(|known| self.is_unchanged(object, known))
    }

    /// Returns whether the object is as rendered.
    pub(super) fn is_current(&self, object: &ObjectRef, rendering: &Value) -> bool {
        matches!(self.get(object), Some(KnownObject::Applied { rendering: applied, .. }) if applied == *rendering)
    }

    /// Returns how somebody has changed or deleted an object that the operator had applied as
    /// rendered. With another rendering, the operator changes the object anyway.
    pub(super) fn find_damage(&self, object: &ObjectRef, rendering: &Value) -> Option<Damage> {
        let known = self.known.lock().get(object).cloned()?;
        let KnownObject::Applied {
            rendering: applied,
            state,
        } = &known
        else {
            return None;
        };
        if applied != rendering || self.is_unchanged(object, &known) {
            return None;
        }
        let shown = self
            .cache(object, &known)?
            .get(self.namespace_of(object), &object.name);
        let shown = shown.as_ref().map(|shown| &shown.body);
        Some(Damage::find(rendering, state, shown, &self.namespace))
    }

    fn is_unchanged(&self, object: &ObjectRef, known: &KnownObject) -> bool {
        let Some(cache) = self.cache(object, known) else {
            return true;
        };
        let shown = cache.get(self.namespace_of(object), &object.name);
        match (known, shown.as_ref().map(|shown| &shown.metadata)) {
            (KnownObject::Applied { state, .. }, Some(shown)) => {
                state.uid == shown.uid && state.entry == shown.entry
            }
            (KnownObject::OfOthers { state, .. }, Some(shown)) => {
                state.uid == shown.uid && state.owner == shown.owner
            }
            (KnownObject::Absent, shown) => shown.is_none(),
            (_, None) => false,
        }
    }

    /// Returns the cache that shows changes of the object.
    fn cache(&self, object: &ObjectRef, known: &KnownObject) -> Option<Cache<LiveObject>> {
        let caches = self.caches.as_ref()?;
        if matches!(known, KnownObject::OfOthers { .. }) {
            return watch(&caches.reflectors, object, &self.namespace, true);
        }
        caches.deployed.get(object).cloned()
    }

    /// Remembers the answer to an apply.
    pub(super) fn record_apply(
        &self,
        object: &ObjectRef,
        rendering: &Value,
        answer: &DynamicObject,
    ) {
        let known = KnownObject::Applied {
            rendering: rendering.clone(),
            state: (&answer.metadata).into(),
        };
        self.record(object, known, Some(answer));
    }

    /// Remembers that the object belongs to others. Returns a subscription that lets the operator
    /// notice a change.
    pub(super) fn record_of_others(
        self: &Arc<Self>,
        object: &ObjectRef,
        owner: ObjectOwner,
        live: &DynamicObject,
    ) -> Option<Subscription> {
        let state = (&live.metadata).into();
        let known = KnownObject::OfOthers { owner, state };
        let cache = self.cache(object, &known);
        self.record(object, known, Some(live));
        let subscription = cache.map(|cache| self.subscribe(object, &cache));
        // The object can be deleted before the subscription.
        self.changed(object);
        subscription
    }

    /// Remembers that the object does not exist.
    pub(super) fn record_absent(&self, object: &ObjectRef) {
        self.record(object, KnownObject::Absent, None);
    }

    /// Remembers that the operator has deleted the object with this uid. The caches may still show
    /// it.
    pub(super) fn record_deletion(&self, object: &ObjectRef, uid: &str) {
        self.record_absent(object);
        if let Some(cache) = self.cache(object, &KnownObject::Absent) {
            cache.record_deletion(self.namespace_of(object), &object.name, uid);
        }
    }

    fn record(&self, object: &ObjectRef, known: KnownObject, answer: Option<&DynamicObject>) {
        let cache = self.cache(object, &known);
        // Update `known` first, because the cache would otherwise report this write as a change.
        self.known.lock().insert(object.clone(), known);
        if let Some((cache, answer)) = cache.zip(answer) {
            cache.record_write(answer);
        }
    }

    /// Forgets an object, so that the next reconcile reads it.
    pub(super) fn forget(&self, object: &ObjectRef) {
        self.known.lock().remove(object);
    }

    /// Forgets all objects.
    pub(super) fn forget_all(&self) {
        self.known.lock().clear();
    }

    /// Returns whether the API server does not know the kind of the object, according to the cache.
    pub(super) fn is_unknown_kind(&self, object: &ObjectRef) -> bool {
        let cache = self
            .caches
            .as_ref()
            .and_then(|caches| caches.deployed.get(object));
        cache.is_some_and(|cache| cache.health().is_unknown_kind())
    }

    /// Returns whether the cache confirms that the kind of the object is unknown. If not, another
    /// API server already knows the kind, and a later request can succeed.
    pub(super) async fn is_unknown_kind_confirmed(&self, object: &ObjectRef) -> bool {
        let Some(cache) = self
            .caches
            .as_ref()
            .and_then(|caches| caches.deployed.get(object))
        else {
            return true;
        };
        let _ = timeout(LIST_TIMEOUT, cache.health().wait_filled()).await;
        cache.health().is_unknown_kind()
    }

    /// Reports a change each time the API server begins to know the kind of an object.
    pub(super) async fn follow_kinds(&self) {
        let Some(caches) = &self.caches else {
            return;
        };
        let kinds = caches.deployed.values().map(|cache| async {
            loop {
                cache.health().wait_known_kind().await;
                (caches.on_change)();
            }
        });
        join_all(kinds).await;
    }

    fn namespace_of(&self, object: &ObjectRef) -> &str {
        if object.kind.namespaced {
            &self.namespace
        } else {
            ""
        }
    }
}

/// Returns the cache that shows an object of the operator or, if `is_of_others` is true, an object
/// without its label.
fn watch(
    reflectors: &Reflectors,
    object: &ObjectRef,
    namespace: &str,
    is_of_others: bool,
) -> Option<Cache<LiveObject>> {
    let ObjectRef { kind, name } = object;
    Some(match kind.watch() {
        KindWatch::All => LiveObject::watch_all(reflectors, kind, namespace),
        KindWatch::ByLabel if !is_of_others => {
            LiveObject::watch_labeled(reflectors, kind, namespace)
        }
        KindWatch::ByLabel | KindWatch::ByName => {
            LiveObject::watch_named(reflectors, kind, namespace, name)
        }
        KindWatch::Never => return None,
    })
}
