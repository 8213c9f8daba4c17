//! Describes the effects of the preview on each node.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde::Serialize;

use super::{
    machine_configs::WantedMachineConfigs,
    other_outcome::OtherOutcome,
    requests::{cancellation, is_canceled, requested_change},
};
use crate::{
    api::{
        SriovNetworkNodeStateSpec, SriovOperatorConfig, features::Feature, node_state::Interface,
    },
    base::{fingerprint::fingerprint, time},
    cli::preview::{
        operator::cluster_preview::{ClusterPreview, NodeOutcome, NodePreview, PlannedState},
        state::ClusterState,
    },
    rules::{
        drain::{
            DrainRequest,
            vfio::{VfioResources, can_restart_early},
        },
        model::{NodeSummary, allocation::AllocationMode, daemon_settings::DaemonSettings},
        node::{
            config_daemon::{
                NodeChange, NodeEffect, ReportedNode, ReportedPf, RolloutView, VfFate,
                certain_effect, possible_effect, predict_changes_on, writes_card_with_vfio,
            },
            device_plugin::restart::PluginEffect,
            resources::moved_resources,
        },
        node_state::{
            NodePlan,
            plugin::{PluginFormat, format_config},
        },
        rollout::{
            change::{moves::redirect, next::NextChange, plugin_map::PluginMaps},
            terms::WaitReason,
        },
    },
};

/// The parts of the cluster that the files and deletions replace.
#[derive(Clone)]
pub(super) struct Baseline {
    settings: DaemonSettings,
    pub(super) machine_configs: WantedMachineConfigs,
    /// The fingerprint of the configuration of each device plugin, if the cluster state lacks the
    /// ConfigMap.
    plugins: HashMap<String, u64>,
    /// The drains and reboots that the deletions cause before the files can be applied, by node.
    after_deletions: HashMap<String, Vec<NodeChange>>,
    /// `None` unless the files toggle the operator webhook.
    pub(super) other_outcome: Option<OtherOutcome>,
}

impl Baseline {
    pub(super) fn new(state: &ClusterState) -> Self {
        let plugin_of = |(name, node): (String, NodePreview)| {
            Some((
                name,
                fingerprint(plugin_config(&node.outcome.future()?.plan)?),
            ))
        };
        let plugins = if state.plugins.is_empty() {
            let preview = ClusterPreview::new(state, time::now());
            preview.nodes.into_iter().filter_map(plugin_of).collect()
        } else {
            HashMap::new()
        };
        Self {
            settings: state.cluster.daemon_settings(),
            machine_configs: WantedMachineConfigs::new(state),
            plugins,
            after_deletions: HashMap::new(),
            other_outcome: None,
        }
    }

