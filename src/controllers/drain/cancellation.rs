//! Cancels drains whose cause has gone, because a config daemon does not withdraw its request (see
//! `rules::node::config_daemon`).
//!
//! The operator never decides that a node is configured. It only makes a new config daemon compare
//! the node again, which repeats the request if it needs the drain. For a node that is already
//! drained, the operator only deletes the pod, and the new config daemon ends the drain. If the
//! node state cannot show all work of the config daemon, this waits for the progress timeout.
//!
//! ```text
//! request that `rollout::drain_request` cancels ------+
//! drain whose NICs have matched the spec for minutes -+-> record the pod -> delete it -> wait -> reset
//! ```
//!
//! The write of a spec marks a request as doubtful, and the reset removes the mark. The reset also
//! records the generation. So between two successes, the operator cancels a request at most once
//! for each spec, and once more after each boot.

use std::{sync::Arc, time::Duration};

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use tokio::time::Instant;

use super::{DrainController, record::DrainHistory};
use crate::{
    api::{SriovNetworkNodeState, event_reason::Reason},
    base::{fingerprint::fingerprint, object::Cached, time},
    controllers::ReconcileOutcome,
    k8s::call::{CallError as Error, found},
    rules::{
        model::{Cluster, NodeSummary},
        node::config_daemon::{ReportedNode, find_drain_cause, settle_time},
        rollout::{
            drain_decision::cancellation::{
                CancellationStep, NeedlessDrain, OldDaemon, canceled_daemon, find_needless_drain,
                next_cancellation_step,
            },
            stored::NodeStateSummary,
            terms::DaemonReport,
        },
        workload::{component_pod::ComponentPod, pod::why_not_running},
    },
};

/// The interval at which the controller checks if the pods are listed.
const LIST_CHECK: Duration = Duration::from_secs(2);
/// Stands for the uid of the old config daemon if the node has none.
const NO_POD: &str = "none";

impl DrainController {
    /// Continues a cancellation, or ends a drain that has begun if its cause has gone. Returns the
    /// delay until the next check.
    pub(super) async fn follow_cause(&self, name: &str) -> Result<Option<Duration>, Error> {
        let node = self.caches.nodes.get("", name);
        let Some((node, state)) = node.zip(self.caches.states.get(&self.namespace, name)) else {
            self.records.with(name, std::mem::take);
            return Ok(None);
        };
        let mut pod = None;
        if let Some(uid) = canceled_daemon(&state) {
            if !self.component_pods.health().is_filled() {
                return Ok(Some(LIST_CHECK));
            }
            pod = self.find_daemon(|pod| *pod.uid == *uid);
        }
        // The end of the pod triggers the next reconcile.
        let old_daemon = match &pod {
            Some((_, pod)) if pod.is_deleted => OldDaemon::Stopping,
            Some(_) => OldDaemon::Running,
            None => OldDaemon::Gone,
        };
        let disables_drain = self.cluster.read(Cluster::daemon_settings).disables_drain;
        let has_applied = self.has_applied(name, &state);
        let step = next_cancellation_step(&node, &state, old_daemon, disables_drain, has_applied);
        if step != CancellationStep::CheckCause {
            self.records.with(name, |it| it.history = None);
        }
        match step {
            CancellationStep::Nothing => {}
            CancellationStep::StopDaemon(uid) => {
                let pod = pod.map_or_default(|(name, _)| name);
                self.restart_daemon(name, &state, &pod, uid).await?;
            }
            CancellationStep::ResetRequest => self.reset_request(name, &node, &state).await?,
            CancellationStep::CheckCause => {
                return self.check_begun_drain(name, &node, &state).await;
            }
            CancellationStep::EndDoubt => self.writer.end_doubt(name, &state).await?,
            CancellationStep::ForgetCancellation => {
                self.writer.forget_cancellation(name, &state).await?;
            }
        }
        Ok(None)
    }

