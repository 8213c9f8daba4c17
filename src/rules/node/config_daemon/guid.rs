//! Finds the InfiniBand VFs without a GUID, which ib-sriov-cni rejects (`ApplyVFConfig`).
//!
//! The config daemon sets GUIDs only while it changes a NIC. It also searches its report for zero
//! GUIDs, but in a format with four groups that no report has. So it never repairs such a VF, and
//! never drains a node for it.
//!
//! This file follows `api/v1/helper.go` and `pkg/host/internal/infiniband/infiniband.go`, and
//! `pkg/sriov/sriov.go` of ib-sriov-cni.

use crate::{
    api::{
        SriovNetworkNodeStateSpec, SriovNetworkNodeStateStatus,
        node_state::{Interface, InterfaceStatus, VirtualFunction},
    },
    rules::model::vf_range::VfRange,
};

const ZERO_GUID: &str = "00:00:00:00:00:00:00:00";
/// The GUID that ib-sriov-cni leaves on a VF that had none before a pod brought its own.
const RETURNED_GUID: &str = "ff:ff:ff:ff:ff:ff:ff:ff";

fn has_zero_guid(vf: &VirtualFunction) -> bool {
    vf.guid.as_deref() == Some(ZERO_GUID)
}

/// Returns the InfiniBand NICs of the spec that offer VFs without a GUID, each with its settings.
/// A NIC does not count if its report shows that pods bring their own GUIDs.
pub(crate) fn nics_without_guids<'a>(
    spec: &'a SriovNetworkNodeStateSpec,
    status: &'a SriovNetworkNodeStateStatus,
) -> impl Iterator<Item = (&'a InterfaceStatus, &'a Interface)> {
    spec.interfaces.iter().flatten().filter_map(|settings| {
        let mut nics = status.interfaces.iter().flatten();
        let nic = nics.find(|nic| nic.pci_address == settings.pci_address)?;
        let vfs = || nic.vfs.iter().flatten();
        let lacks_guids = nic.link_type.as_deref()?.eq_ignore_ascii_case("ib")
            && vfs().any(|vf| has_zero_guid(vf) && is_offered(vf, settings))
            && vfs().all(|vf| vf.guid.as_deref() != Some(RETURNED_GUID));
        lacks_guids.then_some((nic, settings))
    })
}

fn is_offered(vf: &VirtualFunction, settings: &Interface) -> bool {
    let mut ranges = settings.groups().filter_map(VfRange::of_group);
    ranges.any(|range| (i64::from(range.start())..=i64::from(range.end())).contains(&vf.vf_id))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::testing::object;

    #[test]
    fn only_an_offered_infiniband_vf_needs_a_guid() {
        let set = "5e:21:0c:7a:90:b3:44:02";
        let spec = json!({"interfaces": [{"pciAddress": "a", "vfGroups": [{"vfRange": "0-1"}]}]});
        let spec = object(spec);
        for (link_type, guids, expected) in [
            ("IB", [set, ZERO_GUID, set], 1),
            ("IB", [set, set, ZERO_GUID], 0),
            // A pod uses the VF.
            ("IB", [set, "", set], 0),
            ("IB", [RETURNED_GUID, ZERO_GUID, ZERO_GUID], 0),
            ("ETH", [ZERO_GUID; 3], 0),
        ] {
            let vfs = [0, 1, 2].map(|id| json!({"vfID": id, "pciAddress": "", "guid": guids[id]}));
            let nic = json!({"pciAddress": "a", "linkType": link_type, "Vfs": vfs});
            let status = object(json!({"interfaces": [nic]}));
            let found = nics_without_guids(&spec, &status).count();
            assert_eq!(found, expected, "{link_type} {guids:?}");
        }
    }
}
