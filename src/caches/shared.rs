//! The caches of a process, with one function for each kind.

use std::{collections::BTreeMap, sync::Arc};

use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use serde::de::DeserializeOwned;

use super::{
    annotation_warnings::{decode_policy, decode_pool},
    nad_collection::nad_collection,
    shared_parts::SharedParts,
};
use crate::{
    api::{
        API_VERSION, DEFAULT_CONFIG_NAME, SriovNetworkNodePolicy, SriovNetworkNodeState,
        SriovNetworkPoolConfig, SriovOperatorConfig,
        annotations::RESOURCE_ANNOTATION,
        causes::{Cause, DUTY_BLOCKED},
    },
    base::object::Cached,
    k8s::{
        apply::{Kind, LiveObject},
        cache::{Cache, CacheStatus},
        collection::Collection,
        reflectors::Reflectors,
    },
    rules::{
        drain::MachinePool,
        model::{
            NamespaceSummary, NodeSummary,
            node_state_crd::NodeStateCrd,
            platform::{ApiServerConfig, Infrastructure},
            pool::Pool,
            supported_nics::{self, SupportedNics},
        },
        network::{NetworkKind, StoredNad, stored_network::StoredNetwork},
        render::{
            CONTROL_SWITCHES, DEVICE_PLUGIN, DEVICE_PLUGIN_CONFIG, plugin_volume::PluginVolume,
        },
        rollout::stored::{NodeStateSummary, StoredPolicy, StoredPool},
    },
};

impl Cache<SriovOperatorConfig> {
    /// Returns the config, even if it is being deleted.
    pub(crate) fn current(&self) -> Option<Arc<Cached<SriovOperatorConfig>>> {
        self.read(|configs| configs.values().next().cloned())
    }

    /// Returns the config, unless it is being deleted. Without a config, the operator adds nothing
    /// that `cleanup` removes.
    pub(crate) fn installed(&self) -> Option<Arc<Cached<SriovOperatorConfig>>> {
        self.current()
            .filter(|config| config.metadata.deletion_timestamp.is_none())
    }
}

impl Cache<StoredPool> {
    /// Returns the pools that select nodes.
    pub(crate) fn selecting_nodes(&self) -> Vec<Pool> {
        self.read(|pools| pools.values().filter_map(|it| it.nodes.clone()).collect())
    }
}

impl Cache<NodeStateCrd> {
    pub(crate) fn is_outdated(&self) -> bool {
        self.read(|crds| crds.values().any(|crd| crd.is_outdated))
    }
}

/// The caches of a process. Clones are the same caches.
///
/// The first call of a function starts the watch, which lasts as long as the process. So a replica
/// starts the watches that only the leader needs when it first becomes the leader.
#[derive(Clone)]
pub(crate) struct Caches {
    reflectors: Reflectors,
    namespace: Arc<str>,
    parts: Arc<SharedParts>,
    /// The annotations of a `NetworkAttachmentDefinition` that name resources.
    pub(super) resource_keys: Arc<[String]>,
}

impl Caches {
    /// The caches for the operator in `namespace`.
    pub(crate) fn new(reflectors: Reflectors, namespace: &str) -> Self {
        Self {
            reflectors,
            namespace: namespace.into(),
            parts: Arc::default(),
            resource_keys: [RESOURCE_ANNOTATION.to_owned()].into(),
        }
    }

    /// The same caches, for an injector that reads the resources from other annotations.
    #[must_use]
    pub(crate) fn with_resource_keys(mut self, resource_keys: &[String]) -> Self {
        self.resource_keys = resource_keys.into();
        self
    }

    /// The reflectors behind the caches, for the collections of [`crate::k8s`].
    pub(crate) fn reflectors(&self) -> &Reflectors {
        &self.reflectors
    }

    /// The operator's namespace.
    pub(crate) fn namespace(&self) -> &str {
        &self.namespace
    }

    /// The `SriovOperatorConfig` named `default`.
    pub(crate) fn config(&self) -> Cache<SriovOperatorConfig> {
        let configs = Collection::of::<SriovOperatorConfig>(Some(&self.namespace)).required();
        self.get(configs.named(DEFAULT_CONFIG_NAME))
    }

    pub(crate) fn namespaces(&self) -> Cache<NamespaceSummary> {
        self.get(Collection::new("/api/v1/namespaces").required())
    }

    pub(crate) fn nodes(&self) -> Cache<NodeSummary> {
        self.get(Collection::new("/api/v1/nodes").required())
    }

    pub(crate) fn node_state_crd(&self) -> Cache<NodeStateCrd> {
        self.get(
            Collection::of::<SriovNetworkNodeState>(None)
                .crd()
                .required(),
        )
    }

