//! Finds out if every node can get a replica of the operator, and finds replicas on nodes that its
//! node selector does not select. A node gets tokens of the operator until the pod is removed, even
//! after the pod has stopped.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::join_all;
use k8s_openapi::api::{apps::v1::Deployment, core::v1::Pod};
use kube::ResourceExt;
use serde::{Deserialize, Serialize};

use crate::{
    cli::input::cluster::{FactReader, Readable, operator_settings::is_operator},
    k8s::collection::Collection,
    rules::workload::pod::{has_labels, node_of},
};

/// The labels of nodes, by name.
pub(crate) type NodeLabels = BTreeMap<String, BTreeMap<String, String>>;

#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct MisplacedPod {
    pub(crate) name: String,
    pub(crate) node: String,
}

impl MisplacedPod {
    /// Finds a pod of the Deployment whose node lacks a label of the current node selector.
    pub(super) fn find(
        pods: &Readable<Vec<Pod>>,
        deployment: &Deployment,
        nodes: &NodeLabels,
    ) -> Option<Self> {
        let template = deployment.spec.as_ref()?.template.spec.as_ref()?;
        let wanted = template.node_selector.as_ref()?;
        bound_pods(pods, deployment).find_map(|(pod, node)| {
            // If the Node cannot be read, assume that it has the labels that the pod selects.
            let labels = nodes
                .get(node)
                .or(pod.spec.as_ref()?.node_selector.as_ref());
            let has = |(key, value)| labels.and_then(|it| it.get(key)) == Some(value);
            (!wanted.iter().all(has)).then(|| Self {
                name: pod.name_any(),
                node: node.to_owned(),
            })
        })
    }
}

/// Returns true if the Deployment of the operator requires no label of a node other than its
/// operating system. Returns `None` if the Deployment is missing or cannot be read.
pub(super) fn can_run_on_every_node(deployments: &Readable<Vec<Deployment>>) -> Option<bool> {
    let deployment = deployments.read()?.iter().find(|it| is_operator(it))?;
    let pod = deployment.spec.as_ref()?.template.spec.as_ref()?;
    let affinity = pod.affinity.iter().flat_map(|it| &it.node_affinity);
    let mut required =
        affinity.flat_map(|it| &it.required_during_scheduling_ignored_during_execution);
    let mut labels = pod.node_selector.iter().flat_map(BTreeMap::keys);
    Some(required.next().is_none() && labels.all(|key| key == "kubernetes.io/os"))
}

/// Only the labels are decoded, because a node can write metadata that cannot be decoded.
#[derive(Deserialize)]
struct ListedNode {
    metadata: ListedNodeMetadata,
}

#[derive(Deserialize)]
struct ListedNodeMetadata {
    #[serde(default)]
    labels: BTreeMap<String, String>,
}

/// Returns the labels of the nodes that have a replica. Leaves out the nodes that cannot be read.
pub(super) async fn read_nodes(
    reader: &FactReader<'_>,
    deployments: &Readable<Vec<Deployment>>,
    pods: &Readable<Vec<Pod>>,
) -> NodeLabels {
    let deployments = deployments.read().into_iter().flatten();
    let replicas = deployments
        .filter(|it| is_operator(it))
        .flat_map(|it| bound_pods(pods, it));
    let names: BTreeSet<&str> = replicas.map(|(_, node)| node).collect();
    let nodes = names.into_iter().map(async |name| {
        let one = Collection::new("/api/v1/nodes").with_field("metadata.name", name);
        let node: ListedNode = reader
            .list(&one.metadata_only())
            .await
            .required()
            .ok()?
            .pop()?;
        Some((name.to_owned(), node.metadata.labels))
    });
    join_all(nodes).await.into_iter().flatten().collect()
}

/// Returns the pods of a Deployment that have a node, each with the name of this node.
fn bound_pods<'a>(
    pods: &'a Readable<Vec<Pod>>,
    deployment: &'a Deployment,
) -> impl Iterator<Item = (&'a Pod, &'a str)> {
    pods.read().into_iter().flatten().filter_map(|pod| {
        let labels = deployment.spec.as_ref()?.selector.match_labels.as_ref()?;
        has_labels(pod, labels).then_some((pod, node_of(pod)?))
    })
}
