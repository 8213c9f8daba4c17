//! The rules for single NICs.
//!
//! This file follows `api/v1/helper.go` and `pkg/plugins/generic/generic_plugin.go`.

use super::{
    change::{
        NodeChange,
        NodeEffect::{Configure, Drain, Fail},
    },
    limits::{PfLimit, PfLimits, PfRequest},
    reported::{ReportedPf, ReportedVfs},
    view::{RolloutView, settings_of},
};
use crate::{
    api::{
        node_policy::E_SWITCH_LEGACY,
        node_state::{Interface, VfGroup},
    },
    base::text::non_empty,
    rules::model::{
        daemon_settings::DaemonSettings,
        vf_range::{VfRange, normalized, range_list},
    },
};

/// The MTU of an Ethernet NIC after a boot.
const DEFAULT_MTU: i64 = 1500;
/// The drivers for user space.
const DPDK_DRIVERS: [&str; 3] = ["igb_uio", "vfio-pci", "uio_pci_generic"];

/// Returns true if a node differs from its spec. The config daemon does not notice this for
/// externally managed NICs, or in a virtual machine.
pub(super) fn is_drifted(view: &RolloutView<'_>) -> bool {
    let mut pfs = view.reported.pfs.iter().filter(|pf| !pf.is_virtual);
    pfs.any(|pf| {
        let settings = settings_of(view.after, pf).filter(|settings| !is_external(settings));
        settings.is_some_and(|settings| !differences(pf, settings).is_empty())
    })
}

pub(super) fn changes(view: &RolloutView<'_>) -> Vec<NodeChange> {
    let changes = view.reported.pfs.iter().flat_map(|pf| {
        let before = settings_of(view.before, pf);
        match settings_of(view.after, pf) {
            Some(after) => {
                let mut changes = selected_nic_changes(pf, before, after);
                changes.extend(failures(pf, after, view.settings));
                changes
            }
            None => unselected_nic_change(pf, before, view.reported.is_synced)
                .into_iter()
                .collect(),
        }
    });
    let mut changes: Vec<NodeChange> = changes.collect();
    // The config daemon reports the VFs of an attempt only at its end.
    let is_outdated = view.is_spec_changed && !view.reported.is_synced;
    let has_physical_nic = view.reported.pfs.iter().any(|pf| !pf.is_virtual);
    if is_outdated && has_physical_nic && changes.iter().all(|it| it.effect < Drain) {
        let text = "if the unfinished attempt has created other VFs";
        changes.push(NodeChange::of_node(Drain, text).uncertain());
    }
    changes
}

/// Returns the changes of a NIC that a policy selects.
fn selected_nic_changes(
    pf: &ReportedPf,
    before: Option<&Interface>,
    after: &Interface,
) -> Vec<NodeChange> {
    let has_vfs = pf.num_vfs > 0 && !pf.is_virtual;
    let effect = if has_vfs { Drain } else { Configure };
    let mut changes: Vec<NodeChange> = differences(pf, after)
        .into_iter()
        .map(|text| NodeChange::of_nic(pf, effect, text))
        .collect();
    let has_more_vfs = pf.num_vfs > after.num_vfs.unwrap_or_default();
    if has_vfs && is_external(after) && (has_more_vfs || has_kernel_driver(pf, after)) {
        let text = "externally managed: each change of the node state needs a drain";
        changes.push(NodeChange::of_nic(pf, Drain, text));
    }
    if !changes.is_empty() {
        return changes;
    }
    let old = before.map_or_default(resources);
    let new = resources(after);
    if old != new {
        let text = format!("resources: {old} -> {new}");
        changes.push(NodeChange::of_nic(pf, Configure, text));
    }
    if has_vfs {
        let possible = after
            .groups()
            .filter_map(|group| possible_difference(pf, before, group));
        changes.extend(possible.map(|text| NodeChange::of_nic(pf, Drain, text).uncertain()));
    }
    changes
}

/// Names each MTU that outlasts its setting. The config daemon ignores a missing MTU, and never
/// lowers that of a PF.
pub(super) fn kept_mtus<'a>(view: &'a RolloutView<'_>) -> impl Iterator<Item = NodeChange> + 'a {
    let pfs = view.reported.pfs.iter().filter(|pf| !pf.is_virtual);
    pfs.filter_map(|pf| {
        let before = settings_of(view.before, pf)?;
        let after = settings_of(view.after, pf)?;
        let loses_setting = |old: &&VfGroup| {
            let is_unset = |new: &VfGroup| {
                let ranges = VfRange::of_group(old).zip(VfRange::of_group(new));
                let shares_vfs = ranges.is_some_and(|(old, new)| old.common(new).is_some());
                shares_vfs && new.mtu.is_none() && is_netdevice(new)
            };
            is_netdevice(old) && after.groups().any(is_unset)
        };
        // An MTU above that of the PF was never applied, and new VFs get the default.
        let of_vfs = before.groups().filter(loses_setting).find_map(|group| {
            group.mtu.filter(|mtu| {
                *mtu != DEFAULT_MTU && *mtu <= pf.mtu && after.num_vfs == Some(pf.num_vfs)
            })
        });
        let text = if let Some(mtu) = of_vfs {
            format!("mtu stays {mtu} until the node reboots: set mtu to change the VFs now")
        } else if before.mtu == Some(pf.mtu)
            && pf.mtu > DEFAULT_MTU
            && after.mtu < before.mtu
            && !is_external(after)
        {
            format!("mtu of the PF stays {} until the node reboots", pf.mtu)
        } else {
            return None;
        };
        Some(NodeChange::of_nic(pf, Configure, text))
    })
}

