//! The objects that follow from the node policies: node states, the labels of nodes, and the
//! configuration of the device plugins.

use std::collections::BTreeSet;

use serde_json::json;

use super::{cluster::DiffCluster, report::DiffReport};
use crate::{
    api::{DEVICE_PLUGIN_LABEL, SriovNetworkNodeStateSpec, SriovOperatorConfig},
    base::{text::ShortList, time},
    cli::snapshot::{held_nodes, planner::NodeStatePlanner, plugin_room},
    k8s::apply::Preview,
    rules::{
        model::NodeSummary,
        node_state::{
            hash_spec,
            placement::{DaemonPlacement, SelectedNode, daemon_selector, find_placement},
        },
        rollout::{
            plugin_map::{PluginEdit, PluginMaps, PluginPatch, PluginWrites},
            state_object::{new_state, state_patch},
            stored::{NodeStateSummary, WrittenState},
        },
    },
};

const NODE_STATE: &str = "SriovNetworkNodeState";

/// Compares the objects of all nodes with what the policies, the pools and the config need.
pub(super) fn compare(cluster: &DiffCluster, report: &mut DiffReport) {
    let config = cluster.config();
    if let Some(Err(error)) = config.as_ref().map(daemon_selector) {
        report.warnings.push(format!("SriovOperatorConfig {error}"));
    }
    let pools = cluster.state.pools();
    let deployed = cluster.state.daemon_selector.as_ref();
    let plugins = PluginMaps::new(&cluster.plugins);

    let mut names: BTreeSet<&str> = plugins.nodes();
    names.extend(cluster.state.cluster.nodes().names());
    names.extend(cluster.all_live(NODE_STATE).map(|(_, name, _)| name));
    let held = held_nodes::find(&cluster.state, time::now());
    for group in &held {
        let nodes: ShortList = group.nodes.iter().collect();
        let nodes = nodes.join(", ");
        let warning = format!("these nodes keep their settings: {nodes}: {}", group.text);
        report.warnings.push(warning);
    }
    let is_held = |name: &str| held.iter().any(|group| group.has_node(name));
    let planner = NodeStatePlanner::new(&cluster.state);
    let mut edits = Vec::new();
    for name in names.into_iter().filter(|name| !is_held(name)) {
        let stored = cluster.state.node_state_spec(name);
        let rdma_mode = stored.and_then(|spec| spec.system.as_ref()?.rdma_mode.as_deref());
        let nodes = &cluster.state.cluster;
        let placement = find_placement(name, nodes, config.as_ref(), &pools, rdma_mode, deployed);
        match placement {
            DaemonPlacement::InvalidSelector | DaemonPlacement::NoConfig { .. } => {}
            DaemonPlacement::Unselected { .. } => {
                report.add(with_plugin_label(cluster, name, None));
                edits.push(PluginEdit::remove(name));
                let has_settings = stored.is_some_and(SriovNetworkNodeStateSpec::has_settings);
                if has_settings && nodes.nodes().get(name).is_some() {
                    continue;
                }
                let state = cluster.live(NODE_STATE, &cluster.connected.namespace, name);
                report.add(Preview {
                    before: state.cloned(),
                    after: None,
                });
            }
            DaemonPlacement::Selected(node) => {
                let plan = node.plan(stored);
                let allocation = cluster.state.nodes.get(name).map(NodeSummary::allocation);
                let has_vfs = cluster
                    .state
                    .node_state(name)
                    .is_some_and(NodeStateSummary::has_vfs);
                let label = allocation.unwrap_or_default().label(plan.enabled, has_vfs);
                report.add(with_plugin_label(cluster, name, Some(label)));
                if let Some(mode) = planner.pending_move(name, &plan.spec) {
                    report.warnings.push(format!("node {name} moves to {mode}, which the diff does not show; see: sriov-operator plan"));
                }
                if let Some(resources) = &plan.resources {
                    let plugin = plugins.get(name);
                    edits.extend(PluginEdit::of_resources(name, resources, plugin, false));
                }
                match with_spec(cluster, name, &node, &plan.spec) {
                    Ok(preview) => report.add(preview),
                    Err(error) => report
                        .warnings
                        .push(format!("{NODE_STATE} {name}: {error}")),
                }
            }
        }
    }
    if let Some(config) = &config {
        let volume = cluster.state.plugin_volume;
        report
            .warnings
            .extend(plugin_room::warnings(&plugins, &edits, volume));
        for patch in PluginWrites::new(&plugins, &edits, volume).patches {
            report.add(with_plugin_patch(cluster, config, &patch));
        }
    }
}

/// Returns a Node before and after its label for the device plugin changes. Other parts of the Node
/// do not matter.
fn with_plugin_label(cluster: &DiffCluster, name: &str, value: Option<&str>) -> Preview {
    let before = cluster.live("Node", "", name).map(|node| {
        let labels = &node["metadata"]["labels"];
        json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "labels": labels}})
    });
    let mut after = before.clone();
    if let Some(after) = &mut after {
        let labels = json!({"metadata": {"labels": {DEVICE_PLUGIN_LABEL: value}}});
        json_patch::merge(after, &labels);
    }
    Preview { before, after }
}

/// Returns a node state before and after the operator writes its spec.
fn with_spec(
    cluster: &DiffCluster,
    name: &str,
    node: &SelectedNode,
    spec: &SriovNetworkNodeStateSpec,
) -> Result<Preview, String> {
    let Some(live) = cluster.live(NODE_STATE, &cluster.connected.namespace, name) else {
        let mut state = new_state(name, spec, &node.owner, None);
        state["metadata"]["namespace"] = cluster.connected.namespace.as_str().into();
        return Ok(Preview {
            before: None,
            after: Some(state),
        });
    };
    let state = NodeStateSummary::of(live)?;
    let uid = live["metadata"]["uid"].as_str().unwrap_or_default();
    let written = WrittenState {
        canary: state.written.canary,
        ..WrittenState::new(spec, hash_spec(spec), Some(node.owner.clone()))
    };
    let patch = state_patch(uid, &state.written, Some(spec), &written);
    let mut after = live.clone();
    if let Some(patch) = patch {
        json_patch::merge(&mut after, &patch);
    }
    Ok(Preview {
        before: Some(live.clone()),
        after: Some(after),
    })
}

/// Returns a ConfigMap of the device plugin before and after a patch.
fn with_plugin_patch(
    cluster: &DiffCluster,
    config: &SriovOperatorConfig,
    patch: &PluginPatch<'_>,
) -> Preview {
    let owner = config.metadata.uid.as_deref().unwrap_or_default();
    let before = patch.current.map(|live| json!(live.0));
    let mut after = before.clone().unwrap_or_else(|| {
        let metadata = json!({"namespace": cluster.connected.namespace});
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})
    });
    json_patch::merge(&mut after, &patch.body(owner));
    Preview {
        before,
        after: Some(after),
    }
}
