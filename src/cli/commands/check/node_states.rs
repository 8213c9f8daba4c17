//! The node states that result from the files.

use std::collections::BTreeSet;

use serde::Serialize;
use serde_json::Value;

use crate::{
    api::SriovNetworkNodeStateSpec,
    cli::snapshot::{
        checked_object::CheckedObject, cluster_state::ClusterState, planner::NodeStatePlanner,
    },
    rules::{
        model::Node,
        node_state::{
            hash_spec,
            plugin::{PluginFormat, format_config},
        },
        validate::ResourceKind,
    },
};

/// The future state of a node.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct NodeStatePreview {
    pub(crate) node: String,
    /// The spec differs from the stored one. `None` if none is stored.
    pub(super) changes: Option<bool>,
    /// The spec of the `SriovNetworkNodeState`.
    pub(super) spec: SriovNetworkNodeStateSpec,
    /// The configuration of the device plugin. `None` if the node has not reported its NICs.
    device_plugin: Option<Value>,
    /// The parts of the policies that do not apply to this node.
    pub(super) problems: Vec<String>,
}

/// Returns the states of the nodes that the valid objects affect, sorted by name.
pub(crate) fn node_states(
    state: &ClusterState,
    checked: &[CheckedObject],
) -> Vec<NodeStatePreview> {
    let allowed = |kind: ResourceKind| {
        let objects = checked.iter().filter(|object| object.allowed);
        objects.filter(move |object| object.kind == kind.as_str())
    };
    let policies: BTreeSet<&str> = allowed(ResourceKind::NodePolicy)
        .map(|it| &*it.name)
        .collect();
    let mut others = allowed(ResourceKind::PoolConfig).chain(allowed(ResourceKind::OperatorConfig));
    let has_others = others.next().is_some();
    if !state.has_nodes || (policies.is_empty() && !has_others) {
        return Vec::new();
    }
    let cluster = &state.cluster;
    let is_selected = |node: &Node| {
        let selecting = cluster.policies_of(node);
        selecting.iter().any(|it| policies.contains(it.name()))
    };
    let mut names: Vec<&str> = cluster.nodes().names().collect();
    names.sort_unstable();
    let planner = NodeStatePlanner::new(state);
    names
        .into_iter()
        .filter_map(|name| {
            let node_state = preview(state, &planner, name)?;
            let is_selected = cluster.nodes().get(name).is_some_and(is_selected);
            // A policy also affects the nodes that it no longer selects.
            let is_affected = has_others || has_vfs_of(state.node_state_spec(name), &policies);
            (is_selected || (is_affected && node_state.changes == Some(true))).then_some(node_state)
        })
        .collect()
}

/// Returns whether a spec contains virtual functions of one of these policies.
fn has_vfs_of(spec: Option<&SriovNetworkNodeStateSpec>, policies: &BTreeSet<&str>) -> bool {
    let nics = spec
        .into_iter()
        .flat_map(|spec| spec.interfaces.iter().flatten());
    let mut groups = nics.flat_map(|nic| nic.vf_groups.iter().flatten());
    groups.any(|group| policies.contains(group.policy_name.as_deref().unwrap_or_default()))
}

fn preview(
    state: &ClusterState,
    planner: &NodeStatePlanner<'_>,
    name: &str,
) -> Option<NodeStatePreview> {
    let (plan, rdma_note) = planner.plan(name)?;
    let stored = state.node_state_spec(name);
    let problems = plan
        .problems
        .into_iter()
        .map(|it| format!("policy {}: {}", it.policy, it.error));
    let device_plugin = plan
        .resources
        .map(|it| format_config(&it, PluginFormat::Full));
    Some(NodeStatePreview {
        node: name.to_owned(),
        changes: stored.map(|stored| hash_spec(stored) != hash_spec(&plan.spec)),
        spec: plan.spec,
        device_plugin: device_plugin.and_then(|text| serde_json::from_str(&text).ok()),
        problems: problems.chain(rdma_note).collect(),
    })
}
