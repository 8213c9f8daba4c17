//! The pods whose VFs leave their resource without a drain. They keep the VFs, and the kubelet
//! gives them to the pods of their next resource too.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::Pod;
use serde::Serialize;

use crate::{
    cli::input::cluster::FactReader,
    k8s::{collection::Collection, object::RawObject},
    rules::model::{pod_fields::PodFields, vf_use::HOLDING_PODS},
};

/// A pod that the user must delete after the change.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(crate) struct MovedVfPod {
    pub(crate) node: String,
    pub(crate) namespace: String,
    pub(crate) name: String,
    /// The old resource, with its prefix.
    pub(crate) resource: String,
}

/// Returns the pods of the old resources, sorted by node. `moved` has these resources without the
/// prefix, by node.
pub(crate) async fn find(
    reader: &FactReader<'_>,
    moved: &BTreeMap<&str, &BTreeSet<String>>,
    prefix: &str,
) -> Vec<MovedVfPod> {
    let mut pods = Vec::new();
    if moved.is_empty() {
        return pods;
    }
    let add = |_: &_, pod: PodFields| {
        let Some((node, held)) = pod.held_devices() else {
            return;
        };
        let mut old = moved
            .get(node)
            .copied()
            .into_iter()
            .flatten()
            .map(|name| format!("{prefix}/{name}"));
        pods.extend(
            old.find(|it| held.contains_key(it))
                .map(|resource| MovedVfPod {
                    node: node.to_owned(),
                    namespace: pod.metadata.namespace.clone(),
                    name: pod.metadata.name.clone(),
                    resource,
                }),
        );
    };
    let all = Collection::of::<Pod>(None).with_fields(HOLDING_PODS.to_owned());
    let has_prefix = |pod: &RawObject| pod.text.contains(prefix);
    reader.scan(&all, has_prefix, add).await;
    pods.sort_unstable();
    pods
}
