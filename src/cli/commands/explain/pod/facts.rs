//! The objects on which the answers about a pod are based.

use jiff::Timestamp;
use k8s_openapi::api::{
    admissionregistration::v1::MutatingWebhookConfiguration,
    core::v1::{Event, Pod},
};
use kube::ResourceExt;

use crate::{
    api::{
        SriovNetworkNodePolicy, SriovNetworkNodeState, SriovOperatorConfig,
        annotations::NETWORK_STATUS,
    },
    cli::{
        commands::explain::explanation::{Evidence, Explanation},
        input::cluster::{Readable, node::NameAndNode, pod_networks::selected_networks},
    },
    rules::{
        drain::replicas::{has_node_affinity, tolerates_cordon},
        inject::Nad,
        model::{NodeSummary, pod_claims::PodClaims, vf_use::DeviceCounts},
        node::{
            dra::{ClaimObjects, ClaimedVf, DeviceClass, ResourceClaim},
            multus::Attachment,
        },
    },
};

/// The objects on which the answers about a pod are based.
#[derive(Clone, Debug)]
pub(crate) struct PodFacts {
    pub(super) now: Timestamp,
    /// The namespace of the operator.
    pub(super) operator_namespace: String,
    pub(super) multus_namespace: String,
    pub(super) resource_prefix: String,
    /// The annotations in which the injector looks for the resource of a network.
    pub(super) resource_name_keys: Vec<String>,
    pub(super) namespace: String,
    pub(super) name: String,
    pub(super) pod: Pod,
    /// The Events about the pod.
    pub(super) events: Readable<Vec<Event>>,
    pub(super) config: Readable<Option<SriovOperatorConfig>>,
    /// The webhook configuration of the injector.
    pub(super) injector: Readable<Option<MutatingWebhookConfiguration>>,
    /// The networks that the pod selects.
    pub(super) networks: Vec<PodNetwork>,
    pub(super) policies: Readable<Vec<SriovNetworkNodePolicy>>,
    pub(super) claims: PodClaims,
    /// The claims and their classes, as far as they could be read.
    pub(super) claim_objects: ClaimObjects,
    /// The classes that offer an extended resource. Empty if the pod has a node.
    pub(super) extended_classes: Vec<DeviceClass>,
    /// The node state of the node of a pod with devices or claims.
    pub(super) node_state: Option<SriovNetworkNodeState>,
    /// True if the pod has a warning, and `explain node` finds a problem of its node.
    pub(super) has_node_problem: bool,
    /// The problems of the other pods of its node, if the pod does not start. They can keep the VF
    /// that it has got.
    pub(super) neighbors: Vec<Explanation>,
    /// The nodes that offer a device that the pod requests, or that its policy selects. Empty if
    /// the pod has a node.
    pub(super) nodes: Readable<Vec<OfferingNode>>,
}

/// A network that the pod selects.
#[derive(Clone, Debug)]
pub(crate) struct PodNetwork {
    pub(super) namespace: String,
    pub(super) name: String,
    /// `None` if the NetworkAttachmentDefinition does not exist.
    pub(super) nad: Readable<Option<Nad>>,
    /// The name in the CNI configuration.
    pub(super) config_name: Option<String>,
}

/// A node that offers devices, or may have to.
#[derive(Clone, Debug)]
pub(crate) struct OfferingNode {
    pub(super) name: String,
    summary: NodeSummary,
    pub(super) offered: DeviceCounts,
    /// The devices that pods use. `None` if the pods of the node were not read.
    pub(super) used: Option<DeviceCounts>,
    /// The number of VFs that the NICs of each resource can still get, by its name without the
    /// prefix. `None` if the node state was not read.
    pub(super) spare: Option<DeviceCounts>,
    /// The number of VFs in the spec of the node state, by the name without the prefix.
    pub(super) wanted: DeviceCounts,
}

