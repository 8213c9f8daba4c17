//! The facts about the workloads of an installation, and the row that describes an update.

use jiff::Timestamp;
use k8s_openapi::api::{
    apps::v1::{DaemonSet, Deployment},
    core::v1::Pod,
};
use kube::ResourceExt as _;
use serde::Deserialize;

use crate::{
    api::{OPERATOR_LABEL, OPERATOR_NAME, labels::DRA_DRIVER_LABEL},
    cli::{
        input::cluster::{listed_state::ListedNodeState, node::NodesByName},
        reports::rollout::{POD_CANNOT_START, RolloutPhase},
    },
    k8s::lease::ObservedLease,
    rules::{
        node::dra::DRIVER_DAEMON_SET,
        render::{CONFIG_DAEMON, DEVICE_PLUGIN},
        workload::{
            pod::{node_of, ready_since},
            pod_state::PodState,
        },
    },
};

/// The DaemonSets whose updates belong to a rollout.
pub(crate) const DAEMON_SETS: [&str; 3] = [CONFIG_DAEMON, DEVICE_PLUGIN, DRIVER_DAEMON_SET];
pub(super) const REPLACING_PODS: &str = "ReplacingPods";

/// A pod in the namespace of the operator.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(from = "Pod")]
pub(crate) struct WorkloadPod {
    /// One of [`DAEMON_SETS`], or [`OPERATOR_NAME`] for a replica.
    #[serde(skip)]
    pub(super) workload: Option<&'static str>,
    pub(super) node: Option<String>,
    pub(super) created: Option<Timestamp>,
    pub(super) ready_since: Option<Timestamp>,
    #[serde(skip)]
    pub(super) state: PodState,
}

impl From<&Pod> for WorkloadPod {
    fn from(pod: &Pod) -> Self {
        let label = |key: &str| pod.labels().get(key).map(String::as_str);
        // The DRA driver has the label `app` of the device plugin.
        let app = label(DRA_DRIVER_LABEL)
            .and(Some(DRIVER_DAEMON_SET))
            .or(label("app"));
        let daemon_set = DAEMON_SETS.into_iter().find(|name| app == Some(name));
        let is_replica = label(OPERATOR_LABEL) == Some(OPERATOR_NAME);
        Self {
            workload: daemon_set.or(is_replica.then_some(OPERATOR_NAME)),
            node: node_of(pod).map(str::to_owned),
            created: pod.creation_timestamp().map(|time| time.0),
            ready_since: ready_since(pod),
            state: PodState::new(pod),
        }
    }
}

impl From<Pod> for WorkloadPod {
    fn from(pod: Pod) -> Self {
        Self::from(&pod)
    }
}

/// The workloads of an installation, as far as the user may read them.
#[derive(Clone, Copy)]
pub(crate) struct Workloads<'a> {
    pub(crate) deployments: &'a [Deployment],
    pub(crate) lease: Option<&'a ObservedLease>,
    pub(crate) daemon_sets: &'a [DaemonSet],
    pub(crate) pods: &'a [WorkloadPod],
    /// Without the Nodes, each one counts as up.
    pub(crate) nodes: Option<&'a NodesByName>,
    pub(crate) states: &'a [ListedNodeState],
    pub(crate) now: Timestamp,
}

/// The row of a workload whose update has not ended.
pub(super) struct UpdateRow {
    pub(super) object: String,
    pub(super) state: RolloutPhase,
    pub(super) reason: &'static str,
    pub(super) message: String,
    /// True if the update advances, so that it can still repair a failed node.
    pub(super) can_repair: bool,
}

impl UpdateRow {
    pub(super) fn failed(object: String, reason: &'static str, message: String) -> Self {
        Self {
            object,
            state: RolloutPhase::Failed,
            reason,
            message,
            can_repair: false,
        }
    }
}

impl Workloads<'_> {
    /// Returns the row of a pod that cannot start or keeps crashing.
    pub(super) fn find_broken(&self, object: &str, pod: &WorkloadPod) -> Option<UpdateRow> {
        let state = Some(&pod.state).filter(|it| it.judge(self.now).is_broken())?;
        let error = state.error.as_deref().unwrap_or("a crash loop");
        let message = format!("a pod on {} reports {error}", pod.node.as_ref()?);
        Some(UpdateRow::failed(
            object.to_owned(),
            POD_CANNOT_START,
            message,
        ))
    }

    pub(super) fn daemon_set(&self, name: &str) -> Option<&DaemonSet> {
        self.daemon_sets
            .iter()
            .find(|it| it.metadata.name.as_deref() == Some(name))
    }

    /// Returns the pods of a workload whose nodes are up, and the number of its other pods.
    pub(super) fn pods_of(&self, workload: &str) -> (Vec<&WorkloadPod>, usize) {
        let own = self
            .pods
            .iter()
            .filter(|pod| pod.workload == Some(workload));
        let (down, up): (Vec<_>, Vec<_>) = own.partition(|pod| {
            let known = self.nodes.zip(pod.node.as_ref());
            known.is_some_and(|(nodes, name)| nodes.get(name).is_none_or(|node| node.is_down))
        });
        (up, down.len())
    }
}

/// Appends the error of a pod to the message of a row.
pub(super) fn with_error(message: &str, pods: &[&WorkloadPod]) -> String {
    match pods
        .iter()
        .filter(|pod| !pod.state.is_deleted)
        .find_map(|pod| pod.state.error.as_ref())
    {
        Some(error) => format!("{message}. A pod reports {error}"),
        None => message.to_owned(),
    }
}
