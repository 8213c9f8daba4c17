//! Compares each node with its future state.

use std::collections::{BTreeSet, HashMap};

use serde::Serialize;

use crate::{
    api::SriovNetworkNodeStateSpec,
    base::{fingerprint::fingerprint, time},
    cli::snapshot::{
        cluster_state::ClusterState, held_nodes, planner::NodeStatePlanner, plugin_room,
    },
    rules::{
        drain::{DRAIN_REQUIRED, REBOOT_REQUIRED},
        model::{NodeSummary, allocation::AllocationMode, daemon_settings::DaemonSettings},
        node::{
            config_daemon::{
                NodeChange, NodeEffect, RolloutView, certain_effect, possible_effect,
                predict_changes_on,
            },
            device_plugin::restart::PluginEffect,
            resources::moved_resources,
        },
        node_state::{
            NodePlan, hash_spec,
            plugin::{PluginFormat, format_config},
            refusal::refused_policies,
        },
        rollout::{
            hold::HoldReason,
            moves::redirect,
            plugin_map::{PluginEdit, PluginMaps},
        },
    },
};

/// The parts of the cluster that the files and deletions replace.
pub(super) struct Baseline {
    settings: DaemonSettings,
    /// The fingerprint of the configuration of each device plugin, if the cluster state lacks the
    /// ConfigMap.
    plugins: HashMap<String, u64>,
    /// The drains and reboots that the deletions cause before the files can be applied, by node.
    after_deletions: HashMap<String, Vec<NodeChange>>,
}

impl Baseline {
    pub(super) fn new(state: &ClusterState) -> Self {
        let planner = NodeStatePlanner::new(state);
        let plugin_of = |name: &str| {
            let config = plugin_config(&planner.plan(name)?.0)?;
            Some((name.to_owned(), fingerprint(config)))
        };
        let plugins = if state.plugins.is_empty() {
            state
                .cluster
                .nodes()
                .names()
                .filter_map(plugin_of)
                .collect()
        } else {
            HashMap::new()
        };
        Self {
            settings: state.cluster.daemon_settings(),
            plugins,
            after_deletions: HashMap::new(),
        }
    }

    /// Adds the state between the deletions and the files. The config daemon acts on it at once,
    /// unless the rollout is paused.
    pub(super) fn add_step(&mut self, state: &ClusterState) {
        let held = held_nodes::find(state, time::now());
        let paused: BTreeSet<&str> = held
            .iter()
            .filter(|it| it.reason == HoldReason::Paused.as_str())
            .flat_map(|it| &it.nodes)
            .map(String::as_str)
            .collect();
        let mut comparison = NodeComparison::new(state, self);
        let names = state
            .cluster
            .nodes()
            .names()
            .filter(|it| !paused.contains(it));
        let nodes = names
            .filter_map(|name| comparison.compare(name))
            .map(|mut node| {
                node.changes
                    .retain(|it| matches!(it.effect, NodeEffect::Drain | NodeEffect::Restart));
                for change in &mut node.changes {
                    change.text.insert_str(0, "before the apply: ");
                }
                (node.name, node.changes)
            });
        self.after_deletions = nodes.collect();
    }
}

/// A node with its changes.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct PlannedNode {
    pub(super) name: String,
    pub(super) effect: NodeEffect,
    /// A worse effect that is possible.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) possible_effect: Option<NodeEffect>,
    pub(super) changes: Vec<NodeChange>,
    #[serde(skip_serializing_if = "Option::is_none")]
    device_plugin: Option<PluginEffect>,
    /// The resources whose VFs move to another resource without a drain.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) moved_resources: BTreeSet<String>,
    /// True if the pods of the node can lose their VFs. With `disableDrain`, the effect does not
    /// show this.
    #[serde(skip)]
    pub(super) disturbs_pods: bool,
}

/// Computes the changes of nodes.
pub(super) struct NodeComparison<'a> {
    state: &'a ClusterState,
    before: &'a Baseline,
    planner: NodeStatePlanner<'a>,
    /// The policies that a node with other changes does not get.
    pub(super) notes: Vec<String>,
    /// True if a node drains only because the deletions come before the files.
    pub(super) needs_pause: bool,
    plugins: PluginMaps<'a>,
    plugin_edits: Vec<PluginEdit>,
}

