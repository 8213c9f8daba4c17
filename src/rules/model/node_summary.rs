//! Nodes as admission and the controllers use them.

use std::{collections::BTreeMap, time::Duration};

use jiff::Timestamp;
use serde::Deserialize;
use serde_json::Value;

use super::{
    LabelList, Nodes,
    allocation::{AllocationMode, MAX_PROBLEM, NodeAllocation, dra_devices},
    cordon::{Cordon, JOINS_WITHIN},
    operating_system::OperatingSystem,
    taint::{NodeTaint, TimedTaint},
};
use crate::base::{fingerprint::stable_hash, quantity::ParsedQuantity, text::shorten, time::span};

/// The value of `sriovnetwork.openshift.io/cordoned-by` if the operator cordoned the node.
pub(crate) const CORDONED_BY_OPERATOR: &str = "sriov-operator";
/// The longest `providerID` that is kept, in bytes. A kubelet can set a megabyte, which a review
/// would search for each NIC.
const MAX_PROVIDER_ID: usize = 512;
/// The longest list of former resources that is kept, in bytes. The operator writes no longer one.
const MAX_FORMER_RESOURCES: usize = 4096;
/// The most taints that are kept. A kubelet can register with thousands.
const MAX_TAINTS: usize = 32;

/// The most extended resources that are kept, and their longest name. A kubelet can report
/// thousands.
const MAX_RESOURCES: usize = 256;
const MAX_RESOURCE_NAME: usize = 317;

/// The number of devices of each extended resource that has some.
type Devices = Box<[(Box<str>, u32)]>;

/// The parts of a Node that are used.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(from = "NodeBody")]
pub(crate) struct NodeSummary {
    pub labels: LabelList,
    /// `spec.providerID`, empty if absent.
    pub(crate) provider_id: Box<str>,
    pub(crate) operating_system: OperatingSystem,
    /// True if the condition `Ready` is False or Unknown.
    pub(crate) is_down: bool,
    /// True if the condition `Ready` is Unknown, because the kubelet does not report.
    pub(crate) is_unreachable: bool,
    /// The time of the last transition of the condition `Ready`.
    pub(crate) ready_changed_at: Option<Timestamp>,
    created: Option<Timestamp>,
    /// The stable hash of the uid.
    pub(crate) identity: u32,
    /// The stable hash of the boot ID.
    pub(crate) boot: Option<u64>,
    /// The allocatable devices, and those of the DRA driver. `None` if no kubelet has written the
    /// status.
    pub(crate) devices: Option<Devices>,
    /// The first [`MAX_TAINTS`] taints.
    pub(crate) taints: Box<[NodeTaint]>,
    pub(crate) has_more_taints: bool,
    /// `None` unless `spec.unschedulable` is true.
    pub(crate) cordon: Option<Box<Cordon>>,
    /// Boxed to save memory, because most nodes without the config daemon have none of these
    /// annotations.
    annotations: Option<Box<NodeAnnotations>>,
    allocation: Option<Box<AllocationAnnotations>>,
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
    uid: Option<String>,
    #[serde(rename = "creationTimestamp")]
    created: Option<Timestamp>,
    #[serde(default)]
    labels: LabelList,
    annotations: Option<AnnotationFields>,
}

