//! Explains why a test pod does not start.

use std::time::Duration;

use k8s_openapi::api::core::v1::Event;

use super::{
    failure::{FailureCause, TestFailure, TestVerdict},
    network::TestedNetwork,
    observed::{NodeSupply, ObservedPod},
};
use crate::{
    k8s::event_time::last_seen,
    rules::{node::sandbox_errors, workload::pod::is_failed_pull},
};

/// The time for which the scheduler may find no node. A device plugin that restarts offers no VFs
/// for a moment.
const SCHEDULED_WITHIN: Duration = Duration::from_secs(15);
/// The time for which the kubelet may retry after an error of a CNI plugin with a lasting cause.
const LASTING_ERROR_WITHIN: Duration = Duration::from_secs(15);
/// The same time for other errors. On a busy node, the first attempts can run into time limits.
const PASSING_ERROR_WITHIN: Duration = Duration::from_secs(120);
/// The time for which the kubelet may retry to pull the image.
const PULLED_WITHIN: Duration = Duration::from_secs(30);
/// The error of sriov-cni if the IPAM plugin returns no address.
const WITHOUT_ADDRESS: &str = "IPAM plugin returned missing IP config";

/// Returns the state of a pod whose container has not started.
pub(super) fn judge(network: &TestedNetwork, pod: &ObservedPod) -> TestVerdict {
    let name = pod.name();
    let node = pod.node();
    let status = pod.pod.status.clone().unwrap_or_default();
    if status.phase.as_deref() == Some("Failed") {
        let reason = status.reason.unwrap_or_default();
        let message = status.message.unwrap_or_default();
        return TestVerdict::Failed(FailureCause::PodRejected.with(
            format!("node {node} rejected the test pod: {reason}: {message}"),
            format!("kubectl sriov explain node/{node}"),
        ));
    }
    if let Some(message) = pod.scheduler_message() {
        let failure = explain_unscheduled(network, message, pod.supply);
        return TestVerdict::Failing(failure, SCHEDULED_WITHIN);
    }
    if node.is_empty() {
        return TestVerdict::Waiting(format!("waiting for a node for pod {name}"));
    }
    judge_container(pod)
        .or_else(|| judge_sandbox(network, pod))
        .unwrap_or_else(|| {
            TestVerdict::Waiting(format!("waiting for pod {name} to start on node {node}"))
        })
}

fn explain_unscheduled(
    network: &TestedNetwork,
    message: &str,
    supply: Option<NodeSupply>,
) -> TestFailure {
    let resources = network.resources.join(" and ");
    let lacks_vf = network
        .resources
        .iter()
        .any(|resource| message.contains(&format!("Insufficient {resource}")));
    // The scheduler also says "Insufficient" about nodes that have no such NIC.
    match supply {
        Some(NodeSupply { offering: 0, .. }) => FailureCause::ResourceNotOffered.with(
            format!("no node that the test may use offers {resources}"),
            "check that a policy with this resourceName is ready: kubectl sriov rollout status",
        ),
        Some(NodeSupply { open: 0, .. }) => FailureCause::Unschedulable.with(
            format!("each node that offers {resources} is cordoned or has a taint. The scheduler says: {message}"),
            "name the nodes with --nodes, so that the pods tolerate their taints",
        ),
        _ if lacks_vf => FailureCause::NoFreeVf.with(
            format!("no node has a free VF of {resources}, and the test needs two. The scheduler says: {message}"),
            "stop a pod that uses the resource, or increase numVfs in the policy, and extend its \
             range in pfNames if it has one. To see the pods: kubectl sriov vfs",
        ),
        _ => FailureCause::Unschedulable.with(
            format!("the scheduler finds no node for the test pod: {message}"),
            "check the taints and the free resources of the nodes, or name others with --nodes",
        ),
    }
}

fn judge_container(pod: &ObservedPod) -> Option<TestVerdict> {
    let waiting = pod.container()?.waiting.as_ref()?;
    let node = pod.node();
    let reason = waiting.reason.as_deref()?;
    let message = waiting.message.as_deref().unwrap_or_default();
    let failure = match reason {
        _ if is_failed_pull(reason) => FailureCause::ImagePullFailed.with(
            format!("node {node} cannot pull the image of the test pod: {message}"),
            "if the registry needs a pull secret, copy the Secret of the operator to the \
                 namespace of the pods, or run them in the \
                 namespace of the operator with --pod-namespace. To use another image, set --image",
        ),
        "CreateContainerConfigError" | "CreateContainerError" => FailureCause::ProbeFailed.with(
            format!("node {node} cannot create the container of the test pod: {message}"),
            "check that the image is that of the operator, or name it with --image",
        ),
        _ => return None,
    };
    Some(TestVerdict::Failing(failure, PULLED_WITHIN))
}

fn judge_sandbox(network: &TestedNetwork, pod: &ObservedPod) -> Option<TestVerdict> {
    // The Events of failed attempts stay after a successful one.
    if pod.attachment().is_some() {
        return None;
    }
    let is_failure = |event: &&Event| event.reason.as_deref() == Some(sandbox_errors::ADD_FAILED);
    let failures = pod.events.iter().filter(is_failure);
    let message = failures.max_by_key(|event| last_seen(event))?;
    let message = message.message.as_deref()?;
    let node = pod.node();
    let is_tested =
        |name: &str| network.name == name || network.config_name.as_deref() == Some(name);
    let found = sandbox_errors::diagnose(message, is_tested);
    let culprit = if found.is_cluster_network {
        "the cluster network"
    } else {
        "a CNI plugin"
    };
    let what = format!("{culprit} failed on node {node}: {message}");
    if message.contains(WITHOUT_ADDRESS) && !found.is_cluster_network {
        let remedy = "if the network has static IPAM, give each pod an address with --ips";
        return Some(TestVerdict::Failed(
            FailureCause::NoAddress.with(what, remedy),
        ));
    }
    let limit = match found.known {
        Some(known) if !known.can_pass => LASTING_ERROR_WITHIN,
        _ => PASSING_ERROR_WITHIN,
    };
    let failure = FailureCause::CniError.with(what, found.advice);
    Some(TestVerdict::Failing(failure, limit))
}
