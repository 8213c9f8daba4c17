//! Compares a node with its spec, after the config daemon has reported success.
//!
//! This file follows `api/v1/helper.go` and `pkg/daemon/daemon.go`.

use std::time::Duration;

use super::{
    nics::{differences, is_external},
    reported::{ReportedNode, ReportedPf},
};
use crate::{
    api::{SriovNetworkNodeStateSpec, node_state::Interface},
    base::text::non_empty,
};

/// The time limit for a config daemon to read a new spec. Until then, it reports the success of the
/// older one.
pub(crate) const READ_WITHIN: Duration = Duration::from_secs(10);

/// Returns the first setting of a node that differs from its spec, such as `ens1f0 numVfs: 0 -> 8`.
///
/// Some changes show no difference, such as the removal of a NIC from the spec. So callers also
/// wait for [`READ_WITHIN`].
pub(crate) fn first_difference(
    reported: &ReportedNode,
    spec: &SriovNetworkNodeStateSpec,
) -> Option<String> {
    let nic = spec.interfaces.iter().flatten().find_map(|settings| {
        let name = non_empty(settings.name.as_ref()).unwrap_or(&settings.pci_address);
        let Some(pf) = reported.pf_of(settings) else {
            return Some(format!("the node does not report the NIC {name}"));
        };
        Some(format!("{name} {}", nic_difference(pf, settings)?))
    });
    nic.or_else(|| rdma_difference(reported, spec))
}

/// Returns all settings of a node that differ from its spec, such as
/// `ens1f0 numVfs: 0 -> 8, mtu: 1500 -> 9000`. After a failure, the config daemon deletes the VFs,
/// so the first difference is rarely the cause.
pub(crate) fn all_differences(
    reported: &ReportedNode,
    spec: &SriovNetworkNodeStateSpec,
) -> Option<String> {
    let interfaces = spec
        .interfaces
        .iter()
        .flatten()
        .filter(|settings| !is_external(settings));
    let nics: Vec<String> = interfaces
        .filter_map(|settings| {
            let pf = reported.pf_of(settings)?;
            let first = nic_difference(pf, settings)?;
            let mut found = differences(pf, settings);
            if !found.contains(&first) {
                found.insert(0, first);
            }
            let name = non_empty(settings.name.as_ref()).unwrap_or(&settings.pci_address);
            Some(format!("{name} {}", found.join(", ")))
        })
        .collect();
    if nics.is_empty() {
        return first_difference(reported, spec);
    }
    Some(nics.join("; "))
}

/// Returns true if the config daemon configures a NIC in its next attempt.
pub(crate) fn has_difference(pf: &ReportedPf, settings: &Interface) -> bool {
    nic_difference(pf, settings).is_some() || !differences(pf, settings).is_empty()
}

fn nic_difference(pf: &ReportedPf, settings: &Interface) -> Option<String> {
    let num_vfs = settings.num_vfs.unwrap_or_default();
    if pf.is_virtual {
        // The config daemon of a virtual machine changes only drivers, and does not compare them.
        return None;
    }
    if is_external(settings) {
        // The NIC can have more virtual functions than the policies use.
        return (pf.num_vfs < num_vfs).then(|| format!("numVfs: {} -> {num_vfs}", pf.num_vfs));
    }
    if let Some(new) = non_empty(settings.link_type.as_ref())
        && !pf.link_type.is_empty()
        && !new.eq_ignore_ascii_case(&pf.link_type)
    {
        return Some(format!("linkType: {} -> {new}", pf.link_type));
    }
    differences(pf, settings).into_iter().next()
}

fn rdma_difference(reported: &ReportedNode, spec: &SriovNetworkNodeStateSpec) -> Option<String> {
    let new = spec.rdma_mode()?;
    if reported.is_virtual() {
        return None;
    }
    let old = reported.rdma_mode.as_deref()?;
    (old != new).then(|| format!("rdmaMode: {old} -> {new}"))
}
