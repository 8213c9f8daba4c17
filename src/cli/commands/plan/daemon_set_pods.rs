//! The pods that use VFs and that no drain evicts: those of DaemonSets, and static pods. They lose their VFs if the config daemon
//! creates the VFs again.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use k8s_openapi::api::core::v1::Pod;
use kube::Client;
use serde::Serialize;

use crate::{
    cli::snapshot::{
        claims::{claims_of, drop_pods_without_vfs},
        lists::for_each,
    },
    k8s::collection::Collection,
    rules::{
        drain::{DrainRequest, VfResources, drained_pod::DrainedPod, pods::should_evict},
        model::pod_fields::PodFields,
    },
};

/// Up to this number of nodes, the pods are listed for each node. For more nodes, one list of all pods needs fewer requests.
const MAX_SINGLE_NODES: usize = 10;

/// A pod with VFs that stays on its node during a drain.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct DaemonSetPod {
    pub(crate) node: String,
    pub(crate) namespace: String,
    pub(crate) name: String,
    /// `None` for a static pod.
    pub(crate) daemon_set: Option<String>,
}

/// Returns the pods on these nodes, sorted by node. Adds a note if their claims cannot be read.
pub(crate) async fn find(
    client: &Client,
    nodes: &BTreeSet<&str>,
    resources: &BTreeMap<String, VfResources>,
    notes: &mut Vec<String>,
) -> Result<Vec<DaemonSetPod>> {
    let all = || Collection::of::<Pod>(None);
    let collections: Vec<Collection> = if nodes.len() <= MAX_SINGLE_NODES {
        let of_node = |node: &&str| all().with_field("spec.nodeName", node).in_small_pages();
        nodes.iter().map(of_node).collect()
    } else {
        vec![all()]
    };
    let mut pods = Vec::new();
    for collection in &collections {
        let add = |pod: PodFields| {
            let Some(resources) = pod.node().and_then(|node| resources.get(node)) else {
                return;
            };
            let pod = DrainedPod::new(pod, resources);
            let view = pod.view_with_claims(pod.daemon_set.is_some());
            let stays = !view.is_finished && !should_evict(view, DrainRequest::Drain);
            if view.has_virtual_functions && stays && nodes.contains(&*pod.node) {
                let claims = claims_of(&pod);
                let pod = DaemonSetPod {
                    node: pod.node.into(),
                    namespace: pod.namespace.into(),
                    name: pod.name.into(),
                    daemon_set: pod.daemon_set.map(String::from),
                };
                pods.push((pod, claims));
            }
        };
        for_each(client, collection, add).await?;
    }
    if let Err(error) = drop_pods_without_vfs(client, &mut pods).await {
        notes.push(format!("pods of DaemonSets with ResourceClaims: {error}"));
    }
    pods.sort_unstable();
    Ok(pods.into_iter().map(|(pod, _)| pod).collect())
}
