//! The status of the nodes: the wanted and the reported virtual functions, and the drains.

use std::collections::{BTreeMap, BTreeSet};

use kube::ResourceExt;
use serde::Serialize;

use super::{gather::StatusObjects, node_findings::NodeFindings};
use crate::{
    api::node_state::Interface,
    base::{
        text::{non_empty, shorten},
        time::annotation_text,
    },
    cli::input::cluster::{
        check_facts::CheckFacts,
        judged_node::{NodeContext, NodeWithVerdict},
        listed_state::ListedNodeState,
        node::{is_pod_new, resource_prefix},
    },
    rules::{
        drain::IDLE,
        model::{
            allocation::{MoveStep, NodeAllocation},
            nic_selector::Nic,
        },
        render::{CONFIG_DAEMON, DEVICE_PLUGIN},
        rollout::checks::find_retired,
        workload::pod::node_of,
    },
};

/// The longest state that is shown. A compromised node can write a megabyte.
const MAX_STATE: usize = 64;

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct NodesStatus {
    pub(crate) total: usize,
    /// The number of nodes by `status.syncStatus`.
    pub(crate) by_sync_status: BTreeMap<String, usize>,
    /// `status.lastSyncError` by node.
    pub errors: BTreeMap<String, String>,
    pub states: Vec<NodeStatus>,
    /// The output shows them as problems.
    #[serde(skip)]
    pub(crate) findings: NodeFindings,
}

#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct NodeStatus {
    pub name: String,
    pub(crate) sync_status: String,
    /// `None` if the node state is malformed.
    pub(crate) phase: Option<PhaseStatus>,
    /// The NICs that the node state configures.
    pub interfaces: Vec<ConfiguredNicStatus>,
    /// The number of devices that the node offers of each resource in its spec. `None` if this is
    /// unknown.
    pub(crate) offered: Option<BTreeMap<String, u32>>,
    /// `None` if the config daemon requests no drain.
    pub drain: Option<DrainStatus>,
    /// `None` if the node uses the device plugin and does not move.
    pub(crate) allocation: Option<AllocationStatus>,
    /// True if the node state has outlasted its Node.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) deleted: bool,
}

/// The phase of a node.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct PhaseStatus {
    pub name: &'static str,
    /// The beginning of the phase, or its last step.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<String>,
    /// False if the conditions of the operator are missing or outdated, so that the command has
    /// judged the node.
    pub current: bool,
}

/// The program that gives the VFs of a node to pods.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct AllocationStatus {
    pub mode: &'static str,
    /// The mode after the move.
    pub target: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub step: Option<&'static str>,
}

/// A NIC that the node state configures.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ConfiguredNicStatus {
    pub name: String,
    pub(crate) pci_address: String,
    pub(crate) num_vfs: i64,
    /// `None` if the config daemon does not report the NIC.
    pub(crate) reported_vfs: Option<i64>,
    pub(crate) vf_groups: Vec<GroupStatus>,
}

/// The virtual functions of a NIC that belong to one resource.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct GroupStatus {
    pub(crate) resource_name: String,
    pub(crate) vf_range: String,
    pub(crate) policy_name: String,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct DrainStatus {
    /// The state that the config daemon requests.
    pub asked: String,
    /// The state that the operator reports.
    pub current: String,
    /// The time when the drain began.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<String>,
    /// Another controller drains the node.
    pub(crate) external: bool,
}

