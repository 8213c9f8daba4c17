//! The rules for whole nodes.
//!
//! This file follows `pkg/plugins/generic/generic_plugin.go`, `pkg/plugins/k8s/k8s_plugin.go` and
//! `pkg/host/internal/systemd/systemd.go`.

use super::{
    change::{
        NodeChange,
        NodeEffect::{Drain, Restart},
    },
    host,
    reported::{ReportedPf, VFIO},
    view::RolloutView,
};
use crate::{
    api::{SriovNetworkNodeStateSpec, node_policy::E_SWITCH_SWITCHDEV},
    rules::model::{operating_system::OperatingSystem, other_config},
};

/// Returns the change of the RDMA mode, which is an argument of the kernel. The plugin for virtual
/// machines ignores the mode.
pub(super) fn rdma_mode(view: &RolloutView<'_>, system: OperatingSystem) -> Option<NodeChange> {
    if view.reported.is_virtual() {
        return None;
    }
    let stored = view.before.rdma_mode();
    let new = view.after.rdma_mode();
    let reported = view.reported.rdma_mode.as_deref();
    // The node may not have applied the stored mode yet.
    let old = if stored == new && new.is_some() && reported.is_some() {
        reported
    } else {
        stored
    };
    (old != new).then(|| {
        let old = old.unwrap_or("none");
        let new = new.unwrap_or("none");
        let mut text = format!("rdmaMode: {old} -> {new}");
        if host::needs_manual_arguments(system) {
            text = describe_loop(&text, system, host::rdma_step(new));
        }
        NodeChange::of_node(Restart, text)
    })
}

/// Returns the change for the first virtual function with vfio-pci. The kernel of the node may lack
/// the arguments for it.
pub(super) fn first_vfio(view: &RolloutView<'_>, system: OperatingSystem) -> Option<NodeChange> {
    let uses_vfio = |spec: &SriovNetworkNodeStateSpec| {
        let mut groups = spec.groups();
        groups.any(|group| group.device_type.as_deref() == Some(VFIO))
    };
    let is_in_use = view.reported.pfs.iter().any(ReportedPf::has_vfio)
        || (view.reported.is_synced && uses_vfio(view.before));
    (uses_vfio(view.after) && !is_in_use && !view.reported.is_virtual()).then(|| {
        let text = if host::needs_manual_arguments(system) {
            describe_loop("vfio-pci", system, host::IOMMU_STEP)
        } else {
            "first vfio-pci, if the kernel lacks intel_iommu=on or iommu=pt".to_owned()
        };
        NodeChange::of_node(Restart, text).uncertain()
    })
}

/// Describes a change of the kernel arguments that the config daemon cannot make.
fn describe_loop(change: &str, system: OperatingSystem, step: &str) -> String {
    let system = system.name();
    format!("{change}: a reboot loop on {system}, unless you first {step}")
}

/// Returns the change for the first NIC in the mode switchdev. The config daemon adds the hardware
/// offload to the service of Open vSwitch (`ovsServiceStateUpdate`), except on OpenShift.
pub(super) fn first_switchdev(view: &RolloutView<'_>) -> Option<NodeChange> {
    let mut pfs = view.reported.pfs.iter();
    let is_in_use = view.before.has_switchdev()
        && (view.reported.is_synced || pfs.any(|pf| &*pf.e_switch_mode == E_SWITCH_SWITCHDEV));
    (writes_ovs_unit(view) && !is_in_use).then(|| {
        let text = "first switchdev, if the node has Open vSwitch without hardware offload";
        NodeChange::of_node(Restart, text).uncertain()
    })
}

/// Returns the change of the entries that the service of Open vSwitch sets. The config daemon 1.7
/// reboots a node for each difference in that file.
pub(super) fn ovs_config(view: &RolloutView<'_>) -> Option<NodeChange> {
    if !view.is_spec_changed || !writes_ovs_unit(view) || !view.before.has_switchdev() {
        return None;
    }
    let [old, new] = [view.before, view.after].map(|it| other_config::describe(it.ovs_config()));
    (old != new).then(|| {
        let text = format!("ovsConfig: {old} -> {new}, if the node has Open vSwitch");
        NodeChange::of_node(Restart, text).uncertain()
    })
}

pub(super) fn writes_ovs_unit(view: &RolloutView<'_>) -> bool {
    view.after.has_switchdev() && !view.settings.is_openshift && !view.reported.is_virtual()
}

/// Returns the change of the software bridges.
pub(super) fn bridges(view: &RolloutView<'_>) -> Option<NodeChange> {
    let names = |spec: &SriovNetworkNodeStateSpec| {
        let names = spec
            .ovs_bridges()
            .iter()
            .map(|bridge| &*bridge.name)
            .collect::<Vec<_>>()
            .join(", ");
        if names.is_empty() {
            "none".to_owned()
        } else {
            names
        }
    };
    (view.before.ovs_bridges() != view.after.ovs_bridges()).then(|| {
        let text = format!("bridges: {} -> {}", names(view.before), names(view.after));
        NodeChange::of_node(Drain, text)
    })
}

/// Returns the restart that applies the other changes, if services of the host configure the NICs.
pub(super) fn systemd(
    view: &RolloutView<'_>,
    system: OperatingSystem,
    changes: &[NodeChange],
) -> Option<NodeChange> {
    let text = if !view.settings.uses_systemd {
        return None;
    } else if !view.settings_before.uses_systemd && host::needs_boot_script(system) {
        &format!(
            "configurationMode: daemon -> systemd: no VFs on {}, unless you first {}",
            system.name(),
            host::BOOT_SCRIPT_STEP
        )
    } else if !view.settings_before.uses_systemd {
        "configurationMode: daemon -> systemd"
    } else if view.settings.manages_bridges != view.settings_before.manages_bridges {
        // `WriteConfFile` stores the gate together with the spec.
        "configurationMode systemd: manageSoftwareBridges applies when the node starts"
    } else if view.is_spec_changed || changes.iter().any(|change| change.effect >= Drain) {
        "configurationMode systemd: changes apply when the node starts"
    } else {
        return None;
    };
    Some(NodeChange::of_node(Restart, text))
}
