//! Decides if the config daemon runs on a node, and computes the desired state of the node.

use std::{collections::BTreeMap, sync::Arc};

use super::{
    desired_state::{NodePlan, NodePlanInput},
    host::{HostPlan, PoolSettings, StoredHost, find_settings, named_pools_with_settings},
    incomplete_report::ConfiguredNics,
    plan,
    plugin::Resource,
    refusal::remove_refused,
    spec_resources::spec_resources,
};
use crate::{
    api::{DEVICE_PLUGIN_LABEL, SriovNetworkNodeStateSpec, SriovOperatorConfig, features::Feature},
    base::field_error::{FieldError, label_errors},
    rules::{
        model::{
            Cluster, ParsedPolicy, daemon_nodes::default_daemon_nodes,
            daemon_settings::DaemonSettings, nic_selector::Nic, pool::Pool, supported_nics::NicIds,
        },
        node::device_plugin::socket_error,
    },
};

/// Says if the config daemon runs on a node.
#[derive(Debug)]
pub(crate) enum DaemonPlacement {
    /// There is no config, so that no node runs a config daemon or a device plugin.
    NoConfig,
    /// The node selector of the config is invalid, so that nothing changes.
    InvalidSelector,
    /// The config daemon does not run on the node, or the node is deleted.
    Unselected {
        /// The node exists and has the label of the device plugin.
        has_label: bool,
    },
    /// The config daemon runs on the node.
    Selected(Box<SelectedNode>),
}

/// A node that runs the config daemon, with a copy of everything that its desired state depends on.
#[derive(Debug)]
pub(crate) struct SelectedNode {
    /// The current value of the label of the device plugin.
    pub label: Option<Box<str>>,
    /// The reason why the host settings do not change.
    pub(crate) host_note: Option<String>,
    /// The pool whose host settings the node gets unless it has another pool.
    pub(crate) named_pool: Option<Box<str>>,
    /// The uid of the config.
    pub owner: Box<str>,
    nics: Arc<[Nic]>,
    /// The NICs in the spec of its node state.
    configured: ConfiguredNics,
    policies: Vec<Arc<ParsedPolicy>>,
    /// The names of the policies that cannot be parsed, so that their nodes are unknown.
    pub(crate) invalid_policies: Vec<Box<str>>,
    nic_ids: NicIds,
    bridges: bool,
    pub(crate) host: HostPlan,
    pub(crate) settings: DaemonSettings,
    resource_prefix: Box<str>,
}

impl SelectedNode {
    /// Replaces the NICs that the node reports.
    pub(crate) fn set_nics(&mut self, nics: &Arc<[Nic]>) {
        self.nics = Arc::clone(nics);
    }

    /// Sets the NICs in the spec of the node state, for a caller that does not have the whole spec.
    pub(crate) fn set_configured(&mut self, configured: &ConfiguredNics) {
        self.configured.clone_from(configured);
    }

    /// Computes the desired state of the node. `stored` is the spec of its node state, of which a
    /// node with an incomplete report keeps a part.
    ///
    /// This takes long if the node reports many NICs. It uses copies of the data, so that the
    /// cluster is not locked meanwhile.
    pub(crate) fn plan(&self, stored: Option<&SriovNetworkNodeStateSpec>) -> NodePlan {
        let mut policies: Vec<&ParsedPolicy> = self.policies.iter().map(AsRef::as_ref).collect();
        let refused = remove_refused(&mut policies, &self.nics, self.settings);
        let mut plan = plan(&NodePlanInput {
            nics: &self.nics,
            policies: &policies,
            nic_ids: &self.nic_ids,
            bridges: self.bridges,
            host: &self.host,
            stored,
        });
        let configured = stored.map(ConfiguredNics::new);
        let configured = configured.as_ref().unwrap_or(&self.configured);
        configured.keep_virtual_names(&mut plan.spec, &self.nics);
        plan.problems.extend(refused);
        if let Some(resources) = &mut plan.resources {
            resources.retain(|it| socket_error(&self.resource_prefix, &it.resource_name).is_none());
        }
        plan
    }

    /// Returns the policies that select the node.
    pub(crate) fn policies(&self) -> impl Iterator<Item = &ParsedPolicy> {
        self.policies.iter().map(AsRef::as_ref)
    }

    /// Returns true if a policy matches a NIC that the node reports.
    pub(crate) fn has_nic_for(&self, policy: &ParsedPolicy) -> bool {
        self.nics.iter().any(|nic| policy.nics().is_match(nic))
    }

