//! The resources of a device plugin, computed from the spec of a node state. The operator needs
//! them if the policies do not describe the node: while the node is held, and for a NIC that is
//! missing in its report.

use super::plugin::Resource;
use crate::{
    api::{
        SriovNetworkNodeStateSpec,
        node_state::{Interface, VfGroup},
    },
    rules::{
        model::{ParsedPolicy, nic_selector::Nic},
        node::device_plugin::rejects_group,
    },
};

/// Returns the resources of a spec, which select their VFs by PCI address. The policies add the
/// settings that a spec does not contain.
pub(super) fn spec_resources(
    spec: &SriovNetworkNodeStateSpec,
    nics: &[Nic],
    policies: &[&ParsedPolicy],
) -> Vec<Resource> {
    let mut resources: Vec<Resource> = Vec::new();
    for interface in spec.interfaces.iter().flatten() {
        for group in interface.groups() {
            let name = group.resource_name.as_deref().unwrap_or_default();
            if rejects_group(group) {
                continue;
            }
            let policy = policies
                .iter()
                .copied()
                .find(|policy| Some(policy.name()) == group.policy_name.as_deref());
            if resources.iter().all(|known| known.resource_name != name) {
                resources.push(without_devices(name, group, policy));
            }
            if let Some(resource) = resources.iter_mut().find(|it| it.resource_name == name) {
                add_devices(
                    resource,
                    interface,
                    group,
                    is_virtual(interface, nics, policy),
                );
            }
        }
    }
    resources
}

fn without_devices(name: &str, group: &VfGroup, policy: Option<&ParsedPolicy>) -> Resource {
    let needs_vhost_net = policy.is_some_and(|policy| policy.spec().need_vhost_net == Some(true));
    let mut resource = Resource::default();
    name.clone_into(&mut resource.resource_name);
    resource.exclude_topology = policy.is_some_and(ParsedPolicy::is_topology_excluded);
    resource.selectors.is_rdma = Some(group.is_rdma == Some(true));
    resource.selectors.need_vhost_net = Some(needs_vhost_net);
    resource.selectors.vdpa_type = group.vdpa_type.clone().unwrap_or_default();
    resource
}

/// Returns true for the NIC of a virtual machine, which is itself the device.
fn is_virtual(interface: &Interface, nics: &[Nic], policy: Option<&ParsedPolicy>) -> bool {
    match nics
        .iter()
        .find(|nic| *nic.pci_address == *interface.pci_address)
    {
        Some(nic) => nic.is_virtual(),
        None => policy.is_some_and(|policy| policy.nics().net_filter().is_some()),
    }
}

fn add_devices(resource: &mut Resource, interface: &Interface, group: &VfGroup, is_virtual: bool) {
    let selectors = &mut resource.selectors;
    let address = &interface.pci_address;
    if is_virtual {
        return selectors.pci_addresses.push(address.clone());
    }
    let start = format!("{address}#");
    let range = group.vf_range.as_deref().unwrap_or_default();
    // The device plugin reads only the first entry of a PF.
    match selectors
        .root_devices
        .iter_mut()
        .find(|entry| entry.starts_with(&start))
    {
        Some(entry) => entry.extend([",", range]),
        None => selectors.root_devices.push(start + range),
    }
}
