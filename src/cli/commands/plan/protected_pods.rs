//! The pods that drains evict and that a `PodDisruptionBudget` protects. A drain waits until the
//! budget allows the eviction.

use std::collections::BTreeMap;

use serde::Serialize;

use super::listed_pods::ListedPods;
use crate::{
    cli::input::cluster::{
        FactReader,
        claims::{claims_of, drop_pods_without_vfs},
    },
    rules::drain::{DrainRequest, pods::should_evict},
};

/// A pod that a drain evicts when its budget allows it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ProtectedPod {
    pub(crate) node: String,
    pub(crate) namespace: String,
    pub(crate) name: String,
    /// The name of the `PodDisruptionBudget`.
    pub(crate) budget: String,
    /// The number of pods of the budget that can be evicted now.
    pub(crate) allowed_evictions: i32,
    /// Another budget that selects the pod.
    pub(crate) overlaps_with: Option<String>,
}

/// Returns the protected pods on these nodes, sorted by node. Those that block a drain come first.
pub(crate) async fn find(
    reader: &FactReader<'_>,
    listed: &ListedPods,
    evictions: &BTreeMap<&str, DrainRequest>,
) -> Vec<ProtectedPod> {
    let mut pods = Vec::new();
    for (pod, budgets) in &listed.disturbed {
        let request = evictions.get(&*pod.node);
        let is_evicted = |view| request.is_some_and(|request| should_evict(view, *request));
        let has_daemon_set = pod.daemon_set.is_some();
        // The drain deletes a replica of the operator, or leaves it, if its budget is in the way.
        let is_replica = pod.has_operator_label && *pod.namespace == *reader.cluster.namespace;
        if is_replica || !is_evicted(pod.view_with_claims(has_daemon_set)) {
            continue;
        }
        let claims = if is_evicted(pod.view(has_daemon_set)) {
            Vec::new()
        } else {
            claims_of(pod)
        };
        pods.extend(budgets.iter().map(|budget| {
            let pod = ProtectedPod {
                node: pod.node.to_string(),
                namespace: pod.namespace.to_string(),
                name: pod.name.to_string(),
                budget: budget.name.to_string(),
                allowed_evictions: budget.allowed_evictions,
                overlaps_with: None,
            };
            (pod, claims.clone())
        }));
    }
    drop_pods_without_vfs(reader, &mut pods).await;
    let mut pods: Vec<ProtectedPod> = pods.into_iter().map(|(pod, _)| pod).collect();
    pods.sort_unstable();
    mark_overlaps(&mut pods);
    pods.sort_by_key(|pod| pod.allowed_evictions > 0);
    pods
}

/// Marks the pods with several budgets, which the API server never evicts. `pods` are sorted.
fn mark_overlaps(pods: &mut [ProtectedPod]) {
    for rows in pods.chunk_by_mut(|a, b| a.namespace == b.namespace && a.name == b.name) {
        let budgets: Vec<String> = rows.iter().map(|row| row.budget.clone()).collect();
        for row in rows {
            row.overlaps_with = budgets.iter().find(|it| **it != row.budget).cloned();
            if row.overlaps_with.is_some() {
                row.allowed_evictions = 0;
            }
        }
    }
}