    /// Returns the policies that have an effect on a planned spec. A policy without VFs of its own
    /// still shares a NIC with a policy of the same priority.
    pub(crate) fn policies_in(&self, spec: &SriovNetworkNodeStateSpec) -> Vec<&ParsedPolicy> {
        let has_vfs = |policy: &ParsedPolicy| {
            spec.groups()
                .any(|group| group.policy_name.as_deref() == Some(policy.name()))
        };
        let shares_nic = |policy: &ParsedPolicy, other: &ParsedPolicy| {
            let is_common = |nic: &Nic| policy.nics().is_match(nic) && other.nics().is_match(nic);
            policy.priority() == other.priority() && self.nics.iter().any(is_common)
        };
        let (mut used, mut others): (Vec<_>, Vec<_>) = self.policies().partition(|it| has_vfs(it));
        others.retain(|policy| used.iter().any(|other| shares_nic(policy, other)));
        used.extend(others);
        used
    }

    /// Returns the resources of the device plugin for a spec that the policies may not describe.
    pub(crate) fn resources_of(&self, spec: &SriovNetworkNodeStateSpec) -> Vec<Resource> {
        let policies: Vec<&ParsedPolicy> = self.policies.iter().map(AsRef::as_ref).collect();
        let mut resources = spec_resources(spec, &self.nics, &policies);
        resources.retain(|it| socket_error(&self.resource_prefix, &it.resource_name).is_none());
        resources
    }
}

/// Returns whether the config daemon runs on the node `name`. `stored` is from its node
/// state. `deployed` is the node selector of the DaemonSet of the config daemon.
pub(crate) fn find_placement<'a>(
    name: &str,
    cluster: &'a Cluster,
    config: Option<&SriovOperatorConfig>,
    pools: impl IntoIterator<Item = &'a Pool>,
    stored: Option<StoredHost>,
    deployed: Option<&BTreeMap<String, String>>,
) -> DaemonPlacement {
    let nodes = cluster.nodes();
    let node = nodes.get(name);
    let label = node.and_then(|node| node.label(DEVICE_PLUGIN_LABEL));
    let has_label = label.is_some();
    let Some((config, owner)) = config.and_then(|c| Some((c, c.metadata.uid.as_deref()?))) else {
        return DaemonPlacement::NoConfig;
    };
    let selector = match daemon_selector(config) {
        Ok(Some(selector)) => selector,
        Ok(None) => default_daemon_nodes(nodes, deployed),
        Err(_) => return DaemonPlacement::InvalidSelector,
    };
    let Some(node) = node.filter(|node| node.has_labels(&selector)) else {
        return DaemonPlacement::Unselected { has_label };
    };
    let mut stored = stored.unwrap_or_default();
    let pools: Vec<&Pool> = pools.into_iter().collect();
    let asks_for_offload =
        |pool: &&Pool| pool.names_default_offload && pool.is_match(|key| node.label(key));
    if pools.iter().any(asks_for_offload) {
        stored.defers_default = None;
    }
    let (wanted, host_note) = match find_settings(pools, cluster, node) {
        PoolSettings::Desired(settings) => (settings.clone(), None),
        PoolSettings::Unchanged(why) => (stored.settings.clone(), Some(why)),
    };
    DaemonPlacement::Selected(Box::new(SelectedNode {
        nics: cluster.shared_nics(name),
        configured: ConfiguredNics::default(),
        policies: cluster.policies_of(node).into_iter().cloned().collect(),
        invalid_policies: cluster
            .invalid_policies()
            .map(|(name, _)| name.into())
            .collect(),
        nic_ids: cluster.nic_ids().clone(),
        bridges: manages_bridges(config),
        host: HostPlan {
            wanted,
            stored,
            sets_ovs_config: !cluster.daemon_settings().is_openshift,
        },
        settings: cluster.daemon_settings(),
        resource_prefix: cluster.installation().resource_prefix.clone(),
        label: label.map(Box::from),
        host_note,
        named_pool: named_pools_with_settings(cluster)
            .find(|pool| pool.is_match(|key| node.label(key)))
            .map(|pool| Box::from(&**pool.name())),
        owner: owner.into(),
    }))
}

/// Returns the labels of the nodes that run the config daemon, if the config sets any.
///
/// # Errors
/// The selector is invalid. It would select no node, and the operator would delete every node
/// state.
pub(crate) fn daemon_selector(
    config: &SriovOperatorConfig,
) -> Result<Option<BTreeMap<String, String>>, FieldError> {
    let selector = config.spec.config_daemon_node_selector.as_ref();
    let Some(selector) = selector.filter(|selector| !selector.is_empty()) else {
        return Ok(None);
    };
    let mut errors = label_errors("spec.configDaemonNodeSelector", selector).into_iter();
    errors
        .next()
        .map_or_else(|| Ok(Some(selector.clone())), Err)
}

