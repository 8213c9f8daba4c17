//! Warns if the CNI plugins of a network cannot use the devices of its resource.
//!
//! The warnings name no node and no policy, because tenants read them.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::{
    api::node_policy::{DEFAULT_POLICY_NAME, E_SWITCH_SWITCHDEV},
    rules::{
        model::{ClusterView, Node, ParsedPolicy, nic_selector::Nic, node_policy::is_ethernet},
        network::NetworkKind,
        node::cni::{self, RdmaMove},
        node_state::host::is_exclusive,
    },
};

/// The most nodes that are compared, so that the review stays fast in a large cluster.
const MAX_COMPARED: usize = 2_000;

const NEEDS_INFINIBAND_PLUGIN: &str = "spec.resourceName: the resource has InfiniBand VFs, with \
    which no pod of this network starts; use a SriovIBNetwork";
const NEEDS_ETHERNET_PLUGIN: &str = "spec.resourceName: the resource has Ethernet VFs, with which \
    no pod of this network starts; use a SriovNetwork, or set linkType: IB in the policy";
const NEEDS_HOST_DEVICE: &str = "spec.resourceName: the resource has NICs of virtual machines, but \
    the CNI plugin needs a PF; use a NetworkAttachmentDefinition with the plugin host-device, \
    see: kubectl sriov generate";
const NEEDS_SWITCHDEV: &str = "spec.resourceName: the resource has VFs without a representor, with \
    which no pod of this network starts; set eSwitchMode: switchdev in the policy";
pub(crate) const NEEDS_NEWER_PLUGIN: &str = "spec.resourceName: the resource has VFs with vfio-pci, \
    with which ib-sriov-cni up to v1.3.0 starts no pod; set the chart value images.ibSriovCni to \
    a newer build";
const NEEDS_RDMA_PLUGIN: &str = "spec.metaPlugins: pods get no RDMA device on the nodes with \
    rdmaMode: exclusive; add {\"type\": \"rdma\"}";
const NEEDS_ISOLATION: &str = "spec.resourceName: pods get no RDMA device on the nodes with \
    rdmaMode: exclusive; use a NetworkAttachmentDefinition with rdmaIsolation: true, see: \
    kubectl sriov generate";
const HAS_ETHERNET_PLUGIN: &str = "spec.metaPlugins: the plugin rdma supports only Ethernet, and \
    can cost a pod its InfiniBand interface; with rdmaMode: exclusive, use a \
    NetworkAttachmentDefinition with rdmaIsolation: true, see: kubectl sriov generate";
const NEEDS_EXCLUSIVE_MODE: &str = "spec.metaPlugins: the plugin rdma fails on the nodes with \
    rdmaMode: shared; remove it, or set rdmaMode: exclusive in the pool";
pub(crate) const REPEATS_ADDRESSES: &str = "spec.ipam: the resource is on several nodes, and \
    host-local gives pods on two nodes the same addresses; use whereabouts if they share a network";

/// A property that at least one device of a resource has.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum DeviceProperty {
    Ethernet,
    Infiniband,
    InVirtualMachine,
    WithoutRepresentor,
    /// The device has `vfio-pci`, which the installed InfiniBand plugin does not support.
    UnsupportedVfio,
    ExclusiveRdma,
    SharedRdma,
}

/// The devices that the policies give to one resource.
#[derive(Default)]
pub(crate) struct ResourceDevices {
    properties: BTreeSet<DeviceProperty>,
    /// The MTUs that the config daemon keeps on the VFs.
    mtus: BTreeSet<i64>,
    is_on_several_nodes: bool,
}

impl ResourceDevices {
    pub(crate) fn find(resource: &str, view: ClusterView<'_>) -> Self {
        let nodes = view.cluster.nodes();
        let mut devices = Self::default();
        let mut first_node = None;
        let mut remaining = MAX_COMPARED;
        let policies = view
            .policies_except(DEFAULT_POLICY_NAME)
            .filter(|policy| policy.spec().resource_name == resource);
        for policy in policies {
            devices.add_policy(policy, view);
            if remaining == 0 {
                continue;
            }
            let mut selected = nodes
                .selection(policy.node_selector())
                .map_or_default(|selection| nodes.selected(&selection));
            selected.truncate(remaining);
            remaining -= selected.len();
            for (node, nics) in view.cluster.with_nics(&selected) {
                if devices.add_nics(policy, nics.unwrap_or_default()) {
                    devices.add_rdma_mode(policy, node, view);
                    devices.is_on_several_nodes |=
                        *first_node.get_or_insert(node.name()) != node.name();
                }
            }
        }
        devices
    }

