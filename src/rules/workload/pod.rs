//! Finds out which pods belong to a workload or a node, and why a pod does not run.

use std::collections::BTreeMap;

use jiff::Timestamp;
use k8s_openapi::api::core::v1::{ContainerStatus, Pod, PodCondition, PodStatus};
use kube::ResourceExt as _;

use super::container::{Container, containers, pod_condition, sandbox_condition};
use crate::base::text::{one_line, shorten_middle};

/// The longest reason and message of a pod, in bytes.
pub(crate) const MAX_CAUSE_BYTES: usize = 300;

/// The reason of a container that waits for its first start.
pub(crate) const CREATING: &str = "ContainerCreating";

/// Returns true if the reason of a pod, with or without its message, only says that a container
/// waits for its first start.
pub(crate) fn is_creating(reason: &str) -> bool {
    reason.starts_with(CREATING)
}

/// Returns the pod of a DaemonSet for a node. `app` is the value of the label `app`.
pub(crate) fn find_pod<'a>(pods: &'a [Pod], app: &str, node: &str) -> Option<&'a Pod> {
    let has_label = |pod: &Pod| pod.labels().get("app").is_some_and(|own| own == app);
    pods.iter()
        .find(|pod| has_label(pod) && is_for_node(pod, node))
}

/// Returns whether the pod is on this node, or whether its DaemonSet created it for this node and
/// the scheduler has not placed it.
pub(crate) fn is_for_node(pod: &Pod, node: &str) -> bool {
    let Some(spec) = &pod.spec else {
        return false;
    };
    if let Some(name) = spec.node_name.as_ref().filter(|name| !name.is_empty()) {
        return name == node;
    }
    let affinity = || {
        let affinity = spec.affinity.as_ref()?.node_affinity.as_ref()?;
        affinity
            .required_during_scheduling_ignored_during_execution
            .as_ref()
    };
    let terms = affinity().map_or([].as_slice(), |affinity| &affinity.node_selector_terms);
    let mut fields = terms
        .iter()
        .flat_map(|term| term.match_fields.iter().flatten());
    fields.any(|field| {
        field.key == "metadata.name" && field.values.iter().flatten().any(|value| value == node)
    })
}

/// Returns the node of a pod that the scheduler has placed.
pub(crate) fn node_of(pod: &Pod) -> Option<&str> {
    pod.spec.as_ref()?.node_name.as_deref()
}

/// Returns the status of each init container, and then of each other container.
pub(crate) fn container_statuses(status: &PodStatus) -> impl Iterator<Item = &ContainerStatus> {
    status
        .init_container_statuses
        .iter()
        .flatten()
        .chain(status.container_statuses.iter().flatten())
}

/// Returns the condition of a pod that waits for a node.
pub(crate) fn unscheduled(pod: &Pod) -> Option<&PodCondition> {
    pod_condition(pod, "PodScheduled").filter(|it| it.status == "False")
}

/// Returns reason and message of a pod that waits for a node or for the start of a container.
pub(crate) fn waiting_cause(pod: &Pod) -> Option<(&Option<String>, &Option<String>)> {
    let unscheduled = unscheduled(pod).map(|it| (&it.reason, &it.message));
    let waiting = container_statuses(pod.status.as_ref()?)
        .filter_map(|container| container.state.as_ref()?.waiting.as_ref())
        // This container waits for an init container.
        .find(|waiting| waiting.reason.as_deref() != Some("PodInitializing"))
        .map(|waiting| (&waiting.reason, &waiting.message));
    unscheduled.or(waiting)
}

/// Returns whether a pod has all of these labels. An empty selector selects no pod.
pub(crate) fn has_labels(pod: &Pod, labels: &BTreeMap<String, String>) -> bool {
    let has = |(key, value)| pod.labels().get(key) == Some(value);
    !labels.is_empty() && labels.iter().all(has)
}

/// Returns whether a pod is ready, and not being deleted.
pub(crate) fn is_ready(pod: &Pod) -> bool {
    let ready = pod_condition(pod, "Ready");
    pod.metadata.deletion_timestamp.is_none() && ready.is_some_and(|it| it.status == "True")
}

/// Returns the time since which a pod has been [ready](is_ready) without a restart. A missing time
/// counts as long ago.
pub(crate) fn ready_since(pod: &Pod) -> Option<Timestamp> {
    let changed = pod_condition(pod, "Ready")?.last_transition_time.as_ref();
    let since = changed.map_or(Timestamp::UNIX_EPOCH, |time| time.0);
    // A pod can stay ready during a quick restart.
    is_ready(pod).then(|| container_starts(pod).fold(since, Ord::max))
}

