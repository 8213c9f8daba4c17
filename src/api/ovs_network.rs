//! `OVSNetwork`: a network for pods through Open vSwitch, from which the operator creates a
//! NetworkAttachmentDefinition.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{condition::ConditionsStatus, resource::custom_resource};

custom_resource!(
    /// A network that pods attach to through virtual functions behind an Open vSwitch bridge.
    OVSNetwork,
    "ovsnetworks",
    Option<OVSNetworkSpec>,
    ConditionsStatus
);

/// Settings of the network.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct OVSNetworkSpec {
    /// Name of the Open vSwitch bridge. By default, the CNI plugin finds the bridge through the physical function.
    pub bridge: Option<String>,
    /// Capabilities of the CNI plugin, a JSON object.
    pub capabilities: Option<String>,
    /// Type of the interface in Open vSwitch.
    pub interface_type: Option<String>,
    /// IPAM configuration, a JSON object.
    pub ipam: Option<String>,
    /// Configurations of additional CNI plugins, as JSON objects separated by commas.
    pub meta_plugins: Option<String>,
    /// MTU of the bridge port, in bytes.
    pub mtu: Option<i64>,
    /// Namespace of the NetworkAttachmentDefinition. The default is the namespace of the network. Only networks in the operator's
    /// namespace can set another one.
    pub network_namespace: Option<String>,
    /// Name of the resource that provides the virtual functions, without the prefix.
    pub resource_name: String,
    /// VLANs of a trunk port.
    pub trunk: Option<Vec<Trunk>>,
    /// VLAN id of the bridge port.
    #[schemars(range(min = 0, max = 4095))]
    pub vlan: Option<i64>,
}

/// One VLAN of a trunk port, or a range of VLANs.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Trunk {
    /// A VLAN id.
    #[schemars(range(min = 0, max = 4095))]
    pub id: Option<i64>,
    /// Last VLAN id of a range.
    #[serde(rename = "maxID")]
    #[schemars(range(min = 0, max = 4095))]
    pub max_id: Option<i64>,
    /// First VLAN id of a range.
    #[serde(rename = "minID")]
    #[schemars(range(min = 0, max = 4095))]
    pub min_id: Option<i64>,
}
