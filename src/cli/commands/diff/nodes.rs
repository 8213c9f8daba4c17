//! The objects that follow from the node policies: node states, the labels of nodes, and the
//! configuration of the device plugins.

use serde_json::json;

use super::{cluster::DiffCluster, report::DiffReport};
use crate::{
    api::{DEVICE_PLUGIN_LABEL, SriovNetworkNodeStateSpec, SriovOperatorConfig},
    base::object::ObjectTexts as _,
    cli::{
        output::join_names,
        preview::operator::{
            cluster_preview::{ClusterPreview, NodeOutcome, PlannedState},
            held_nodes::HeldGroup,
        },
    },
    k8s::apply::Preview,
    rules::{
        model::NodeSummary,
        node_state::{hash_spec, placement::daemon_selector},
        rollout::{
            change::{
                plugin_map::{PluginEdit, PluginMaps, PluginPatch, PluginWrites},
                state_object::{new_state, state_patch},
            },
            stored::{NodeStateSummary, WrittenState},
        },
    },
};

const NODE_STATE: &str = "SriovNetworkNodeState";

/// Adds the writes of the operator for all nodes.
pub(super) fn compare(cluster: &DiffCluster, preview: &ClusterPreview, report: &mut DiffReport) {
    let config = cluster.config();
    if let Some(Err(error)) = config.as_ref().map(daemon_selector) {
        report.warnings.push(format!("SriovOperatorConfig {error}"));
    }
    for group in HeldGroup::all(preview.holds()) {
        let nodes = join_names(&group.nodes, false);
        let warning = format!("these nodes keep their settings: {nodes}: {}", group.text);
        report.warnings.push(warning);
    }
    // The preview assumes a config, but the operator changes no node without a stored one.
    let Some((owner, config)) = config.and_then(|it| Some((it.metadata.uid.clone()?, it))) else {
        return;
    };
    let mut edits = Vec::new();
    for (name, node) in &preview.nodes {
        if node.hold.is_some() {
            if let Some(spec) = &node.repaired {
                add_spec(cluster, name, &owner, spec, report);
            }
            continue;
        }
        match &node.outcome {
            NodeOutcome::Ignored | NodeOutcome::Blocked { .. } => {}
            NodeOutcome::Unselected { .. } => {
                add_unselected(cluster, name, report);
                edits.push(PluginEdit::remove(name));
            }
            NodeOutcome::Planned(planned) => {
                add_planned(cluster, name, planned, report);
                edits.extend(planned.plugin_edit.clone());
            }
        }
    }
    report
        .warnings
        .extend(preview.extension_warning.map(str::to_owned));
    let plugins = PluginMaps::new(&cluster.plugins);
    for patch in PluginWrites::new(&plugins, &edits, cluster.state.plugin_volume).patches {
        report.add(with_plugin_patch(cluster, &config, &patch));
    }
}

fn add_unselected(cluster: &DiffCluster, name: &str, report: &mut DiffReport) {
    report.add(with_plugin_label(cluster, name, None));
    let stored = cluster.state.node_state_spec(name);
    let has_settings = stored.is_some_and(SriovNetworkNodeStateSpec::has_settings);
    if has_settings && cluster.state.cluster.nodes().get(name).is_some() {
        return;
    }
    let state = cluster.live(NODE_STATE, &cluster.connected.namespace, name);
    report.add(Preview {
        before: state.cloned(),
        after: None,
    });
}

fn add_planned(cluster: &DiffCluster, name: &str, planned: &PlannedState, report: &mut DiffReport) {
    let allocation = cluster.state.nodes.get(name).map(NodeSummary::allocation);
    let state = cluster.state.node_state(name);
    let has_vfs = state.is_some_and(NodeStateSummary::has_vfs);
    let label = allocation
        .unwrap_or_default()
        .label(planned.plan.enabled, has_vfs);
    report.add(with_plugin_label(cluster, name, Some(label)));
    if let Some(mode) = planned.wanted_move {
        report.warnings.push(format!(
            "node {name} moves to {mode}, which the diff does not show, but the command plan does"
        ));
    }
    add_spec(cluster, name, &planned.owner, &planned.plan.spec, report);
}

fn add_spec(
    cluster: &DiffCluster,
    name: &str,
    owner: &str,
    spec: &SriovNetworkNodeStateSpec,
    report: &mut DiffReport,
) {
    match with_spec(cluster, name, owner, spec) {
        Ok(preview) => report.add(preview),
        Err(error) => report
            .warnings
            .push(format!("{NODE_STATE} {name}: {error}")),
    }
}

/// Returns a Node before and after its label for the device plugin changes. Other parts of the Node
/// do not matter.
fn with_plugin_label(cluster: &DiffCluster, name: &str, value: Option<&str>) -> Preview {
    let before = cluster.live("Node", "", name).map(|node| {
        let labels = &node["metadata"]["labels"];
        json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "labels": labels}})
    });
    let labels = json!({"metadata": {"labels": {DEVICE_PLUGIN_LABEL: value}}});
    Preview::of_patch(before, Some(labels))
}

/// Returns a node state before and after the operator writes its spec.
fn with_spec(
    cluster: &DiffCluster,
    name: &str,
    owner: &str,
    spec: &SriovNetworkNodeStateSpec,
) -> Result<Preview, String> {
    let Some(live) = cluster.live(NODE_STATE, &cluster.connected.namespace, name) else {
        let mut state = new_state(name, spec, owner, None);
        state["metadata"]["namespace"] = cluster.connected.namespace.as_str().into();
        return Ok(Preview {
            before: None,
            after: Some(state),
        });
    };
    let state = NodeStateSummary::of(live)?;
    let uid = live.metadata("uid");
    let written = WrittenState {
        canary: state.written.canary,
        ..WrittenState::new(spec, hash_spec(spec), Some(owner.into()))
    };
    let patch = state_patch(uid, &state.written, Some(spec), &written);
    Ok(Preview::of_patch(Some(live.clone()), patch))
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
