//! The MachineConfigs that the operator creates, changes or deletes on OpenShift. For each of them,
//! the Machine Config Operator reboots all nodes of a MachineConfigPool, and reads no hold.

use std::collections::BTreeMap;

use serde::{Deserialize as _, Serialize};

use crate::{
    api::pool_config::{CONTROL_PLANE_POOL, OtherConfig},
    cli::preview::state::ClusterState,
    rules::{
        model::NodeSummary,
        node::config_daemon::{NodeChange, NodeEffect},
        render::{Component, machine_config::machine_config_name},
        rollout::stored::StoredPool,
        validate::ResourceKind,
    },
};

/// The MachineConfigPool of the units for systemd mode. Custom pools inherit its MachineConfigs.
const WORKER_POOL: &str = "worker";

/// The MachineConfigPool and the custom entries of each wanted MachineConfig, by its name.
#[derive(Clone)]
pub(super) struct WantedMachineConfigs(BTreeMap<String, (String, Option<OtherConfig>)>);

/// A MachineConfig that appears, changes or disappears.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct MachineConfigChange {
    name: String,
    machine_config_pool: String,
    /// `create`, `change` or `delete`.
    action: &'static str,
}

impl WantedMachineConfigs {
    pub(super) fn new(state: &ClusterState) -> Self {
        let mut wanted = BTreeMap::new();
        // A dump can lack the settings of the operator, but its Nodes show the platform.
        let is_openshift = state.cluster.daemon_settings().is_openshift
            || state.nodes.values().any(|it| it.machine_config().is_some());
        if !is_openshift || state.is_hosted {
            return Self(wanted);
        }
        let offloaded = state
            .all(ResourceKind::PoolConfig)
            .filter(|pool| pool["metadata"]["namespace"] == state.namespace)
            .filter_map(|pool| StoredPool::deserialize(pool).ok())
            .filter(|pool| !pool.is_terminating)
            .filter_map(|pool| Some((pool.offload?, pool.custom_offload)));
        for (pool, custom) in offloaded.filter(|(pool, _)| &**pool != CONTROL_PLANE_POOL) {
            wanted
                .entry(machine_config_name(&pool))
                .or_insert((pool.into(), custom));
        }
        if Component::MachineConfig.is_enabled(&state.config().spec) {
            for object in Component::MachineConfig.objects() {
                wanted.insert(object.name.to_owned(), (WORKER_POOL.to_owned(), None));
            }
        }
        Self(wanted)
    }

    pub(super) fn changes_to(&self, after: &Self) -> Vec<MachineConfigChange> {
        let written = after
            .0
            .iter()
            .filter_map(|(name, new)| match self.0.get(name) {
                None => Some((name, new, "create")),
                Some(old) => (old != new).then_some((name, new, "change")),
            });
        let deleted = self
            .0
            .iter()
            .filter(|(name, _)| !after.0.contains_key(*name));
        written
            .chain(deleted.map(|(name, old)| (name, old, "delete")))
            .map(|(name, (pool, _), action)| MachineConfigChange {
                name: name.clone(),
                machine_config_pool: pool.clone(),
                action,
            })
            .collect()
    }
}

impl MachineConfigChange {
    pub(super) fn warning(&self, state: &ClusterState) -> String {
        if state.nodes.values().all(|it| self.reboot_of(it).is_none()) {
            return format!(
                "no node belongs to a MachineConfigPool {}, so the plan assumes that the \
                 MachineConfig {} reboots none",
                self.machine_config_pool, self.name
            );
        }
        format!(
            "OpenShift reboots the nodes of the MachineConfigPool {}, because the operator will {} \
             the MachineConfig {}. A pause, a window or canaries do not hold these reboots. Only \
             spec.paused and spec.maxUnavailable of the MachineConfigPool limit them",
            self.machine_config_pool, self.action, self.name
        )
    }

    /// Returns the reboot of a node, unless the node does not get the MachineConfig.
    pub(super) fn reboot_of(&self, node: &NodeSummary) -> Option<NodeChange> {
        let pool = self.machine_config_pool.as_str();
        let text = format!("by OpenShift, for the MachineConfig {}", self.name);
        let role = format!("node-role.kubernetes.io/{pool}");
        match pool_of(node) {
            Some(own) if own == pool => Some(NodeChange::of_node(NodeEffect::Restart, text)),
            Some(own) if pool == WORKER_POOL && own != CONTROL_PLANE_POOL => {
                let text = format!("{text}, if the MachineConfigPool {own} inherits it");
                Some(NodeChange::of_node(NodeEffect::Restart, text).uncertain())
            }
            None if node.labels.get(&role).is_some() => {
                Some(NodeChange::of_node(NodeEffect::Restart, text))
            }
            _ => None,
        }
    }
}

/// Returns the MachineConfigPool of a node. The MachineConfig of a node is `rendered-POOL-HASH`.
fn pool_of(node: &NodeSummary) -> Option<&str> {
    let (pool, _) = node
        .machine_config()?
        .strip_prefix("rendered-")?
        .rsplit_once('-')?;
    Some(pool)
}
