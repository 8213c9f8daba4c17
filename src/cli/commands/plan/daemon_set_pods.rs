//! The pods that use VFs and that no drain keeps away: those of DaemonSets, static pods, and pods
//! that tolerate the cordon. They lose their VFs if the config daemon creates the VFs again.

use std::collections::BTreeMap;

use serde::Serialize;

use super::nodes::PlannedNode;
use crate::{
    api::annotations::RESTART_AFTER_DRAIN,
    cli::input::cluster::claims::claims_of,
    k8s::object::ObjectKey,
    rules::{
        drain::{
            DrainRequest,
            drained_pod::{DrainedPod, RestartRule},
            pods::should_evict,
        },
        node::config_daemon::VfFate,
    },
};

/// A pod with VFs that stays on its node during a drain.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
#[expect(
    clippy::struct_excessive_bools,
    reason = "each is a field of the JSON output"
)]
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
    fn new(pod: &DrainedPod, rule: RestartRule, fates: &BTreeMap<String, VfFate>) -> Self {
        let fate_of = |name| fates.get(name).copied();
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

impl DaemonSetPod {
    /// Returns the pod if it can have a VF and stays on its node, with the claims on which its VF
    /// depends. `can_restart` is true if the operator restarts pods on that node.
    pub(super) fn new(
        pod: &DrainedPod,
        node: &PlannedNode,
        can_restart: bool,
    ) -> Option<(Self, Vec<ObjectKey>)> {
        let view = pod.view_with_claims(pod.daemon_set.is_some());
        let is_evicted = should_evict(view, DrainRequest::Drain);
        let stays = !view.is_finished && (!is_evicted || pod.tolerates_cordon);
        if !view.has_virtual_functions || !stays || !node.disturbs_pods {
            return None;
        }
        let rule = if can_restart {
            pod.restart
        } else {
            RestartRule::Never
        };
        let outcome = PodOutcome::new(pod, rule, &node.fates);
        let restarts_after_drain = matches!(outcome, PodOutcome::Restarts | PodOutcome::MayRestart);
        // The operator finds a VF by its PCI address, or else by its resource.
        let unnamed = pod.unnamed_resources(|_| None);
        let knows_vfs = (!pod.addresses.is_empty() || !pod.resources.is_empty())
            && unnamed.iter().all(|it| node.fates.contains_key(*it));
        let is_early = node.can_restart_early
            && (outcome == PodOutcome::Restarts || restarts_after_drain && knows_vfs);
        let staying = Self {
            outcome,
            can_block_node: pod.can_block_change() && outcome != PodOutcome::KeepsVf && !is_early,
            declines_restart: can_restart
                && outcome == PodOutcome::NeedsRestart
                && pod.controller.is_some()
                && !view.is_mirror,
            node: pod.node.to_string(),
            namespace: pod.namespace.to_string(),
            name: pod.name.to_string(),
            daemon_set: pod.daemon_set.as_deref().map(String::from),
            can_return: is_evicted,
            restarts_after_drain,
        };
        Some((staying, claims_of(pod)))
    }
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
