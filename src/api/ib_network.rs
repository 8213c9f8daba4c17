//! `SriovIBNetwork`: an InfiniBand network for pods, from which the operator creates a
//! NetworkAttachmentDefinition.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{condition::ConditionsStatus, resource::custom_resource};

custom_resource!(
    /// An InfiniBand network that pods attach to through virtual functions.
    SriovIBNetwork,
    "sriovibnetworks",
    Option<SriovIBNetworkSpec>,
    ConditionsStatus
);

/// Settings of the network.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SriovIBNetworkSpec {
    /// Capabilities of the CNI plugin, a JSON object such as `{"infinibandGUID": true}`.
    pub capabilities: Option<String>,
    /// IPAM configuration, a JSON object.
    pub ipam: Option<String>,
    /// Link state of the virtual function.
    #[schemars(extend("enum" = ["auto", "enable", "disable"]))]
    pub link_state: Option<String>,
    /// Configurations of additional CNI plugins, as JSON objects separated by commas.
    pub meta_plugins: Option<String>,
    /// Namespace of the NetworkAttachmentDefinition. The default is the namespace of the network. Only networks in the operator's
    /// namespace can set another one.
    pub network_namespace: Option<String>,
    /// Name of the resource that provides the virtual functions, without the prefix.
    pub resource_name: String,
}
