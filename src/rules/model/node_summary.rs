//! Nodes as admission and the controllers use them.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::Deserialize;
use serde_json::Value;

use super::LabelList;
use crate::base::{fingerprint::fingerprint, quantity::ParsedQuantity, text::shorten};

/// The value of `sriovnetwork.openshift.io/cordoned-by` if the operator cordoned the node.
pub const CORDONED_BY_OPERATOR: &str = "sriov-operator";
/// The longest `providerID` that is kept, in bytes. A kubelet can set a megabyte, which a review would search for each NIC.
const MAX_PROVIDER_ID: usize = 512;
/// The longest list of former resources that is kept, in bytes. The operator writes no longer one.
const MAX_FORMER_RESOURCES: usize = 4096;

/// The most extended resources that are kept, and their longest name. A kubelet can report thousands.
const MAX_RESOURCES: usize = 256;
const MAX_RESOURCE_NAME: usize = 317;

/// The number of devices of each extended resource that has some.
type Devices = Box<[(Box<str>, u32)]>;

/// The parts of a Node that are used.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(from = "NodeBody")]
pub struct NodeSummary {
    pub labels: LabelList,
    /// `spec.providerID`, empty if absent.
    pub provider_id: Box<str>,
    /// True if the condition `Ready` is False or Unknown.
    pub is_down: bool,
    /// The time of the last transition of the condition `Ready`.
    pub(crate) ready_changed_at: Option<Timestamp>,
    /// The fingerprint of the boot ID.
    pub(crate) boot: Option<u64>,
    /// The allocatable devices. `None` if no kubelet has written the status.
    pub(crate) devices: Option<Devices>,
    unschedulable: bool,
    /// Boxed to save memory, because most nodes without the config daemon have none of these annotations.
    annotations: Option<Box<NodeAnnotations>>,
}

#[derive(Deserialize)]
struct NodeBody {
    metadata: NodeMetadata,
    #[serde(default)]
    spec: NodeSpecFields,
    #[serde(default)]
    status: KubeletStatus,
}

#[derive(Deserialize)]
struct NodeMetadata {
    #[serde(default)]
    labels: LabelList,
    annotations: Option<NodeAnnotations>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
struct NodeAnnotations {
    #[serde(rename = "sriovnetwork.openshift.io/state")]
    wanted: Option<Box<str>>,
    #[serde(rename = "sriovnetwork.openshift.io/cordoned-by")]
    cordoned_by: Option<Box<str>>,
    #[serde(rename = "sriovnetwork.openshift.io/former-resources")]
    former_resources: Option<Box<str>>,
    #[serde(rename = "machineconfiguration.openshift.io/desiredConfig")]
    machine_config: Option<Box<str>>,
}

#[derive(Default, Deserialize)]
struct NodeSpecFields {
    #[serde(rename = "providerID")]
    provider_id: Option<Box<str>>,
    unschedulable: Option<bool>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct KubeletStatus {
    conditions: Option<Vec<KubeletCondition>>,
    allocatable: Option<BTreeMap<String, Value>>,
    node_info: Option<KubeletInfo>,
}

#[derive(Deserialize)]
struct KubeletInfo {
    #[serde(rename = "bootID")]
    boot_id: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct KubeletCondition {
    r#type: String,
    status: String,
    /// A text, because the API server accepts later times than the library for times.
    last_transition_time: Option<String>,
}

impl From<NodeBody> for NodeSummary {
    fn from(body: NodeBody) -> Self {
        let (metadata, spec) = (body.metadata, body.spec);
        let status = body.status;
        let mut conditions = status.conditions.iter().flatten();
        let ready = conditions.find(|one| one.r#type == "Ready");
        let boot_id = status.node_info.and_then(|info| info.boot_id);
        let has_kubelet = ready.is_some() || status.allocatable.is_some();
        let mut annotations = metadata.annotations.unwrap_or_default();
        annotations
            .former_resources
            .take_if(|former| former.len() > MAX_FORMER_RESOURCES);
        Self {
            labels: metadata.labels,
            provider_id: shorten(&spec.provider_id.unwrap_or_default(), MAX_PROVIDER_ID).into(),
            is_down: ready.is_some_and(|ready| ready.status != "True"),
            ready_changed_at: ready
                .and_then(|ready| ready.last_transition_time.as_ref()?.parse().ok()),
            boot: boot_id.filter(|id| !id.is_empty()).map(fingerprint),
            devices: has_kubelet.then(|| devices(status.allocatable.unwrap_or_default())),
            unschedulable: spec.unschedulable.unwrap_or_default(),
            annotations: (annotations != NodeAnnotations::default()).then(|| Box::new(annotations)),
        }
    }
}

fn devices(allocatable: BTreeMap<String, Value>) -> Devices {
    let extended = allocatable
        .into_iter()
        .filter(|(name, _)| name.contains('/') && name.len() <= MAX_RESOURCE_NAME);
    let counted = extended.filter_map(|(name, quantity)| {
        let count = ParsedQuantity::parse(quantity.as_str()?)?.count()?;
        let count = u32::try_from(count).unwrap_or(u32::MAX);
        (count > 0).then(|| (name.into(), count))
    });
    counted.take(MAX_RESOURCES).collect()
}

impl NodeSummary {
    /// Returns the number of devices that the node offers of a resource, or `None` if no kubelet has reported. Without `prefix`, any
    /// prefix matches.
    pub(crate) fn offered(&self, prefix: Option<&str>, resource: &str) -> Option<u32> {
        let matching = self.devices.as_ref()?.iter().filter(|(name, _)| {
            name.split_once('/').is_some_and(|(own, name)| {
                name == resource && prefix.is_none_or(|prefix| own == prefix)
            })
        });
        Some(matching.map(|(_, count)| *count).max().unwrap_or_default())
    }

