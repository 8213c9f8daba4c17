//! The caches of the ConfigMaps of the device plugin.
//!
//! The watches of the further ConfigMaps start only when the cluster needs them. So a small cluster
//! needs neither these watches nor their permissions.

use std::sync::{Arc, OnceLock};

use crate::{
    base::object::Cached,
    caches::Caches,
    k8s::{
        apply::LiveObject,
        cache::{Cache, CacheChange, Subscription},
        call::CallError as Error,
    },
    rules::{
        render::{
            DEVICE_PLUGIN,
            plugin_volume::{PLUGIN_MAPS, PluginVolume},
        },
        rollout::change::plugin_map::{PluginMaps, has_only_plugin_configs, is_owned_by_config},
    },
};

type OnMapChange = Arc<dyn Fn(&CacheChange<'_, LiveObject>) + Send + Sync>;

pub(super) struct PluginCaches {
    caches: Caches,
    daemon_sets: Cache<LiveObject>,
    first: Cache<LiveObject>,
    further: OnceLock<Vec<(Cache<LiveObject>, Subscription)>>,
    on_change: OnMapChange,
}

/// One version of the ConfigMaps that exist.
pub(super) struct LiveMaps(pub(super) Vec<Arc<Cached<LiveObject>>>);

impl LiveMaps {
    pub(super) fn read(&self) -> PluginMaps<'_> {
        let (foreign, own): (Vec<_>, Vec<_>) = self.0.iter().partition(|live| is_foreign(live));
        let mut maps = PluginMaps::new(own.into_iter().filter_map(|live| live.as_config_map()));
        for map in foreign.into_iter().filter_map(|live| live.as_config_map()) {
            maps.add_foreign(map);
        }
        maps
    }
}

/// Returns true if nothing proves that a ConfigMap belongs to the operator.
pub(super) fn is_foreign(live: &LiveObject) -> bool {
    let is_own = |map| is_owned_by_config(map) || has_only_plugin_configs(map);
    !live.is_managed && !live.as_config_map().is_some_and(is_own)
}

impl PluginCaches {
    /// `on_change` gets the changes of the further ConfigMaps.
    pub(super) fn new(
        caches: &Caches,
        on_change: impl Fn(&CacheChange<'_, LiveObject>) + Send + Sync + 'static,
    ) -> Self {
        Self {
            caches: caches.clone(),
            daemon_sets: caches.daemon_sets(),
            first: caches.plugin_config(),
            further: OnceLock::new(),
            on_change: Arc::new(on_change),
        }
    }

    pub(super) fn volume(&self) -> PluginVolume {
        let plugin = self.daemon_sets.get(self.caches.namespace(), DEVICE_PLUGIN);
        PluginVolume::of(plugin.as_ref().and_then(|it| it.as_daemon_set()))
    }

    /// Returns the ConfigMaps that the device plugins mount, or will mount.
    pub(super) fn mounted(&self) -> LiveMaps {
        if self.further.get().is_none() || self.volume() == PluginVolume::Fixed {
            return LiveMaps(self.first.list());
        }
        self.all()
    }

    pub(super) fn all(&self) -> LiveMaps {
        let mut maps = self.first.list();
        for (cache, _) in self.further.get().into_iter().flatten() {
            maps.extend(cache.list());
        }
        LiveMaps(maps)
    }

    /// Returns the cache of the ConfigMap with this name.
    pub(super) fn named(&self, name: &str) -> Cache<LiveObject> {
        self.caches.deployed_config_map(name)
    }

    /// Waits for the further ConfigMaps if the cluster uses them. Until then, a key can be missing
    /// or old, and a reconcile would restart a device plugin without need.
    pub(super) async fn wait_until_complete(&self) -> Result<(), Error> {
        let first = self.first.list().pop();
        let first = first.as_ref().and_then(|it| it.as_config_map());
        if self.volume().needs_all_maps(first) {
            self.watch_further().await?;
        }
        Ok(())
    }

    /// Starts the watches of the further ConfigMaps, and waits for their first lists.
    pub(super) async fn watch_further(&self) -> Result<(), Error> {
        let watch = |name: &&str| {
            let cache = self.named(name);
            let on_change = Arc::clone(&self.on_change);
            let subscription = cache.subscribe(move |change| on_change(change));
            (cache, subscription)
        };
        let further = self
            .further
            .get_or_init(|| PLUGIN_MAPS[1..].iter().map(watch).collect());
        for (cache, _) in further {
            if !cache.health().is_filled() {
                cache.health().refresh().await?;
            }
        }
        Ok(())
    }
}