    /// The `SriovNetworkNodeState`s of the operator's namespace.
    pub(crate) fn node_states(&self) -> Cache<NodeStateSummary> {
        let states = Collection::of::<SriovNetworkNodeState>(Some(&self.namespace)).required();
        let parts = Arc::clone(&self.parts);
        let decode = move |text: &str| {
            let mut state = NodeStateSummary::decode(text, |nics| parts.share_nics(nics))?;
            state.origin = parts.share_origin(state.origin);
            Ok(state)
        };
        self.reflectors.cache_with(states, decode)
    }

    /// The `SriovNetworkNodePolicy` objects of the operator's namespace, without the terminating
    /// ones whose only finalizer is `foregroundDeletion`.
    pub(crate) fn policies(&self) -> Cache<StoredPolicy> {
        self.get_with(self.policy_collection(), decode_policy)
    }

    /// Returns the policies that are in force. Argo CD deletes in the foreground, and creates the
    /// renamed policy at once, so the old one must not conflict with it.
    pub(crate) fn policy_collection(&self) -> Collection {
        Collection::of::<SriovNetworkNodePolicy>(Some(&self.namespace))
            .required()
            .without_foreground_deletions()
    }

    /// The `SriovNetworkPoolConfig`s of the operator's namespace.
    pub(crate) fn pools(&self) -> Cache<StoredPool> {
        self.get_with(self.pool_collection(), decode_pool)
    }

    pub(crate) fn pool_collection(&self) -> Collection {
        Collection::of::<SriovNetworkPoolConfig>(Some(&self.namespace)).required()
    }

    /// The `ConfigMap` with the supported NICs.
    pub(crate) fn supported_nics(&self) -> Cache<SupportedNics> {
        let config_maps = Collection::of::<ConfigMap>(Some(&self.namespace)).required();
        self.get(config_maps.named(supported_nics::CONFIG_MAP))
    }

    /// The networks of one kind in all namespaces.
    pub(crate) fn networks(&self, kind: NetworkKind) -> Cache<StoredNetwork> {
        let networks = Collection::new(format!("/apis/{API_VERSION}/{}", kind.plural()));
        self.get_with(networks.in_small_pages(), StoredNetwork::decode)
    }

    /// The `NetworkAttachmentDefinition`s of all namespaces.
    pub(crate) fn nads(&self) -> Cache<StoredNad> {
        let resource_keys = Arc::clone(&self.resource_keys);
        let decode = move |text: &str| StoredNad::decode(text, &resource_keys);
        self.reflectors.cache_with(nad_collection(), decode)
    }

    /// The `ConfigMap` `nri-control-switches`.
    pub(crate) fn control_switches(&self) -> Cache<LiveObject> {
        self.deployed_config_map(CONTROL_SWITCHES.name)
    }

    /// The `ConfigMap` `device-plugin-config`.
    pub(crate) fn plugin_config(&self) -> Cache<LiveObject> {
        self.deployed_config_map(DEVICE_PLUGIN_CONFIG.name)
    }

    /// Returns true if the device plugins have to mount the further ConfigMaps.
    pub(crate) fn needs_all_plugin_maps(&self) -> bool {
        let plugin = self.daemon_sets().get(&self.namespace, DEVICE_PLUGIN);
        let first = self
            .plugin_config()
            .get(&self.namespace, DEVICE_PLUGIN_CONFIG.name);
        PluginVolume::of(plugin.as_ref().and_then(|it| it.as_daemon_set()))
            .needs_all_maps(first.as_ref().and_then(|it| it.as_config_map()))
    }

    pub(crate) fn deployed_config_map(&self, name: &str) -> Cache<LiveObject> {
        LiveObject::watch_named(&self.reflectors, &Kind::CONFIG_MAP, &self.namespace, name)
    }

    /// One Secret of the operator's namespace.
    pub(crate) fn secret(&self, name: &str) -> Cache<Secret> {
        self.get(
            Collection::of::<Secret>(Some(&self.namespace))
                .required()
                .named(name),
        )
    }

    /// The DaemonSets of the operator's namespace.
    pub(crate) fn daemon_sets(&self) -> Cache<LiveObject> {
        LiveObject::watch_all(&self.reflectors, &Kind::DAEMON_SET, &self.namespace)
    }

    /// The metadata of one `DeviceClass`.
    pub(crate) fn device_class(&self, name: &str) -> Cache<LiveObject> {
        LiveObject::watch_named(
            &self.reflectors,
            &crate::k8s::claims::DEVICE_CLASS,
            "",
            name,
        )
    }

    /// The Services of the operator's namespace.
    pub(crate) fn services(&self) -> Cache<LiveObject> {
        LiveObject::watch_all(&self.reflectors, &Kind::SERVICE, &self.namespace)
    }

    /// OpenShift: the Infrastructure `cluster`.
    pub(crate) fn infrastructure(&self) -> Cache<Infrastructure> {
        self.get(Collection::new("/apis/config.openshift.io/v1/infrastructures").named("cluster"))
    }

    /// OpenShift: the `APIServer` named `cluster`, which has the TLS profile.
    pub(crate) fn api_server(&self) -> Cache<ApiServerConfig> {
        self.get(Collection::new("/apis/config.openshift.io/v1/apiservers").named("cluster"))
    }

