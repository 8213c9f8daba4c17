//! Finds the NICs that provide the VFs of a pod, for `explain pod` and `verify`.

use crate::api::{
    SriovNetworkNodeState,
    node_state::{Interface, InterfaceStatus},
};

/// Returns true if the NIC has a VF with this PCI address.
pub(crate) fn has_vf(nic: &InterfaceStatus, address: &str) -> bool {
    nic.vfs.iter().flatten().any(|vf| vf.pci_address == address)
}

/// Returns the resources to which the node state gives VFs of the NIC, without their prefixes.
pub(crate) fn resources_of<'a>(
    nic: &'a InterfaceStatus,
    state: &'a SriovNetworkNodeState,
) -> impl Iterator<Item = &'a str> {
    let wanted = state.spec.interfaces.iter().flatten();
    let wanted = wanted.filter(move |wanted| wanted.pci_address == nic.pci_address);
    let groups = wanted.flat_map(Interface::groups);
    groups.filter_map(|group| group.resource_name.as_deref())
}

/// Returns the name of the NIC for messages.
pub(crate) fn nic_name(nic: &InterfaceStatus) -> &str {
    nic.name.as_ref().unwrap_or(&nic.pci_address)
}
