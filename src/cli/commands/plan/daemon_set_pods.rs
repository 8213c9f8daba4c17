//! The pods that use VFs and that no drain keeps away: those of DaemonSets, static pods, and pods
//! that tolerate the cordon. They lose their VFs if the config daemon creates the VFs again.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::Pod;
use serde::Serialize;

use crate::{
    cli::snapshot::cluster::{
        claims::{claims_of, drop_pods_without_vfs},
        reader::FactReader,
    },
    k8s::collection::Collection,
    rules::{
        drain::{DrainRequest, VfResources, drained_pod::DrainedPod, pods::should_evict},
        model::pod_fields::PodFields,
    },
};

/// Up to this number of nodes, the pods are listed for each node. For more nodes, one list of all
/// pods needs fewer requests.
const MAX_SINGLE_NODES: usize = 10;

/// A pod with VFs that stays on its node during a drain.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct DaemonSetPod {
    pub(crate) node: String,
    pub(crate) namespace: String,
    pub(crate) name: String,
    pub(crate) daemon_set: Option<String>,
    /// True if a drain evicts the pod, but its successor can start on the cordoned node.
    pub(crate) can_return: bool,
}

/// Returns the pods on these nodes, sorted by node.
pub(crate) async fn find(
    reader: &FactReader<'_>,
    nodes: &BTreeSet<&str>,
    resources: &BTreeMap<String, VfResources>,
) -> Vec<DaemonSetPod> {
    let all = || Collection::of::<Pod>(None);
    let collections: Vec<Collection> = if nodes.len() <= MAX_SINGLE_NODES {
        let of_node = |node: &&str| all().with_field("spec.nodeName", node).in_small_pages();
        nodes.iter().map(of_node).collect()
    } else {
        vec![all()]
    };
    let mut pods = Vec::new();
    for collection in &collections {
        let add = |_: &_, pod: PodFields| {
            let Some(resources) = pod.node().and_then(|node| resources.get(node)) else {
                return;
            };
            let pod = DrainedPod::new(pod, resources);
            let view = pod.view_with_claims(pod.daemon_set.is_some());
            let is_evicted = should_evict(view, DrainRequest::Drain);
            let stays = !view.is_finished && (!is_evicted || pod.tolerates_cordon);
            if view.has_virtual_functions && stays && nodes.contains(&*pod.node) {
                let claims = claims_of(&pod);
                let pod = DaemonSetPod {
                    node: pod.node.into(),
                    namespace: pod.namespace.into(),
                    name: pod.name.into(),
                    daemon_set: pod.daemon_set.map(String::from),
                    can_return: is_evicted,
                };
                pods.push((pod, claims));
            }
        };
        reader.scan(collection, |_| true, add).await;
    }
    drop_pods_without_vfs(reader, &mut pods).await;
    pods.sort_unstable();
    pods.into_iter().map(|(pod, _)| pod).collect()
}
