//! The plan for all nodes, which is also the format of `--output json`.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::{
    daemon_set_pods::DaemonSetPod,
    evicted_pods::{self, EvictedPod},
    listed_pods::{ListedPods, PodQuery, VfHolder},
    machine_configs::{MachineConfigChange, WantedMachineConfigs},
    nodes::{Baseline, NodeEffects, PlannedNode},
    pace::{self, PlannedDrains},
    pending::Pending,
    protected_pods::{self, ProtectedPod},
    resources::{self, ShrinkingResource},
};

use crate::{
    api::node_policy::DEFAULT_POLICY_NAME,
    base::{text::ShortList, time},
    cli::{
        input::cluster::{FactReader, claims::drop_pods_without_vfs},
        preview::{
            api_server::{FileFindings, deletions::PrunedObject},
            operator::{
                cluster_preview::{ClusterPreview, NodeOutcome},
                held_nodes::HeldGroup,
                lost_resources,
            },
            state::ClusterState,
        },
    },
    rules::{
        drain::{DrainRequest, VfResources, protocol::is_draining_or_drained},
        model::{ClusterView, drainer::Drainer},
        node::config_daemon::NodeEffect,
        rollout::{
            change::timed_wait::TimedWait,
            checks::{FindingGroup, announce},
        },
        validate::{firmware_risks::FirmwareRisks, node_policy::find_wait},
    },
};

const TWO_STEPS: &str = "the files are valid only after the deletion, and the nodes act between \
    both steps. To prevent this: kubectl sriov rollout pause, delete, apply, kubectl sriov \
    rollout resume";

/// The effects of a change on the nodes.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct PlanReport {
    /// The objects that `--prune` counts as deleted.
    pub(super) pruned: Vec<PrunedObject>,
    pub(super) summary: EffectCounts,
    /// The effects that can be worse than a reboot.
    pub(super) warnings: Vec<String>,
    /// The nodes that change, sorted by name.
    pub(super) nodes: Vec<PlannedNode>,
    /// The resources of which a node will offer fewer VFs.
    pub(super) shrinking_resources: Vec<ShrinkingResource>,
    /// The MachineConfigs for which OpenShift reboots nodes.
    machine_configs: Vec<MachineConfigChange>,
    /// The order in which the nodes drain.
    pub(super) drains: Vec<PlannedDrains>,
    /// The nodes whose changes wait.
    pub(super) held: Vec<HeldGroup>,
    /// The pods that drains evict, sorted by namespace. `None` if they are unknown.
    pub(super) evicted_pods: Option<Vec<EvictedPod>>,
    /// The pods that drains evict and that a `PodDisruptionBudget` protects. Empty without a
    /// running cluster.
    pub(crate) protected_pods: Vec<ProtectedPod>,
    /// The pods that keep running while their VFs change. Empty without a running cluster.
    pub(crate) daemon_set_pods: Vec<DaemonSetPod>,
    #[serde(skip)]
    pub(crate) drainer: Drainer,
    /// The pods that keep VFs which leave their resource, so that the user must delete them. Empty
    /// without a running cluster.
    pub(crate) moved_vf_pods: Vec<VfHolder>,
    /// The parts that the plan does not contain, with the reasons.
    pub(crate) notes: Vec<String>,
    /// The command prints these to standard error.
    #[serde(skip)]
    pub(super) findings: FileFindings,
    #[serde(skip)]
    pub(super) pending: Pending,
}

/// The number of nodes with each effect.
#[derive(Debug, Default, Serialize)]
pub(super) struct EffectCounts {
    pub(super) restart: usize,
    pub(super) drain: usize,
    pub(super) configure: usize,
    pub(super) fail: usize,
    pub(super) nothing: usize,
    /// The nodes for which a worse effect is possible. They are also counted under their certain
    /// effect.
    pub(super) unclear: usize,
}

impl EffectCounts {
    fn of(nodes: &[PlannedNode]) -> Self {
        let mut counts = Self::default();
        for node in nodes {
            counts.unclear += usize::from(node.possible_effect.is_some());
            match node.effect {
                NodeEffect::Nothing => counts.nothing += usize::from(node.changes.is_empty()),
                NodeEffect::Configure => counts.configure += 1,
                NodeEffect::Drain => counts.drain += 1,
                NodeEffect::Restart => counts.restart += 1,
                NodeEffect::Fail => counts.fail += 1,
            }
        }
        counts
    }
}

