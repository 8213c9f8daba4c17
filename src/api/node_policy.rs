//! `SriovNetworkNodePolicy`: creates virtual functions on the selected NICs of the selected nodes.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{condition::MatchedNodesStatus, resource::custom_resource};

/// Name of the policy that the upstream operator used to create. It has no effect.
pub const DEFAULT_POLICY_NAME: &str = "default";
/// Default mode of the embedded switch of a NIC.
pub const E_SWITCH_LEGACY: &str = "legacy";
/// Mode of the embedded switch that vDPA and software bridges need.
pub const E_SWITCH_SWITCHDEV: &str = "switchdev";

custom_resource!(
    /// Creates virtual functions on the selected NICs of the selected nodes, and offers them as a resource.
    SriovNetworkNodePolicy,
    "sriovnetworknodepolicies",
    Option<SriovNetworkNodePolicySpec>,
    MatchedNodesStatus
);

/// Settings of the virtual functions.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SriovNetworkNodePolicySpec {
    /// Software bridge to which the physical functions are attached. Requires eSwitchMode switchdev.
    pub bridge: Option<Bridge>,
    /// Driver type of the virtual functions.
    #[schemars(extend("enum" = ["netdevice", "vfio-pci"], "default" = "netdevice"))]
    pub device_type: Option<String>,
    /// Mode of the NIC's embedded switch.
    #[schemars(extend("enum" = ["legacy", "switchdev"]))]
    pub e_switch_mode: Option<String>,
    /// If true, the device plugin does not report the NUMA node of the virtual functions.
    pub exclude_topology: Option<bool>,
    /// If true, the config daemon does not create the virtual functions. They must already exist.
    pub externally_managed: Option<bool>,
    /// If true, the virtual functions are also RDMA devices.
    pub is_rdma: Option<bool>,
    /// Link type of the physical function.
    #[schemars(extend("enum" = ["eth", "ETH", "ib", "IB"]))]
    pub link_type: Option<String>,
    /// MTU of the physical and virtual functions, in bytes.
    #[schemars(range(min = 1))]
    pub mtu: Option<i64>,
    /// If true, pods that use the resource get `/dev/vhost-net`.
    pub need_vhost_net: Option<bool>,
    /// Selects the NICs.
    pub nic_selector: NicSelector,
    /// Labels of the selected nodes. An empty selector selects all nodes.
    pub node_selector: BTreeMap<String, String>,
    /// Number of virtual functions of each physical function. The operator webhook denies 0.
    #[schemars(range(min = 0))]
    pub num_vfs: i64,
    /// Priority of the policy, from 0 (highest) to 99 (lowest). The webhook sets 99 if a new
    /// policy has no priority, or if an update removes it. A stored policy without a priority has
    /// the priority 0.
    #[schemars(range(min = 0, max = 99))]
    pub priority: Option<i64>,
    /// Name of the resource that provides the virtual functions, without the prefix.
    pub resource_name: String,
    /// Type of the vDPA devices on the virtual functions. Requires eSwitchMode switchdev.
    #[schemars(extend("enum" = ["virtio", "vhost"]))]
    pub vdpa_type: Option<String>,
}

/// Selects NICs. A NIC must match all fields that are set.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct NicSelector {
    /// PCI device id of the physical function, four lower-case hexadecimal digits such as `158b`.
    #[serde(rename = "deviceID")]
    pub device_id: Option<String>,
    /// Network of a virtual machine's NIC: `openstack/NetworkID:<id>` or `aws/NetworkID:<id>`.
    pub net_filter: Option<String>,
    /// Names of physical functions, each with an optional range of virtual functions: `ens1f0` or `ens1f0#0-3`.
    pub pf_names: Option<Vec<String>>,
    /// PCI addresses of physical functions, such as `0000:18:00.0`.
    pub root_devices: Option<Vec<String>>,
    /// PCI vendor id, four lower-case hexadecimal digits such as `8086`.
    pub vendor: Option<String>,
}

/// A software bridge.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Bridge {
    /// Open vSwitch bridge. An empty object creates a bridge with default settings.
    pub ovs: Option<OvsConfig>,
}

/// An Open vSwitch bridge and its uplink.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct OvsConfig {
    /// Settings of the bridge.
    pub bridge: Option<OvsBridge>,
    /// Settings of the uplink.
    pub uplink: Option<OvsUplink>,
}

/// Settings of an Open vSwitch bridge.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct OvsBridge {
    /// Column `datapath_type` of the bridge's row.
    pub datapath_type: Option<String>,
    /// Column `external_ids` of the bridge's row.
    #[serde(rename = "externalIDs")]
    pub external_ids: Option<BTreeMap<String, String>>,
    /// Column `fail_mode` of the bridge's row.
    #[schemars(extend("enum" = ["secure", "standalone"]))]
    pub fail_mode: Option<String>,
    /// Column `other_config` of the bridge's row.
    pub other_config: Option<BTreeMap<String, String>>,
}

/// Settings of an Open vSwitch bridge's uplink.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct OvsUplink {
    /// Settings of the uplink's interface.
    pub interface: Option<OvsInterface>,
}

/// Settings of an interface in Open vSwitch.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct OvsInterface {
    /// Column `external_ids` of the interface's row.
    #[serde(rename = "externalIDs")]
    pub external_ids: Option<BTreeMap<String, String>>,
    /// Column `mtu_request` of the interface's row, in bytes.
    pub mtu_request: Option<i64>,
    /// Column `options` of the interface's row.
    pub options: Option<BTreeMap<String, String>>,
    /// Column `other_config` of the interface's row.
    pub other_config: Option<BTreeMap<String, String>>,
    /// Column `type` of the interface's row.
    #[serde(rename = "type")]
    pub type_: Option<String>,
}
