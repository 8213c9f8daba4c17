//! `SriovNetwork`: an Ethernet network for pods, from which the operator creates a
//! NetworkAttachmentDefinition.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{condition::ConditionsStatus, resource::custom_resource};

custom_resource!(
    /// An Ethernet network that pods attach to through virtual functions.
    SriovNetwork,
    "sriovnetworks",
    Option<SriovNetworkSpec>,
    ConditionsStatus
);

/// Settings of the network.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SriovNetworkSpec {
    /// Capabilities of the CNI plugin, a JSON object such as `{"mac": true}`.
    pub capabilities: Option<String>,
    /// IPAM configuration, a JSON object.
    pub ipam: Option<String>,
    /// Link state of the virtual function.
    #[schemars(extend("enum" = ["auto", "enable", "disable"]))]
    pub link_state: Option<String>,
    /// Path of the CNI plugin's log file on the node.
    pub log_file: Option<String>,
    /// Log level of the CNI plugin.
    #[schemars(extend("enum" = ["panic", "error", "warning", "info", "debug", ""], "default" = "info"))]
    pub log_level: Option<String>,
    /// Maximum transmit rate of the virtual function, in Mbit/s. 0 disables the limit.
    #[schemars(range(min = 0))]
    pub max_tx_rate: Option<i64>,
    /// Configurations of additional CNI plugins, as JSON objects separated by commas.
    pub meta_plugins: Option<String>,
    /// Minimum transmit rate of the virtual function, in Mbit/s.
    #[schemars(range(min = 0))]
    pub min_tx_rate: Option<i64>,
    /// Namespace of the NetworkAttachmentDefinition. The default is the namespace of the network. Only networks in the operator's
    /// namespace can set another one.
    pub network_namespace: Option<String>,
    /// Name of the resource that provides the virtual functions, without the prefix.
    pub resource_name: String,
    /// MAC spoof checking of the virtual function.
    #[schemars(extend("enum" = ["on", "off"]))]
    pub spoof_chk: Option<String>,
    /// Trust mode of the virtual function.
    #[schemars(extend("enum" = ["on", "off"]))]
    pub trust: Option<String>,
    /// VLAN id of the virtual function. 0 means no VLAN.
    #[schemars(range(min = 0, max = 4094))]
    pub vlan: Option<i64>,
    /// VLAN protocol of the virtual function.
    #[schemars(extend("enum" = ["802.1q", "802.1Q", "802.1ad", "802.1AD"]))]
    pub vlan_proto: Option<String>,
    /// VLAN quality of service of the virtual function.
    #[serde(rename = "vlanQoS")]
    #[schemars(range(min = 0, max = 7))]
    pub vlan_qos: Option<i64>,
}
