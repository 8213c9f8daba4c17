//! Describes the nodes whose config daemon fails or makes no progress, because the other nodes of
//! their pool wait for them.
//!
//! The operator reads the pod of such a config daemon, because the pod may say why it does not run.
//! Otherwise, it sends no request.

use std::{collections::HashMap, sync::Arc, time::Duration};

use k8s_openapi::api::core::v1::Pod;
use kube::{Client, ResourceExt};
use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::debug;

use super::caches::DrainCaches;
use crate::{
    base::{
        json_scan::decode_limited,
        object::Cached,
        text::{ShortList, node_count},
    },
    controllers::{
        ControllerContext,
        shared::{NodeTable, node_table::StateWithVerdict},
    },
    k8s::{call::CallError as Error, collection::Collection},
    observe::metrics::Metrics,
    rules::{
        render::CONFIG_DAEMON,
        rollout::{stored::NodeStateSummary, terms::NodePhase},
        workload::pod::{is_for_node, why_not_running},
    },
};

/// The number of stalled nodes that the operator describes in the condition and in Events.
const LISTED_NODES: usize = 5;
/// The interval at which the operator reads the pod of the same node.
const READ_AGAIN: Duration = Duration::from_secs(600);

/// The nodes whose config daemon makes no progress.
#[derive(Default)]
pub(crate) struct StalledNodes {
    pub(crate) count: usize,
    /// The stalled nodes that the condition names, at most [`LISTED_NODES`].
    pub(crate) listed: Vec<StalledNode>,
    /// The delay before the next check, if no node state changes before.
    pub(crate) next_check_after: Option<Duration>,
}

/// A node whose config daemon makes no progress.
pub(crate) struct StalledNode {
    pub(crate) name: Box<str>,
    pub(crate) state: Arc<Cached<NodeStateSummary>>,
    pub(crate) description: String,
}

impl StalledNodes {
    /// Describes the nodes in one line.
    pub(crate) fn message(&self) -> String {
        let mut nodes = ShortList::new(self.listed.len()).with_noun("node");
        for node in &self.listed {
            nodes.add(|| format!("{}: {}", node.name, node.description));
        }
        nodes.add_unlisted(self.count.saturating_sub(self.listed.len()));
        nodes.join("; ")
    }
}

/// Finds stalled nodes, and counts them in the metrics while this replica is the leader.
pub(crate) struct StalledNodeFinder {
    caches: Arc<DrainCaches>,
    client: Client,
    /// The pods of the config daemon.
    pods: Collection,
    metrics: Arc<Metrics>,
    /// The reasons that the pods of the listed nodes gave, with the time.
    reasons: Mutex<HashMap<Box<str>, (Instant, String)>>,
}

impl Drop for StalledNodeFinder {
    fn drop(&mut self) {
        self.metrics.stalled_nodes.clear();
        self.metrics.nodes_behind_stalled.clear();
    }
}

impl StalledNodeFinder {
    pub(crate) fn new(context: &ControllerContext, caches: &Arc<DrainCaches>) -> Self {
        Self {
            caches: Arc::clone(caches),
            client: context.client.clone(),
            pods: Collection::of::<Pod>(Some(context.caches.namespace()))
                .with_label("app", CONFIG_DAEMON),
            metrics: Arc::clone(&context.metrics),
            reasons: Mutex::default(),
        }
    }

    /// Describes the nodes that are stalled now.
    pub(super) async fn find(&self, table: &NodeTable) -> StalledNodes {
        let mut found = StalledNodes::default();
        let mut stalled = table.failed();
        stalled.retain(|(_, node)| node.verdict.phase.is_stall());
        // List draining and drained nodes first, because other nodes wait for them.
        stalled.sort_by_key(|(_, node)| !node.verdict.drain.has_begun());
        let names: Vec<&str> = stalled.iter().map(|(name, ..)| &**name).collect();
        let waiting = self.find_waiting(&names).len();
        self.record_metrics(stalled.len(), waiting);
        found.count = stalled.len();
        stalled.truncate(LISTED_NODES);
        self.reasons
            .lock()
            .retain(|known, _| stalled.iter().any(|(name, ..)| name == known));
        for (name, StateWithVerdict { state, verdict }) in stalled {
            let failure = match verdict.phase {
                // The error comes and goes with each attempt, and each change would be another
                // Event.
                phase @ NodePhase::Failing => phase.text(),
                _ => &verdict.text,
            };
            let reason = self.reason(&name).await;
            let mut description = format!("{failure} ({reason})");
            let waiting = self.find_waiting(&[&*name]);
            if !waiting.is_empty() {
                let mut names = ShortList::new(LISTED_NODES);
                names.extend(waiting.iter().map(|name| &**name));
                let count = node_count(waiting.len());
                let names = names.join(", ");
                let verb = if waiting.len() == 1 { "waits" } else { "wait" };
                description = format!("{description}, and {count} {verb} for this node: {names}");
            }
            found.listed.push(StalledNode {
                name,
                state,
                description,
            });
        }
        found.next_check_after = (found.count > 0).then_some(READ_AGAIN);
        found
    }