    /// Adds the state between the deletions and the files. The config daemon acts on it at once,
    /// unless the rollout is paused or a resource is in use.
    pub(super) fn add_step(&mut self, state: &ClusterState) {
        let preview = ClusterPreview::new(state, time::now());
        let mut effects = NodeEffects::new(state, self);
        let nodes = preview
            .nodes
            .iter()
            .filter(|(_, node)| {
                !node.hold.as_ref().is_some_and(|hold| {
                    hold.reason.is_pause() || hold.reason == WaitReason::ResourceInUse
                })
            })
            .filter_map(|(name, node)| effects.describe(name, node))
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
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(super) struct PlannedNode {
    pub(super) name: String,
    pub(super) effect: NodeEffect,
    /// A worse effect that is possible.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) possible_effect: Option<NodeEffect>,
    pub(super) changes: Vec<NodeChange>,
    #[serde(skip_serializing_if = "Option::is_none")]
    device_plugin: Option<PluginEffect>,
    /// True if the operator cancels the drain that the config daemon has requested.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    cancels_request: bool,
    /// The resources that lose VFs without a drain.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) moved_resources: BTreeSet<String>,
    /// True if the pods of the node can lose their VFs. With `disableDrain`, the effect does not
    /// show this.
    #[serde(skip)]
    pub(super) disturbs_pods: bool,
    /// True if the config daemon acts without a new spec, for example with new settings of its own.
    #[serde(skip)]
    pub(super) needs_no_spec: bool,
    /// True if the node has VFs, and the config no longer selects the node.
    #[serde(skip)]
    pub(super) loses_programs: bool,
    /// True if the node moves to DRA or back.
    #[serde(skip)]
    pub(super) is_moving: bool,
    /// True if the operator can restart a pod before the config daemon changes the NICs.
    #[serde(skip)]
    pub(super) can_restart_early: bool,
    /// The resources whose pods can block the change. `None` if no pod can block it.
    #[serde(skip)]
    pub(super) vfio: Option<VfioResources>,
    /// The effect on the VFs of each resource that the node has so far.
    #[serde(skip)]
    pub(super) fates: BTreeMap<String, VfFate>,
    /// The pods that a drain evicts.
    #[serde(skip)]
    pub(super) eviction: Option<DrainRequest>,
    /// The pods that the possible effect evicts.
    #[serde(skip)]
    pub(super) possible_eviction: Option<DrainRequest>,
}

impl PlannedNode {
    pub(super) fn unchanged(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            ..Self::default()
        }
    }

    pub(super) fn can_evict(&self) -> bool {
        self.eviction.or(self.possible_eviction).is_some()
    }

    /// Adds a reboot by OpenShift, which drains the node also with `disableDrain`.
    pub(super) fn add_machine_reboot(&mut self, reboot: NodeChange) {
        if reboot.is_certain {
            self.eviction = Some(DrainRequest::Reboot);
        } else {
            self.possible_eviction = Some(DrainRequest::Reboot);
        }
        self.changes.insert(0, reboot);
        self.effect = certain_effect(&self.changes);
        self.possible_effect = possible_effect(&self.changes);
    }
}

/// Describes the changes of nodes.
pub(super) struct NodeEffects<'a> {
    state: &'a ClusterState,
    before: &'a Baseline,
    /// The policies that a node with other changes does not get.
    pub(super) notes: Vec<String>,
    /// True if a node drains only because the deletions come before the files.
    pub(super) needs_pause: bool,
    plugins: PluginMaps<'a>,
    config: SriovOperatorConfig,
}

impl<'a> NodeEffects<'a> {
    pub(super) fn new(state: &'a ClusterState, before: &'a Baseline) -> Self {
        Self {
            state,
            before,
            notes: Vec::new(),
            needs_pause: false,
            plugins: PluginMaps::new(&state.plugins),
            config: state.config(),
        }
    }

    /// Returns a node with its changes, which can be none. `None` if no config daemon runs there.
    pub(super) fn describe(&mut self, name: &str, node: &NodePreview) -> Option<PlannedNode> {
        match &node.outcome {
            NodeOutcome::Ignored | NodeOutcome::Unselected { has_label: false } => None,
            NodeOutcome::Unselected { has_label: true } => {
                let text =
                    "the config does not select the node: config daemon and device plugin stop";
                let changes = vec![NodeChange::of_node(NodeEffect::Configure, text)];
                let mut node = self.planned(name, changes, Some(PluginEffect::Stop));
                let state = self.state.node_state(name);
                node.loses_programs = state.is_some_and(|it| it.written.configures);
                Some(node)
            }
            NodeOutcome::Blocked {
                later: Some(later), ..
            } => {
                let mut node = self.describe_planned(name, later);
                // The pods of the resource have usually ended when the wait does.
                let eviction = node.eviction.take();
                node.possible_eviction = node.possible_eviction.or(eviction);
                Some(node)
            }
            NodeOutcome::Blocked { .. } => {
                let hold = node.hold.as_ref()?;
                if matches!(
                    hold.reason,
                    WaitReason::NoPolicy | WaitReason::ResourceInUse
                ) {
                    return Some(self.planned(name, Vec::new(), None));
                }
                let cause = &hold.text;
                let text = format!("the node keeps its settings: {cause}");
                let failure = NodeChange::of_node(NodeEffect::Fail, text);
                Some(self.planned(name, vec![failure], None))
            }
            NodeOutcome::Planned(planned) => Some(self.describe_planned(name, planned)),
        }
    }

