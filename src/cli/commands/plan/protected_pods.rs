//! The pods that drains evict and that a `PodDisruptionBudget` protects. A drain waits until the
//! budget allows the eviction.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
};

use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::core::{Selector, SelectorExt as _};
use serde::{Deserialize, Serialize};

use super::listed_pods::ListedPods;
use crate::{
    cli::{
        input::cluster::{
            FactReader,
            claims::{claims_of, drop_pods_without_vfs},
        },
        output::print_warning,
    },
    k8s::{collection::Collection, object::RawObject},
    rules::drain::{DrainRequest, pods::should_evict},
};

/// The longest selector of a budget, in bytes. Each one is kept, and compared with many pods.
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

/// The parts of a `PodDisruptionBudget` that the plan shows.
#[derive(Clone)]
pub(super) struct ListedBudget {
    name: Arc<str>,
    allowed_evictions: i32,
}

/// The budgets of each namespace.
#[derive(Default)]
pub(super) struct Budgets(HashMap<String, Vec<(Selector, ListedBudget)>>);

#[derive(Default, Deserialize)]
#[serde(default)]
struct LabeledPod {
    metadata: PodLabels,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct PodLabels {
    labels: BTreeMap<String, String>,
}

impl Budgets {
    pub(super) async fn read(reader: &FactReader<'_>) -> Self {
        let mut budgets = Self::default();
        let all = Collection::of::<PodDisruptionBudget>(None);
        reader
            .scan(&all, |_| true, |_, it| _ = budgets.add(it))
            .await;
        budgets
    }

    /// Returns `None` if the budget selects no pod, or if its selector is unusable. One such budget
    /// must not hide the others.
    fn add(&mut self, budget: PodDisruptionBudget) -> Option<()> {
        let namespace = budget.metadata.namespace?;
        let name = budget.metadata.name?;
        let selector = Selector::try_from(budget.spec?.selector?).ok();
        let Some(selector) = selector.filter(|it| it.to_string().len() <= MAX_SELECTOR) else {
            print_warning(format!(
                "ignoring PodDisruptionBudget {namespace}/{name}, because its selector is invalid \
                 or longer than {MAX_SELECTOR} bytes"
            ));
            return None;
        };
        let listed = ListedBudget {
            name: name.into(),
            allowed_evictions: budget.status.map_or(0, |status| status.disruptions_allowed),
        };
        self.0
            .entry(namespace)
            .or_default()
            .push((selector, listed));
        Some(())
    }

    pub(super) fn of_pod(&self, namespace: &str, pod: &RawObject) -> Vec<ListedBudget> {
        let Some(budgets) = self.0.get(namespace) else {
            return Vec::new();
        };
        let pod: LabeledPod = serde_json::from_str(&pod.text).unwrap_or_default();
        let own = budgets
            .iter()
            .filter(|(it, _)| it.matches(&pod.metadata.labels));
        own.map(|(_, budget)| budget.clone()).collect()
    }
}