    fn find_waiting(&self, nodes: &[&str]) -> Vec<Arc<str>> {
        self.caches.budget(|budget| budget.find_waiting_for(nodes))
    }

    fn record_metrics(&self, stalled: usize, waiting: usize) {
        for (metric, value) in [
            (&self.metrics.stalled_nodes, stalled),
            (&self.metrics.nodes_behind_stalled, waiting),
        ] {
            let value = i64::try_from(value).unwrap_or(i64::MAX);
            metric.with::<&str>([]).set(value);
        }
    }

    /// Returns why the config daemon of a node does not run, or where its errors are.
    async fn reason(&self, node: &str) -> String {
        if let Some((at, reason)) = self.reasons.lock().get(node)
            && at.elapsed() < READ_AGAIN
        {
            return reason.clone();
        }
        let reason = match self.pod(node).await {
            Ok(Some(pod)) => reason_of(&pod),
            Ok(None) => "the node has no pod of the config daemon".to_owned(),
            Err(error) => {
                debug!(node, %error, "failed to read the pod of a stalled config daemon");
                "see the log of the config daemon".to_owned()
            }
        };
        let known = (Instant::now(), reason.clone());
        self.reasons.lock().insert(node.into(), known);
        reason
    }

    /// Reads the pod of the config daemon on a node, or the one that waits for this node.
    pub(super) async fn pod(&self, node: &str) -> Result<Option<Pod>, Error> {
        // A compromised node can make its pods very large. It cannot change the pods without a
        // node.
        let placed = self.pods.clone().with_field("spec.nodeName", node);
        let unplaced = self.pods.clone().with_field("spec.nodeName", "");
        for pods in [placed.only_first(1), unplaced] {
            let mut pod = None;
            let listed = pods.list(&self.client, |page| {
                let mut pods = page.iter().filter_map(|pod| decode_limited(&pod.text).ok());
                pod = pod
                    .take()
                    .or_else(|| pods.find(|pod| is_for_node(pod, node)));
            });
            listed.await?;
            if pod.is_some() {
                return Ok(pod);
            }
        }
        Ok(None)
    }
}

/// Returns why a pod does not run, or that its log contains the errors.
fn reason_of(pod: &Pod) -> String {
    let name = pod.name_any();
    match why_not_running(pod) {
        Some(reason) => format!("pod {name}: {reason}"),
        None => format!("see the log of pod {name}"),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn pod(value: Value) -> Pod {
        serde_json::from_value(value).unwrap()
    }

    #[test]
    fn the_pod_of_the_config_daemon_says_why_it_does_not_run() {
        let container = |state: Value| json!({"name": "daemon", "image": "x", "imageID": "", "ready": false, "restartCount": 3, "state": state});
        for (status, expected) in [
            (
                json!({"containerStatuses": [container(json!({"running": {}}))]}),
                "see the log of pod daemon-x",
            ),
            (
                json!({
                    "initContainerStatuses": [container(json!({"waiting": {"reason": "ImagePullBackOff", "message": "not\nfound"}}))],
                    "containerStatuses": [container(json!({"waiting": {"reason": "PodInitializing"}}))],
                }),
                "pod daemon-x: ImagePullBackOff: not found",
            ),
            (
                json!({"conditions": [{"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "Insufficient cpu"}]}),
                "pod daemon-x: Unschedulable: Insufficient cpu",
            ),
        ] {
            let pod = pod(json!({"metadata": {"name": "daemon-x"}, "status": status}));
            assert_eq!(reason_of(&pod), expected);
        }
    }
}
