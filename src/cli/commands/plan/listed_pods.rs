//! Reads the pods that a change can affect. One list serves all parts of the plan.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::join_all;
use k8s_openapi::api::core::v1::Pod;
use kube::api::ObjectMeta;
use parking_lot::Mutex;
use serde::Serialize;

use super::budgets::{Budgets, ListedBudget};
use crate::{
    cli::{
        input::cluster::{FactReader, pod_networks::selected_networks},
        preview::api_server::lost_networks::NetworkPods,
    },
    k8s::{collection::Collection, object::RawObject},
    rules::{
        drain::{VfResources, drained_pod::DrainedPod},
        model::{pod_fields::PodFields, vf_totals::PodIndex, vf_users::VfUsers},
    },
};

/// Up to this number of nodes, the pods are listed for each node. For more nodes, one list of all
/// pods needs fewer requests.
const MAX_SINGLE_NODES: usize = 20;

/// The pods that a plan needs.
#[derive(Default)]
pub(super) struct PodQuery {
    /// The nodes whose pods can be evicted or lose their VFs, with their resources.
    pub(super) disturbed: BTreeMap<String, VfResources>,
    /// The nodes on which a resource shrinks or has lost its policy.
    pub(super) losing: BTreeSet<String>,
    pub(super) networks: NetworkPods,
    pub(super) needs_budgets: bool,
    pub(super) prefix: String,
    pub(super) multus_namespace: String,
}

#[derive(Default)]
pub(super) struct ListedPods {
    /// False if a list has failed.
    pub(super) is_complete: bool,
    /// The pods of the disturbed nodes, each with its budgets.
    pub(super) disturbed: Vec<(DrainedPod, Vec<ListedBudget>)>,
    /// The pods with VFs on the losing nodes, sorted by node.
    pub(super) holders: Vec<VfHolder>,
    pub(super) users: VfUsers,
    pub(super) networks: NetworkPods,
}

/// A pod with VFs of a resource.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(crate) struct VfHolder {
    pub(crate) node: String,
    pub(crate) namespace: String,
    pub(crate) name: String,
    /// The resource with its prefix.
    pub(crate) resource: String,
}

impl VfHolder {
    pub(super) fn resource_name(&self) -> &str {
        self.resource.rsplit('/').next().unwrap_or_default()
    }
}

impl PodQuery {
    pub(super) async fn read(&self, reader: &FactReader<'_>) -> ListedPods {
        let budgets = if self.needs_budgets {
            Budgets::read(reader).await
        } else {
            Budgets::default()
        };
        let all = || Collection::of::<Pod>(None);
        let nodes: BTreeSet<&String> = self.disturbed.keys().chain(&self.losing).collect();
        let collections = if nodes.len() <= MAX_SINGLE_NODES && self.networks.is_empty() {
            nodes
                .iter()
                .map(|node| all().with_field("spec.nodeName", node))
                .collect()
        } else {
            vec![all()]
        };
        let pods = Mutex::new(ListedPods {
            networks: self.networks.clone(),
            ..ListedPods::default()
        });
        let add = |raw: &RawObject, pod| self.add(&mut pods.lock(), &budgets, raw, pod);
        let lists = join_all(collections.iter().map(|it| reader.scan(it, |_| true, add))).await;
        let mut pods = pods.into_inner();
        pods.is_complete = lists.iter().all(|it| it.read().is_some());
        pods.holders.sort_unstable();
        pods
    }

    fn add(&self, pods: &mut ListedPods, budgets: &Budgets, raw: &RawObject, pod: PodFields) {
        let Some(node) = pod.node() else {
            return;
        };
        let (namespace, name) = (&pod.metadata.namespace, &pod.metadata.name);
        if self.losing.contains(node) && pods.users.add(&pod, &self.prefix) {
            let held = pod
                .held_devices()
                .into_iter()
                .flat_map(|it| it.1.into_keys());
            let held = held.filter(|it| it.split_once('/').is_some_and(|it| it.0 == self.prefix));
            pods.holders.extend(held.map(|resource| VfHolder {
                node: node.to_owned(),
                namespace: namespace.clone(),
                name: name.clone(),
                resource,
            }));
        }
        if !self.networks.is_empty() && pod.holding_node().is_some() {
            let metadata = ObjectMeta {
                namespace: Some(namespace.clone()),
                annotations: pod.metadata.annotations.clone(),
                ..ObjectMeta::default()
            };
            let selected = selected_networks(&metadata, &self.multus_namespace);
            for network in BTreeSet::from_iter(selected.unwrap_or_default()) {
                if let Some(users) = pods.networks.get_mut(&network) {
                    users.add(|| format!("{namespace}/{name}"));
                }
            }
        }
        if let Some(resources) = self.disturbed.get(node) {
            let own = budgets.of_pod(namespace, raw);
            pods.disturbed.push((DrainedPod::new(pod, resources), own));
        }
    }
}