impl<'a> NodeComparison<'a> {
    pub(super) fn new(state: &'a ClusterState, before: &'a Baseline) -> Self {
        Self {
            state,
            before,
            planner: NodeStatePlanner::new(state),
            notes: Vec::new(),
            needs_pause: false,
            plugins: PluginMaps::new(&state.plugins),
            plugin_edits: Vec::new(),
        }
    }

    /// Returns the warnings about the room for the device plugins of the compared nodes.
    pub(super) fn room_warnings(&self) -> Vec<String> {
        plugin_room::warnings(&self.plugins, &self.plugin_edits, self.state.plugin_volume)
    }

    /// Returns a node with its changes, which can be none. `None` if no config daemon runs there.
    pub(super) fn compare(&mut self, name: &str) -> Option<PlannedNode> {
        let Some((plan, _)) = self.planner.plan(name) else {
            let text = "the config does not select the node: config daemon and device plugin stop";
            let changes = vec![NodeChange::of_node(NodeEffect::Configure, text)];
            let stopped = self.planned(name, changes, Some(PluginEffect::Stop));
            return self.planner.is_unselected(name).then_some(stopped);
        };
        let empty = SriovNetworkNodeStateSpec::default();
        let stored = self.state.node_state_spec(name).unwrap_or(&empty);
        let was_enabled = stored.interfaces.as_ref().is_some_and(|it| !it.is_empty());
        let mut changes = self.daemon_changes(name, stored, &plan);
        let earlier = self.before.after_deletions.get(name);
        if let Some(earlier) = earlier.filter(|it| certain_effect(it) > certain_effect(&changes)) {
            changes.splice(..0, earlier.iter().cloned());
            self.needs_pause = true;
        }
        let edit = plan.resources.as_ref().and_then(|resources| {
            PluginEdit::of_resources(name, resources, self.plugins.get(name), false)
        });
        let has_new_plugin = was_enabled && self.has_new_plugin(name, &plan, edit.is_some());
        self.plugin_edits.extend(edit);

        let cluster = &self.state.cluster;
        let refused = refused_policies(cluster, name, cluster.nics(name).unwrap_or_default());
        let texts = refused
            .iter()
            .map(|it| format!("policy {}: {}", it.policy, it.error));
        let stored_state = self.state.node_state(name);
        let is_used =
            |policy: &str| stored_state.is_some_and(|it| it.written.policies.contains(policy));
        let is_held = refused.iter().any(|it| is_used(&it.policy));
        if is_held || (!refused.is_empty() && changes.is_empty() && !has_new_plugin) {
            let failures = texts.map(|text| NodeChange::of_node(NodeEffect::Fail, text));
            return Some(self.planned(name, failures.collect(), None));
        }
        self.notes
            .extend(texts.map(|text| format!("node {name}: {text}")));

        let node = self.state.nodes.get(name);
        let allocation = node.map(NodeSummary::allocation).unwrap_or_default();
        // A move requests its own drain, so count only the request of the config daemon then.
        let request = match node {
            Some(node) if allocation.step.is_some() => node.daemon_request(),
            _ => stored_state.and_then(|state| state.drain_request(node)),
        };
        changes.extend(request.and_then(|request| requested_change(request, &changes)));
        let is_applied = has_new_plugin || certain_effect(&changes) != NodeEffect::Nothing;
        let mut plugin = if is_applied {
            PluginEffect::predict(was_enabled, plan.enabled)
        } else {
            None
        };
        changes.extend(
            plugin.map(|it| NodeChange::of_node(NodeEffect::Configure, it.text(allocation.mode))),
        );
        if allocation.mode != AllocationMode::DevicePlugin {
            plugin = None;
        }
        let plugin = self.add_move(name, &plan, &mut changes).or(plugin);
        let settings = cluster.daemon_settings();
        changes.extend(plan.waiting.iter().map(|nic| nic.later_change(settings)));
        let mut node = self.planned(name, changes, plugin);
        // A drain evicts the pods of the old resource.
        if node.effect == NodeEffect::Configure {
            node.moved_resources = moved_resources(stored, &plan.spec);
        }
        Some(node)
    }

