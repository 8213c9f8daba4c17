//! Reads the facts that decide about the operator's own pods on a draining node.
//!
//! The last replica stays during a reboot if no other node can run it, or if its successor is
//! unschedulable or not ready in time. Without a successor, the operator deletes the other replicas
//! of that node despite their PodDisruptionBudget. If the replicas tolerate the cordon and no other
//! node can run them, all of them stay.
//!
//! If two draining nodes would each keep a replica, they reboot in turn. The second node does not
//! wait for one that is `Degraded` or whose drain is blocked, or beyond its own time limit.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{Pod, PodSpec};
use tracing::warn;

use super::DrainController;
use crate::rules::{
    drain::{
        DRAIN_COMPLETE, DRAINING, REBOOT_REQUIRED,
        protocol::is_draining_or_drained,
        replicas::{
            Replica, ReplicaPlace, ReplicaStep, can_run_on, replica_steps, tolerates_cordon,
        },
    },
    model::vf_use::is_finished,
    workload::pod::{is_ready, node_of, unscheduled},
};

impl DrainController {
    /// Returns the step for each replica on a node, by uid. A failed list delays only the replicas.
    /// `is_overdue` is true if the drain has exceeded the time limit of its pool.
    pub(super) async fn plan_replicas(
        &self,
        name: &str,
        is_slow: bool,
        is_overdue: bool,
    ) -> BTreeMap<Box<str>, ReplicaStep> {
        let pods = match self.pod_calls.list_replicas(&self.namespace).await {
            Ok(pods) => pods,
            Err(error) => {
                warn!(node = name, %error, "failed to list the replicas of the operator");
                return BTreeMap::new();
            }
        };
        let replicas: Vec<_> = pods
            .iter()
            .filter_map(|pod| self.replica_of(pod, name))
            .filter(|replica| !is_overdue || replica.place != ReplicaPlace::Ahead)
            .collect();
        let has_other_node = pods
            .iter()
            .filter(|pod| node_of(pod) == Some(name))
            .filter_map(|pod| pod.spec.as_ref())
            .all(|spec| self.has_node_for(spec));
        replica_steps(&replicas, has_other_node, is_slow || is_overdue)
    }

    /// Returns `None` for a pod that has stopped, or that a later drain can stop at any moment.
    fn replica_of<'a>(&self, pod: &'a Pod, draining: &str) -> Option<Replica<'a>> {
        let phase = pod
            .status
            .as_ref()
            .and_then(|status| status.phase.as_deref());
        if is_finished(phase) {
            return None;
        }
        let is_stopping = pod.metadata.deletion_timestamp.is_some();
        let place = match node_of(pod) {
            Some(node) if node != draining && self.reboots_before(node, draining) => {
                ReplicaPlace::Ahead
            }
            // Count a stopping pod as its replacement on another node, which may not exist yet.
            _ if is_stopping => ReplicaPlace::Elsewhere,
            Some(node) if node == draining => ReplicaPlace::Here,
            Some(node) if self.is_in_drain(node) => return None,
            None if unscheduled(pod).is_some() => ReplicaPlace::Nowhere,
            _ => ReplicaPlace::Elsewhere,
        };
        Some(Replica {
            uid: pod.metadata.uid.as_deref()?,
            place,
            is_ready: is_ready(pod) && !is_stopping,
            tolerates_cordon: pod.spec.as_ref().is_some_and(tolerates_cordon),
        })
    }

    /// Returns true if the reboot of `other` comes first. Nobody waits for a node that has failed,
    /// that its config daemon has left, or whose drain is blocked.
    fn reboots_before(&self, other: &str, draining: &str) -> bool {
        let Some(state) = self.caches.states.get(&self.namespace, other) else {
            return false;
        };
        let is_first = match state.drain_progress() {
            Some(DRAIN_COMPLETE) => true,
            Some(DRAINING) => {
                other < draining
                    && state.drain_started().is_some()
                    && self.delays.get(other).blocked_drain().is_none()
            }
            _ => false,
        };
        is_first
            && !state.is_daemon_away()
            && state.drain_request(None) == Some(REBOOT_REQUIRED)
            && self
                .table
                .get(other)
                .is_some_and(|it| it.verdict.phase.is_changing())
    }

    fn has_node_for(&self, pod: &PodSpec) -> bool {
        let fitting: Vec<_> = self.caches.nodes.read(|nodes| {
            nodes
                .iter()
                .filter(|(key, node)| can_run_on(pod, &key.name, node))
                .map(|(key, _)| key.name.clone())
                .collect()
        });
        fitting.iter().any(|node| !self.is_in_drain(node))
    }

    fn is_in_drain(&self, node: &str) -> bool {
        self.caches
            .states
            .get(&self.namespace, node)
            .is_some_and(|state| is_draining_or_drained(state.drain_progress()))
    }
}
