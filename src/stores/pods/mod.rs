//! The input of the injection of pods: the `NetworkAttachmentDefinition`s (NADs) and the `ConfigMap`
//! `nri-control-switches`.

use std::sync::Arc;

use kube::Client;
use parking_lot::RwLock;
use tokio::sync::watch;

use super::{
    caches::Caches,
    definitions::StoredDefinition,
    nads::{NadListError, NadLister},
};
use crate::{
    inject::{LoadedSwitches, Nads, Switches},
    k8s::cache::{Cache, Subscription},
};

/// The networks and settings that the injector uses.
pub struct PodStores {
    definitions: Cache<StoredDefinition>,
    config_map: Cache<LoadedSwitches>,
    /// An index of the cache, because a review looks up each network of its pod.
    nads: Arc<RwLock<Nads>>,
    lister: NadLister,
    switches: watch::Receiver<Arc<LoadedSwitches>>,
    _subscriptions: [Subscription; 2],
}

impl PodStores {
    /// Follows the caches. Requests that a review waits for use `review_client`. `start_up` applies to what the `ConfigMap`
    /// does not set.
    pub fn new(caches: &Caches, review_client: &Client, start_up: &Switches) -> Arc<Self> {
        let nads: Arc<RwLock<Nads>> = Arc::default();
        let definitions = caches.definitions();
        let follow_nads = definitions.subscribe({
            let nads = Arc::clone(&nads);
            move |change| {
                let (namespace, name) = (&change.key.namespace, &change.key.name);
                match change.after {
                    Some(definition) => {
                        nads.write().insert(namespace, name, definition.nad.clone());
                    }
                    None => nads.write().remove(namespace, name),
                }
            }
        });

        let defaults = Arc::new(LoadedSwitches::parse(None, start_up));
        let (sender, switches) = watch::channel(Arc::clone(&defaults));
        let config_map = caches.switches(start_up.clone());
        let follow_switches = config_map.subscribe({
            let cache = config_map.clone();
            move |change| {
                let loaded = change.after.map(|loaded| loaded.body.clone());
                let loaded = loaded.map_or_else(|| Arc::clone(&defaults), Arc::new);
                if !loaded.ignored.is_empty() {
                    cache.report_ignored(change.key, &loaded.ignored.join("; "));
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
            definitions,
            config_map,
            nads,
            switches,
            _subscriptions: [follow_nads, follow_switches],
        })
    }

    /// Looks at the NADs that the watch has shown. They do not change meanwhile.
    pub fn look<R>(&self, look: impl FnOnce(&Nads) -> R) -> Result<R, String> {
        self.check_filled()?;
        Ok(look(&self.nads.read()))
    }

    /// Lists the NADs, and returns those that the watch has not shown. The reviews that wait at the same time share a list.
    ///
    /// # Errors
    /// The list failed, or too many reviews wait for one.
    pub async fn list_unwatched(&self) -> Result<Arc<Nads>, NadListError> {
        self.lister.unwatched().await
    }

    /// The switches that apply.
    pub fn switches(&self) -> Arc<LoadedSwitches> {
        Arc::clone(&self.switches.borrow())
    }

    /// Follows the switches that apply.
    pub fn watch_switches(&self) -> watch::Receiver<Arc<LoadedSwitches>> {
        self.switches.clone()
    }

    /// Checks that every cache has ended its first list.
    pub fn check_filled(&self) -> Result<(), String> {
        self.definitions.check_filled()?;
        self.config_map.check_filled()
    }
}

#[cfg(test)]
mod tests;
