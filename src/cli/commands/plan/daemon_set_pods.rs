//! The pods that use VFs and that no drain keeps away: those of DaemonSets, static pods, and pods
//! that tolerate the cordon. They lose their VFs if the config daemon creates the VFs again.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::Pod;
use serde::Serialize;

use super::nodes::PlannedNode;
use crate::{
    api::annotations::RESTART_AFTER_DRAIN,
    cli::snapshot::cluster::{
        claims::{claims_of, drop_pods_without_vfs},
        reader::FactReader,
    },
    k8s::collection::Collection,
    rules::{
        drain::{
            DrainRequest, VfResources,
            drained_pod::{DrainedPod, RestartRule},
            pods::should_evict,
        },
        model::pod_fields::PodFields,
        node::config_daemon::VfFate,
    },
};

/// Up to this number of nodes, the pods are listed for each node. For more nodes, one list of all
/// pods needs fewer requests.
const MAX_SINGLE_NODES: usize = 10;

/// A pod with VFs that stays on its node during a drain.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct DaemonSetPod {
    pub(crate) node: String,
    pub(crate) namespace: String,
    pub(crate) name: String,
    pub(crate) daemon_set: Option<String>,
    /// True if a drain evicts the pod, but its successor can start on the cordoned node.
    pub(crate) can_return: bool,
    /// True if the operator restarts the pod, at least if the pod loses its VF.
    pub(crate) restarts_after_drain: bool,
    pub(crate) outcome: PodOutcome,
    /// True if the pod can have a VF open, so that the config daemon waits until the user deletes
    /// the pod.
    pub(crate) can_block_node: bool,
    /// True if only its annotation keeps the operator from restarting the pod.
    #[serde(skip)]
    declines_restart: bool,
}

/// The effect of a change on a pod that stays on its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum PodOutcome {
    Restarts,
    /// The pod restarts if it loses its VF.
    MayRestart,
    KeepsVf,
    /// The pod can lose its VF, and the operator does not restart it.
    NeedsRestart,
}

impl PodOutcome {
    fn new(pod: &DrainedPod, rule: RestartRule, fates: Option<&BTreeMap<String, VfFate>>) -> Self {
        let fate_of = |name| fates.and_then(|it| it.get(name).copied());
        let own = pod.resource_names().map(fate_of);
        let worst = own.map(|it| it.unwrap_or(VfFate::Unknown)).max();
        match (rule, worst.unwrap_or(VfFate::Unknown)) {
            (RestartRule::Always, _) | (RestartRule::AfterLoss, VfFate::Destroyed) => {
                Self::Restarts
            }
            (_, VfFate::Kept) => Self::KeepsVf,
            (RestartRule::AfterLoss, VfFate::Unknown) => Self::MayRestart,
            (RestartRule::Never, _) => Self::NeedsRestart,
        }
    }
}

/// Returns the pods on `nodes`, sorted by node. The operator can restart those on `restarting`.
/// `planned` has the changes of the nodes, sorted by name.
pub(super) async fn find(
    reader: &FactReader<'_>,
    nodes: &BTreeSet<&str>,
    resources: &BTreeMap<String, VfResources>,
    restarting: &BTreeSet<&str>,
    planned: &[PlannedNode],
) -> Vec<DaemonSetPod> {
    let all = || Collection::of::<Pod>(None);
    let collections: Vec<Collection> = if nodes.len() <= MAX_SINGLE_NODES {
        let of_node = |node: &&str| all().with_field("spec.nodeName", node).in_small_pages();
        nodes.iter().map(of_node).collect()
    } else {
        vec![all()]
    };
    let mut pods = Vec::new();
    for collection in &collections {
        let add = |_: &_, pod: PodFields| {
            let Some(resources) = pod.node().and_then(|node| resources.get(node)) else {
                return;
            };
            let pod = DrainedPod::new(pod, resources);
            let view = pod.view_with_claims(pod.daemon_set.is_some());
            let is_evicted = should_evict(view, DrainRequest::Drain);
            let stays = !view.is_finished && (!is_evicted || pod.tolerates_cordon);
            if view.has_virtual_functions && stays && nodes.contains(&*pod.node) {
                let claims = claims_of(&pod);
                let index = planned.binary_search_by(|it| it.name.as_str().cmp(&pod.node));
                let node = index.ok().and_then(|index| planned.get(index));
                let can_restart = restarting.contains(&*pod.node);
                let rule = if can_restart {
                    pod.restart
                } else {
                    RestartRule::Never
                };
                let outcome = PodOutcome::new(&pod, rule, node.map(|it| &it.fates));
                let restarts_after_drain =
                    matches!(outcome, PodOutcome::Restarts | PodOutcome::MayRestart);
                // Without a PCI address, the operator cannot tell if the change is for this pod.
                let is_early = node.is_some_and(|it| it.can_restart_early)
                    && (outcome == PodOutcome::Restarts
                        || restarts_after_drain && !pod.addresses.is_empty());
                let pod = DaemonSetPod {
                    outcome,
                    can_block_node: pod.can_block_change()
                        && outcome != PodOutcome::KeepsVf
                        && !is_early,
                    declines_restart: can_restart
                        && outcome == PodOutcome::NeedsRestart
                        && pod.controller.is_some()
                        && !view.is_mirror,
                    node: pod.node.into(),
                    namespace: pod.namespace.into(),
                    name: pod.name.into(),
                    daemon_set: pod.daemon_set.map(String::from),
                    can_return: is_evicted,
                    restarts_after_drain,
                };
                pods.push((pod, claims));
            }
        };
        reader.scan(collection, |_| true, add).await;
    }
    drop_pods_without_vfs(reader, &mut pods).await;
    pods.sort_unstable();
    pods.into_iter().map(|(pod, _)| pod).collect()
}

/// Explains why a pod blocks its node, if one of these pods can.
pub(super) fn blocking_advice(pods: &[DaemonSetPod]) -> Option<&'static str> {
    pods.iter().any(|pod| pod.can_block_node).then_some(
        "Linux removes no VF that a pod has open through vfio-pci or vhost vDPA, so the change of \
         its node waits. Delete such a pod when kubectl sriov explain node names it.",
    )
}

/// Names the annotation, if it would save the user from deleting one of these pods.
pub(super) fn restart_advice(pods: &[DaemonSetPod]) -> Option<String> {
    pods.iter().any(|pod| pod.declines_restart).then(|| {
        format!(
            "To let the operator restart a pod, remove its annotation {RESTART_AFTER_DRAIN}. \
             Otherwise, delete the pod yourself."
        )
    })
}