    /// The request of the config daemon.
    pub fn drain_request(&self) -> Option<&str> {
        self.annotations.as_ref()?.wanted.as_deref()
    }

    /// OpenShift: the name of the MachineConfig that the node should have.
    pub fn machine_config(&self) -> Option<&str> {
        self.annotations.as_ref()?.machine_config.as_deref()
    }

    /// Returns the resources that the node had earlier, separated by commas.
    pub(crate) fn former_resources(&self) -> &str {
        let former = || self.annotations.as_ref()?.former_resources.as_deref();
        former().unwrap_or_default()
    }

    /// Returns true if the node is cordoned.
    pub(crate) fn is_cordoned(&self) -> bool {
        self.unschedulable
    }

    /// Returns true if the operator has recorded that the cordon is its own.
    pub(crate) fn is_cordoned_by_operator(&self) -> bool {
        let cordoned_by = || self.annotations.as_ref()?.cordoned_by.as_deref();
        cordoned_by() == Some(CORDONED_BY_OPERATOR)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::rules::drain::NodeView;

    #[test]
    fn a_node_is_read_from_labels_and_annotations() {
        let node: NodeSummary = serde_json::from_value(json!({
            "metadata": {
                "labels": {"role": "bm", "rack": ""},
                "annotations": {
                    "sriovnetwork.openshift.io/state": "Drain_Required",
                    "sriovnetwork.openshift.io/cordoned-by": "sriov-operator",
                    "other": "x",
                },
            },
            "spec": {"unschedulable": true, "providerID": "p://a"},
        }))
        .unwrap();
        let expected = NodeView {
            wanted: Some("Drain_Required"),
            unschedulable: true,
            cordoned_by_operator: true,
        };
        assert_eq!(node.view(), expected);
        assert_eq!(
            node.labels.iter().collect::<Vec<_>>(),
            [("rack", ""), ("role", "bm")]
        );
        assert_eq!(&*node.provider_id, "p://a");
        let bare: NodeSummary = serde_json::from_value(json!({"metadata": {}})).unwrap();
        assert_eq!(bare, NodeSummary::default());
    }

    #[test]
    fn a_long_provider_id_is_shortened() {
        let node = json!({"metadata": {}, "spec": {"providerID": "o".repeat(100_000)}});
        let node: NodeSummary = serde_json::from_value(node).unwrap();
        assert_eq!(node.provider_id.len(), MAX_PROVIDER_ID);
    }
}
