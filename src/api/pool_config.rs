//! `SriovNetworkPoolConfig`: settings for a pool of nodes.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{condition::MatchedNodesStatus, resource::custom_resource};

/// The MachineConfigPool of the control plane. Its nodes get no hardware offload.
pub const CONTROL_PLANE_POOL: &str = "master";

/// Entries of the column `other_config` in the table `Open_vSwitch`.
pub(crate) type OtherConfig = BTreeMap<String, String>;

/// The entry that enables hardware offload.
pub(crate) const HW_OFFLOAD: &str = "hw-offload";

pub(crate) fn default_offload() -> OtherConfig {
    [(HW_OFFLOAD.to_owned(), "true".to_owned())].into()
}

pub(crate) fn is_default_offload(config: &OtherConfig) -> bool {
    config.len() == 1 && config.get(HW_OFFLOAD).is_some_and(|value| value == "true")
}

custom_resource!(
    /// Settings for a pool of nodes: the number of concurrent drains, the RDMA mode and the OVS hardware offload.
    SriovNetworkPoolConfig,
    "sriovnetworkpoolconfigs",
    SriovNetworkPoolConfigSpec,
    MatchedNodesStatus
);

/// Desired state of a pool.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SriovNetworkPoolConfigSpec {
    /// Number of nodes that can drain at the same time: a number from 0, or a percentage from `1%` to `100%`. The default is 1.
    #[serde(default)]
    #[schemars(schema_with = "int_or_string")]
    pub max_unavailable: Option<IntOrString>,
    /// Selects the nodes of the pool. A missing or empty selector selects all nodes.
    #[schemars(extend("x-kubernetes-map-type" = "atomic"))]
    pub node_selector: Option<LabelSelector>,
    /// Hardware offload of Open vSwitch.
    pub ovs_hardware_offload_config: Option<OvsHardwareOffloadConfig>,
    /// Network namespace mode of the RDMA subsystem.
    #[schemars(extend("enum" = ["shared", "exclusive"]))]
    pub rdma_mode: Option<String>,
}

impl SriovNetworkPoolConfigSpec {
    /// Returns the MachineConfigPool whose nodes get OVS hardware offload. Such a pool has no node
    /// selector.
    pub fn offload_pool(&self) -> Option<&str> {
        let name = self.ovs_hardware_offload_config.as_ref()?.name.as_deref()?;
        (!name.is_empty()).then_some(name)
    }

    /// Returns `otherConfig`, unless it has its default.
    pub(crate) fn custom_offload(&self) -> Option<&OtherConfig> {
        let config = self.ovs_hardware_offload_config.as_ref()?;
        config
            .other_config
            .as_ref()
            .filter(|it| !is_default_offload(it))
    }
}

/// Hardware offload of Open vSwitch.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct OvsHardwareOffloadConfig {
    /// Name of the MachineConfigPool, on OpenShift.
    pub name: Option<String>,
    /// Entries of `other_config` in Open vSwitch. They replace the default, and a change reboots the nodes.
    #[schemars(extend("default" = default_offload()))]
    pub other_config: Option<OtherConfig>,
}

/// Selects objects by their labels. An object must meet all requirements.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LabelSelector {
    /// Requirements as expressions.
    #[schemars(extend("x-kubernetes-list-type" = "atomic"))]
    pub match_expressions: Option<Vec<LabelSelectorRequirement>>,
    /// Required labels with their values.
    pub match_labels: Option<BTreeMap<String, String>>,
}

/// A requirement on one label.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LabelSelectorRequirement {
    /// The label's key.
    pub key: String,
    /// In, NotIn, Exists or DoesNotExist.
    pub operator: String,
    /// Values for In and NotIn.
    #[schemars(extend("x-kubernetes-list-type" = "atomic"))]
    pub values: Option<Vec<String>>,
}

fn int_or_string(_: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "anyOf": [{"type": "integer"}, {"type": "string"}],
        "x-kubernetes-int-or-string": true,
    })
}