/// Returns whether the config daemon manages software bridges.
pub(crate) fn manages_bridges(config: &SriovOperatorConfig) -> bool {
    config
        .spec
        .features()
        .is_enabled(Feature::ManageSoftwareBridges)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn config(spec: &Value) -> SriovOperatorConfig {
        serde_json::from_value(json!({"metadata": {"name": "default", "uid": "c"}, "spec": spec}))
            .unwrap()
    }

    fn cluster() -> Cluster {
        let mut cluster = Cluster::default();
        let worker = [
            ("kubernetes.io/os", "linux"),
            ("node-role.kubernetes.io/worker", ""),
        ];
        cluster.insert_node("worker", worker, "");
        cluster.insert_node(
            "other",
            [("special", "yes"), (DEVICE_PLUGIN_LABEL, "Enabled")],
            "",
        );
        cluster
    }

    fn placement(name: &str, config: Option<&SriovOperatorConfig>) -> DaemonPlacement {
        find_placement(name, &cluster(), config, &[], None, None)
    }

    #[test]
    fn workers_are_selected_unless_the_config_names_labels() {
        let plain = config(&json!({}));
        assert!(matches!(
            placement("worker", Some(&plain)),
            DaemonPlacement::Selected(_)
        ));
        assert!(matches!(
            placement("other", Some(&plain)),
            DaemonPlacement::Unselected { has_label: true }
        ));
        assert!(matches!(
            placement("deleted", Some(&plain)),
            DaemonPlacement::Unselected { has_label: false }
        ));
        let special = config(&json!({"configDaemonNodeSelector": {"special": "yes"}}));
        assert!(matches!(
            placement("worker", Some(&special)),
            DaemonPlacement::Unselected { has_label: false }
        ));
        assert!(matches!(
            placement("other", Some(&special)),
            DaemonPlacement::Selected(_)
        ));
    }

    #[test]
    fn the_plan_of_a_node_does_not_lock_the_cluster() {
        let config = config(&json!({}));
        // The cluster does not exist any more when this returns.
        let DaemonPlacement::Selected(node) = placement("worker", Some(&config)) else {
            panic!("the node is selected");
        };
        assert!(!node.plan(None).enabled);
    }

    #[test]
    fn a_pod_that_takes_the_nic_of_a_virtual_machine_changes_no_spec() {
        let filter = "openstack/NetworkID:a";
        let spec = json!({"resourceName": "vm", "numVfs": 1, "nodeSelector": {}, "nicSelector": {"netFilter": filter}});
        let policy = ParsedPolicy::parse("vm", &serde_json::from_value(spec).unwrap()).0;
        let DaemonPlacement::Selected(mut node) = placement("worker", Some(&config(&json!({}))))
        else {
            panic!("the node is selected");
        };
        node.policies = vec![Arc::new(policy)];
        let nics = |name: &str| -> Arc<[Nic]> {
            let nic = json!({"name": name, "pciAddress": "0000:00:05.0", "netFilter": filter, "totalvfs": 1, "numVfs": 1});
            [serde_json::from_value(nic).unwrap()].into()
        };
        for (first, later) in [("eth1", ""), ("", "eth1")] {
            node.set_configured(&ConfiguredNics::default());
            node.set_nics(&nics(first));
            let stored = node.plan(None).spec;
            assert_eq!(stored.interfaces.iter().flatten().count(), 1);
            node.set_nics(&nics(later));
            assert_eq!(node.plan(Some(&stored)).spec, stored);
            node.set_configured(&ConfiguredNics::new(&stored));
            assert_eq!(node.plan(None).spec, stored);
            assert!(!node.configured.has_gaps(&node.nics));
        }
    }

    #[test]
    fn a_malformed_selector_changes_nothing() {
        let malformed = config(&json!({"configDaemonNodeSelector": {"special": "not legal"}}));
        assert!(matches!(
            placement("other", Some(&malformed)),
            DaemonPlacement::InvalidSelector
        ));
        let error = daemon_selector(&malformed).unwrap_err();
        assert!(
            error.to_string().starts_with(
                r#"spec.configDaemonNodeSelector[special]: Invalid value: "not legal""#
            )
        );
    }

    #[test]
    fn without_a_config_only_the_label_matters() {
        assert!(matches!(
            placement("other", None),
            DaemonPlacement::NoConfig
        ));
    }
}
