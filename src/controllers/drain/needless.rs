//! Ends drains whose cause has gone, because a config daemon does not always end them (see
//! `rules::node::config_daemon`).
//!
//! The operator never decides that a node is configured. It only makes the config daemon compare
//! the node again. It sends no request until the node has stayed the same for some minutes.

use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use tokio::time::Instant;

use super::{DrainController, history::DrainHistory};
use crate::{
    api::{SriovNetworkNodeState, event_reason::Reason},
    base::{fingerprint::fingerprint, time},
    caches::Cached,
    controllers::Error,
    k8s::pod::why_not_running,
    rules::{
        drain::{
            DRAIN_CANCELED, DRAIN_COMPLETE, DRAIN_REQUIRED,
            protocol::{has_drain_request, is_draining_or_drained},
        },
        model::{Cluster, NodeSummary},
        node::config_daemon::{DrainCause, ReportedNode, find_drain_cause, settle_time},
        rollout::stored::NodeStateSummary,
    },
};

impl DrainController {
    /// Ends the drain of a node if its cause has gone. Returns the pause until the next check.
    pub(super) async fn end_needless_drain(&self, name: &str) -> Result<Option<Duration>, Error> {
        let node = self.caches.nodes.get("", name);
        let found = node.zip(self.caches.states.get(&self.namespace, name));
        let Some((node, state)) = found.filter(|(node, state)| can_be_needless(node, state)) else {
            self.histories.lock().remove(name);
            return Ok(None);
        };
        let history = self.record_facts(name, &node, &state);
        let pause = settle_time(self.progress_timeout);
        let left = pause.saturating_sub(history.checked.elapsed());
        if !left.is_zero() {
            return Ok(Some(left));
        }
        if let Some(read) = self.writer.read_state(name).await? {
            self.end_without_cause(name, &node, &state, &read, history)
                .await?;
        }
        if let Some(history) = self.histories.lock().get_mut(name) {
            history.checked = Instant::now();
        }
        Ok(Some(pause))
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
        let mut histories = self.histories.lock();
        let history = match histories.get(name) {
            Some(known) if known.facts == facts => *known,
            known => DrainHistory {
                seen: known.map_or_else(time::now, |known| known.seen),
                facts,
                stable_since: Instant::now(),
                checked: Instant::now(),
            },
        };
        histories.insert(name.into(), history);
        history
    }

    /// `read` is the whole node state, of which `state` is a summary.
    async fn end_without_cause(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
        state: &Cached<NodeStateSummary>,
        read: &SriovNetworkNodeState,
        history: DrainHistory,
    ) -> Result<(), Error> {
        let reported = read
            .status
            .as_ref()
            .map(ReportedNode::from)
            .unwrap_or_default();
        let settings = self.cluster.read(Cluster::daemon_settings);
        let is_drained = state.drain_progress() == Some(DRAIN_COMPLETE);
        let generation = read.metadata.generation.unwrap_or_default().to_string();
        let may_end = match find_drain_cause(&reported, &read.spec, settings) {
            DrainCause::Present => false,
            // A restart must not interrupt slow hardware.
            DrainCause::Possible => {
                is_drained && history.stable_since.elapsed() >= self.progress_timeout
            }
            // If the config daemon has repeated a canceled request, it knows a cause that the node
            // state does not show.
            DrainCause::Gone => {
                is_drained || read.annotations().get(DRAIN_CANCELED) != Some(&generation)
            }
        };
        if !may_end || read.metadata.generation != state.generation {
            return Ok(());
        }
        let pod = self.stalled_nodes.pod(name).await?;
        let Some((since, pod)) = pod.and_then(|pod| Some((running_since(&pod)?, pod))) else {
            return Ok(());
        };
        // A config daemon that started during the drain applies the spec by itself. So each drain
        // has at most one restart.
        if since <= state.drain_started().unwrap_or(history.seen) {
            self.pod_calls.restart(&pod).await?;
            let note = format!(
                "the NICs have the settings of the spec, but the config daemon keeps its drain request, so the operator has deleted its pod {}",
                pod.name_any()
            );
            self.events
                .record_step(name, state, Reason::ConfigDaemonRestarted, &note);
        }
        if !is_drained {
            self.writer
                .cancel_request(name, node, state, &generation)
                .await?;
            let note =
                "the operator cancels the drain, because the NICs have the settings of the spec";
            self.events
                .record_step(name, state, Reason::DrainCanceled, note);
        }
        Ok(())
    }
}

/// Returns true if a node drains or is drained, and its config daemon can answer. The operator
/// cannot see all causes of a reboot, so it cancels only the evictions of pods with VFs.
fn can_be_needless(node: &NodeSummary, state: &NodeStateSummary) -> bool {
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
    use crate::rules::{
        drain::{CURRENT_STATE, DRAINING, EXTERNAL_DRAINER, IDLE, REBOOT_REQUIRED, STATE},
        rollout::stored::KEEP_UNTIL,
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
            let found = can_be_needless(&serde_json::from_value(node).unwrap(), &state.unwrap());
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