impl NodesStatus {
    pub(crate) fn new(reported: &[ListedNodeState], gathered: &StatusObjects) -> Self {
        let mut nodes = Self {
            total: reported.len(),
            ..Self::default()
        };
        let mut daemon_sets = gathered.daemon_sets.read().into_iter().flatten();
        let plugin = daemon_sets.find(|it| it.metadata.name.as_deref() == Some(DEVICE_PLUGIN));
        let prefix =
            resource_prefix(plugin.and_then(|plugin| plugin.spec.as_ref()?.template.spec.as_ref()));
        let pods = gathered.pods.read().into_iter().flatten();
        let new_plugins: BTreeSet<&str> = pods
            .filter(|pod| {
                pod.labels()
                    .get("app")
                    .is_some_and(|app| app == DEVICE_PLUGIN)
                    && is_pod_new(pod, gathered.now)
            })
            .filter_map(node_of)
            .collect();
        let daemon_sets = gathered.daemon_sets.as_ref();
        let daemon = daemon_sets.map(|all| all.iter().find(|it| it.name_any() == CONFIG_DAEMON));
        let (policies, supported) = (&gathered.policies, &gathered.supported_nics);
        let shared = CheckFacts::new(&gathered.namespace, policies, supported, &daemon);
        for state in reported {
            let name = state.name();
            let summary = gathered.nodes.read().and_then(|nodes| nodes.get(name));
            let context = NodeContext {
                prefix,
                events: &[],
            };
            let read = NodeWithVerdict::of_listed(summary.cloned(), state, context, gathered.now);
            let mut node = node(state, read.as_ref());
            if let Some(read) = &read {
                let is_missing = gathered.nodes.read().is_some() && summary.is_none();
                node.deleted = is_missing && read.state.written.keep_until.is_some();
                // The list of the Nodes can be older than a node state that has no expiry.
                let has_node = summary.map(|_| true).or(node.deleted.then_some(false));
                node.offered = summary.and_then(|_| offered(read, prefix));
                let facts = shared.of_node(state, has_node, new_plugins.contains(name));
                nodes.findings.add(name, read, facts);
            }
            *nodes
                .by_sync_status
                .entry(node.sync_status.clone())
                .or_default() += 1;
            if let Some(error) = read.and_then(|read| read.whole_error(&state.object)) {
                nodes.errors.insert(node.name.clone(), error);
            }
            nodes.states.push(node);
        }
        nodes.states.sort_by(|a, b| a.name.cmp(&b.name));
        for (name, node) in gathered.nodes.read().into_iter().flatten() {
            let has_state = |_: &_| {
                nodes
                    .states
                    .binary_search_by(|it| it.name.cmp(name))
                    .is_ok()
            };
            let retired = find_retired(name, node).filter(|it| !has_state(it));
            nodes.findings.checked.extend(retired);
        }
        nodes
    }
}

fn node(state: &ListedNodeState, read: Option<&NodeWithVerdict>) -> NodeStatus {
    let status = state.object.status.as_ref();
    let synced = status.and_then(|status| non_empty(status.sync_status.as_ref()));
    NodeStatus {
        name: state.name().to_owned(),
        sync_status: shorten(synced.unwrap_or("Unknown"), MAX_STATE).into_owned(),
        interfaces: state.nics().map(nic).collect(),
        phase: read.map(|read| PhaseStatus {
            name: read.verdict.phase.name(),
            since: read.verdict.since.map(annotation_text),
            current: read.is_current,
        }),
        offered: None,
        deleted: false,
        drain: read.and_then(drain),
        allocation: read
            .map(|read| read.node.allocation())
            .filter(|it| *it != NodeAllocation::default())
            .map(|it| AllocationStatus {
                mode: it.mode.as_str(),
                target: it.target().as_str(),
                step: it.step.map(MoveStep::as_str),
            }),
    }
}

fn offered(read: &NodeWithVerdict, prefix: Option<&str>) -> Option<BTreeMap<String, u32>> {
    let node = &read.node;
    read.state
        .vfs
        .iter()
        .map(|(resource, _)| Some((resource.to_string(), node.offered(prefix, resource)?)))
        .collect()
}

fn nic((wanted, reported): (&Interface, Option<&Nic>)) -> ConfiguredNicStatus {
    let group = |group: &crate::api::node_state::VfGroup| GroupStatus {
        resource_name: group.resource_name.clone().unwrap_or_default(),
        vf_range: group.vf_range.clone().unwrap_or_default(),
        policy_name: group.policy_name.clone().unwrap_or_default(),
    };
    ConfiguredNicStatus {
        name: wanted.name.clone().unwrap_or_default(),
        pci_address: wanted.pci_address.clone(),
        num_vfs: wanted.num_vfs.unwrap_or_default(),
        reported_vfs: reported.map(|nic| nic.num_vfs),
        vf_groups: wanted.vf_groups.iter().flatten().map(group).collect(),
    }
}

fn drain(read: &NodeWithVerdict) -> Option<DrainStatus> {
    let state = &read.state;
    let asked = read.request().unwrap_or(IDLE);
    let current = state.drain_progress().unwrap_or(IDLE);
    // An unknown value is shown too, because it can stop the config daemon.
    (asked != IDLE || current != IDLE).then(|| DrainStatus {
        asked: shorten(asked, MAX_STATE).into_owned(),
        current: shorten(current, MAX_STATE).into_owned(),
        since: state.drain_started().map(annotation_text),
        external: state.view().external,
    })
}