    /// Returns true if the config daemon has reported success for the spec of this node state.
    fn has_applied(&self, name: &str, state: &NodeStateSummary) -> bool {
        self.table.get(name).is_some_and(|judged| {
            judged.state.generation == state.generation
                && judged.verdict.report == DaemonReport::Applied
        })
    }

    /// Returns true if the node has booted since the operator last canceled its request.
    pub(super) fn has_booted_since_cancellation(
        &self,
        name: &str,
        node: &NodeSummary,
        state: &NodeStateSummary,
    ) -> bool {
        match self.records.with(name, |it| it.canceled_boot) {
            Some(boot) => boot != node.boot,
            // A new leader can only compare a time of the kubelet with one of the API server. If a
            // clock is wrong, the leader restarts the config daemon once more.
            None => node.ready_changed_at > state.times.operator,
        }
    }

    /// Records which config daemon must stop before the operator resets its request.
    pub(super) async fn begin_cancellation(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
    ) -> Result<ReconcileOutcome, Error> {
        self.postpone(name);
        if !self.component_pods.health().is_filled() {
            return Ok(ReconcileOutcome::RequeueAfter(LIST_CHECK));
        }
        let pod = self.find_daemon(|pod| pod.node.as_deref() == Some(name));
        let daemon = pod.as_ref().map_or(NO_POD, |(_, pod)| &pod.uid);
        self.writer.start_cancellation(name, state, daemon).await?;
        self.caches.reconfigured.lock().remove(name);
        Ok(ReconcileOutcome::Done)
    }

    /// Records that a request is no longer doubtful.
    pub(super) async fn end_doubt(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
    ) -> Result<(), Error> {
        self.postpone(name);
        if state.has_doubt() {
            self.writer.end_doubt(name, state).await?;
        }
        self.caches.reconfigured.lock().remove(name);
        Ok(())
    }

    async fn reset_request(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
        state: &Cached<NodeStateSummary>,
    ) -> Result<(), Error> {
        self.records
            .with(name, |it| it.canceled_boot = Some(node.boot));
        self.writer.reset_request(name, node, state).await?;
        let note = "the operator has reset the drain request, and the config daemon repeats it \
            unless the NICs have the settings of the spec or can get them without a drain";
        self.events
            .record_step(name, state, Reason::DrainCanceled, note);
        Ok(())
    }

    /// Returns a pod of the config daemon with its name, if possible one that is not deleted. One
    /// revert can cancel the requests of all nodes, so this sends no request.
    fn find_daemon(
        &self,
        is_wanted: impl Fn(&Cached<ComponentPod>) -> bool,
    ) -> Option<(Box<str>, Arc<Cached<ComponentPod>>)> {
        self.component_pods.read(|pods| {
            pods.iter()
                .filter(|(_, pod)| pod.is_daemon && is_wanted(pod))
                .min_by_key(|(_, pod)| pod.is_deleted)
                .map(|(key, pod)| (key.name.clone(), Arc::clone(pod)))
        })
    }

    async fn restart_daemon(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
        pod: &str,
        uid: &str,
    ) -> Result<(), Error> {
        found(self.pod_calls.delete_pod(&self.namespace, pod, uid).await)?;
        let note = format!(
            "the config daemon keeps a drain request that it may no longer need, so the operator \
             has deleted its pod {pod}"
        );
        self.events
            .record_step(name, state, Reason::ConfigDaemonRestarted, &note);
        Ok(())
    }

    /// Looks for the cause of a drain that has begun. Sends no request until the node has stayed
    /// the same for some minutes.
    async fn check_begun_drain(
        &self,
        name: &str,
        node: &NodeSummary,
        state: &Cached<NodeStateSummary>,
    ) -> Result<Option<Duration>, Error> {
        let mut history = self.record_facts(name, node, state);
        let delay = settle_time(self.progress_timeout);
        let left = delay.saturating_sub(history.checked.elapsed());
        if !left.is_zero() {
            return Ok(Some(left));
        }
        if let Some(read) = self.writer.read_state(name).await? {
            self.end_without_cause(name, state, &read, history).await?;
        }
        history.checked = Instant::now();
        self.records.with(name, |it| it.history = Some(history));
        Ok(Some(delay))
    }

