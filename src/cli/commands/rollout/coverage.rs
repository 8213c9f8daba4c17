//! Finds the nodes that a pause covers, and the changes that it cannot hold.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::Node;
use kube::{ResourceExt, api::PartialObjectMeta};
use serde::Serialize;

use crate::{
    api::{
        DEFAULT_CONFIG_NAME, SriovNetworkNodeState, SriovOperatorConfig,
        annotations::{CURRENT_STATE, DESIRED_STATE, EXTERNAL_DRAINER},
    },
    base::text::ShortList,
    cli::input::cluster::{ConnectedCluster, FactReader},
    k8s::collection::Collection,
    rules::{
        drain::protocol::{has_drain_request, is_draining_or_drained},
        model::{drainer::Drainer, pool::Pool},
    },
};

const MACHINE_CONFIG_GROUP: &str = "machineconfiguration.openshift.io";
const MACHINE_CONFIGS: &str = "the pause does not hold the reboots for a MachineConfig, which \
    ovsHardwareOffloadConfig and configurationMode cause. To delay them, pause the \
    MachineConfigPool";

/// The effect of a pause.
#[derive(Debug, Serialize)]
pub(super) struct PauseCoverage {
    /// The number of the paused nodes that have a node state. `None` if they cannot be read.
    pub(super) nodes: Option<usize>,
    pub(super) warnings: Vec<String>,
    /// The changes that continue in this cluster.
    pub(super) notes: Vec<String>,
}

impl PauseCoverage {
    /// Reads the effect of the pause of a pool, or of the config. The pause is stored already, so a
    /// failure is only a warning.
    pub(super) async fn read(cluster: &ConnectedCluster, pool: Option<&Pool>) -> Self {
        let reader = FactReader::new(cluster);
        let mut selected = BTreeSet::new();
        let add_node = |node: PartialObjectMeta| {
            let label = |key: &str| node.labels().get(key).map(String::as_str);
            if pool.is_none_or(|pool| pool.is_match(label)) {
                selected.insert(node.name_any());
            }
        };
        let mut with_state = BTreeSet::new();
        let mut is_external = false;
        let mut requesting = BTreeSet::new();
        let add_state = |state: PartialObjectMeta| {
            let annotation = |key: &str| state.annotations().get(key).map(String::as_str);
            if has_drain_request(annotation(DESIRED_STATE))
                && !is_draining_or_drained(annotation(CURRENT_STATE))
            {
                requesting.insert(state.name_any());
            }
            is_external |= state
                .annotations()
                .get(EXTERNAL_DRAINER)
                .is_some_and(|it| it == "true");
            with_state.insert(state.name_any());
        };
        let nodes = Collection::of::<Node>(None).metadata_only();
        let states = cluster
            .collection::<SriovNetworkNodeState>()
            .metadata_only();
        let (nodes, states, config, groups) = tokio::join!(
            reader.for_each(&nodes, add_node),
            reader.for_each(&states, add_state),
            reader.get_own::<SriovOperatorConfig>(DEFAULT_CONFIG_NAME),
            reader.api_groups(),
        );
        let disables_drain = config
            .read()
            .into_iter()
            .flatten()
            .any(|it| it.spec.disable_drain == Some(true));
        let drainer = Drainer::new(disables_drain, is_external);
        let mut notes =
            Vec::from_iter(drainer.cause_without_limits().map(|cause| {
                format!("nodes that have their new settings continue, because {cause}")
            }));
        if groups.is_ok_and(|groups| groups.contains(MACHINE_CONFIG_GROUP)) {
            notes.push(MACHINE_CONFIGS.to_owned());
        }
        let (nodes, warning) = if let Some(reason) = nodes.reason().or(states.reason()) {
            (
                None,
                Some(format!("the number of paused nodes is unknown: {reason}")),
            )
        } else {
            let count = selected.intersection(&with_state).count();
            // Before the first node state, an empty pool shows no mistake.
            let is_mistake = count == 0 && !with_state.is_empty();
            (Some(count), pool.filter(|_| is_mistake).map(describe_empty))
        };
        let waiting: ShortList = selected.intersection(&requesting).collect();
        let waiting = (drainer == Drainer::Operator && !waiting.is_empty()).then(|| {
            format!(
                "these nodes already wait for a drain: {}. If one of them reboots, it has no VFs \
                 until you resume",
                waiting.join(", ")
            )
        });
        Self {
            nodes,
            warnings: warning.into_iter().chain(waiting).collect(),
            notes,
        }
    }
}

fn describe_empty(pool: &Pool) -> String {
    match pool.selector_problem() {
        Some(problem) => format!("the pause holds the nodes without a pool, because {problem}"),
        None => format!(
            "the pause protects no node, because pool {} selects no node with a config daemon. \
             Correct its spec.nodeSelector, or omit --pool to pause all nodes",
            pool.name()
        ),
    }
}
