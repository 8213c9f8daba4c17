//! The status of the operator and of the components that it deploys.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use k8s_openapi::{
    api::{
        apps::v1::{DaemonSet, Deployment},
        core::v1::Pod,
    },
    apimachinery::pkg::apis::meta::v1::LabelSelector,
};
use kube::ResourceExt;
use serde::Serialize;

use super::{gather::StatusObjects, replicas::MisplacedPod};
use crate::{
    base::text::{one_line, shorten_middle},
    caches::{has_no_node, node_selector},
    cli::input::cluster::{Readable, operator_settings::is_operator},
    rules::{
        render::Component,
        workload::{
            container::{Container, containers},
            daemon_set::{count_outdated, has_recent_step},
            deployment,
            pod::{
                MAX_CAUSE_BYTES, has_labels, is_ready, node_of, unpulled_image, why_not_running,
            },
            pod_state::{PodState, PodVerdict},
        },
    },
};

#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct ComponentStatus {
    pub(crate) name: &'static str,
    /// The config enables the component. `None` if the config cannot be read.
    pub(crate) enabled: Option<bool>,
    pub(crate) workload: Readable<Option<WorkloadStatus>>,
}

#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct WorkloadStatus {
    /// Kind and name.
    pub(crate) name: String,
    pub(crate) desired: i32,
    pub(crate) ready: i32,
    /// The number of pods that an update has not replaced yet.
    pub(crate) outdated: i32,
    /// An update replaces the pods, and no pod names a reason why it cannot start.
    #[serde(skip)]
    pub(crate) is_updating: bool,
    /// The node selector, if it selects no node.
    pub(crate) selects_no_node: Option<String>,
    /// A pod that is not ready, if possible one that says why.
    pub(crate) failing_pod: Option<FailingPod>,
    /// The reason why the API server denies the new pods of a Deployment.
    pub(crate) refusal: Option<String>,
    /// A replica of the operator on a node outside of its node selector.
    pub(crate) misplaced_pod: Option<MisplacedPod>,
    #[serde(skip)]
    pub(crate) pods: PodsByNode,
}

/// The pods of a DaemonSet, without those that are being deleted.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct PodsByNode {
    /// The nodes with a ready pod.
    pub(super) ready: BTreeSet<String>,
    pub(super) unready: BTreeMap<String, FailingPod>,
}

impl PodsByNode {
    fn find(gathered: &StatusObjects, selector: Option<&LabelSelector>) -> Option<Self> {
        let labels = selector?.match_labels.as_ref()?;
        let is_own =
            |pod: &&Pod| has_labels(pod, labels) && pod.metadata.deletion_timestamp.is_none();
        let mut found = Self::default();
        for pod in gathered.pods.read()?.iter().filter(is_own) {
            let Some(node) = node_of(pod) else {
                continue;
            };
            if is_ready(pod) {
                found.ready.insert(node.to_owned());
            } else {
                found
                    .unready
                    .insert(node.to_owned(), FailingPod::new(pod, gathered.now));
            }
        }
        Some(found)
    }
}

#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct FailingPod {
    pub(crate) name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) reason: Option<String>,
    #[serde(skip)]
    pub(crate) verdict: PodVerdict,
    #[serde(skip)]
    pub(crate) failed_pull: Option<FailedPull>,
    /// The flags of `kubectl logs` for a container that has crashed.
    #[serde(skip)]
    pub(crate) crash_log_flags: Option<String>,
}

/// An image of a workload that nodes cannot pull.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct FailedPull {
    pub(crate) image: String,
    pub(crate) nodes: BTreeSet<String>,
    /// The name and the reason of a pod of the workload that fails in another way.
    pub(crate) other_error: Option<(String, String)>,
}

impl FailingPod {
    fn new(pod: &Pod, now: Timestamp) -> Self {
        Self {
            verdict: PodState::new(pod).judge(now),
            name: pod.name_any(),
            reason: why_not_running(pod),
            failed_pull: None,
            crash_log_flags: containers(pod).find_map(Container::crash_log_flags),
        }
    }