impl PlanReport {
    /// Describes the future of all nodes.
    pub(super) fn new(state: &ClusterState, before: &Baseline) -> Self {
        let preview = ClusterPreview::new(state, time::now());
        let mut effects = NodeEffects::new(state, before);
        let mut notes = Vec::new();
        let described = preview.nodes.iter();
        let mut nodes: Vec<PlannedNode> = described
            .filter_map(|(name, node)| effects.describe(name, node))
            .collect();
        notes.extend(preview.extension_warning.map(str::to_owned));
        if effects.needs_pause {
            notes.push(TWO_STEPS.to_owned());
        }
        if preview
            .nodes
            .values()
            .any(|it| matches!(it.outcome, NodeOutcome::Ignored))
        {
            notes.push("no node changes while configDaemonNodeSelector is invalid".to_owned());
        }
        let shrinking_resources = resources::find_shrinking(state, &preview, &nodes);
        resources::add_moved_vfs(&shrinking_resources, &mut nodes);
        let moved = nodes.iter().flat_map(|node| &node.moved_resources);
        for resource in moved.collect::<BTreeSet<_>>() {
            notes.push(format!(
                "VFs leave the resource {resource} without a drain. Delete the pods of {resource} \
                 after the change, or a pod of another resource can get a used VF and not start"
            ));
        }
        notes.extend(preview.doubts.iter().cloned());
        notes.append(&mut effects.notes);
        // The screen shows only the first notes, so those about the change come before these.
        notes.extend_from_slice(&state.ignored);
        notes.extend(describe_running_drains(state));
        notes.extend(describe_waiting_policies(state));
        let rebooted = nodes.iter().filter(|it| it.effect == NodeEffect::Restart);
        let risks = FirmwareRisks::of_nodes(&state.cluster, rebooted.map(|it| &*it.name));
        let mut warnings = risks.warnings();
        warnings.extend(lost_resources::warnings(state, &preview));
        warnings.extend(pace::describe_unheld(state, &nodes));
        let drains = pace::drains(state, &nodes);
        warnings.extend(pace::describe_failed_nodes(state, &drains));
        notes.splice(
            ..0,
            pace::describe_cordons(state, &preview, &nodes, &drains, time::now()),
        );
        // OpenShift sets the pace of its own reboots, so they are no part of the drains.
        let machine_configs = before
            .machine_configs
            .changes_to(&WantedMachineConfigs::new(state));
        for change in &machine_configs {
            warnings.push(change.warning(state));
            add_machine_reboots(state, change, &mut nodes);
        }
        let summary = EffectCounts::of(&nodes);
        nodes.retain(|node| !node.changes.is_empty());
        let evicts = nodes.iter().any(PlannedNode::can_evict);
        warnings.extend(describe_timed_waits(
            state,
            &preview,
            &nodes,
            &shrinking_resources,
        ));
        Self {
            evicted_pods: (!evicts).then(Vec::new),
            pruned: Vec::new(),
            summary,
            warnings,
            shrinking_resources,
            machine_configs,
            drains,
            nodes,
            held: HeldGroup::all(preview.holds()),
            protected_pods: Vec::new(),
            daemon_set_pods: Vec::new(),
            drainer: state.cluster.drainer(),
            moved_vf_pods: Vec::new(),
            notes,
            findings: FileFindings::default(),
            pending: Pending::default(),
        }
    }

    /// Returns which pods are evicted from each node.
    pub(crate) fn evictions(&self) -> BTreeMap<&str, DrainRequest> {
        let nodes = self.nodes.iter();
        nodes
            .filter_map(|node| Some((node.name.as_str(), node.eviction?)))
            .collect()
    }

    /// Returns the nodes whose pods can lose their VFs, or be evicted.
    pub(crate) fn disturbed_nodes(&self) -> BTreeSet<&str> {
        let nodes = self.nodes.iter();
        let disturbed = nodes.filter(|node| node.disturbs_pods || node.can_evict());
        disturbed.map(|node| node.name.as_str()).collect()
    }

    /// Returns the nodes whose pods the plan needs. `resources` has those of all nodes.
    pub(super) fn pod_query(
        &self,
        mut resources: BTreeMap<String, VfResources>,
        prefix: &str,
    ) -> PodQuery {
        let names = self.disturbed_nodes();
        let nodes = self.nodes.iter().filter(|it| names.contains(&*it.name));
        let disturbed = nodes.filter_map(|node| {
            let (name, own) = resources.remove_entry(&node.name)?;
            Some((name, own.with_vfio(node.vfio.as_ref())))
        });
        let shrinking = self.shrinking_resources.iter().flat_map(|it| &it.nodes);
        let moved = self
            .nodes
            .iter()
            .filter(|it| !it.moved_resources.is_empty());
        let losing = shrinking.map(|it| &it.name).chain(moved.map(|it| &it.name));
        PodQuery {
            disturbed: disturbed.collect(),
            losing: losing.cloned().collect(),
            needs_budgets: !self.evictions().is_empty(),
            prefix: prefix.to_owned(),
            ..PodQuery::default()
        }
    }

    fn node(&self, name: &str) -> Option<&PlannedNode> {
        let index = self.nodes.binary_search_by(|it| (*it.name).cmp(name));
        self.nodes.get(index.ok()?)
    }