    /// Returns the warnings about a network of this resource.
    pub(crate) fn warnings(&self, kind: NetworkKind, spec: &Value) -> Vec<String> {
        let mut warnings = Vec::from_iter(self.plugin_warning(kind));
        let text = |field: &str| spec[field].as_str().unwrap_or_default();
        let has_rdma_plugin = cni::has_plugin(text("metaPlugins"), "rdma");
        warnings.extend(self.rdma_warning(kind, has_rdma_plugin));
        if self.is_on_several_nodes && cni::has_plugin(text("ipam"), "host-local") {
            warnings.push(REPEATS_ADDRESSES);
        }
        let warnings = warnings.into_iter().map(str::to_owned);
        warnings.chain(self.mtu_warning(kind, spec)).collect()
    }

    fn mtu_warning(&self, kind: NetworkKind, spec: &Value) -> Option<String> {
        if kind != NetworkKind::Ovs {
            return None;
        }
        let left = cni::mtu_left_by_ovs(spec)?;
        let wanted = self.mtus.iter().find(|mtu| **mtu != left)?;
        Some(format!(
            "spec.mtu: the end of each pod can drain its node, because the VF keeps the MTU \
             {left}, and a policy of the resource sets {wanted}; use the same MTU in both"
        ))
    }

    fn rdma_warning(&self, kind: NetworkKind, has_plugin: bool) -> Option<&'static str> {
        let is_exclusive = self.has(DeviceProperty::ExclusiveRdma);
        match (RdmaMove::of_link(kind == NetworkKind::Ib), has_plugin) {
            (RdmaMove::MetaPlugin, false) => is_exclusive.then_some(NEEDS_RDMA_PLUGIN),
            (RdmaMove::MetaPlugin, true) => self
                .has(DeviceProperty::SharedRdma)
                .then_some(NEEDS_EXCLUSIVE_MODE),
            (RdmaMove::Isolation, false) => is_exclusive.then_some(NEEDS_ISOLATION),
            (RdmaMove::Isolation, true) => Some(HAS_ETHERNET_PLUGIN),
        }
    }

    fn plugin_warning(&self, kind: NetworkKind) -> Option<&'static str> {
        match kind {
            _ if self.has(DeviceProperty::InVirtualMachine) => Some(NEEDS_HOST_DEVICE),
            NetworkKind::Sriov | NetworkKind::Ovs if self.has(DeviceProperty::Infiniband) => {
                Some(NEEDS_INFINIBAND_PLUGIN)
            }
            NetworkKind::Ib if self.has(DeviceProperty::Ethernet) => Some(NEEDS_ETHERNET_PLUGIN),
            NetworkKind::Ib if self.has(DeviceProperty::UnsupportedVfio) => {
                Some(NEEDS_NEWER_PLUGIN)
            }
            NetworkKind::Ovs if self.has(DeviceProperty::WithoutRepresentor) => {
                Some(NEEDS_SWITCHDEV)
            }
            _ => None,
        }
    }

    fn has(&self, property: DeviceProperty) -> bool {
        self.properties.contains(&property)
    }

    /// Adds the properties that are known without a node.
    fn add_policy(&mut self, policy: &ParsedPolicy, view: ClusterView<'_>) {
        self.add_link_type(policy.link_type().unwrap_or_default());
        if policy.nics().net_filter().is_some() {
            self.properties.insert(DeviceProperty::InVirtualMachine);
        }
        if !policy.uses_vfio() && policy.vf_count() > 0 {
            self.mtus.extend(policy.mtu().filter(|mtu| *mtu > 0));
        }
        let image = &view.cluster.installation().infiniband_cni_image;
        if policy.uses_vfio() && cni::infiniband_lacks_vfio(image) {
            self.properties.insert(DeviceProperty::UnsupportedVfio);
        }
    }

    /// Adds the NICs that a policy selects. Returns false if it selects none.
    fn add_nics(&mut self, policy: &ParsedPolicy, nics: &[Nic]) -> bool {
        let mut has_match = false;
        for nic in nics.iter().filter(|nic| policy.nics().is_match(nic)) {
            has_match = true;
            self.add_link_type(policy.link_type().unwrap_or(&nic.link_type));
            if nic.is_virtual() {
                self.properties.insert(DeviceProperty::InVirtualMachine);
            }
            // Another policy of the NIC can have set the mode.
            if ![policy.e_switch_mode(), &nic.e_switch_mode].contains(&E_SWITCH_SWITCHDEV) {
                self.properties.insert(DeviceProperty::WithoutRepresentor);
            }
        }
        has_match
    }

    fn add_link_type(&mut self, link_type: &str) {
        if link_type.eq_ignore_ascii_case("ib") {
            self.properties.insert(DeviceProperty::Infiniband);
        } else if !link_type.is_empty() && is_ethernet(link_type) {
            self.properties.insert(DeviceProperty::Ethernet);
        }
    }

    fn add_rdma_mode(&mut self, policy: &ParsedPolicy, node: &Node, view: ClusterView<'_>) {
        if policy.spec().is_rdma != Some(true) {
            return;
        }
        let property = match is_exclusive(view.cluster, node) {
            Some(true) => DeviceProperty::ExclusiveRdma,
            Some(false) => DeviceProperty::SharedRdma,
            None => return,
        };
        self.properties.insert(property);
    }
}