    fn record_facts(
        &self,
        name: &str,
        node: &NodeSummary,
        state: &NodeStateSummary,
    ) -> DrainHistory {
        let progress = (
            node.daemon_request(),
            state.drain_progress(),
            state.drain_started(),
        );
        let facts = fingerprint((progress, &state.nics, state.generation));
        self.records.with(name, |it| match it.history {
            Some(known) if known.facts == facts => known,
            known => *it.history.insert(DrainHistory {
                seen: known.map_or_else(time::now, |known| known.seen),
                facts,
                stable_since: Instant::now(),
                checked: Instant::now(),
            }),
        })
    }

    /// `read` is the whole node state, of which `state` is a summary.
    async fn end_without_cause(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
        read: &SriovNetworkNodeState,
        history: DrainHistory,
    ) -> Result<(), Error> {
        // The report does not show that a VF has its driver again.
        let reported = reported_node(read).without_unbound_vfs();
        let settings = self.cluster.read(Cluster::daemon_settings);
        let cause = find_drain_cause(&reported, &read.spec, settings);
        let is_stalled = history.stable_since.elapsed() >= self.progress_timeout;
        let needless = find_needless_drain(state, cause, is_stalled);
        let Some(needless) = needless.filter(|_| read.metadata.generation == state.generation)
        else {
            return Ok(());
        };
        let pod = self.stalled_nodes.pod(name).await?;
        let Some((since, pod)) = pod.and_then(|pod| Some((running_since(&pod)?, pod))) else {
            return Ok(());
        };
        let daemon = pod.uid().unwrap_or_default();
        match needless {
            NeedlessDrain::Cancel => self.writer.start_cancellation(name, state, &daemon).await,
            // A config daemon that started during the drain applies the spec by itself. So each
            // drain has at most one restart.
            NeedlessDrain::RestartDaemon
                if since > state.drain_started().unwrap_or(history.seen) =>
            {
                Ok(())
            }
            NeedlessDrain::RestartDaemon => {
                self.restart_daemon(name, state, &pod.name_any(), &daemon)
                    .await
            }
        }
    }
}

pub(super) fn reported_node(state: &SriovNetworkNodeState) -> ReportedNode {
    let status = state.status.as_ref();
    status.map_or_default(ReportedNode::from)
}

/// Returns when the containers of a pod have started, or `None` if the pod does not run.
fn running_since(pod: &Pod) -> Option<Timestamp> {
    if pod.metadata.deletion_timestamp.is_some() || why_not_running(pod).is_some() {
        return None;
    }
    let statuses = pod
        .status
        .iter()
        .flat_map(|status| status.container_statuses.iter().flatten());
    let starts = statuses.filter_map(|it| it.state.as_ref()?.running.as_ref()?.started_at.as_ref());
    starts
        .chain(&pod.metadata.creation_timestamp)
        .map(|time| time.0)
        .max()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn a_config_daemon_is_as_old_as_its_container() {
        let since = |state: Value| {
            let container = json!({"name": "d", "image": "x", "imageID": "", "ready": true, "restartCount": 1, "state": state});
            let pod = json!({"metadata": {"creationTimestamp": "2026-01-01T00:00:00Z"}, "status": {"containerStatuses": [container]}});
            running_since(&serde_json::from_value(pod).unwrap())
        };
        let rebooted = "2026-02-01T00:00:00Z";
        assert_eq!(
            since(json!({"running": {"startedAt": rebooted}})),
            rebooted.parse().ok()
        );
        assert_eq!(
            since(json!({"waiting": {"reason": "CrashLoopBackOff"}})),
            None
        );
    }
}