    fn describe_planned(&mut self, name: &str, planned: &PlannedState) -> PlannedNode {
        let plan = &planned.plan;
        let empty = SriovNetworkNodeStateSpec::default();
        let stored = self.state.node_state_spec(name).unwrap_or(&empty);
        let was_enabled = stored.interfaces.as_ref().is_some_and(|it| !it.is_empty());
        let cancels_request = is_canceled(self.state, name, planned, self.before.settings);
        // A node that waits for its drain has not applied the stored spec.
        let applied = if cancels_request && planned.is_restoration {
            &plan.spec
        } else {
            stored
        };
        let mut changes = if cancels_request {
            cancellation(self.state, name)
        } else {
            Vec::new()
        };
        changes.extend(self.daemon_changes(name, applied, planned, cancels_request));
        let earlier = self.before.after_deletions.get(name);
        if let Some(earlier) = earlier.filter(|it| certain_effect(it) > certain_effect(&changes)) {
            changes.splice(..0, earlier.iter().cloned());
            self.needs_pause = true;
        }
        let has_new_plugin = was_enabled && self.has_new_plugin(name, planned);
        let refusals = planned.refusals.iter();
        if !planned.refusals.is_empty() && changes.is_empty() && !has_new_plugin {
            let failures = refusals.map(|text| NodeChange::of_node(NodeEffect::Fail, text.clone()));
            return self.planned(name, failures.collect(), None);
        }
        self.notes
            .extend(refusals.map(|text| format!("node {name}: {text}")));

        let node = self.state.nodes.get(name);
        let allocation = node.map_or_default(NodeSummary::allocation);
        let requested = requested_change(self.state, name, &changes);
        if !cancels_request {
            changes.extend(requested);
        } else if !planned.is_restoration {
            // The report does not show each cause, so the new config daemon may ask again.
            changes.extend(requested.map(NodeChange::uncertain));
        }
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
        let moved_plugin = self.add_move(name, planned, &mut changes);
        let settings = self.state.cluster.daemon_settings();
        changes.extend(plan.waiting.iter().map(|nic| nic.later_change(settings)));
        let is_early = node.is_some_and(|node| can_restart_early(&self.config.spec, node));
        let mut node = self.planned(name, changes, moved_plugin.or(plugin));
        node.can_restart_early = is_early && node.effect != NodeEffect::Restart;
        let reported = self.state.reported(name);
        let with_vfio = reported.filter(|reported| self.can_be_blocked(&node, reported));
        node.vfio = with_vfio.map(|reported| VfioResources::new(&plan.spec, reported));
        if let Some(reported) = reported.filter(|_| node.disturbs_pods) {
            let groups = applied
                .interfaces
                .iter()
                .flatten()
                .flat_map(Interface::groups);
            for resource in groups.filter_map(|it| it.resource_name.as_ref()) {
                let fate = match VfFate::of_resource(resource, reported, applied, &plan.spec) {
                    _ if node.effect == NodeEffect::Restart => VfFate::Destroyed,
                    // A move needs each VF back, and a reboot takes each VF.
                    VfFate::Kept if moved_plugin.is_some() || node.possible_effect.is_some() => {
                        VfFate::Unknown
                    }
                    fate => fate,
                };
                node.fates.insert(resource.clone(), fate);
            }
        }
        node.is_moving = moved_plugin.is_some();
        // A drain evicts the pods of the old resource.
        if node.effect == NodeEffect::Configure {
            node.moved_resources = moved_resources(applied, &plan.spec);
        }
        node.cancels_request = cancels_request;
        node.needs_no_spec =
            planned.next != NextChange::Spec || settings.replaces_daemon(self.before.settings);
        node
    }