#[derive(Default, Deserialize)]
struct AnnotationFields {
    #[serde(rename = "sriovnetwork.openshift.io/state")]
    wanted: Option<Box<str>>,
    #[serde(rename = "sriovnetwork.openshift.io/cordoned-by")]
    cordoned_by: Option<Box<str>>,
    #[serde(rename = "sriovnetwork.openshift.io/former-resources")]
    former_resources: Option<Box<str>>,
    #[serde(rename = "machineconfiguration.openshift.io/desiredConfig")]
    machine_config: Option<Box<str>>,
    #[serde(rename = "sriovnetwork.openshift.io/device-allocation")]
    mode: Option<Box<str>>,
    #[serde(rename = "sriovnetwork.openshift.io/device-allocation-move")]
    step: Option<Box<str>>,
    #[serde(rename = "sriovnetwork.openshift.io/device-allocation-problem")]
    problem: Option<Box<str>>,
    #[serde(rename = "sriovnetwork.openshift.io/dra-devices")]
    dra_devices: Option<Box<str>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct AllocationAnnotations {
    state: NodeAllocation,
    problem: Option<Box<str>>,
    dra_devices: Devices,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct NodeAnnotations {
    wanted: Option<Box<str>>,
    cordoned_by: Option<Box<str>>,
    former_resources: Option<Box<str>>,
    machine_config: Option<Box<str>>,
}

#[derive(Default, Deserialize)]
struct NodeSpecFields {
    #[serde(rename = "providerID")]
    provider_id: Option<Box<str>>,
    unschedulable: Option<bool>,
    taints: Option<Vec<TimedTaint>>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct KubeletStatus {
    conditions: Option<Vec<KubeletCondition>>,
    allocatable: Option<BTreeMap<String, Value>>,
    node_info: Option<KubeletInfo>,
}

#[derive(Default, Deserialize)]
struct KubeletInfo {
    #[serde(rename = "bootID")]
    boot_id: Option<String>,
    #[serde(rename = "osImage")]
    os_image: Option<String>,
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
        let metadata = body.metadata;
        let spec = body.spec;
        let status = body.status;
        let taints = spec.taints.unwrap_or_default();
        let cordon = (spec.unschedulable == Some(true)).then(|| Box::new(Cordon::new(&taints)));
        let ready = status
            .conditions
            .iter()
            .flatten()
            .find(|one| one.r#type == "Ready");
        let KubeletInfo { boot_id, os_image } = status.node_info.unwrap_or_default();
        let has_kubelet = ready.is_some() || status.allocatable.is_some();
        let fields = metadata.annotations.unwrap_or_default();
        let allocation = AllocationAnnotations::from(&fields);
        let annotations = NodeAnnotations {
            wanted: fields.wanted,
            cordoned_by: fields.cordoned_by,
            former_resources: fields
                .former_resources
                .filter(|former| former.len() <= MAX_FORMER_RESOURCES),
            machine_config: fields.machine_config,
        };
        Self {
            labels: metadata.labels,
            created: metadata.created,
            identity: metadata.uid.as_deref().map_or(0, stable_hash),
            provider_id: shorten(&spec.provider_id.unwrap_or_default(), MAX_PROVIDER_ID).into(),
            operating_system: OperatingSystem::parse(&os_image.unwrap_or_default()),
            is_down: ready.is_some_and(|ready| ready.status != "True"),
            is_unreachable: ready.is_some_and(|ready| ready.status == "Unknown"),
            ready_changed_at: ready
                .and_then(|ready| ready.last_transition_time.as_ref()?.parse().ok()),
            boot: boot_id
                .filter(|id| !id.is_empty())
                .map(|id| stable_hash(&id).into()),
            devices: has_kubelet.then(|| {
                devices(
                    status.allocatable.unwrap_or_default(),
                    &allocation.dra_devices,
                )
            }),
            has_more_taints: taints.len() > MAX_TAINTS,
            taints: taints
                .into_iter()
                .take(MAX_TAINTS)
                .map(|it| it.taint)
                .collect(),
            cordon,
            annotations: (annotations != NodeAnnotations::default()).then(|| Box::new(annotations)),
            allocation: (allocation != AllocationAnnotations::default())
                .then(|| Box::new(allocation)),
        }
    }
}

impl From<&AnnotationFields> for AllocationAnnotations {
    fn from(fields: &AnnotationFields) -> Self {
        let state = NodeAllocation::read(fields.mode.as_deref(), fields.step.as_deref());
        let published = if state.mode == AllocationMode::Dra {
            fields.dra_devices.as_deref()
        } else {
            None
        };
        let published = dra_devices(published.unwrap_or_default())
            .filter(|(name, _)| name.len() <= MAX_RESOURCE_NAME);
        Self {
            state,
            problem: fields
                .problem
                .as_deref()
                .map(|text| shorten(text, MAX_PROBLEM).into()),
            dra_devices: published
                .take(MAX_RESOURCES)
                .map(|(name, count)| (name.into(), count))
                .collect(),
        }
    }
}

fn devices(allocatable: BTreeMap<String, Value>, of_driver: &Devices) -> Devices {
    let extended = allocatable
        .into_iter()
        .filter(|(name, _)| name.contains('/') && name.len() <= MAX_RESOURCE_NAME);
    let counted = extended.filter_map(|(name, quantity)| {
        let count = ParsedQuantity::parse(quantity.as_str()?)?.count()?;
        let count = u32::try_from(count).unwrap_or(u32::MAX);
        (count > 0).then(|| (name.into(), count))
    });
    counted
        .take(MAX_RESOURCES)
        .chain(of_driver.iter().cloned())
        .collect()
}

impl NodeSummary {
    /// Returns the number of devices that the node offers of a resource, or `None` if no kubelet
    /// has reported. Without `prefix`, any prefix matches.
    pub(crate) fn offered(&self, prefix: Option<&str>, resource: &str) -> Option<u32> {
        let matching = self.devices.as_ref()?.iter().filter(|(name, _)| {
            name.split_once('/').is_some_and(|(own, name)| {
                name == resource && prefix.is_none_or(|prefix| own == prefix)
            })
        });
        Some(matching.map(|(_, count)| *count).max().unwrap_or_default())
    }

    /// The request of the config daemon.
    pub(crate) fn daemon_request(&self) -> Option<&str> {
        self.annotations.as_ref()?.wanted.as_deref()
    }

    pub(crate) fn allocation(&self) -> NodeAllocation {
        self.allocation.as_ref().map_or_default(|it| it.state)
    }

    /// Returns why the node does not get the mode of its pool.
    pub(crate) fn allocation_problem(&self) -> Option<&str> {
        self.allocation.as_ref()?.problem.as_deref()
    }

    /// Returns the recorded number of devices that the DRA driver offers of each resource.
    pub(crate) fn dra_devices(&self) -> &[(Box<str>, u32)] {
        self.allocation.as_ref().map_or(&[], |it| &it.dra_devices)
    }

    /// OpenShift: the name of the MachineConfig that the node should have.
    pub(crate) fn machine_config(&self) -> Option<&str> {
        self.annotations.as_ref()?.machine_config.as_deref()
    }

    /// Returns the resources that the node had earlier, separated by commas.
    pub(crate) fn former_resources(&self) -> &str {
        let former = || self.annotations.as_ref()?.former_resources.as_deref();
        former().unwrap_or_default()
    }

    /// Returns true if the cluster autoscaler is about to delete the Node.
    pub(crate) fn is_leaving(&self) -> bool {
        self.taints.iter().any(NodeTaint::announces_deletion)
    }

    /// Returns true if a cordon that begins at this time belongs to the provisioning of the Node,
    /// which can wait for its VFs.
    pub(crate) fn is_joining(&self, at: Timestamp) -> bool {
        self.is_younger_than(JOINS_WITHIN, at)
    }

    pub(crate) fn is_younger_than(&self, age: Duration, at: Timestamp) -> bool {
        self.created.is_some_and(|created| span(created, at) < age)
    }

    pub(crate) fn is_control_plane(&self) -> bool {
        let mut keys = Nodes::CONTROL_PLANE_LABELS.into_iter();
        keys.any(|key| self.labels.get(key).is_some())
    }

    /// Returns true if the node is cordoned.
    pub(crate) fn is_cordoned(&self) -> bool {
        self.cordon.is_some()
    }

    /// Returns the cordon of a person or of another program.
    pub(crate) fn foreign_cordon(&self) -> Option<Cordon> {
        let cordon = self.cordon.as_deref().copied();
        cordon.filter(|_| !self.is_cordoned_by_operator())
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
    use crate::rules::drain::NodeDrainView;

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
        let expected = NodeDrainView {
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
