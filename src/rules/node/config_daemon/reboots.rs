//! Finds the reboots that a config daemon does not request.
//!
//! Until its drain begins, a config daemon corrects its request for each new spec. Afterwards,
//! version 1.6 and earlier keep the request, and reboot at `DrainComplete` (`handleDrain`). Later
//! versions reboot only if `desired-state` is `Reboot_Required`. All versions wait while the node
//! state is `Draining`, and reset the request after a success.

use super::{change::NodeEffect, firmware, node, reported::ReportedNode, view::RolloutView};
use crate::{
    api::SriovNetworkNodeStateSpec,
    rules::model::{daemon_settings::DaemonSettings, operating_system::OperatingSystem},
};

/// Returns true if a new spec may reboot a node whose stored spec needs no reboot.
pub(crate) fn adds_reboot(
    reported: &ReportedNode,
    stored: &SriovNetworkNodeStateSpec,
    new: &SriovNetworkNodeStateSpec,
    settings: DaemonSettings,
) -> bool {
    // The host has the kernel arguments for the stored spec, even if its VFs do not exist.
    let reported = ReportedNode {
        is_synced: true,
        ..reported.clone()
    };
    let view = RolloutView {
        reported: &reported,
        before: stored,
        after: new,
        is_spec_changed: true,
        settings_before: settings,
        settings,
    };
    settings.uses_systemd
        || changes_firmware(&view)
        || node::rdma_mode(&view, OperatingSystem::Other).is_some()
        || node::first_vfio(&view, OperatingSystem::Other).is_some()
        || node::first_switchdev(&view).is_some()
}

fn changes_firmware(view: &RolloutView<'_>) -> bool {
    firmware::changes(view)
        .iter()
        .any(|change| change.effect == NodeEffect::Restart)
}

/// The differences between a report and its spec that only a reboot removes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct PendingReboot {
    for_firmware: bool,
    for_rdma_mode: bool,
}

impl PendingReboot {
    pub(crate) fn new(reported: &ReportedNode, spec: &SriovNetworkNodeStateSpec) -> Self {
        let view = RolloutView {
            reported,
            before: spec,
            after: spec,
            is_spec_changed: false,
            settings_before: DaemonSettings::default(),
            settings: DaemonSettings::default(),
        };
        Self {
            for_firmware: changes_firmware(&view),
            for_rdma_mode: node::rdma_mode(&view, OperatingSystem::Other).is_some(),
        }
    }

    /// Returns true if a config daemon that has work reboots the drained node.
    pub(crate) fn is_expected(self, settings: DaemonSettings) -> bool {
        settings.uses_systemd
            || self.for_rdma_mode
            || self.for_firmware && !settings.disables_mellanox_plugin
    }
}
