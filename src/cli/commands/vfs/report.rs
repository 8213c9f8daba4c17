//! Adds up the VFs of each node and resource.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use anyhow::{Result, bail};
use serde::Serialize;

use crate::{
    api::annotations::NETWORK_STATUS,
    base::text::{ShortList, non_empty, quote},
    rules::{
        model::{NodeSummary, pod_claims::PodClaims, pod_fields::PodFields, vf_use::DeviceCounts},
        node::multus::Attachment,
        rollout::checks::lost_pods::{AttachedPod, LostPod},
    },
};

/// The parts of a cluster that the list needs.
pub(super) struct VfTally {
    /// The prefix of the resources, with its slash.
    pub(super) prefix: String,
    /// The resources of the policies, without the prefix.
    pub(super) defined: Vec<String>,
    pub(super) nodes: BTreeMap<String, NodeSummary>,
    /// The number of VFs that the spec of each node gives each resource.
    pub(super) wanted: BTreeMap<String, BTreeMap<String, i64>>,
    /// `None` if the pods cannot be read.
    pub(super) pods: Option<Vec<HoldingPod>>,
}

/// A pod that holds devices or claims.
pub(super) struct HoldingPod {
    pub(super) node: String,
    pub(super) namespace: String,
    name: String,
    pub(super) devices: DeviceCounts,
    pub(super) claims: PodClaims,
    /// The devices whose addresses Multus or a claim names.
    pub(super) vfs: Vec<PodVf>,
    /// The entry by which a node state says that the pod has lost a VF.
    pub(super) lost: Option<LostPod>,
}

/// A VF of a pod. The node state provides its PF, its index and its resource.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct PodVf {
    pub(super) pci_address: String,
    /// The name of the interface in the pod.
    pub(super) interface: Option<String>,
    pub(super) pf: Option<String>,
    #[serde(rename = "vfID")]
    pub(super) vf_id: Option<i64>,
    /// The resource with its prefix.
    #[serde(skip)]
    pub(super) resource: Option<String>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct VfReport {
    /// The sums of the listed nodes.
    pub(super) resources: Vec<ResourceSum>,
    /// One item for each node and resource.
    pub(super) nodes: Vec<NodeResource>,
    /// One item for each namespace and resource. Those with the most VFs come first.
    pub(super) namespaces: Vec<NamespaceUse>,
    /// The reason for each part that could not be read.
    pub(super) not_read: Vec<String>,
    /// True if the user has chosen the nodes.
    #[serde(skip)]
    pub(super) has_chosen_nodes: bool,
}

#[derive(Debug, Serialize)]
pub(super) struct NamespaceUse {
    namespace: String,
    resource: String,
    pods: usize,
    used: i64,
}

impl NamespaceUse {
    fn all(nodes: &[NodeResource]) -> Vec<Self> {
        let mut sums: BTreeMap<(&String, &String), (usize, i64)> = BTreeMap::new();
        for node in nodes {
            for pod in &node.pods {
                let (pods, used) = sums.entry((&pod.namespace, &node.resource)).or_default();
                (*pods, *used) = (*pods + 1, *used + pod.vfs);
            }
        }
        let sums = sums.into_iter();
        let mut all: Vec<Self> = sums
            .map(|((namespace, resource), (pods, used))| Self {
                namespace: namespace.clone(),
                resource: resource.clone(),
                pods,
                used,
            })
            .collect();
        all.sort_by_key(|it| Reverse(it.used));
        all
    }
}

#[derive(Debug, Serialize)]
pub(super) struct ResourceSum {
    pub(super) resource: String,
    pub(super) nodes: usize,
    #[serde(flatten)]
    pub(super) counts: VfCounts,
}

#[derive(Debug, Serialize)]
pub(super) struct NodeResource {
    pub(super) node: String,
    pub(super) resource: String,
    #[serde(flatten)]
    pub(super) counts: VfCounts,
    /// The number of VFs in the spec of the node state.
    pub(super) wanted: i64,
    pub(super) ready: bool,
    pub(super) cordoned: bool,
    pub(super) pods: Vec<PodUse>,
}

/// The use is `None` if the pods cannot be read.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct VfCounts {
    /// The allocatable devices.
    pub(super) capacity: i64,
    pub(super) used: Option<i64>,
    pub(super) free: Option<i64>,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) struct PodUse {
    pub(super) namespace: String,
    pub(super) name: String,
    pub(super) vfs: i64,
    /// The VFs whose addresses are known.
    pub(super) devices: Vec<PodVf>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) problem: Option<PodProblem>,
}

/// The loss of a VF.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) struct PodProblem {
    pub(super) what: String,
    pub(super) remedy: String,
}

/// The numbers of one resource on one node.
#[derive(Default)]
struct NodeEntry {
    capacity: i64,
    wanted: i64,
    pods: Vec<PodUse>,
}

impl HoldingPod {
    pub(super) fn new(pod: &PodFields) -> Option<Self> {
        let node = pod.holding_node()?;
        let claims = pod.claims();
        let devices = pod.held_devices().map(|(_, devices)| devices);
        if devices.is_none() && claims.all().next().is_none() {
            return None;
        }
        Some(Self {
            node: node.to_owned(),
            namespace: pod.metadata.namespace.clone(),
            name: pod.metadata.name.clone(),
            devices: devices.unwrap_or_default(),
            claims,
            vfs: attached_vfs(pod),
            lost: AttachedPod::new(pod).map(|it| it.key),
        })
    }