    /// Finds a failing pod of the workload with this selector.
    fn find(gathered: &StatusObjects, selector: Option<&LabelSelector>) -> Option<Self> {
        let labels = selector?.match_labels.as_ref()?;
        let new = |pod| Self::new(pod, gathered.now);
        let is_failing = |pod: &&Pod| {
            has_labels(pod, labels)
                && pod.metadata.deletion_timestamp.is_none()
                && (!is_ready(pod) || PodState::new(pod).judge(gathered.now).is_broken())
        };
        let failing = gathered.pods.read()?.iter().filter(is_failing);
        let Some(image) = failing.clone().find_map(unpulled_image) else {
            return failing
                .map(new)
                .max_by_key(|pod| (pod.verdict, pod.reason.is_some()));
        };
        let (same, others): (Vec<_>, Vec<_>) =
            failing.partition(|pod| unpulled_image(pod) == Some(image));
        let other = others.into_iter().map(new).find(Self::has_error);
        let pull = FailedPull {
            image: image.to_owned(),
            nodes: same
                .iter()
                .copied()
                .filter_map(node_of)
                .map(str::to_owned)
                .collect(),
            other_error: other.and_then(|pod| Some((pod.name, pod.reason?))),
        };
        Some(Self {
            failed_pull: Some(pull),
            ..new(same.first()?)
        })
    }

    pub(super) fn has_error(&self) -> bool {
        self.verdict.has_error()
    }
}

/// Returns whether the config enables a component, or `None` if the config cannot be read.
pub(crate) fn is_enabled(gathered: &StatusObjects, component: Component) -> Option<bool> {
    let config = gathered.config.read()?.as_ref();
    Some(config.is_some_and(|config| component.is_enabled(&config.spec)))
}

/// Returns the operator and the components.
pub(crate) fn all(gathered: &StatusObjects) -> Vec<ComponentStatus> {
    let deployments = gathered.deployments.as_ref();
    let operator = ComponentStatus {
        name: "operator",
        enabled: Some(true),
        workload: deployments.map(|all| {
            let live = all.iter().find(|it| is_operator(it));
            live.map(|live| deployment(live, gathered))
        }),
    };
    let components = Component::ALL.into_iter().map(|component| {
        let is_own = |it: &&DaemonSet| it.metadata.name.as_deref() == component.daemon_set();
        let daemon_sets = gathered.daemon_sets.as_ref();
        ComponentStatus {
            name: component.name(),
            enabled: is_enabled(gathered, component),
            workload: daemon_sets.map(|all| {
                let live = all.iter().find(is_own);
                live.map(|live| daemon_set(live, gathered))
            }),
        }
    });
    std::iter::once(operator).chain(components).collect()
}

fn deployment(live: &Deployment, gathered: &StatusObjects) -> WorkloadStatus {
    let pods = &gathered.pods;
    let replicas = live.spec.as_ref().and_then(|spec| spec.replicas);
    let status = live.status.clone().unwrap_or_default();
    let updated = status.updated_replicas.unwrap_or_default();
    let failing_pod = FailingPod::find(gathered, live.spec.as_ref().map(|spec| &spec.selector));
    // A Deployment repeats the refusal of an old ReplicaSet until the new pods are ready.
    let is_starting = updated > 0 && failing_pod.is_some();
    let mut conditions = status.conditions.iter().flatten();
    let refusal = conditions
        .find(|it| it.type_ == "ReplicaFailure" && it.status == "True" && !is_starting)
        .and_then(|it| it.message.as_deref())
        .map(|message| shorten_middle(&one_line(message), MAX_CAUSE_BYTES).into_owned());
    let outdated = deployment::count_outdated(live);
    let is_updating = outdated > 0
        && deployment::has_recent_step(live, gathered.now)
        && refusal.is_none()
        && !failing_pod.as_ref().is_some_and(FailingPod::has_error);
    WorkloadStatus {
        refusal,
        name: format!("Deployment {}", live.name_any()),
        desired: replicas.unwrap_or(1),
        ready: status.ready_replicas.unwrap_or_default(),
        outdated,
        is_updating,
        selects_no_node: None,
        failing_pod,
        misplaced_pod: MisplacedPod::find(pods, live, &gathered.replica_nodes),
        pods: PodsByNode::default(),
    }
}

fn daemon_set(live: &DaemonSet, gathered: &StatusObjects) -> WorkloadStatus {
    let status = live.status.clone().unwrap_or_default();
    let selector = live.spec.as_ref().map(|spec| &spec.selector);
    let failing_pod = FailingPod::find(gathered, selector);
    let is_updating = has_recent_step(live, gathered.now)
        && !failing_pod.as_ref().is_some_and(FailingPod::has_error);
    let labels: Vec<String> = node_selector(live)
        .into_iter()
        .flatten()
        .map(|(key, value)| format!("{key}={value}"))
        .collect();
    WorkloadStatus {
        name: format!("DaemonSet {}", live.name_any()),
        desired: status.desired_number_scheduled,
        ready: status.number_ready,
        outdated: count_outdated(live),
        is_updating,
        selects_no_node: has_no_node(live).then(|| labels.join(",")),
        failing_pod,
        refusal: None,
        misplaced_pod: None,
        pods: PodsByNode::find(gathered, selector).unwrap_or_default(),
    }
}
