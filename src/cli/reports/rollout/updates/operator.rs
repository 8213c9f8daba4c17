//! Decides if an upgrade of the operator has reached the DaemonSets. The images are variables of
//! the Deployment, so the config keeps its generation, and the old leader's `Ready` looks current.

use std::time::Duration;

use k8s_openapi::api::apps::v1::Deployment;
use kube::ResourceExt as _;

use super::workloads::{REPLACING_PODS, UpdateRow, WorkloadPod, Workloads, with_error};
use crate::{
    api::OPERATOR_NAME,
    base::time::span,
    cli::{
        input::cluster::operator_settings::{OPERATOR_VARIABLE, find_variable, is_operator},
        reports::rollout::{POD_CANNOT_START, RolloutPhase},
    },
    k8s::lease::ObservedLease,
    rules::{
        render::{CONFIG_DAEMON, DEVICE_PLUGIN},
        workload::{
            daemon_set::{UPDATE_STEP, has_image},
            deployment::{count_outdated, has_recent_step},
        },
    },
};

/// The time in which a new leader usually applies its DaemonSets.
const FIRST_APPLY: Duration = Duration::from_secs(5);
/// The variables that name an image, each with the DaemonSet that gets it.
const IMAGES: [(&str, &str); 6] = [
    ("SRIOV_DEVICE_PLUGIN_IMAGE", DEVICE_PLUGIN),
    (OPERATOR_VARIABLE, CONFIG_DAEMON),
    ("SRIOV_CNI_IMAGE", CONFIG_DAEMON),
    ("SRIOV_INFINIBAND_CNI_IMAGE", CONFIG_DAEMON),
    ("OVS_CNI_IMAGE", CONFIG_DAEMON),
    ("RDMA_CNI_IMAGE", CONFIG_DAEMON),
];

/// Returns the Deployment of the operator, if Kubernetes runs replicas for it. Otherwise, the
/// operator can run outside the cluster.
pub(crate) fn find_running_operator(deployments: &[Deployment]) -> Option<&Deployment> {
    let live = deployments.iter().find(|it| is_operator(it))?;
    live.status.as_ref()?.observed_generation?;
    (live.spec.as_ref()?.replicas != Some(0)).then_some(live)
}

pub(super) fn find_row(workloads: &Workloads<'_>) -> Option<UpdateRow> {
    let live = find_running_operator(workloads.deployments)?;
    let status = live.status.as_ref()?;
    let (pods, _) = workloads.pods_of(OPERATOR_NAME);
    let object = format!("deployment/{}", live.name_any());
    if is_held_by_pause(live) {
        let namespace = live.namespace().unwrap_or_default();
        let message = format!(
            "the Deployment is paused, so Kubernetes does not update the replicas of the \
             operator. To continue, run kubectl -n {namespace} rollout resume {object}"
        );
        return Some(UpdateRow::failed(object, "DeploymentPaused", message));
    }
    let is_read = status.observed_generation >= live.metadata.generation;
    // A Deployment repeats the refusal of an old ReplicaSet until the new pods are ready.
    let is_starting =
        status.updated_replicas > Some(0) && pods.iter().any(|it| it.ready_since.is_none());
    let mut conditions = status.conditions.iter().flatten();
    if let Some(denial) =
        conditions.find(|it| is_read && !is_starting && it.type_ == "ReplicaFailure")
    {
        return Some(UpdateRow::failed(
            object,
            POD_CANNOT_START,
            denial.message.clone()?,
        ));
    }
    // During an update, only the youngest pods are sure to have the template that can be a repair.
    let youngest = pods.iter().filter_map(|pod| pod.created).max();
    let is_new =
        |pod: &&&WorkloadPod| is_read && (count_outdated(live) == 0 || pod.created == youngest);
    if let Some(row) = pods
        .iter()
        .filter(is_new)
        .find_map(|pod| workloads.find_broken(&object, pod))
    {
        return Some(row);
    }
    let is_young = |at| span(at, workloads.now) < UPDATE_STEP;
    let is_unready = |pod: &&WorkloadPod| {
        pod.ready_since.is_none() && pod.node.is_some() && pod.created.is_some_and(is_young)
    };
    let is_recent = has_recent_step(live, workloads.now);
    let lease = workloads.lease;
    let is_leaderless = lease.is_some_and(|it| !it.is_held);
    // An old replica can lead until it has ended.
    let (reason, message) = if !is_read
        || count_outdated(live) > 0
        || pods
            .iter()
            .any(|pod| pod.state.is_deleted || is_unready(pod))
    {
        (
            REPLACING_PODS,
            "Kubernetes replaces the replicas of the operator",
        )
    } else if status.ready_replicas.unwrap_or_default() == 0
        && lease.map_or(is_recent, |it| !it.is_held)
    {
        ("NotReconciled", "no replica of the operator is ready")
    } else if is_recent && lease.is_some_and(is_changing_hands)
        || (is_recent || is_leaderless) && lacks_image(workloads)
    {
        // With a leader, this wait has an end, because a policy engine can rewrite the images.
        (
            "NotReconciled",
            "the new leader has not applied its DaemonSets yet",
        )
    } else {
        return None;
    };
    Some(UpdateRow {
        object,
        state: RolloutPhase::Waiting,
        reason,
        message: with_error(message, &pods),
        can_repair: is_recent,
    })
}

/// Returns true if a paused Deployment has old replicas, or has not created a new one. A pause
/// without a change holds nothing.
fn is_held_by_pause(live: &Deployment) -> bool {
    let updated = live.status.as_ref().and_then(|it| it.updated_replicas);
    live.spec.as_ref().is_some_and(|it| it.paused == Some(true))
        && (count_outdated(live) > 0 || updated.unwrap_or_default() == 0)
}

/// Returns true if no replica leads, or if the leader has only just begun.
fn is_changing_hands(observed: &ObservedLease) -> bool {
    let spec = observed.lease.spec.as_ref();
    let times = spec.and_then(|spec| spec.acquire_time.as_ref().zip(spec.renew_time.as_ref()));
    !observed.is_held
        || times.is_some_and(|(acquired, renewed)| span(acquired.0, renewed.0) < FIRST_APPLY)
}

/// Returns true if the Deployment names an image that its DaemonSet does not have.
fn lacks_image(workloads: &Workloads<'_>) -> bool {
    IMAGES.into_iter().any(|(variable, name)| {
        let wanted = find_variable(workloads.deployments, variable).filter(|it| !it.is_empty());
        wanted
            .zip(workloads.daemon_set(name))
            .is_some_and(|(image, live)| !has_image(live, image))
    })
}