    /// Returns true if the config daemon can wait for a VF that a pod has open.
    /// Before a reboot, only a reset of the firmware removes VFs.
    fn can_be_blocked(&self, node: &PlannedNode, reported: &ReportedNode) -> bool {
        if node.effect != NodeEffect::Restart {
            return reported.pfs.iter().any(ReportedPf::has_open_vfs);
        }
        let features = self.config.spec.features();
        features.is_enabled(Feature::MellanoxFirmwareReset)
            && writes_card_with_vfio(reported, &node.changes)
    }

    /// Adds the move of a node between the device plugin and the DRA driver, and returns its effect
    /// on the device plugin.
    fn add_move(
        &mut self,
        name: &str,
        planned: &PlannedState,
        changes: &mut Vec<NodeChange>,
    ) -> Option<PluginEffect> {
        let node = self.state.nodes.get(name)?;
        let choice = planned.mode.as_ref()?;
        let mode = choice.mode;
        self.notes.extend(
            choice
                .problem
                .as_ref()
                .map(|problem| format!("node {name} uses {mode}: {problem}")),
        );
        let text = match redirect(node.allocation(), mode).move_text() {
            Some(text) => text,
            None => format!("the node moves to {}", planned.wanted_move?),
        };
        changes.push(NodeChange::of_node(NodeEffect::Drain, text));
        Some(match mode {
            AllocationMode::DevicePlugin => PluginEffect::Start,
            AllocationMode::Dra => PluginEffect::Stop,
        })
    }

    /// Returns the changes that the config daemon makes, with their drains also if the config
    /// disables drains. After a cancellation, a new config daemon finds the NICs as they are
    /// reported, because the old one has only waited.
    fn daemon_changes(
        &self,
        name: &str,
        stored: &SriovNetworkNodeStateSpec,
        planned: &PlannedState,
        cancels_request: bool,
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
            .map_or_default(|node| node.operating_system);
        let mut reported = reported.clone();
        if cancels_request {
            reported.is_synced = false;
            reported = reported.without_unbound_vfs();
        }
        predict_changes_on(
            system,
            &RolloutView {
                reported: &reported,
                before: stored,
                after: &planned.plan.spec,
                is_spec_changed: planned.next == NextChange::Spec && !cancels_request,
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
    fn has_new_plugin(&self, name: &str, planned: &PlannedState) -> bool {
        let has_new_config = match self.before.plugins.get(name) {
            Some(before) => {
                plugin_config(&planned.plan).is_some_and(|it| fingerprint(&it) != *before)
            }
            None => planned.plugin_edit.is_some() && self.plugins.get(name).is_some(),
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
        let mut changes: Vec<NodeChange> = changes
            .into_iter()
            .map(|it| it.with_settings(settings))
            .collect();
        if let Some(other) = &self.before.other_outcome {
            other.merge(name, &mut changes);
        }
        let effect = certain_effect(&changes);
        let possible_effect = possible_effect(&changes);
        let eviction_of = |effect| match effect {
            NodeEffect::Drain => Some(DrainRequest::Drain),
            NodeEffect::Restart if !settings.disables_drain => Some(DrainRequest::Reboot),
            _ => None,
        };
        PlannedNode {
            effect,
            possible_effect,
            changes,
            device_plugin,
            disturbs_pods,
            eviction: eviction_of(effect),
            possible_eviction: possible_effect.and_then(eviction_of),
            ..PlannedNode::unchanged(name)
        }
    }
}

fn plugin_config(plan: &NodePlan) -> Option<String> {
    Some(format_config(plan.resources.as_ref()?, PluginFormat::Full))
}
