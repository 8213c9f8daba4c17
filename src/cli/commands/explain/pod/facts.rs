//! The objects on which the answers about a pod are based.

use std::collections::BTreeMap;

use jiff::Timestamp;
use k8s_openapi::api::{
    admissionregistration::v1::MutatingWebhookConfiguration,
    core::v1::{Event, Node, Pod},
};
use kube::ResourceExt;

use crate::{
    api::{SriovNetworkNodePolicy, SriovNetworkNodeState, SriovOperatorConfig},
    base::field_error::join_errors,
    cli::{commands::explain::explanation::Explanation, snapshot::readable::Readable},
    rules::model::allocation::{DRA_DEVICES, dra_devices},
    rules::{
        inject::{DEFAULT_NETWORK, NETWORKS, Nad, selection},
        model::{
            pod_claims::PodClaims,
            vf_use::{DeviceCounts, devices},
        },
        node::dra::{ClaimObjects, ClaimedVf, DeviceClass, ResourceClaim},
    },
};

/// The objects on which the answers about a pod are based.
#[derive(Clone, Debug)]
pub(crate) struct PodFacts {
    pub(super) now: Timestamp,
    /// The namespace of the operator.
    pub(super) operator_namespace: String,
    pub(super) multus_namespace: String,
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
    /// The problems of the other pods of its node, if the pod does not start. They can keep the VF that it has got.
    pub(super) neighbors: Vec<Explanation>,
    /// The nodes that offer a device that the pod requests. Empty if the pod has a node.
    pub(super) nodes: Readable<Vec<OfferingNode>>,
}

/// A network that the pod selects.
#[derive(Clone, Debug)]
pub(crate) struct PodNetwork {
    pub(super) namespace: String,
    pub(super) name: String,
    /// `None` if the NetworkAttachmentDefinition does not exist.
    pub(super) nad: Readable<Option<Nad>>,
}

/// A node that offers devices.
#[derive(Clone, Debug)]
pub(crate) struct OfferingNode {
    pub(super) name: String,
    pub(super) labels: BTreeMap<String, String>,
    pub(super) is_cordoned: bool,
    pub(super) offered: DeviceCounts,
    /// The devices that pods use. `None` if the pods of the node were not read.
    pub(super) used: Option<DeviceCounts>,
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

    pub(super) fn phase(&self) -> &str {
        let status = self.pod.status.as_ref();
        let phase = status.and_then(|status| status.phase.as_deref());
        phase.unwrap_or_default()
    }
}

impl OfferingNode {
    /// Returns `None` if the node offers none of the devices.
    pub(super) fn new(node: &Node, requested: &DeviceCounts) -> Option<Self> {
        let status = node.status.as_ref()?;
        let mut offered = devices(status.allocatable.iter().flatten());
        let published = node.annotations().get(DRA_DEVICES);
        let published = dra_devices(published.map_or("", String::as_str));
        offered.extend(published.map(|(name, count)| (name.to_owned(), count.into())));
        // The pod can have the wrong prefix.
        let is_requested = |name: &str| {
            requested
                .keys()
                .any(|it| without_prefix(it) == without_prefix(name))
        };
        offered.retain(|name, count| *count > 0 && is_requested(name));
        let spec = node.spec.as_ref();
        (!offered.is_empty()).then(|| Self {
            name: node.metadata.name.clone().unwrap_or_default(),
            labels: node.labels().clone(),
            is_cordoned: spec.and_then(|spec| spec.unschedulable) == Some(true),
            offered,
            used: None,
        })
    }

    /// Returns whether the scheduler can place the pod on the node, by its cordon and the node selector of the pod.
    pub(super) fn can_run(&self, pod: &Pod) -> bool {
        let spec = pod.spec.as_ref();
        let selector = spec.and_then(|spec| spec.node_selector.as_ref());
        let mut selector = selector.into_iter().flatten();
        !self.is_cordoned && selector.all(|(key, value)| self.labels.get(key) == Some(value))
    }
}

pub(super) fn without_prefix(resource: &str) -> &str {
    resource.rsplit('/').next().unwrap_or_default()
}

/// Returns the annotation of a pod, or an empty text.
pub(super) fn annotation<'a>(pod: &'a Pod, key: &str) -> &'a str {
    pod.annotations().get(key).map_or("", String::as_str)
}

/// Returns the namespace and the name of each network that the pod selects, or the errors in its annotations.
pub(super) fn selected_networks(
    pod: &Pod,
    multus_namespace: &str,
) -> Result<Vec<(String, String)>, String> {
    let own = pod.metadata.namespace.as_deref().unwrap_or_default();
    let mut selected = Vec::new();
    for (key, namespace) in [(NETWORKS, own), (DEFAULT_NETWORK, multus_namespace)] {
        let selections = selection::parse(key, annotation(pod, key))
            .map_err(|errors| join_errors(&errors, 0))?;
        let networks = selections.networks.into_iter();
        selected.extend(networks.map(|network| {
            let namespace = network.namespace.unwrap_or_else(|| namespace.to_owned());
            (namespace, network.name)
        }));
    }
    Ok(selected)
}
