//! Explains a pod. Each file answers one question from [`PodFacts`].

mod injection;
mod interfaces;
mod networks;
mod read;
mod rejected;
mod starting;
#[cfg(test)]
mod tests;
mod waiting;

use std::collections::BTreeMap;

use k8s_openapi::api::{
    admissionregistration::v1::MutatingWebhookConfiguration,
    core::v1::{Event, Node, Pod},
};

use super::{
    devices::{DeviceCounts, devices},
    explanation::Explanation,
};
use crate::{
    api::{SriovNetworkNodePolicy, SriovOperatorConfig},
    cli::part::Part,
    field_error::join_errors,
    inject::{DEFAULT_NETWORK, NETWORKS, selection},
};

/// The questions, in the order of the answers. To add a question, add a file and its function here.
const QUESTIONS: &[fn(&PodFacts) -> Vec<Explanation>] = &[
    networks::explain,
    injection::explain,
    waiting::explain,
    starting::explain,
    rejected::explain,
    interfaces::explain,
];

/// The objects on which the answers about a pod are based.
#[derive(Clone, Debug)]
pub(crate) struct PodFacts {
    /// The namespace of the operator.
    operator_namespace: String,
    multus_namespace: String,
    namespace: String,
    name: String,
    pod: Pod,
    /// The Events about the pod.
    events: Part<Vec<Event>>,
    config: Part<Option<SriovOperatorConfig>>,
    /// The webhook configuration of the injector.
    injector: Part<Option<MutatingWebhookConfiguration>>,
    /// The networks that the pod selects.
    networks: Vec<PodNetwork>,
    policies: Part<Vec<SriovNetworkNodePolicy>>,
    /// The nodes that offer a device that the pod requests. Empty if the pod has a node.
    nodes: Part<Vec<OfferingNode>>,
}

/// A network that the pod selects.
#[derive(Clone, Debug)]
pub(crate) struct PodNetwork {
    namespace: String,
    name: String,
    /// The resource that the network needs, or an empty text. `None` if the NetworkAttachmentDefinition does not exist.
    resource: Part<Option<String>>,
}

/// A node that offers devices.
#[derive(Clone, Debug)]
pub(crate) struct OfferingNode {
    name: String,
    labels: BTreeMap<String, String>,
    is_cordoned: bool,
    offered: DeviceCounts,
    /// The devices that pods use. `None` if the pods of the node were not read.
    used: Option<DeviceCounts>,
}

/// Answers all questions.
pub(crate) fn explain(facts: &PodFacts) -> Vec<Explanation> {
    let answers = QUESTIONS.iter().flat_map(|explain| explain(facts));
    answers.collect()
}

impl PodFacts {
    /// Returns the name of the pod for messages.
    fn object(&self) -> String {
        format!("Pod {}/{}", self.namespace, self.name)
    }

    /// Returns a command of kubectl in the namespace of the pod.
    fn kubectl(&self, arguments: &str) -> String {
        format!("kubectl -n {} {arguments}", self.namespace)
    }

    /// Returns a command of kubectl in the namespace of the operator.
    fn operator_kubectl(&self, arguments: &str) -> String {
        format!("kubectl -n {} {arguments}", self.operator_namespace)
    }

    fn phase(&self) -> &str {
        let status = self.pod.status.as_ref();
        let phase = status.and_then(|status| status.phase.as_deref());
        phase.unwrap_or_default()
    }
}

impl OfferingNode {
    /// Returns `None` if the node offers none of the devices.
    fn new(node: &Node, requested: &DeviceCounts) -> Option<Self> {
        let status = node.status.as_ref()?;
        let mut offered = devices(status.allocatable.iter().flatten());
        offered.retain(|name, count| *count > 0 && requested.contains_key(name));
        let spec = node.spec.as_ref();
        (!offered.is_empty()).then(|| Self {
            name: node.metadata.name.clone().unwrap_or_default(),
            labels: node.metadata.labels.clone().unwrap_or_default(),
            is_cordoned: spec.and_then(|spec| spec.unschedulable) == Some(true),
            offered,
            used: None,
        })
    }

    /// Returns whether the scheduler can place the pod on the node, by its cordon and the node selector of the pod.
    fn can_run(&self, pod: &Pod) -> bool {
        let spec = pod.spec.as_ref();
        let selector = spec.and_then(|spec| spec.node_selector.as_ref());
        let mut selector = selector.into_iter().flatten();
        !self.is_cordoned && selector.all(|(key, value)| self.labels.get(key) == Some(value))
    }
}

/// Returns the annotation of a pod, or an empty text.
fn annotation<'a>(pod: &'a Pod, key: &str) -> &'a str {
    let annotations = pod.metadata.annotations.as_ref();
    let value = annotations.and_then(|annotations| annotations.get(key));
    value.map_or("", String::as_str)
}

/// Returns the namespace and the name of each network that the pod selects, or the errors in its annotations.
fn selected_networks(pod: &Pod, multus_namespace: &str) -> Result<Vec<(String, String)>, String> {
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
