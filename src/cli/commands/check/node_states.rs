//! The node states that result from the files.

use std::collections::BTreeSet;

use serde::Serialize;
use serde_json::Value;

use crate::{
    api::SriovNetworkNodeStateSpec,
    base::time,
    cli::preview::{
        api_server::CheckedObject,
        operator::{
            cluster_preview::{ClusterPreview, NodeOutcome, NodePreview},
            lost_resources,
        },
        state::ClusterState,
    },
    rules::{
        model::Node,
        node_state::plugin::{PluginFormat, format_config},
        rollout::change::{next::NextChange, plugin_map::PluginMaps},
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
    /// The reason why the node does not change now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) held: Option<ShownHold>,
}

#[derive(Debug, Serialize)]
pub(super) struct ShownHold {
    reason: &'static str,
    /// The reason for people.
    pub(super) text: String,
}

/// Returns the states of the nodes that the valid objects affect, sorted by name. Adds the warnings
/// about the networks that lose their resource.
pub(crate) fn node_states(
    state: &ClusterState,
    checked: &[CheckedObject],
    warnings: &mut Vec<String>,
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
    let preview = ClusterPreview::new(state, time::now());
    warnings.extend(lost_resources::warnings(state, &preview));
    preview
        .nodes
        .into_iter()
        .filter_map(|(name, node)| {
            let is_blocked = matches!(node.outcome, NodeOutcome::Blocked { .. });
            let node_state = describe(state, &name, node)?;
            let is_selected = cluster.nodes().get(&name).is_some_and(is_selected);
            // A policy also affects the nodes that it no longer selects.
            let is_affected = has_others || has_vfs_of(state.node_state_spec(&name), &policies);
            let has_news = is_blocked || node_state.changes == Some(true);
            (is_selected || (is_affected && has_news)).then_some(node_state)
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

/// Returns the future state of a node, if it runs the config daemon.
fn describe(state: &ClusterState, name: &str, node: NodePreview) -> Option<NodeStatePreview> {
    let stored = state.node_state_spec(name);
    let held = node.hold.map(|hold| ShownHold {
        reason: hold.reason.as_str(),
        text: hold.text.to_string(),
    });
    let parse = |config: &str| serde_json::from_str::<Value>(config).ok();
    match node.outcome {
        NodeOutcome::Ignored | NodeOutcome::Unselected { .. } => None,
        NodeOutcome::Blocked { problems, .. } => Some(NodeStatePreview {
            node: name.to_owned(),
            changes: stored.map(|_| false),
            spec: stored.cloned().unwrap_or_default(),
            device_plugin: PluginMaps::new(&state.plugins).get(name).and_then(parse),
            problems,
            held,
        }),
        NodeOutcome::Planned(planned) => Some(NodeStatePreview {
            node: name.to_owned(),
            changes: stored.map(|_| planned.next == NextChange::Spec),
            spec: planned.plan.spec,
            device_plugin: planned
                .plan
                .resources
                .and_then(|it| parse(&format_config(&it, PluginFormat::Full))),
            problems: planned.problems,
            held,
        }),
    }
}