    /// Adds the pods that leave the disturbed nodes, and those that stay.
    pub(super) async fn add_pods(&mut self, reader: &FactReader<'_>, pods: &ListedPods) {
        self.protected_pods = protected_pods::find(reader, pods, &self.evictions()).await;
        let is_moved = |pod: &&VfHolder| {
            self.node(&pod.node)
                .is_some_and(|it| it.moved_resources.contains(pod.resource_name()))
        };
        self.moved_vf_pods = pods.holders.iter().filter(is_moved).cloned().collect();
        self.moved_vf_pods
            .dedup_by(|a, b| a.namespace == b.namespace && a.name == b.name);
        let restarting = self.restarting_nodes();
        let (mut evicted, mut staying) = (Vec::new(), Vec::new());
        for (pod, _) in &pods.disturbed {
            if let Some(node) = self.node(&pod.node) {
                evicted.extend(EvictedPod::new(pod, node, self.drainer));
                staying.extend(DaemonSetPod::new(
                    pod,
                    node,
                    restarting.contains(&*pod.node),
                ));
            }
        }
        if pods.is_complete {
            self.evicted_pods = Some(evicted_pods::with_claims(reader, evicted).await);
        }
        drop_pods_without_vfs(reader, &mut staying).await;
        self.daemon_set_pods = staying.into_iter().map(|(pod, _)| pod).collect();
        self.daemon_set_pods.sort_unstable();
    }

    /// Returns the nodes on which the operator restarts pods. A move to DRA or back waits until
    /// the user has removed them.
    pub(crate) fn restarting_nodes(&self) -> BTreeSet<&str> {
        let restarts = |node: &&PlannedNode| self.drainer == Drainer::Operator && !node.is_moving;
        let nodes = self.nodes.iter().filter(restarts);
        nodes.map(|node| node.name.as_str()).collect()
    }
}

/// Returns a warning about the nodes whose pods or VFs go when a wait ends.
fn describe_timed_waits(
    state: &ClusterState,
    preview: &ClusterPreview,
    nodes: &[PlannedNode],
    shrinking: &[ShrinkingResource],
) -> Vec<String> {
    let disturbed = nodes
        .iter()
        .filter(|it| it.disturbs_pods)
        .map(|it| &*it.name);
    let losing = shrinking
        .iter()
        .flat_map(|it| &it.nodes)
        .map(|it| &*it.name);
    let harmed: BTreeSet<&str> = disturbed.chain(losing).collect();
    let is_free = |name: &&str| preview.nodes.get(*name).is_some_and(|it| it.hold.is_none());
    let waits = harmed.into_iter().filter(is_free).filter_map(|name| {
        let wait = TimedWait::find(state.nodes.get(name)?, state.node_state(name)?)?;
        Some(announce(name, wait, time::now()))
    });
    let groups = FindingGroup::all(&waits.collect::<Vec<_>>(), time::now());
    groups.into_iter().map(|it| it.what).collect()
}

/// Adds the reboots for a MachineConfig to the sorted nodes, with or without a config daemon.
fn add_machine_reboots(
    state: &ClusterState,
    change: &MachineConfigChange,
    nodes: &mut Vec<PlannedNode>,
) {
    for (name, node) in &state.nodes {
        let Some(reboot) = change.reboot_of(node) else {
            continue;
        };
        let index = nodes.binary_search_by(|it| it.name.cmp(name));
        let index = index.unwrap_or_else(|index| {
            nodes.insert(index, PlannedNode::unchanged(name));
            index
        });
        nodes[index].add_machine_reboot(reboot);
    }
}

/// Returns a note about the nodes whose drain has begun, because the plan does not show these
/// drains.
fn describe_running_drains(state: &ClusterState) -> Option<String> {
    let mut nodes: Vec<&str> = state.cluster.nodes().names().collect();
    nodes.sort_unstable();
    let is_busy = |node: &&&str| {
        let node_state = state.node_state(node);
        node_state.is_some_and(|state| is_draining_or_drained(state.drain_progress()))
    };
    let busy: ShortList = nodes.iter().filter(is_busy).collect();
    (!busy.is_empty()).then(|| {
        let nodes = busy.join(", ");
        format!("the drain of {nodes} has begun, and continues after a pause or a revert")
    })
}

/// Returns a note about each policy that waits for nodes, because the plan cannot show its effect.
fn describe_waiting_policies(state: &ClusterState) -> impl Iterator<Item = String> {
    let policies = ClusterView::from(&state.cluster).policies_except(DEFAULT_POLICY_NAME);
    policies.filter_map(|policy| {
        let name = policy.name();
        let cause = find_wait(policy, &state.cluster)?;
        Some(format!(
            "policy {name} waits for nodes, so its NICs were not checked: {cause}"
        ))
    })
}