/// The reason why the scheduler cannot place a pod on a node, however many devices are free.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Obstacle<'a> {
    Taint(&'a str),
    NodeSelector,
    NodeAffinity,
    /// A taint with which Kubernetes marks a fault of the node, such as a full disk.
    Fault(&'a str),
    Down,
    Cordon,
}

impl Obstacle<'_> {
    /// Returns true if the node is meant for the pod, and is only out of service.
    pub(super) fn is_passing(self) -> bool {
        matches!(self, Self::Fault(_) | Self::Down | Self::Cordon)
    }

    pub(super) fn describe(self) -> String {
        match self {
            Self::Taint(key) => format!("the pod does not tolerate the taint {key}"),
            Self::NodeSelector => "spec.nodeSelector of the pod excludes the node".to_owned(),
            Self::NodeAffinity => "the node affinity of the pod excludes the node".to_owned(),
            Self::Fault(key) => format!("the node has the taint {key}"),
            Self::Down => "the node is NotReady".to_owned(),
            Self::Cordon => "the node is cordoned".to_owned(),
        }
    }

    pub(super) fn advise(self, node: &str) -> String {
        match self {
            Self::Taint(key) => format!("If {node} is meant for the pod, let it tolerate {key}."),
            Self::NodeSelector | Self::NodeAffinity => {
                "Correct the nodes that the pod selects, or give one of them VFs.".to_owned()
            }
            Self::Fault(key) => format!("Repair {node}, which has the taint {key}."),
            Self::Down => format!("Repair {node}, which is NotReady."),
            Self::Cordon => format!("Wait for the work on {node}, or uncordon it if that is over."),
        }
    }
}

impl PodFacts {
    /// Returns the name of the pod for messages.
    pub(super) fn object(&self) -> String {
        format!("Pod {}/{}", self.namespace, self.name)
    }

    /// Returns a command of kubectl in the namespace of the pod.
    pub(super) fn kubectl(&self, arguments: &str) -> String {
        format!("kubectl -n {} {arguments}", self.namespace)
    }

    /// Returns a command of kubectl in the namespace of the operator.
    pub(super) fn operator_kubectl(&self, arguments: &str) -> String {
        format!("kubectl -n {} {arguments}", self.operator_namespace)
    }

    /// Returns the VFs of all claims of the pod.
    pub(super) fn claimed_vfs(&self) -> impl Iterator<Item = &ClaimedVf> {
        let claims = self
            .claims
            .all()
            .filter_map(|source| self.claim_objects.claim(&self.namespace, source).ok());
        claims.flat_map(ResourceClaim::vfs)
    }

    /// Returns the interfaces that Multus has added.
    pub(super) fn attachments(&self) -> Vec<Attachment> {
        Attachment::all(annotation(&self.pod, NETWORK_STATUS))
    }

    /// Returns the namespace and the name of each selected network that lacks its interface.
    pub(super) fn unattached_networks(&self) -> Vec<(String, String)> {
        let mut attachments = self.attachments();
        let mut unattached = Vec::new();
        let selected = selected_networks(&self.pod.metadata, &self.multus_namespace);
        for (namespace, name) in selected.unwrap_or_default() {
            // A pod that selects a network twice needs two interfaces.
            if let Some(index) = attachments
                .iter()
                .position(|it| it.is_of(&namespace, &name))
            {
                attachments.swap_remove(index);
            } else {
                unattached.push((namespace, name));
            }
        }
        unattached
    }

    pub(crate) fn runs_with_all_interfaces(&self) -> bool {
        self.phase() == "Running" && self.unattached_networks().is_empty()
    }

    pub(super) fn uses_host_network(&self) -> bool {
        self.pod
            .spec
            .as_ref()
            .is_some_and(|spec| spec.host_network == Some(true))
    }

    pub(super) fn phase(&self) -> &str {
        let phase = self
            .pod
            .status
            .as_ref()
            .and_then(|status| status.phase.as_deref());
        phase.unwrap_or_default()
    }
}