/// Returns the settings that a NIC cannot get.
fn failures(pf: &ReportedPf, after: &Interface, settings: DaemonSettings) -> Vec<NodeChange> {
    let limits = PfLimits::of_pf(pf, settings);
    let request = PfRequest::from(after);
    // `firmware` reports the link type of a Mellanox NIC.
    let has_firmware_rule = pf.is_mellanox && !settings.disables_mellanox_plugin;
    let exceeded = limits
        .exceeded(request)
        // Without switchdev, the config daemon skips the vDPA devices, and does not fail.
        .filter(|it| *it != PfLimit::VdpaMode)
        .filter(|it| !(*it == PfLimit::ExternalLinkType && has_firmware_rule));
    let failure = |limit: PfLimit| {
        let nic = format!("the NIC {}", limits.describe(limit, request));
        NodeChange::of_nic(pf, Fail, limit.error(request, &nic).to_string())
    };
    exceeded.map(failure).collect()
}

/// Returns the new MTU of a group whose current one the node does not report. The config daemon
/// cannot read the MTU of a virtual function that a pod uses, and compares it after the pod has
/// ended.
fn possible_difference(
    pf: &ReportedPf,
    before: Option<&Interface>,
    group: &VfGroup,
) -> Option<String> {
    if !is_netdevice(group) {
        return None;
    }
    let range = VfRange::of_group(group)?;
    let mtu = group.mtu.filter(|mtu| *mtu != 0)?;
    let with_mtu = before
        .into_iter()
        .flat_map(Interface::groups)
        .filter(|it| it.mtu == Some(mtu));
    let ranges = normalized(with_mtu.filter_map(VfRange::of_group).collect());
    let was_set = ranges.iter().any(|it| it.common(range) == Some(range));
    let mut vfs = pf.vfs.iter().filter(|vfs| range.has_overlap(vfs.range));
    (!was_set && vfs.any(|vfs| vfs.mtu == 0))
        .then(|| format!("mtu of VFs {range}: {mtu}, if they have another MTU"))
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
    // The config daemon never removes virtual functions of an externally managed NIC.
    if num_vfs > pf.num_vfs || (num_vfs < pf.num_vfs && !is_external(settings)) {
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
    found.extend(
        settings
            .groups()
            .filter_map(|group| group_difference(pf, group)),
    );
    found
}

/// Returns the first setting of a group that differs, with all virtual functions of the group that
/// have this difference.
fn group_difference(pf: &ReportedPf, group: &VfGroup) -> Option<String> {
    let range = VfRange::of_group(group)?;
    let compares_macs = is_netdevice(group) && pf.link_type.eq_ignore_ascii_case("eth");
    let difference = |vfs: &ReportedVfs| {
        vf_difference(vfs, group).or_else(|| {
            let texts = || {
                (
                    "admin MAC",
                    "another one".into(),
                    "the MAC of the VF".into(),
                )
            };
            (compares_macs && vfs.has_other_mac).then(texts)
        })
    };
    let mut differing = pf
        .vfs
        .iter()
        .filter_map(|vfs| Some((range.common(vfs.range)?, difference(vfs)?)));
    let (first, difference) = differing.next()?;
    let same = differing.filter(|(_, other)| *other == difference);
    let ranges = normalized(same.map(|(range, _)| range).chain([first]).collect());
    let (field, old, new) = difference;
    Some(format!(
        "{field} of VFs {}: {old} -> {new}",
        range_list(&ranges)
    ))
}

/// Returns the first setting of virtual functions that differs from their group: its name, the old
/// value and the new value.
pub(super) fn vf_difference(
    vfs: &ReportedVfs,
    group: &VfGroup,
) -> Option<(&'static str, String, String)> {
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
    Some(if !has_driver {
        ("driver", or_none(&vfs.driver), driver.to_owned())
    } else if let Some(mtu) = mtu {
        ("mtu", vfs.mtu.to_string(), mtu.to_string())
    } else if vdpa_type != &*vfs.vdpa_type {
        ("vdpaType", or_none(&vfs.vdpa_type), or_none(vdpa_type))
    } else {
        return None;
    })
}

pub(super) fn is_external(settings: &Interface) -> bool {
    settings.externally_managed == Some(true)
}

/// Returns true if a group contains existing virtual functions with a kernel driver.
fn has_kernel_driver(pf: &ReportedPf, settings: &Interface) -> bool {
    let groups = settings.groups().filter(|group| is_netdevice(group));
    let mut ranges = groups.filter_map(VfRange::of_group);
    ranges.any(|range| pf.vfs.iter().any(|vfs| range.has_overlap(vfs.range)))
}

fn is_netdevice(group: &VfGroup) -> bool {
    let device_type = non_empty(group.device_type.as_ref());
    device_type.is_none_or(|device_type| device_type == "netdevice")
}

/// Returns the resources of a NIC with their virtual functions.
fn resources(settings: &Interface) -> String {
    let text = |group: &VfGroup| {
        let resource = group.resource_name.as_deref().unwrap_or_default();
        let range = group.vf_range.as_deref().unwrap_or_default();
        format!("{resource} {range}")
    };
    let mut resources: Vec<String> = settings.groups().map(text).collect();
    resources.sort_unstable();
    resources.join(", ")
}