    /// Adds the move of a node between the device plugin and the DRA driver, and returns its effect
    /// on the device plugin.
    fn add_move(
        &mut self,
        name: &str,
        plan: &NodePlan,
        changes: &mut Vec<NodeChange>,
    ) -> Option<PluginEffect> {
        let node = self.state.nodes.get(name)?;
        let choice = self.planner.mode(name, &plan.spec)?;
        let mode = choice.mode;
        self.notes.extend(
            choice
                .problem
                .map(|problem| format!("node {name} uses {mode}: {problem}")),
        );
        let text = match redirect(node.allocation(), mode).move_text() {
            Some(text) => text,
            None => format!(
                "the node moves to {}",
                self.planner.pending_move(name, &plan.spec)?
            ),
        };
        changes.push(NodeChange::of_node(NodeEffect::Drain, text));
        Some(match mode {
            AllocationMode::DevicePlugin => PluginEffect::Start,
            AllocationMode::Dra => PluginEffect::Stop,
        })
    }

    /// Returns the changes that the config daemon makes, with their drains also if the config
    /// disables drains.
    fn daemon_changes(
        &self,
        name: &str,
        stored: &SriovNetworkNodeStateSpec,
        plan: &NodePlan,
    ) -> Vec<NodeChange> {
        let cluster = &self.state.cluster;
        let reported = self.state.reported(name);
        let has_reported = cluster.has_found_no_nic(name);
        let Some(reported) = reported.filter(|node| has_reported || !node.pfs.is_empty()) else {
            let node = cluster.nodes().get(name);
            let is_selected = node.is_some_and(|node| !cluster.policies_of(node).is_empty());
            return is_selected.then(NodeChange::unknown).into_iter().collect();
        };
        let system = self
            .state
            .nodes
            .get(name)
            .map(|node| node.operating_system)
            .unwrap_or_default();
        predict_changes_on(
            system,
            &RolloutView {
                reported,
                before: stored,
                after: &plan.spec,
                is_spec_changed: hash_spec(stored) != hash_spec(&plan.spec),
                settings_before: self.before.settings,
                settings: DaemonSettings {
                    disables_drain: false,
                    ..cluster.daemon_settings()
                },
            },
        )
    }

    /// Returns true if the device plugin gets another configuration or another pod. The operator
    /// then restarts it.
    fn has_new_plugin(&self, name: &str, plan: &NodePlan, has_edit: bool) -> bool {
        let has_new_config = match self.before.plugins.get(name) {
            Some(before) => plugin_config(plan).is_some_and(|it| fingerprint(&it) != *before),
            None => has_edit && self.plugins.get(name).is_some(),
        };
        has_new_config
            || self.before.settings.plugin_pod != self.state.cluster.daemon_settings().plugin_pod
    }

    fn planned(
        &self,
        name: &str,
        changes: Vec<NodeChange>,
        device_plugin: Option<PluginEffect>,
    ) -> PlannedNode {
        let disturbs_pods = matches!(
            certain_effect(&changes),
            NodeEffect::Drain | NodeEffect::Restart
        );
        let settings = self.state.cluster.daemon_settings();
        let changes: Vec<NodeChange> = changes
            .into_iter()
            .map(|it| it.with_settings(settings))
            .collect();
        PlannedNode {
            name: name.to_owned(),
            effect: certain_effect(&changes),
            possible_effect: possible_effect(&changes),
            changes,
            device_plugin,
            moved_resources: BTreeSet::new(),
            disturbs_pods,
        }
    }
}

/// Returns the drain or reboot that the config daemon has requested, unless the changes explain it.
fn requested_change(request: &str, changes: &[NodeChange]) -> Option<NodeChange> {
    let (effect, text) = match request {
        DRAIN_REQUIRED => (NodeEffect::Drain, "the config daemon has requested a drain"),
        REBOOT_REQUIRED => (
            NodeEffect::Restart,
            "the config daemon has requested a reboot",
        ),
        _ => return None,
    };
    (certain_effect(changes) < effect).then(|| NodeChange::of_node(effect, text))
}

fn plugin_config(plan: &NodePlan) -> Option<String> {
    Some(format_config(plan.resources.as_ref()?, PluginFormat::Full))
}
