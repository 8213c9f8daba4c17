//! The caches that the controller reads. Each change triggers a reconcile of all keys.

use std::{sync::Arc, time::Duration};

use kube::core::ObjectMeta;

use super::{
    finalizer,
    key::{ConfigKey, add_all},
};
use crate::{
    api::SriovOperatorConfig,
    base::object::Cached,
    controllers::{ControllerContext, ControllerInputs},
    k8s::cache::Cache,
    rules::{
        model::{NamespaceSummary, Nodes, node_state_crd::NodeStateCrd},
        node::dra::DRIVER_DAEMON_SET,
        render::plugin_volume::is_marked,
    },
    settings::ClusterType,
};

/// The delay before the operator writes its conditions again. A running upstream operator
/// overwrites them after each write.
const CONDITIONS_DELAY: Duration = Duration::from_secs(5);

/// A version of the `SriovOperatorConfig` named `default`.
pub(crate) type CachedConfig = Arc<Cached<SriovOperatorConfig>>;

/// The goal of the controller.
#[derive(Clone, Debug)]
pub(crate) enum ConfigGoal {
    /// Nothing, because the watch has not shown yet if there is a config.
    Unknown,
    /// Deploy the components that this config enables.
    Deploy(CachedConfig),
    /// Delete all objects, and then remove the finalizer of the config that is being deleted, if
    /// there is one.
    Remove(Option<CachedConfig>),
}

/// The config, the operator's own Namespace and the CRD of node states.
pub(crate) struct ConfigCaches {
    namespace: String,
    pub(crate) config: Cache<SriovOperatorConfig>,
    namespaces: Cache<NamespaceSummary>,
    pub(crate) node_state_crd: Cache<NodeStateCrd>,
}

impl ConfigCaches {
    pub(crate) fn new(
        context: &ControllerContext,
        inputs: &mut ControllerInputs<ConfigKey>,
    ) -> Self {
        let caches = &context.caches;
        let namespace = caches.namespace();
        // Dedicated webhook servers run on the control plane.
        inputs.watch(caches.nodes(), |change, queue| {
            let [before, after] = [change.before, change.after]
                .map(|node| Nodes::CONTROL_PLANE_LABELS.map(|key| node?.labels.get(key)));
            if before != after {
                add_all(queue);
            }
        });
        // The default nodes of the config daemon also depend on its DaemonSet, and the device
        // plugin waits for the deletion of upstream's driver.
        inputs.watch(caches.daemon_sets(), |change, queue| {
            if *change.key.name == *DRIVER_DAEMON_SET && change.has_changed(|_| ()) {
                add_all(queue);
            }
        });
        inputs.watch(caches.plugin_config(), |change, queue| {
            let [was_marked, has_mark] = [change.before, change.after].map(|map| {
                map.and_then(|map| map.as_config_map())
                    .is_some_and(is_marked)
            });
            if has_mark && !was_marked {
                add_all(queue);
            }
        });
        for configuration in context.published.caches() {
            inputs.watch(configuration.clone(), |_, queue| add_all(queue));
        }
        if context.settings.components.cluster_type == ClusterType::OpenShift {
            inputs.watch(caches.infrastructure(), |change, queue| {
                if change.has_changed(|infrastructure| infrastructure) {
                    add_all(queue);
                }
            });
            inputs.watch(caches.api_server(), |change, queue| {
                if change.has_changed(|api_server| api_server) {
                    add_all(queue);
                }
            });
        }
        let own_namespace = namespace.to_owned();
        Self {
            namespace: namespace.to_owned(),
            config: inputs.watch(caches.config(), |change, queue| {
                // After a restore of etcd, the same generation can have another spec.
                if change.has_changed(|config| (identity(&config.metadata), &config.spec)) {
                    add_all(queue);
                } else if change.has_changed(SriovOperatorConfig::conditions) {
                    // Others can change the conditions, such as the upstream operator until its pod
                    // stops.
                    queue.add_after(ConfigKey::Status, CONDITIONS_DELAY);
                }
            }),
            node_state_crd: inputs.watch(caches.node_state_crd(), |change, queue| {
                if change.has_changed(|crd| crd) {
                    add_all(queue);
                }
            }),
            namespaces: inputs.watch(caches.namespaces(), move |change, queue| {
                if *change.key.name == *own_namespace {
                    add_all(queue);
                }
            }),
        }
    }

    /// Returns the operator's own Namespace.
    pub(crate) fn namespace(&self) -> Option<Arc<Cached<NamespaceSummary>>> {
        self.namespaces.get("", &self.namespace)
    }

    pub(crate) fn goal(&self) -> ConfigGoal {
        if !self.config.health().is_filled() {
            return ConfigGoal::Unknown;
        }
        let Some(config) = self.config.current() else {
            return ConfigGoal::Remove(None);
        };
        let namespace = self.namespace();
        if config.metadata.deletion_timestamp.is_some()
            || namespace.is_some_and(|namespace| namespace.is_terminating())
        {
            return ConfigGoal::Remove(Some(config).filter(|config| finalizer::is_present(config)));
        }
        ConfigGoal::Deploy(config)
    }
}

/// Returns the metadata whose changes need a reconcile of all keys.
fn identity(meta: &ObjectMeta) -> (&Option<String>, Option<i64>, bool, &Option<Vec<String>>) {
    (
        &meta.uid,
        meta.generation,
        meta.deletion_timestamp.is_some(),
        &meta.finalizers,
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn config(value: serde_json::Value) -> SriovOperatorConfig {
        serde_json::from_value(value).unwrap()
    }

    #[test]
    fn only_a_change_of_the_status_needs_no_reconcile() {
        let before =
            config(json!({"metadata": {"uid": "a", "generation": 1, "resourceVersion": "1"}}));
        let status = config(
            json!({"metadata": {"uid": "a", "generation": 1, "resourceVersion": "2"}, "status": {"injector": "x"}}),
        );
        assert_eq!(identity(&before.metadata), identity(&status.metadata));
        for changed in [
            json!({"metadata": {"uid": "b", "generation": 1}}),
            json!({"metadata": {"uid": "a", "generation": 2}}),
            json!({"metadata": {"uid": "a", "generation": 1, "finalizers": ["x"]}}),
            json!({"metadata": {"uid": "a", "generation": 1, "deletionTimestamp": "2026-01-01T00:00:00Z"}}),
        ] {
            assert_ne!(
                identity(&before.metadata),
                identity(&config(changed).metadata)
            );
        }
    }
}
