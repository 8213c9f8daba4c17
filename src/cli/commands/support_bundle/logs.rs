//! Chooses and reads the logs of a bundle. Their number and size do not grow with the cluster.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::Pod;
use kube::{Api, ResourceExt, api::LogParams};

use crate::{
    api::{OPERATOR_LABEL, OPERATOR_NAME},
    base::text::node_count,
    cli::input::cluster::{ConnectedCluster, daemon_log::read_log},
    k8s::call::{CallError, call},
    rules::workload::pod::{container_statuses, is_ready, node_of},
};

/// The number of nodes whose logs a bundle gets by default.
const DEFAULT_NODES: usize = 10;
/// The number of lines at the end of each log.
const LINES: i64 = 10_000;
const MAX_BYTES: u32 = 16 << 20;

/// A pod with the logs that it has.
pub(super) struct LoggingPod {
    node: String,
    is_operator: bool,
    is_ready: bool,
    logs: Vec<LogSource>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct LogSource {
    pod: String,
    container: String,
    /// The log is that of the run before the last restart.
    is_previous: bool,
}

impl LoggingPod {
    pub(super) fn new(pod: &Pod) -> Self {
        let mut logs = Vec::new();
        for status in pod.status.iter().flat_map(container_statuses) {
            let has_current = status.state.as_ref().is_none_or(|it| it.waiting.is_none());
            let has_previous = status
                .last_state
                .as_ref()
                .is_some_and(|it| it.terminated.is_some());
            for (is_previous, exists) in [(false, has_current), (true, has_previous)] {
                logs.extend(exists.then(|| LogSource {
                    pod: pod.name_any(),
                    container: status.name.clone(),
                    is_previous,
                }));
            }
        }
        Self {
            node: node_of(pod).unwrap_or_default().to_owned(),
            is_operator: pod
                .labels()
                .get(OPERATOR_LABEL)
                .is_some_and(|it| it == OPERATOR_NAME),
            is_ready: is_ready(pod),
            logs,
        }
    }
}

/// Returns the logs of the operator, and those of the `named` nodes or of the first nodes. Also
/// returns what this leaves out.
pub(super) fn choose<'a>(
    pods: &'a [LoggingPod],
    named: &[String],
    troubled: &BTreeSet<String>,
) -> (Vec<&'a LogSource>, Vec<String>) {
    let mut on_nodes: Vec<&LoggingPod> = pods
        .iter()
        .filter(|pod| !pod.is_operator && !pod.logs.is_empty())
        .collect();
    on_nodes.sort_by_key(|pod| (!troubled.contains(&pod.node), pod.is_ready, &pod.node));
    let all: BTreeSet<&String> = on_nodes.iter().map(|pod| &pod.node).collect();
    let mut chosen: BTreeSet<&String> = named.iter().collect();
    for pod in &on_nodes {
        if named.is_empty() && chosen.len() < DEFAULT_NODES {
            chosen.insert(&pod.node);
        }
    }
    let unknown = chosen
        .difference(&all)
        .map(|node| format!("no component has a log on node {node}"));
    let mut omitted: Vec<String> = unknown.collect();
    let others = all.difference(&chosen).count();
    if others > 0 {
        let others = node_count(others);
        omitted.push(format!("the logs of {others}, which --nodes can name"));
    }
    let wanted = pods
        .iter()
        .filter(|pod| pod.is_operator || chosen.contains(&pod.node));
    (wanted.flat_map(|pod| &pod.logs).collect(), omitted)
}

impl LogSource {
    /// Returns the name in the archive.
    pub(super) fn path(&self) -> String {
        // A node writes the names in the status of its pods.
        let name = |text: &str| text.replace(['/', '\\'], "_");
        let suffix = if self.is_previous { ".previous" } else { "" };
        let pod = name(&self.pod);
        let container = name(&self.container);
        format!("logs/{pod}/{container}{suffix}.log")
    }

    pub(super) async fn read(&self, cluster: &ConnectedCluster) -> Result<String, CallError> {
        let pods: Api<Pod> = Api::namespaced(cluster.client.clone(), &cluster.namespace);
        let params = LogParams {
            container: Some(self.container.clone()),
            previous: self.is_previous,
            tail_lines: Some(LINES),
            ..LogParams::default()
        };
        let read = read_log(&pods, &self.pod, params, MAX_BYTES);
        call("read", self.path(), read).await
    }
}
