//! The pods that the drains of a change evict.

use std::collections::BTreeMap;

use serde::Serialize;

use super::nodes::PlannedNode;
use crate::{
    cli::input::cluster::{
        FactReader,
        claims::{claims_of, read_vfs},
    },
    k8s::object::ObjectKey,
    rules::{
        drain::{
            DrainRequest,
            drained_pod::{DrainedPod, PodDeletion},
            pods::should_evict,
        },
        model::drainer::Drainer,
    },
};

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) struct EvictedPod {
    namespace: String,
    name: String,
    node: String,
    /// False if the drain itself is not certain, or its choice of this pod.
    certain: bool,
}

impl EvictedPod {
    /// Returns the pod if a drain of its node can evict it, with the claims on which that depends.
    pub(super) fn new(
        pod: &DrainedPod,
        node: &PlannedNode,
        drainer: Drainer,
    ) -> Option<(Self, Vec<ObjectKey>)> {
        let has_daemon_set = pod.daemon_set.is_some();
        let with_claims = pod.view_with_claims(has_daemon_set);
        let evicts = |request: &DrainRequest| should_evict(with_claims, *request);
        let certain = node.eviction.filter(evicts);
        let request = certain.or(node.possible_eviction.filter(evicts))?;
        let claims = if should_evict(pod.view(has_daemon_set), request) {
            Vec::new()
        } else {
            claims_of(pod)
        };
        let evicted = Self {
            namespace: pod.namespace.to_string(),
            name: pod.name.to_string(),
            node: pod.node.to_string(),
            // Another drainer has its own rules, and the last replica of the operator can stay.
            certain: certain.is_some() && drainer == Drainer::Operator && !pod.has_operator_label,
        };
        (pod.deletion == PodDeletion::None).then_some((evicted, claims))
    }
}

/// Returns the sorted pods, without those whose claims are known to have no VF.
pub(super) async fn with_claims(
    reader: &FactReader<'_>,
    pods: Vec<(EvictedPod, Vec<ObjectKey>)>,
) -> Vec<EvictedPod> {
    let wanted = pods.iter().flat_map(|(_, claims)| claims.iter().cloned());
    let vfs = read_vfs(reader, &wanted.collect()).await;
    let judge = |(pod, claims): (EvictedPod, Vec<ObjectKey>)| match vfs.read() {
        _ if claims.is_empty() => Some(pod),
        Some(vfs) => claims.iter().any(|it| vfs.contains_key(it)).then_some(pod),
        None => Some(EvictedPod {
            certain: false,
            ..pod
        }),
    };
    let mut pods: Vec<EvictedPod> = pods.into_iter().filter_map(judge).collect();
    pods.sort_unstable();
    pods
}

/// Returns each namespace with the number of its pods, such as `3, and maybe 1 more`. The namespace
/// with the most pods comes first.
pub(super) fn count_by_namespace(pods: &[EvictedPod]) -> Vec<(&str, String)> {
    let mut counts: BTreeMap<&str, (usize, usize)> = BTreeMap::new();
    for pod in pods {
        let (certain, possible) = counts.entry(&pod.namespace).or_default();
        *if pod.certain { certain } else { possible } += 1;
    }
    let mut counts: Vec<_> = counts.into_iter().collect();
    counts.sort_by_key(|(_, counts)| std::cmp::Reverse(*counts));
    let describe = |counts| match counts {
        (certain, 0) => format!("{certain}"),
        (0, possible) => format!("maybe {possible}"),
        (certain, possible) => format!("{certain}, and maybe {possible} more"),
    };
    let counts = counts.into_iter();
    counts
        .map(|(name, counts)| (name, describe(counts)))
        .collect()
}
