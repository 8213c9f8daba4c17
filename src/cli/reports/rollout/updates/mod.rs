//! Finds out if Kubernetes is replacing the replicas of the operator, the config daemons or the
//! device plugins. No condition shows this, and each new pod can harm its node, or repair it.

mod daemon_sets;
mod operator;
#[cfg(test)]
mod tests;

use jiff::Timestamp;
use k8s_openapi::api::{
    apps::v1::{DaemonSet, Deployment},
    core::v1::Pod,
};
use kube::ResourceExt as _;
use serde::Deserialize;

pub(crate) use self::operator::find_running_operator;
use super::{RolloutPhase, RolloutReport};
use crate::{
    api::{
        OPERATOR_LABEL, OPERATOR_NAME, WAIT_FOR_CONFIG,
        condition_reason::WAITING_FOR_DEVICE_PLUGIN, labels::DRA_DRIVER_LABEL,
    },
    cli::snapshot::cluster::{listed_state::ListedNodeState, node::NodesByName},
    k8s::{
        lease::ObservedLease,
        pod::{is_creating, node_of, ready_since, why_not_running},
    },
    rules::{
        node::dra::DRIVER_DAEMON_SET,
        render::{CONFIG_DAEMON, DEVICE_PLUGIN},
    },
};

/// The DaemonSets whose updates belong to a rollout.
pub(crate) const DAEMON_SETS: [&str; 3] = [CONFIG_DAEMON, DEVICE_PLUGIN, DRIVER_DAEMON_SET];
const REPLACING_PODS: &str = "ReplacingPods";

/// A pod in the namespace of the operator.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(from = "Pod")]
pub(crate) struct WorkloadPod {
    /// One of [`DAEMON_SETS`], or [`OPERATOR_NAME`] for a replica.
    #[serde(skip)]
    workload: Option<&'static str>,
    node: Option<String>,
    created: Option<Timestamp>,
    ready_since: Option<Timestamp>,
    is_deleted: bool,
    waits_for_daemon: bool,
    /// The reason why the pod cannot start, or has crashed.
    error: Option<String>,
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
            is_deleted: pod.metadata.deletion_timestamp.is_some(),
            waits_for_daemon: pod.annotations().contains_key(WAIT_FOR_CONFIG),
            error: why_not_running(pod).filter(|reason| !is_creating(reason)),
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
struct UpdateRow {
    object: String,
    state: RolloutPhase,
    reason: &'static str,
    message: String,
    /// True if the update advances, so that it can still repair a failed node.
    can_repair: bool,
}

impl Workloads<'_> {
    /// Returns true if an update has not ended. The Nodes and their states can only turn this
    /// answer to false.
    pub(crate) fn has_update(&self) -> bool {
        self.rows().next().is_some()
    }

    fn rows(&self) -> impl Iterator<Item = UpdateRow> {
        let of_daemon_sets = DAEMON_SETS
            .into_iter()
            .filter_map(|name| daemon_sets::find_row(self, name));
        operator::find_row(self).into_iter().chain(of_daemon_sets)
    }

    fn daemon_set(&self, name: &str) -> Option<&DaemonSet> {
        self.daemon_sets
            .iter()
            .find(|it| it.metadata.name.as_deref() == Some(name))
    }

    /// Returns the pods of a workload whose nodes are up, and the number of its other pods.
    fn pods_of(&self, workload: &str) -> (Vec<&WorkloadPod>, usize) {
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
fn with_error(message: &str, pods: &[&WorkloadPod]) -> String {
    match pods
        .iter()
        .filter(|pod| !pod.is_deleted)
        .find_map(|pod| pod.error.as_ref())
    {
        Some(error) => format!("{message}. A pod reports {error}"),
        None => message.to_owned(),
    }
}

impl RolloutReport {
    /// Adds the updates. Call this after the policies, pools and nodes, because their failures are
    /// not final during an update.
    pub(crate) fn add_updates(&mut self, workloads: Workloads<'_>) {
        for row in workloads.rows() {
            self.add(row.object, row.state, row.reason, &row.message);
            if row.can_repair {
                self.state = RolloutPhase::Waiting;
            }
        }
    }

    /// Lets a failed rollout wait while the config daemons wait for their update, which can be the
    /// repair.
    pub(crate) fn wait_for_held_daemons(&mut self) {
        if self
            .objects
            .iter()
            .any(|it| it.reason == WAITING_FOR_DEVICE_PLUGIN)
        {
            self.state = RolloutPhase::Waiting;
        }
    }

    /// Says that the result does not cover the config daemons.
    pub(crate) fn add_unchecked_daemons(&mut self, reason: &str) {
        let message = format!("not checked: {reason}");
        let object = format!("daemonset/{CONFIG_DAEMON}");
        self.add(object, RolloutPhase::Complete, "NotChecked", &message);
    }
}
