//! The pods that drains evict and that a `PodDisruptionBudget` protects. A drain waits until the budget allows the eviction.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use futures::future::try_join_all;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::{Client, core::Selector};
use serde::Serialize;
use serde_json::Value;

use crate::{
    cli::lists::for_each,
    controllers::drain::pod::DrainedPod,
    drain::{DrainRequest, pods::is_to_evict},
    k8s::collection::Collection,
};

/// The number of budgets that are compared with their pods at the same time.
const CONCURRENT: usize = 8;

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
}

/// Returns the protected pods on these nodes, sorted by node. `prefix` is the prefix of the SR-IOV resources.
pub(crate) async fn find(
    client: &Client,
    evictions: &BTreeMap<&str, DrainRequest>,
    prefix: &str,
) -> Result<Vec<ProtectedPod>> {
    let mut pods = Vec::new();
    if evictions.is_empty() {
        return Ok(pods);
    }
    let all = Collection::of::<PodDisruptionBudget>(None);
    let mut budgets: Vec<PodDisruptionBudget> = Vec::new();
    for_each(client, &all, |budget| budgets.push(budget)).await?;
    for budgets in budgets.chunks(CONCURRENT) {
        let found = budgets
            .iter()
            .map(|budget| pods_of(client, budget, evictions, prefix));
        pods.extend(try_join_all(found).await?.into_iter().flatten());
    }
    pods.sort_unstable();
    Ok(pods)
}

/// Returns the pods of a budget that drains evict.
async fn pods_of(
    client: &Client,
    budget: &PodDisruptionBudget,
    evictions: &BTreeMap<&str, DrainRequest>,
    prefix: &str,
) -> Result<Vec<ProtectedPod>> {
    let mut pods = Vec::new();
    let spec = budget.spec.as_ref();
    // A budget without a selector selects no pod.
    let Some(selector) = spec.and_then(|spec| spec.selector.clone()) else {
        return Ok(pods);
    };
    let namespace = budget.metadata.namespace.as_deref().unwrap_or_default();
    let name = budget.metadata.name.as_deref().unwrap_or_default();
    let selector = Selector::try_from(selector)
        .with_context(|| format!("{namespace}/{name} has an invalid selector"))?;
    let status = budget.status.as_ref();
    let allowed_evictions = status.map_or(0, |status| status.disruptions_allowed);
    let path = format!("/api/v1/namespaces/{namespace}/pods");
    let selected = Collection::new(path).selected_by(selector.to_string());
    for_each(client, &selected, |item: Value| {
        let node = item["spec"]["nodeName"].as_str().unwrap_or_default();
        let Some((node, request)) = evictions.get_key_value(node) else {
            return;
        };
        let Ok(pod) = serde_json::from_value::<DrainedPod>(item) else {
            return;
        };
        if is_to_evict(pod.view(pod.daemon_set.is_some()), *request, prefix) {
            pods.push(ProtectedPod {
                node: (*node).to_owned(),
                namespace: pod.namespace.into(),
                name: pod.name.into(),
                budget: name.to_owned(),
                allowed_evictions,
            });
        }
    })
    .await?;
    Ok(pods)
}
