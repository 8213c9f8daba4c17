//! The pods that drains evict and that a `PodDisruptionBudget` protects. A drain waits until the
//! budget allows the eviction.

use std::collections::BTreeMap;

use futures::future::join_all;
use k8s_openapi::api::{core::v1::Pod, policy::v1::PodDisruptionBudget};
use kube::core::Selector;
use serde::Serialize;

use crate::{
    cli::{
        input::cluster::{
            FactReader,
            claims::{claims_of, drop_pods_without_vfs},
        },
        output::print_warning,
    },
    k8s::{collection::Collection, object::ObjectKey},
    rules::{
        drain::{DrainRequest, VfResources, drained_pod::DrainedPod, pods::should_evict},
        model::pod_fields::PodFields,
    },
};

/// The number of budgets that are compared with their pods at the same time.
const CONCURRENT: usize = 8;
/// The longest selector of a budget, in bytes. The selector is a part of a URL.
const MAX_SELECTOR: usize = 4096;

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
    evictions: &BTreeMap<&str, DrainRequest>,
    resources: &BTreeMap<String, VfResources>,
) -> Vec<ProtectedPod> {
    if evictions.is_empty() {
        return Vec::new();
    }
    let mut pods = Vec::new();
    let all = Collection::of::<PodDisruptionBudget>(None).in_small_pages();
    let mut budgets = Vec::new();
    reader
        .scan(
            &all,
            |_| true,
            |_, budget| budgets.extend(ListedBudget::new(budget)),
        )
        .await;
    for budgets in budgets.chunks(CONCURRENT) {
        let found = budgets
            .iter()
            .map(|budget| pods_of(reader, budget, evictions, resources));
        pods.extend(join_all(found).await.into_iter().flatten());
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

/// The parts of a `PodDisruptionBudget` that are needed. Users can create many large ones.
struct ListedBudget {
    namespace: String,
    name: String,
    selector: String,
    allowed_evictions: i32,
}

impl ListedBudget {
    /// Returns `None` if the budget selects no pod, or if its selector cannot be sent. One such
    /// budget must not hide the others.
    fn new(budget: PodDisruptionBudget) -> Option<Self> {
        let namespace = budget.metadata.namespace?;
        let name = budget.metadata.name?;
        let selector = Selector::try_from(budget.spec?.selector?)
            .ok()
            .map(|selector| selector.to_string());
        let Some(selector) = selector.filter(|selector| selector.len() <= MAX_SELECTOR) else {
            print_warning(format!(
                "ignoring PodDisruptionBudget {namespace}/{name}, because its selector is invalid \
                 or longer than {MAX_SELECTOR} bytes"
            ));
            return None;
        };
        Some(Self {
            namespace,
            name,
            selector,
            allowed_evictions: budget.status.map_or(0, |status| status.disruptions_allowed),
        })
    }
}

/// Returns the pods of a budget that drains can evict, each with the claims on which its eviction
/// depends.
async fn pods_of(
    reader: &FactReader<'_>,
    budget: &ListedBudget,
    evictions: &BTreeMap<&str, DrainRequest>,
    resources: &BTreeMap<String, VfResources>,
) -> Vec<(ProtectedPod, Vec<ObjectKey>)> {
    let mut pods = Vec::new();
    let all = Collection::of::<Pod>(Some(&budget.namespace)).in_small_pages();
    let add = |_: &_, pod: PodFields| {
        let Some(resources) = pod.node().and_then(|node| resources.get(node)) else {
            return;
        };
        let pod = DrainedPod::new(pod, resources);
        // The drain deletes a replica of the operator, or leaves it, if its budget is in the way.
        if pod.has_operator_label && *pod.namespace == *reader.cluster.namespace {
            return;
        }
        let request = evictions.get(&*pod.node);
        let is_evicted = |view| request.is_some_and(|request| should_evict(view, *request));
        let has_daemon_set = pod.daemon_set.is_some();
        if is_evicted(pod.view_with_claims(has_daemon_set)) {
            let claims = if is_evicted(pod.view(has_daemon_set)) {
                Vec::new()
            } else {
                claims_of(&pod)
            };
            let pod = ProtectedPod {
                node: pod.node.into(),
                namespace: pod.namespace.into(),
                name: pod.name.into(),
                budget: budget.name.clone(),
                allowed_evictions: budget.allowed_evictions,
                overlaps_with: None,
            };
            pods.push((pod, claims));
        }
    };
    reader
        .scan(&all.selected_by(budget.selector.clone()), |_| true, add)
        .await;
    pods
}
