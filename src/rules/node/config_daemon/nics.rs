//! The rules for single NICs.

use super::{
    change::{
        NodeChange,
        NodeEffect::{Configure, Drain},
    },
    reported::{ReportedPf, ReportedVfs, groups},
    view::{RolloutView, settings_of},
};
use crate::{
    api::{
        node_policy::E_SWITCH_LEGACY,
        node_state::{Interface, VfGroup},
    },
    base::text::non_empty,
    rules::model::vf_range::VfRange,
};

/// The drivers for user space.
const DPDK_DRIVERS: [&str; 3] = ["igb_uio", "vfio-pci", "uio_pci_generic"];

/// Returns true if a node differs from its spec. The config daemon does not notice this for externally managed NICs.
pub(super) fn is_drifted(view: &RolloutView<'_>) -> bool {
    let mut pfs = view.reported.pfs.iter();
    pfs.any(|pf| {
        let settings = settings_of(view.after, pf).filter(|settings| !is_external(settings));
        settings.is_some_and(|settings| !differences(pf, settings).is_empty())
    })
}

pub(super) fn changes(view: &RolloutView<'_>) -> Vec<NodeChange> {
    let changes = view.reported.pfs.iter().flat_map(|pf| {
        let before = settings_of(view.before, pf);
        match settings_of(view.after, pf) {
            Some(after) => selected_nic_changes(pf, before, after),
            None => unselected_nic_change(pf, before, view.reported.is_synced)
                .into_iter()
                .collect(),
        }
    });
    changes.collect()
}

/// Returns the changes of a NIC that a policy selects.
fn selected_nic_changes(
    pf: &ReportedPf,
    before: Option<&Interface>,
    after: &Interface,
) -> Vec<NodeChange> {
    let has_vfs = pf.num_vfs > 0 && !pf.is_virtual;
    let effect = if has_vfs { Drain } else { Configure };
    let differences = differences(pf, after).into_iter();
    let mut changes: Vec<NodeChange> = differences
        .map(|text| NodeChange::of_nic(pf, effect, text))
        .collect();
    if has_vfs && is_external(after) && has_kernel_driver(pf, after) {
        let text = "externally managed: each change of the node state needs a drain";
        changes.push(NodeChange::of_nic(pf, Drain, text));
    }
    let (old, new) = (before.map(resources).unwrap_or_default(), resources(after));
    if changes.is_empty() && old != new {
        let text = format!("resources: {old} -> {new}");
        changes.push(NodeChange::of_nic(pf, Configure, text));
    }
    changes
}

/// Returns the change of a NIC that no policy selects.
fn unselected_nic_change(
    pf: &ReportedPf,
    before: Option<&Interface>,
    is_synced: bool,
) -> Option<NodeChange> {
    if pf.num_vfs == 0 {
        return None;
    }
    let vfs = pf.num_vfs;
    match before {
        Some(before) if is_external(before) => {
            let text = "no policy selects the externally managed NIC";
            Some(NodeChange::of_nic(pf, Configure, text))
        }
        Some(_) => {
            let text = format!("numVfs: {vfs} -> 0, because no policy selects the NIC");
            Some(NodeChange::of_nic(pf, Drain, text))
        }
        // The config daemon has deleted its own virtual functions already.
        None if is_synced => None,
        None => {
            let text = format!("numVfs: {vfs} -> 0, if the config daemon created them");
            Some(NodeChange::of_nic(pf, Drain, text).uncertain())
        }
    }
}

/// Returns the settings of a NIC that differ from the spec.
pub(super) fn differences(pf: &ReportedPf, settings: &Interface) -> Vec<String> {
    let mut found = Vec::new();
    let num_vfs = settings.num_vfs.unwrap_or_default();
    if num_vfs != pf.num_vfs {
        found.push(format!("numVfs: {} -> {num_vfs}", pf.num_vfs));
    }
    // The config daemon never reduces the MTU.
    if let Some(mtu) = settings.mtu.filter(|mtu| *mtu > pf.mtu) {
        found.push(format!("mtu: {} -> {mtu}", pf.mtu));
    }
    let mode = non_empty(settings.e_switch_mode.as_ref()).unwrap_or(E_SWITCH_LEGACY);
    if mode != &*pf.e_switch_mode {
        found.push(format!("eSwitchMode: {} -> {mode}", pf.e_switch_mode));
    }
    if pf.is_down {
        found.push("link: down -> up".to_owned());
    }
    for group in groups(settings) {
        let range = group.vf_range.as_deref().and_then(VfRange::parse);
        let mut vfs = pf.vfs.iter().filter(|vfs| has_overlap(range, vfs));
        found.extend(vfs.find_map(|vfs| vf_difference(vfs, group)));
    }
    found
}

/// Returns the first setting of virtual functions that differs from their group.
fn vf_difference(vfs: &ReportedVfs, group: &VfGroup) -> Option<String> {
    let driver = non_empty(group.device_type.as_ref()).unwrap_or("netdevice");
    let vdpa_type = group.vdpa_type.as_deref().unwrap_or_default();
    let has_driver = if driver == "netdevice" {
        !vfs.driver.is_empty() && !DPDK_DRIVERS.contains(&&*vfs.driver)
    } else {
        driver == &*vfs.driver
    };
    let or_none = |text: &str| if text.is_empty() { "none" } else { text }.to_owned();
    let mtu = group.mtu.filter(|mtu| {
        let has_mtu = driver == "netdevice" && vfs.mtu != 0 && *mtu != 0;
        has_mtu && *mtu != vfs.mtu
    });
    let (field, old, new) = if !has_driver {
        ("driver", or_none(&vfs.driver), driver.to_owned())
    } else if let Some(mtu) = mtu {
        ("mtu", vfs.mtu.to_string(), mtu.to_string())
    } else if vdpa_type != &*vfs.vdpa_type {
        ("vdpaType", or_none(&vfs.vdpa_type), or_none(vdpa_type))
    } else {
        return None;
    };
    Some(format!("{field} of VFs {}: {old} -> {new}", vfs.range))
}

pub(super) fn is_external(settings: &Interface) -> bool {
    settings.externally_managed == Some(true)
}

/// Returns true if a group contains existing virtual functions with a kernel driver.
fn has_kernel_driver(pf: &ReportedPf, settings: &Interface) -> bool {
    let mut groups = groups(settings).filter(|group| {
        let device_type = non_empty(group.device_type.as_ref());
        device_type.is_none_or(|device_type| device_type == "netdevice")
    });
    groups.any(|group| {
        let range = group.vf_range.as_deref().and_then(VfRange::parse);
        pf.vfs.iter().any(|vfs| has_overlap(range, vfs))
    })
}

fn has_overlap(range: Option<VfRange>, vfs: &ReportedVfs) -> bool {
    range.is_some_and(|range| range.has_overlap(vfs.range))
}

/// Returns the resources of a NIC with their virtual functions.
fn resources(settings: &Interface) -> String {
    let text = |group: &VfGroup| {
        let resource = group.resource_name.as_deref().unwrap_or_default();
        let range = group.vf_range.as_deref().unwrap_or_default();
        format!("{resource} {range}")
    };
    let mut resources: Vec<String> = groups(settings).map(text).collect();
    resources.sort_unstable();
    resources.join(", ")
}
