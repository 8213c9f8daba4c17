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
        drain::{
            DRAIN_COMPLETE, DRAIN_REQUIRED,
            protocol::{has_drain_request, is_draining_or_drained},
        },
        model::{Cluster, NodeSummary},
        node::config_daemon::{DrainCause, ReportedNode, find_drain_cause, settle_time},
        rollout::{
            drain_decision::drain_request::has_any_request, stored::NodeStateSummary,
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
        let progress = state.drain_progress();
        if let Some(daemon) = state.canceled_daemon()
            && progress != Some(DRAIN_COMPLETE)
        {
            self.records.with(name, |it| it.history = None);
            return self
                .continue_cancellation(name, &node, &state, daemon)
                .await;
        }
        if can_lose_cause(&node, &state) {
            return self.check_begun_drain(name, &node, &state).await;
        }
        self.records.with(name, |it| it.history = None);
        if has_any_request(&node, &state) || !self.has_applied(name, &state) {
            return Ok(None);
        }
        // A later request has another cause, unless a VF has stayed without its driver.
        if state.has_doubt() {
            self.writer.end_doubt(name, &state).await?;
        } else if state.has_canceled_request() && !state.details.has_only_unbound_vfs {
            self.writer.forget_cancellation(name, &state).await?;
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
        if !self.component_pods.health().is_filled() {
            return Ok(ReconcileOutcome::RequeueAfter(LIST_CHECK));
        }
        let pod = self.find_daemon(|pod| pod.node.as_deref() == Some(name));
        let daemon = pod.as_ref().map_or(NO_POD, |(_, pod)| &pod.uid);
        self.writer.start_cancellation(name, state, daemon).await?;
        self.caches.reconfigured.lock().remove(name);
        Ok(ReconcileOutcome::Done)
    }

    /// Records that a request is no longer doubtful, and lets the controller decide again.
    pub(super) async fn end_doubt(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
    ) -> Result<ReconcileOutcome, Error> {
        if state.has_doubt() {
            self.writer.end_doubt(name, state).await?;
        }
        self.caches.reconfigured.lock().remove(name);
        Ok(ReconcileOutcome::RequeueAfter(Duration::ZERO))
    }

    /// Restarts the config daemon, and resets its request after the old pod has stopped. That pod
    /// would repeat a request for a reboot, and can mistake a new spec for an applied one.
    async fn continue_cancellation(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
        state: &Cached<NodeStateSummary>,
        daemon: &str,
    ) -> Result<Option<Duration>, Error> {
        if !self.component_pods.health().is_filled() {
            return Ok(Some(LIST_CHECK));
        }
        // The end of the pod triggers the next reconcile.
        if let Some((pod_name, pod)) = self.find_daemon(|pod| *pod.uid == *daemon) {
            if pod.is_deleted {
                return Ok(None);
            }
            // If drains were just turned off, the config daemon can be changing the NICs.
            if !self.cluster.read(Cluster::daemon_settings).disables_drain {
                self.restart_daemon(name, state, &pod_name, daemon).await?;
                return Ok(None);
            }
        }
        self.records
            .with(name, |it| it.canceled_boot = Some(node.boot));
        self.writer.reset_request(name, node, state).await?;
        let note = "the operator has reset the drain request, and the config daemon repeats it \
            unless the NICs have the settings of the spec or can get them without a drain";
        self.events
            .record_step(name, state, Reason::DrainCanceled, note);
        Ok(None)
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
        let is_drained = state.drain_progress() == Some(DRAIN_COMPLETE);
        let may_end = match find_drain_cause(&reported, &read.spec, settings) {
            DrainCause::Present => false,
            // A restart must not interrupt slow hardware.
            DrainCause::Possible => {
                is_drained && history.stable_since.elapsed() >= self.progress_timeout
            }
            // If the config daemon has repeated a canceled request, it knows a cause that the node
            // state does not show.
            DrainCause::Gone => is_drained || !state.has_canceled_generation(),
        };
        if !may_end || read.metadata.generation != state.generation {
            return Ok(());
        }
        let pod = self.stalled_nodes.pod(name).await?;
        let Some((since, pod)) = pod.and_then(|pod| Some((running_since(&pod)?, pod))) else {
            return Ok(());
        };
        let daemon = pod.uid().unwrap_or_default();
        if !is_drained {
            return self.writer.start_cancellation(name, state, &daemon).await;
        }
        // A config daemon that started during the drain applies the spec by itself. So each drain
        // has at most one restart.
        if since <= state.drain_started().unwrap_or(history.seen) {
            self.restart_daemon(name, state, &pod.name_any(), &daemon)
                .await?;
        }
        Ok(())
    }
}

pub(super) fn reported_node(state: &SriovNetworkNodeState) -> ReportedNode {
    let status = state.status.as_ref();
    status.map_or_default(ReportedNode::from)
}

/// Returns true if a node drains or is drained, and its config daemon can answer. The operator
/// cannot see all causes of a reboot, so it cancels only the evictions of pods with VFs.
fn can_lose_cause(node: &NodeSummary, state: &NodeStateSummary) -> bool {
    let request = node.daemon_request();
    let progress = state.drain_progress();
    let is_present = !node.is_down && state.written.keep_until.is_none() && !state.nics.is_empty();
    let can_cancel = request == Some(DRAIN_REQUIRED) && !state.view().external;
    is_present
        && has_drain_request(request)
        && is_draining_or_drained(progress)
        && (can_cancel || progress == Some(DRAIN_COMPLETE))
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
    use crate::{
        api::annotations::{CURRENT_STATE, EXTERNAL_DRAINER, STATE},
        rules::{
            drain::{DRAINING, IDLE, REBOOT_REQUIRED},
            rollout::stored::KEEP_UNTIL,
        },
    };

    #[test]
    fn only_a_config_daemon_that_can_answer_is_asked_again() {
        for (request, current, ready, other, expected) in [
            (DRAIN_REQUIRED, DRAINING, "True", "none", true),
            (REBOOT_REQUIRED, DRAIN_COMPLETE, "True", "none", true),
            (
                DRAIN_REQUIRED,
                DRAIN_COMPLETE,
                "True",
                EXTERNAL_DRAINER,
                true,
            ),
            (DRAIN_REQUIRED, DRAINING, "True", EXTERNAL_DRAINER, false),
            (REBOOT_REQUIRED, DRAINING, "True", "none", false),
            (DRAIN_REQUIRED, IDLE, "True", "none", false),
            (IDLE, DRAIN_COMPLETE, "True", "none", false),
            (DRAIN_REQUIRED, DRAIN_COMPLETE, "Unknown", "none", false),
            (DRAIN_REQUIRED, DRAIN_COMPLETE, "True", KEEP_UNTIL, false),
        ] {
            let node = json!({
                "metadata": {"annotations": {STATE: request}}, "status": {"conditions": [{"type": "Ready", "status": ready}]},
            });
            let state = NodeStateSummary::of(&json!({
                "metadata": {"annotations": {CURRENT_STATE: current, other: "true"}},
                "status": {"interfaces": [{"pciAddress": "a"}]},
            }));
            let found = can_lose_cause(&serde_json::from_value(node).unwrap(), &state.unwrap());
            assert_eq!(found, expected, "{request} {current} {ready} {other}");
        }
    }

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