    /// Returns the VFs that the pod has from a resource. A pod with a single resource got all its
    /// VFs from it, even if they have moved to another resource since then.
    fn vfs_of(&self, resource: &str) -> Vec<PodVf> {
        self.vfs
            .iter()
            .filter(|vf| self.devices.len() == 1 || vf.resource.as_deref() == Some(resource))
            .cloned()
            .collect()
    }
}

/// Returns the devices that Multus has added to a pod.
fn attached_vfs(pod: &PodFields) -> Vec<PodVf> {
    let annotation = pod
        .metadata
        .annotations
        .as_ref()
        .and_then(|all| all.get(NETWORK_STATUS));
    Attachment::all(annotation.map_or("", String::as_str))
        .iter()
        .filter_map(|attachment| {
            Some(PodVf {
                pci_address: attachment.pci_address()?.to_owned(),
                interface: non_empty(Some(&attachment.interface)).map(str::to_owned),
                ..PodVf::default()
            })
        })
        .collect()
}

impl VfTally {
    /// Returns the list of all resources, or of one. Fails if this one is unknown.
    pub(super) fn report(&self, only: Option<&str>, not_read: Vec<String>) -> Result<VfReport> {
        let mut names = self.resource_names();
        if let Some(only) = only {
            let name = only.strip_prefix(&self.prefix).unwrap_or(only);
            if !names.contains(name) {
                let known: ShortList = names.iter().collect();
                let known = if known.is_empty() {
                    "none".to_owned()
                } else {
                    known.join(", ")
                };
                bail!(
                    "--resource: no policy creates the resource {}. The resources are: {known}",
                    quote(only)
                );
            }
            names.retain(|known| *known == name);
        }
        let zero = self.pods.as_ref().map(|_| 0);
        let empty = |name: &str| ResourceSum {
            resource: format!("{}{name}", self.prefix),
            nodes: 0,
            counts: VfCounts {
                capacity: 0,
                used: zero,
                free: zero,
            },
        };
        // The resource of a policy is listed even if no node offers it.
        let defined = self
            .defined
            .iter()
            .map(String::as_str)
            .filter(|name| names.contains(name));
        let mut sums: BTreeMap<&str, ResourceSum> =
            defined.map(|name| (name, empty(name))).collect();
        let mut nodes = Vec::new();
        for ((node, name), mut entry) in self.entries() {
            if !names.contains(name) {
                continue;
            }
            let Some(summary) = self.nodes.get(node) else {
                continue;
            };
            entry.pods.sort();
            let used: Option<i64> = zero.map(|_| entry.pods.iter().map(|pod| pod.vfs).sum());
            let counts = VfCounts {
                capacity: entry.capacity,
                used,
                // Pods keep their VFs if the node offers fewer.
                free: used.map(|used| (entry.capacity - used).max(0)),
            };
            let sum = sums.entry(name).or_insert_with(|| empty(name));
            sum.nodes += 1;
            // No new pod gets a VF of a node that is down or cordoned.
            let is_open = !summary.is_down && !summary.is_cordoned();
            sum.counts.add(VfCounts {
                free: if is_open { counts.free } else { zero },
                ..counts
            });
            nodes.push(NodeResource {
                node: node.to_owned(),
                resource: sum.resource.clone(),
                counts,
                wanted: entry.wanted,
                ready: !summary.is_down,
                cordoned: summary.is_cordoned(),
                pods: entry.pods,
            });
        }
        Ok(VfReport {
            resources: sums.into_values().collect(),
            namespaces: NamespaceUse::all(&nodes),
            nodes,
            not_read,
            has_chosen_nodes: false,
        })
    }

    /// Returns the resources that are or were VFs. The prefix alone does not tell, because other
    /// device plugins can use it too.
    fn resource_names(&self) -> BTreeSet<&str> {
        let wanted = self.wanted.values().flat_map(BTreeMap::keys);
        let current = self.defined.iter().chain(wanted).map(String::as_str);
        let former = self
            .nodes
            .values()
            .flat_map(|node| node.former_resources().split(','));
        current
            .chain(former)
            .filter(|name| !name.is_empty())
            .collect()
    }

    /// Returns the numbers by node and resource, for all resources with the prefix.
    fn entries(&self) -> BTreeMap<(&str, &str), NodeEntry> {
        let mut entries: BTreeMap<(&str, &str), NodeEntry> = BTreeMap::new();
        for (node, summary) in &self.nodes {
            for (resource, count) in summary.devices.iter().flatten() {
                if let Some(name) = resource.strip_prefix(&self.prefix) {
                    entries.entry((node, name)).or_default().capacity = (*count).into();
                }
            }
        }
        for (node, resources) in &self.wanted {
            for (name, count) in resources {
                entries.entry((node, name)).or_default().wanted = *count;
            }
        }
        for pod in self.pods.iter().flatten() {
            for (resource, count) in &pod.devices {
                if let Some(name) = resource.strip_prefix(&self.prefix) {
                    entries
                        .entry((&pod.node, name))
                        .or_default()
                        .pods
                        .push(PodUse {
                            namespace: pod.namespace.clone(),
                            name: pod.name.clone(),
                            vfs: *count,
                            devices: pod.vfs_of(resource),
                            problem: pod.lost.as_ref().map(|it| PodProblem {
                                what: it.text(None),
                                remedy: it.restart_command(),
                            }),
                        });
                }
            }
        }
        entries
    }
}

impl VfCounts {
    fn add(&mut self, more: Self) {
        let sum = |a: Option<i64>, b: Option<i64>| Some(a? + b?);
        self.capacity += more.capacity;
        self.used = sum(self.used, more.used);
        self.free = sum(self.free, more.free);
    }
}