    /// OpenShift: the MachineConfigPools.
    pub(crate) fn machine_pools(&self) -> Cache<MachinePool> {
        self.get(Collection::new(Kind::MACHINE_CONFIG_POOL.path("")))
    }

    /// OpenShift: the metadata of the MachineConfigs. Rendered MachineConfigs have megabytes.
    pub(crate) fn machine_configs(&self) -> Cache<LiveObject> {
        LiveObject::watch_all(&self.reflectors, &Kind::MACHINE_CONFIG, "")
    }

    /// Any other collection.
    pub(crate) fn get<T>(&self, collection: Collection) -> Cache<T>
    where
        T: DeserializeOwned + Send + Sync + 'static,
    {
        self.reflectors.cache(collection)
    }

    /// Like [`Self::get`], with a decoder. Use this to limit the memory for objects that untrusted
    /// users or nodes write.
    pub(crate) fn get_with<T: Send + Sync + 'static>(
        &self,
        collection: Collection,
        decode: fn(&str) -> Result<T, serde_json::Error>,
    ) -> Cache<T> {
        let decode = move |text: &str| decode(text).map_err(|error| error.to_string());
        self.reflectors.cache_with(collection, decode)
    }

    /// The status of each cache, for metrics.
    pub(crate) fn status(&self) -> Vec<CacheStatus> {
        self.reflectors.status()
    }

    /// Returns each duty that the operator cannot do because it cannot read objects, with a text
    /// that has the answers of the API server. Several duties can have the same text.
    pub(crate) fn blocked_duties(&self) -> Vec<(Cause, String)> {
        let mut blocked: BTreeMap<Vec<&str>, Vec<String>> = BTreeMap::new();
        for mut cache in self.status() {
            if let Some(error) = cache.lasting_error {
                if cache.duties.is_empty() {
                    cache.duties.push("notice changes of objects");
                }
                blocked
                    .entry(cache.duties)
                    .or_default()
                    .push(error.to_string());
            }
        }
        let found = blocked.iter().flat_map(|(duties, errors)| {
            let text = format!(
                "the operator cannot {}: {}",
                duties.join(", "),
                errors.join("; ")
            );
            duties
                .iter()
                .map(move |duty| (Cause::new(DUTY_BLOCKED, Some(duty)), text.clone()))
        });
        found.collect()
    }
}

#[cfg(test)]
mod tests {
    use http::StatusCode;
    use tokio::time::sleep;

    use super::*;
    use crate::{
        k8s::{
            apply::{Applier, ObjectRef},
            health::LASTING_AFTER,
        },
        testing::fake_api::FakeApi,
    };

    #[tokio::test]
    async fn the_applier_shares_the_caches_of_the_other_readers() {
        let client = FakeApi::default().client();
        let (reflectors, _run) = Reflectors::new(client.clone());
        let caches = Caches::new(reflectors.clone(), "sriov");
        let webhooks = &Kind::MUTATING_WEBHOOK_CONFIGURATION;
        caches.daemon_sets();
        caches.services();
        caches.machine_configs();
        caches.control_switches();
        caches.plugin_config();
        LiveObject::watch_named(&reflectors, webhooks, "", "a");
        let objects = [
            (&Kind::DAEMON_SET, "a"),
            (&Kind::SERVICE, "a"),
            (&Kind::MACHINE_CONFIG, "a"),
            (&Kind::CONFIG_MAP, CONTROL_SWITCHES.name),
            (&Kind::CONFIG_MAP, DEVICE_PLUGIN_CONFIG.name),
            (webhooks, "a"),
        ];
        let objects = objects.map(|(kind, name)| ObjectRef {
            kind,
            name: name.into(),
        });
        let _applier = Applier::watching(client, "sriov", &reflectors, &objects, || {});
        assert_eq!(caches.status().len(), objects.len());
    }

    /// One stored object can make the API server fail each list of its kind.
    #[tokio::test(start_paused = true)]
    async fn lists_that_keep_failing_block_a_duty() {
        let api = FakeApi::default();
        api.fail("services", Some(StatusCode::INTERNAL_SERVER_ERROR));
        let (reflectors, run) = Reflectors::new(api.client());
        let _run = tokio::spawn(run);
        let caches = Caches::new(reflectors, "sriov");
        caches.services().health().add_duty("deploy");
        sleep(LASTING_AFTER / 2).await;
        assert_eq!(caches.blocked_duties(), []);
        sleep(LASTING_AFTER).await;
        let blocked = caches
            .blocked_duties()
            .into_iter()
            .map(|(_, text)| text)
            .collect::<String>();
        let expected = "the operator cannot deploy: failed to list services";
        assert!(blocked.starts_with(expected), "{blocked}");
        api.fail("services", None);
        sleep(LASTING_AFTER / 2).await;
        assert_eq!(caches.blocked_duties(), []);
    }
}
