//! Reads the pods of the nodes that a change disturbs, as a drain sees them.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::Pod;

use crate::{
    cli::input::cluster::FactReader,
    k8s::collection::Collection,
    rules::{
        drain::{VfResources, drained_pod::DrainedPod},
        model::pod_fields::PodFields,
    },
};

/// Up to this number of nodes, the pods are listed for each node. For more nodes, one list of all
/// pods needs fewer requests.
const MAX_SINGLE_NODES: usize = 20;

/// Passes each pod of these nodes to `add`. Returns false if a list has failed.
pub(super) async fn scan(
    reader: &FactReader<'_>,
    nodes: &BTreeSet<&str>,
    resources: &BTreeMap<String, VfResources>,
    mut add: impl FnMut(&DrainedPod),
) -> bool {
    let all = || Collection::of::<Pod>(None);
    let collections: Vec<Collection> = if nodes.len() <= MAX_SINGLE_NODES {
        let of_node = |node: &&str| all().with_field("spec.nodeName", node).in_small_pages();
        nodes.iter().map(of_node).collect()
    } else {
        vec![all()]
    };
    for collection in &collections {
        let add = |_: &_, pod: PodFields| {
            let node = pod.node().filter(|node| nodes.contains(node));
            if let Some(resources) = node.and_then(|node| resources.get(node)) {
                add(&DrainedPod::new(pod, resources));
            }
        };
        if reader
            .scan(collection, |_| true, add)
            .await
            .read()
            .is_none()
        {
            return false;
        }
    }
    true
}
