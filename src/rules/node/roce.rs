//! Finds the RoCE VFs without a node GUID.
//!
//! The driver derives the GUID from the MAC address that the VF has when the driver binds it. The
//! config daemon sets that address and binds the VF again only while it changes a NIC. No CNI
//! plugin checks the GUID, but the RDMA connection manager identifies a device by it.
//!
//! This file follows `pkg/host/internal/sriov/sriov.go` of sriov-network-operator.

use crate::{
    api::{
        SriovNetworkNodeStateSpec, SriovNetworkNodeStateStatus,
        node_state::{Interface, VirtualFunction},
    },
    rules::model::vf_range::VfRange,
};

/// Returns the settings of the Ethernet NICs that offer VFs for RDMA without a GUID.
pub(crate) fn nics_without_guids<'a>(
    spec: &'a SriovNetworkNodeStateSpec,
    status: &'a SriovNetworkNodeStateStatus,
) -> impl Iterator<Item = &'a Interface> {
    // During an attempt, the report shows the VFs before it.
    let is_applied = status.sync_status.as_deref() == Some("Succeeded");
    spec.interfaces.iter().flatten().filter(move |settings| {
        let nics = status.interfaces.iter().flatten();
        let mut vfs = nics
            .filter(|nic| nic.pci_address == settings.pci_address)
            .filter(|nic| {
                nic.link_type
                    .as_deref()
                    .is_some_and(|it| it.eq_ignore_ascii_case("eth"))
            })
            .flat_map(|nic| nic.vfs.iter().flatten());
        is_applied && vfs.any(|vf| has_zero_guid(vf) && is_for_rdma(vf, settings))
    })
}

/// A VF in a pod can have an empty GUID, which says nothing.
fn has_zero_guid(vf: &VirtualFunction) -> bool {
    let guid = vf.guid.as_deref().unwrap_or_default();
    !guid.is_empty() && guid.chars().all(|it| matches!(it, '0' | ':'))
}

fn is_for_rdma(vf: &VirtualFunction, settings: &Interface) -> bool {
    let groups = settings.groups().filter(|it| it.is_rdma == Some(true));
    let mut ranges = groups.filter_map(VfRange::of_group);
    ranges.any(|range| (i64::from(range.start())..=i64::from(range.end())).contains(&vf.vf_id))
}
