//! `SriovNetworkNodeState`: the settings that the config daemon applies to a node, and the state
//! that it reports. Each node has one object with the name of the node.

use std::borrow::Cow;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{
    condition::Condition,
    node_policy::{E_SWITCH_SWITCHDEV, OvsBridge, OvsInterface},
    pool_config::{OtherConfig, is_default_offload},
    resource::custom_resource,
};
use crate::base::text::non_empty;

custom_resource!(
    /// The SR-IOV state of the node of the same name.
    SriovNetworkNodeState,
    "sriovnetworknodestates",
    SriovNetworkNodeStateSpec,
    SriovNetworkNodeStateStatus
);

/// Desired state of a node.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SriovNetworkNodeStateSpec {
    /// Software bridges.
    pub bridges: Option<Bridges>,
    /// Physical functions with their groups of virtual functions.
    pub interfaces: Option<Vec<Interface>>,
    /// Settings of the whole node.
    pub system: Option<System>,
}

impl SriovNetworkNodeStateSpec {
    /// Returns true if the spec configures a NIC or the host. A bridge needs a NIC.
    pub(crate) fn has_settings(&self) -> bool {
        self.interfaces
            .as_ref()
            .is_some_and(|nics| !nics.is_empty())
            || self.system.as_ref().is_some_and(|it| !it.is_empty())
    }

    /// Returns the groups of all physical functions.
    pub(crate) fn groups(&self) -> impl Iterator<Item = &VfGroup> {
        self.interfaces.iter().flatten().flat_map(Interface::groups)
    }

    pub(crate) fn ovs_bridges(&self) -> &[OvsBridgeState] {
        let ovs = self.bridges.as_ref().and_then(|all| all.ovs.as_deref());
        ovs.unwrap_or_default()
    }

    pub(crate) fn has_switchdev(&self) -> bool {
        let mut nics = self.interfaces.iter().flatten();
        nics.any(|nic| nic.e_switch_mode.as_deref() == Some(E_SWITCH_SWITCHDEV))
    }

    pub(crate) fn ovs_config(&self) -> Option<&OtherConfig> {
        self.system.as_ref()?.ovs_config.as_ref()
    }

    /// Returns the spec for hashes. They omit the default of `ovsConfig`, because a spec with it
    /// describes the same node as the spec that earlier versions have stored.
    pub(crate) fn without_default_offload(&self) -> Cow<'_, Self> {
        let mut spec = Cow::Borrowed(self);
        if self.ovs_config().is_some_and(is_default_offload) {
            spec.to_mut().system.get_or_insert_default().ovs_config = None;
        }
        spec
    }

    /// Returns the RDMA mode, if one is set.
    pub(crate) fn rdma_mode(&self) -> Option<&str> {
        non_empty(self.system.as_ref()?.rdma_mode.as_ref())
    }
}

/// Observed state of a node.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SriovNetworkNodeStateStatus {
    /// Software bridges.
    pub bridges: Option<Bridges>,
    /// The latest observations of the node's state.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
    /// Physical functions of the node.
    pub interfaces: Option<Vec<InterfaceStatus>>,
    /// Error of the last synchronization.
    pub last_sync_error: Option<String>,
    /// Status of the synchronization: Succeeded, Failed or InProgress.
    pub sync_status: Option<String>,
    /// Settings of the whole node.
    pub system: Option<System>,
}

/// Software bridges of a node.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Bridges {
    /// Open vSwitch bridges.
    pub ovs: Option<Vec<OvsBridgeState>>,
}

/// An Open vSwitch bridge of a node.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct OvsBridgeState {
    /// Settings of the bridge.
    pub bridge: Option<OvsBridge>,
    /// Name of the bridge.
    pub name: String,
    /// Uplinks of the bridge.
    pub uplinks: Option<Vec<OvsUplinkState>>,
}

/// An uplink of an Open vSwitch bridge.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct OvsUplinkState {
    /// Settings of the uplink's interface.
    pub interface: Option<OvsInterface>,
    /// Name of the physical function.
    pub name: Option<String>,
    /// PCI address of the physical function.
    pub pci_address: String,
}

/// Settings of a physical function.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Interface {
    /// Mode of the NIC's embedded switch: legacy or switchdev.
    pub e_switch_mode: Option<String>,
    /// If true, the config daemon does not create the virtual functions.
    pub externally_managed: Option<bool>,
    /// Link type of the physical function.
    pub link_type: Option<String>,
    /// MTU of the physical function, in bytes.
    pub mtu: Option<i64>,
    /// Name of the physical function.
    pub name: Option<String>,
    /// Number of virtual functions.
    pub num_vfs: Option<i64>,
    /// PCI address of the physical function.
    pub pci_address: String,
    /// Groups of virtual functions. Each group belongs to one resource.
    pub vf_groups: Option<Vec<VfGroup>>,
}