/// Returns why a pod does not run, if its status says so.
pub(crate) fn why_not_running(pod: &Pod) -> Option<String> {
    let Some((reason, message)) = waiting_cause(pod) else {
        // The kubelet can keep this state during most of the delay before a restart.
        return containers(pod).find_map(|container| {
            let (name, end) = (&container.status.name, container.present_failure()?);
            let message = format!("the container {name} has ended with code {}", end.exit_code);
            Some(describe_cause(
                end.reason.as_deref().unwrap_or_default(),
                &message,
            ))
        });
    };
    let [reason, message] = [reason, message].map(|it| it.as_deref().unwrap_or_default());
    Some(describe_cause(reason, message))
}

/// Returns the reason and the message of a pod as one short line.
pub(crate) fn describe_cause(reason: &str, message: &str) -> String {
    let image = message.split('"').nth(1).filter(|_| is_failed_pull(reason));
    let mut parts = vec![reason];
    let mut has_image = false;
    let mut rest = message.split(": ").peekable();
    while let Some(part) = rest.next() {
        // Each layer of a pull repeats the image, which would leave no room for the cause.
        let names_image = image.is_some_and(|image| part.contains(image));
        if !(names_image && has_image) || rest.peek().is_none() {
            parts.push(part);
        }
        has_image |= names_image;
    }
    parts.retain(|part| !part.is_empty());
    shorten_middle(&one_line(&parts.join(": ")), MAX_CAUSE_BYTES).into_owned()
}

/// Returns true if the reason of a waiting container says that it cannot get its image.
pub(crate) fn is_failed_pull(reason: &str) -> bool {
    matches!(
        reason,
        "ErrImagePull" | "ImagePullBackOff" | "ErrImageNeverPull" | "InvalidImageName"
    )
}

/// Returns the first image that the node of a pod has failed to pull.
pub(crate) fn unpulled_image(pod: &Pod) -> Option<&str> {
    container_statuses(pod.status.as_ref()?).find_map(|container| {
        let waiting = container.state.as_ref()?.waiting.as_ref()?;
        is_failed_pull(waiting.reason.as_deref()?).then_some(&*container.image)
    })
}

/// Returns a time at which a pod had its present sandbox, and thus its interfaces.
/// `status.startTime` does not show this, because a pod gets a new sandbox after a reboot.
pub(crate) fn sandbox_ready_at(pod: &Pod) -> Option<Timestamp> {
    match sandbox_condition(pod) {
        Some(sandbox) if sandbox.status == "True" => Some(sandbox.last_transition_time.as_ref()?.0),
        Some(_) => None,
        // Older kubelets do not write the condition.
        None => container_starts(pod).min(),
    }
}

/// Returns the start of each running container.
pub(crate) fn container_starts(pod: &Pod) -> impl Iterator<Item = Timestamp> {
    containers(pod).filter_map(Container::running_since)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn a_long_message_keeps_its_cause() {
        let image = format!("example.com/sriov-cni:v2@sha256:{}", "0".repeat(64));
        let message = format!(
            "failed to pull and unpack image {image:?}: failed to resolve reference {image:?}: \
             {image}: not found"
        );
        assert_eq!(
            describe_cause("ErrImagePull", &message),
            format!("ErrImagePull: failed to pull and unpack image {image:?}: not found")
        );
        for end in [": no such host", ": no such host."] {
            let cause = describe_cause("Failed", &format!("{}{end}", "ä".repeat(400)));
            assert!(
                cause.starts_with("Failed: ä") && cause.ends_with(end),
                "{cause}"
            );
            assert!(cause.len() <= MAX_CAUSE_BYTES);
        }
    }

    fn pod(spec: &Value) -> Pod {
        let metadata = json!({"labels": {"app": "agent"}});
        serde_json::from_value(json!({"metadata": metadata, "spec": spec})).unwrap()
    }

    #[test]
    fn a_pod_is_found_by_its_node_before_and_after_it_is_scheduled() {
        let fields = json!([{"key": "metadata.name", "operator": "In", "values": ["worker-1"]}]);
        let pods = [
            pod(&json!({"containers": [], "affinity": {"nodeAffinity": {
                "requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [{"matchFields": fields}]},
            }}})),
            pod(&json!({"containers": [], "nodeName": "worker-2"})),
        ];
        for (node, expected) in [
            ("worker-1", Some(&pods[0])),
            ("worker-2", Some(&pods[1])),
            ("worker-3", None),
        ] {
            assert_eq!(find_pod(&pods, "agent", node), expected, "{node}");
            assert_eq!(find_pod(&pods, "other", node), None, "{node}");
        }
    }
}