impl OfferingNode {
    /// Returns `None` if the node offers none of the devices, and no policy for them selects it.
    pub(super) fn new(
        node: NameAndNode,
        requested: &DeviceCounts,
        policies: &[SriovNetworkNodePolicy],
    ) -> Option<Self> {
        let NameAndNode(name, summary) = node;
        // The pod can have the wrong prefix.
        let is_requested = |name: &str| {
            requested
                .keys()
                .any(|it| without_prefix(it) == without_prefix(name))
        };
        let offered: DeviceCounts = summary
            .devices
            .iter()
            .flatten()
            .filter(|(name, count)| *count > 0 && is_requested(name))
            .map(|(name, count)| (name.to_string(), i64::from(*count)))
            .collect();
        let mut specs = policies.iter().filter_map(|it| it.spec.as_ref());
        if offered.is_empty()
            && !specs.any(|it| {
                is_requested(&it.resource_name) && summary.labels.has_all(&it.node_selector)
            })
        {
            return None;
        }
        Some(Self {
            name,
            summary,
            offered,
            used: None,
            spare: None,
            wanted: DeviceCounts::new(),
        })
    }

    /// Returns the obstacle that lasts longest.
    pub(super) fn obstacle(&self, pod: &Pod) -> Option<Obstacle<'_>> {
        let (spec, node) = (pod.spec.as_ref()?, &self.summary);
        let tolerations = spec.tolerations.as_deref().unwrap_or_default();
        let selector = spec.node_selector.as_ref();
        let taints = node.taints.iter().filter(|it| !it.allows(tolerations));
        let (faults, taints): (Vec<_>, Vec<_>) =
            taints.partition(|it| it.key().starts_with("node.kubernetes.io/"));
        Some(if selector.is_some_and(|it| !node.labels.has_all(it)) {
            Obstacle::NodeSelector
        } else if !has_node_affinity(spec, &self.name, node) {
            Obstacle::NodeAffinity
        } else if let Some(taint) = taints.first() {
            Obstacle::Taint(taint.key())
        } else if node.is_down {
            // The status of such a node still has the devices that the kubelet reported last.
            Obstacle::Down
        } else if node.is_cordoned() && !tolerates_cordon(spec) {
            Obstacle::Cordon
        } else {
            Obstacle::Fault(faults.first()?.key())
        })
    }

    pub(super) fn offer(&self, resource: &str) -> i64 {
        self.offered.get(resource).copied().unwrap_or_default()
    }

    pub(super) fn evidence(&self, resource: &str, remark: &str) -> Evidence {
        Evidence::new(
            &format!("Node {}", self.name),
            &format!("status.allocatable[{resource}]"),
            format!("{}, {remark}", self.offer(resource)),
        )
    }

    /// Returns the VFs that the node should offer, if it offers fewer.
    pub(super) fn unmet(&self, resource: &str) -> Option<i64> {
        let wanted = *self.wanted.get(without_prefix(resource))?;
        (wanted > self.offer(resource)).then_some(wanted)
    }

    /// Returns true if the kubelet lists the resource without devices, as after their loss.
    pub(super) fn has_offered(&self, resource: &str) -> bool {
        let mut devices = self.summary.devices.iter().flatten();
        devices.any(|(name, count)| **name == *resource && *count == 0)
    }

    /// Returns the requested resources that the node does not offer.
    pub(super) fn lacking<'a>(&self, requested: &'a DeviceCounts) -> Vec<&'a str> {
        let lacking = requested
            .keys()
            .filter(|it| !self.offered.contains_key(*it));
        lacking.map(String::as_str).collect()
    }

    /// Returns true if the node fits the pod once enough of its devices are free.
    pub(super) fn can_run(&self, pod: &Pod, requested: &DeviceCounts) -> bool {
        self.obstacle(pod).is_none() && self.lacking(requested).is_empty()
    }
}

pub(super) fn without_prefix(resource: &str) -> &str {
    resource.rsplit('/').next().unwrap_or_default()
}

/// Returns the annotation of a pod, or an empty text.
pub(super) fn annotation<'a>(pod: &'a Pod, key: &str) -> &'a str {
    pod.annotations().get(key).map_or("", String::as_str)
}