impl Interface {
    pub(crate) fn groups(&self) -> impl Iterator<Item = &VfGroup> {
        self.vf_groups.iter().flatten()
    }
}

/// A group of virtual functions of one physical function.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct VfGroup {
    /// Driver type of the virtual functions.
    pub device_type: Option<String>,
    /// If true, the virtual functions are also RDMA devices.
    pub is_rdma: Option<bool>,
    /// MTU of the virtual functions, in bytes.
    pub mtu: Option<i64>,
    /// Name of the policy that requests the group.
    pub policy_name: Option<String>,
    /// Name of the resource that provides the group, without the prefix.
    pub resource_name: Option<String>,
    /// Type of the vDPA devices on the virtual functions.
    pub vdpa_type: Option<String>,
    /// First and last virtual function, such as `0-3`.
    pub vf_range: Option<String>,
}

/// Reported state of a physical function.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct InterfaceStatus {
    /// Existing virtual functions.
    #[serde(rename = "Vfs")]
    pub vfs: Option<Vec<VirtualFunction>>,
    /// Alternative names of the physical function.
    pub alt_names: Option<Vec<String>>,
    /// PCI device id.
    #[serde(rename = "deviceID")]
    pub device_id: Option<String>,
    /// Driver in use.
    pub driver: Option<String>,
    /// Mode of the NIC's embedded switch.
    pub e_switch_mode: Option<String>,
    /// If true, the config daemon does not create the virtual functions.
    pub externally_managed: Option<bool>,
    /// Administrative state of the link: up or down.
    pub link_admin_state: Option<String>,
    /// Speed of the link.
    pub link_speed: Option<String>,
    /// Type of the link.
    pub link_type: Option<String>,
    /// MAC address.
    pub mac: Option<String>,
    /// MTU, in bytes.
    pub mtu: Option<i64>,
    /// Name of the physical function.
    pub name: Option<String>,
    /// Network of a virtual machine's NIC, such as `openstack/NetworkID:<id>`.
    pub net_filter: Option<String>,
    /// Number of existing virtual functions.
    pub num_vfs: Option<i64>,
    /// PCI address.
    pub pci_address: String,
    /// Number of virtual functions that the NIC supports.
    #[serde(rename = "totalvfs")]
    pub total_vfs: Option<i64>,
    /// PCI vendor id.
    pub vendor: Option<String>,
}

/// Reported state of a virtual function.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct VirtualFunction {
    /// VLAN id.
    #[serde(rename = "Vlan")]
    pub vlan: Option<i64>,
    /// MAC address that the physical function has for the virtual function.
    pub admin_mac: Option<String>,
    /// User of the virtual function.
    pub assigned: Option<String>,
    /// PCI device id.
    #[serde(rename = "deviceID")]
    pub device_id: Option<String>,
    /// Driver in use.
    pub driver: Option<String>,
    /// InfiniBand GUID.
    pub guid: Option<String>,
    /// MAC address.
    pub mac: Option<String>,
    /// MTU, in bytes.
    pub mtu: Option<i64>,
    /// Name of the network device.
    pub name: Option<String>,
    /// PCI address.
    pub pci_address: String,
    /// Name of the representor in switchdev mode.
    pub representor_name: Option<String>,
    /// Type of the vDPA device.
    pub vdpa_type: Option<String>,
    /// PCI vendor id.
    pub vendor: Option<String>,
    /// Index of the virtual function in its physical function, from 0.
    #[serde(rename = "vfID")]
    pub vf_id: i64,
}

/// Settings of a whole node.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct System {
    /// Entries of `other_config` in Open vSwitch, for a node with a NIC in switchdev mode.
    pub ovs_config: Option<OtherConfig>,
    /// Network namespace mode of the RDMA subsystem.
    #[schemars(extend("enum" = ["shared", "exclusive"]))]
    pub rdma_mode: Option<String>,
}

impl System {
    pub(crate) fn is_empty(&self) -> bool {
        // Without `..`, so that the compiler reports a new field.
        let Self {
            ovs_config,
            rdma_mode,
        } = self;
        ovs_config.is_none() && non_empty(rdma_mode.as_ref()).is_none()
    }
}
