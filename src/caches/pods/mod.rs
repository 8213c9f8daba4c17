//! The input of the injection of pods: the `NetworkAttachmentDefinition`s (NADs), the `ConfigMap`
//! `nri-control-switches`, and the claims of a pod.

use std::{sync::Arc, time::Duration};

use kube::Client;
use tokio::{
    sync::{Semaphore, SemaphorePermit, watch},
    time::{Instant, sleep},
};

use super::{
    claims::ClaimReader,
    index::SharedIndex,
    nad_list::{NadListError, NadLister},
    shared::Caches,
};
use crate::{
    base::field_error::join_errors,
    k8s::{
        apply::{Kind, LiveObject},
        cache::{Cache, Subscription},
        not_found::describe_missing_kind,
    },
    rules::{
        inject::{CONFIG_KEY, ControlSwitches, LoadedControlSwitches, Nads, NeededClaims},
        network::StoredNad,
        node::dra::ClaimObjects,
    },
};

/// The number of reviews that can wait for a NAD. The limit of concurrent reviews is higher.
const MAX_FOLLOWERS: usize = 100;
/// The time for which a waiting review collects changes, because it decodes its pod after them.
const CHANGE_DELAY: Duration = Duration::from_millis(50);

/// The changes of the NADs, for one waiting review.
pub(crate) struct NadChanges<'a> {
    changes: watch::Receiver<()>,
    _place: SemaphorePermit<'a>,
}

impl NadChanges<'_> {
    /// Waits until the watch has shown a change.
    pub(crate) async fn changed(&mut self) {
        sleep(CHANGE_DELAY).await;
        // This cannot fail, because the borrowed stores have the sender.
        let _ = self.changes.changed().await;
    }
}

/// The networks and settings that the injector uses.
pub(crate) struct PodStores {
    cache: Cache<StoredNad>,
    config_map: Cache<LiveObject>,
    /// An index of the cache, because a review looks up each network of its pod.
    nads: SharedIndex<Nads>,
    nad_changes: watch::Sender<()>,
    followers: Semaphore,
    lister: NadLister,
    claims: ClaimReader,
    control_switches: watch::Receiver<Arc<LoadedControlSwitches>>,
    _subscriptions: [Subscription; 2],
}

impl PodStores {
    /// Creates the stores, and subscribes them to the caches. Requests that a review waits for use
    /// `review_client`. `start_up` has the values that the `ConfigMap` does not set.
    pub(crate) fn new(
        caches: &Caches,
        review_client: &Client,
        start_up: &ControlSwitches,
    ) -> Arc<Self> {
        let nads: SharedIndex<Nads> = SharedIndex::default();
        let cache = caches.nads();
        let nad_changes = watch::Sender::new(());
        let follow_nads = cache.subscribe({
            let nads = nads.clone();
            let nad_changes = nad_changes.clone();
            move |change| {
                let namespace = &change.key.namespace;
                let name = &change.key.name;
                if change.has_changed(|stored| &stored.nad) {
                    nads.update(|nads| match change.after {
                        Some(stored) => nads.insert(namespace, name, stored.nad.clone()),
                        None => nads.remove(namespace, name),
                    });
                    nad_changes.send_replace(());
                }
            }
        });

        let (sender, control_switches) =
            watch::channel(Arc::new(LoadedControlSwitches::parse(None, start_up)));
        let config_map = caches.control_switches();
        let follow_control_switches = config_map.subscribe({
            let cache = config_map.clone();
            let start_up = start_up.clone();
            move |change| {
                let data = change
                    .after
                    .and_then(|live| live.as_config_map()?.data.as_ref());
                let text = data.and_then(|data| data.get(CONFIG_KEY));
                let loaded = Arc::new(LoadedControlSwitches::parse(
                    text.map(String::as_str),
                    &start_up,
                ));
                if !loaded.ignored.is_empty() {
                    cache.report_ignored(change.key, &join_errors(&loaded.ignored, 0));
                }
                sender.send_if_modified(|before| {
                    let has_changed = *before != loaded;
                    *before = loaded;
                    has_changed
                });
            }
        });
        Arc::new(Self {
            lister: NadLister::new(review_client, caches, &nads),
            claims: ClaimReader::new(review_client),
            cache,
            config_map,
            nads,
            nad_changes,
            followers: Semaphore::new(MAX_FOLLOWERS),
            control_switches,
            _subscriptions: [follow_nads, follow_control_switches],
        })
    }

    /// Calls `read` with the NADs that the watch has shown. They do not change meanwhile.
    pub(crate) fn read<R>(&self, read: impl FnOnce(&Nads) -> R) -> Result<R, String> {
        self.check_filled()?;
        Ok(read(&self.nads.snapshot()))
    }

    /// Lists the NADs, and returns those that the watch has not shown. The reviews that wait at the
    /// same time share a list.
    ///
    /// # Errors
    /// The list failed or takes longer than `limit`, or too many reviews wait for one.
    pub(crate) async fn list_unwatched(&self, limit: Duration) -> Result<Arc<Nads>, NadListError> {
        self.lister.unwatched(limit).await
    }

    /// Follows the changes of the NADs from now on. Returns `None` if too many reviews do so.
    pub(crate) fn follow_nads(&self) -> Option<NadChanges<'_>> {
        Some(NadChanges {
            changes: self.nad_changes.subscribe(),
            _place: self.followers.try_acquire().ok()?,
        })
    }

    /// Reads the claims of a pod and their classes. The result lacks the objects that cannot be
    /// read within `limit`.
    pub(crate) async fn read_claims(&self, needed: &NeededClaims, limit: Duration) -> ClaimObjects {
        self.claims
            .read(&needed.namespace, &needed.sources, limit)
            .await
    }

    /// Returns true if the watch of the NADs works.
    pub(crate) fn is_watching(&self) -> bool {
        self.cache.health().is_live(Instant::now())
    }

    /// Returns the message about the CRD of the NADs, if it is missing.
    pub(crate) fn missing_crd(&self) -> Option<String> {
        let nad = Kind::NETWORK_ATTACHMENT_DEFINITION;
        let is_missing = self.cache.health().is_unknown_kind();
        is_missing.then(|| describe_missing_kind(nad.group, nad.version, nad.plural))
    }

    /// Returns the current settings from the ConfigMap `nri-control-switches`.
    pub(crate) fn control_switches(&self) -> Arc<LoadedControlSwitches> {
        Arc::clone(&self.control_switches.borrow())
    }

    /// Follows the settings from the ConfigMap `nri-control-switches`.
    pub(crate) fn watch_control_switches(&self) -> watch::Receiver<Arc<LoadedControlSwitches>> {
        self.control_switches.clone()
    }

    /// Checks that every cache has ended its first list.
    pub(crate) fn check_filled(&self) -> Result<(), String> {
        self.cache.check_filled()?;
        self.config_map.check_filled()
    }
}

#[cfg(test)]
mod tests;
