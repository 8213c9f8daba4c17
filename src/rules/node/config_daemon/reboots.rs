//! Finds the causes of a reboot, and the reboots that a config daemon does not request.
//!
//! Until its drain begins, a config daemon corrects its request for each new spec. Afterwards,
//! version 1.6 and earlier keep the request, and reboot at `DrainComplete` (`handleDrain`). Later
//! versions reboot only if `desired-state` is `Reboot_Required`. All versions wait while the node
//! state is `Draining`, and reset the request after a success.
//!
//! This file follows `pkg/daemon/daemon.go`.

use super::{change::NodeEffect, firmware, host, node, reported::ReportedNode, view::RolloutView};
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
    settings.uses_systemd || RebootCauses::of_change(&view) != RebootCauses::default()
}

/// The settings for which the config daemon reboots a node. They come from the rules of `plan`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct RebootCauses {
    needs_firmware: bool,
    needs_iommu: bool,
    needs_offload: bool,
    /// The step that gives the kernel the argument for the RDMA mode.
    rdma_step: Option<&'static str>,
}

impl RebootCauses {
    /// Returns the causes for a node that may lack all settings of its spec. The reported RDMA mode
    /// does not prove the kernel argument, because the config daemon also writes `modprobe.d`.
    pub(crate) fn new(reported: &ReportedNode, spec: &SriovNetworkNodeStateSpec) -> Self {
        let mut causes = Self::of_change(&RolloutView {
            reported,
            before: &SriovNetworkNodeStateSpec::default(),
            after: spec,
            is_spec_changed: true,
            settings_before: DaemonSettings::default(),
            settings: DaemonSettings::default(),
        });
        // Without a mode in the spec, the config daemon reboots until the argument is gone.
        let is_exclusive = reported.rdma_mode.as_deref() == Some("exclusive");
        if causes == Self::default() && is_exclusive && !reported.is_virtual() {
            causes.rdma_step = Some(host::rdma_step(""));
        }
        causes
    }

    fn of_change(view: &RolloutView<'_>) -> Self {
        let mut firmware = firmware::changes(view).into_iter();
        let mode = view.after.rdma_mode().unwrap_or_default();
        Self {
            needs_firmware: firmware.any(|change| change.effect == NodeEffect::Restart),
            needs_iommu: node::first_vfio(view, OperatingSystem::Other).is_some(),
            needs_offload: node::first_switchdev(view).is_some()
                || node::ovs_config(view).is_some(),
            rdma_step: node::rdma_mode(view, OperatingSystem::Other).map(|_| host::rdma_step(mode)),
        }
    }

    /// Returns true if the config daemon may reboot the node for its spec.
    pub(crate) fn is_possible(&self, settings: DaemonSettings) -> bool {
        self.needs_firmware && !settings.disables_mellanox_plugin
            || self.needs_iommu
            || self.needs_offload
            || self.rdma_step.is_some()
    }

    /// Returns the steps that end a loop of reboots. The firmware comes first, because only its
    /// difference shows in the report.
    pub(crate) fn remedy(&self) -> String {
        let mut steps = Vec::new();
        if self.needs_firmware {
            steps.push(
                "set NUM_OF_VFS and the link type in the firmware of the Mellanox NIC, power the \
                 node off and on, and add mellanox to spec.disablePlugins of the \
                 SriovOperatorConfig"
                    .to_owned(),
            );
        }
        let iommu_step = self.needs_iommu.then_some(host::IOMMU_STEP);
        let arguments: Vec<&str> = iommu_step.into_iter().chain(self.rdma_step).collect();
        if !arguments.is_empty() {
            steps.push(format!(
                "{}, which the config daemon cannot do on Ubuntu or without grubby or rpm-ostree",
                arguments.join(", and ")
            ));
        }
        if steps.is_empty() {
            return "the usual cause is a kernel argument or a firmware setting that does not \
                survive the reboot, and the log of the config daemon names it"
                .to_owned();
        }
        steps.join("; ")
    }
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
        let causes = RebootCauses::of_change(&view);
        Self {
            for_firmware: causes.needs_firmware,
            for_rdma_mode: causes.rdma_step.is_some(),
        }
    }

    /// Returns true if a config daemon that has work reboots the drained node.
    pub(crate) fn is_expected(self, settings: DaemonSettings) -> bool {
        settings.uses_systemd
            || self.for_rdma_mode
            || self.for_firmware && !settings.disables_mellanox_plugin
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{api::SriovNetworkNodeStateStatus, testing::object};

    #[test]
    fn the_remedy_names_only_the_settings_that_the_spec_needs() {
        for (vendor, device_type, reported_mode, mode, expected) in [
            ("8086", "vfio-pci", "shared", "", "iommu=pt"),
            ("8086", "vfio-pci", "exclusive", "", "iommu=pt"),
            ("8086", "netdevice", "shared", "exclusive", "netns_mode=0"),
            (
                "8086",
                "netdevice",
                "exclusive",
                "exclusive",
                "netns_mode=0",
            ),
            ("8086", "netdevice", "shared", "shared", "netns_mode=1"),
            ("8086", "netdevice", "exclusive", "", "remove the kernel"),
            ("15b3", "netdevice", "shared", "", "NUM_OF_VFS"),
            ("8086", "netdevice", "shared", "", "usual cause"),
        ] {
            let nic = json!({"pciAddress": "a", "vendor": vendor, "totalvfs": 8});
            let status = json!({"interfaces": [nic], "system": {"rdmaMode": reported_mode}});
            let status: SriovNetworkNodeStateStatus = object(status);
            let groups = json!([{"deviceType": device_type}]);
            let nic = json!({"pciAddress": "a", "numVfs": 4, "vfGroups": groups});
            let spec = object(json!({"interfaces": [nic], "system": {"rdmaMode": mode}}));
            let remedy = RebootCauses::new(&(&status).into(), &spec).remedy();
            let mut named = vec![
                "iommu=pt",
                "netns_mode=0",
                "netns_mode=1",
                "remove the kernel",
                "NUM_OF_VFS",
                "usual cause",
            ];
            named.retain(|setting| remedy.contains(setting));
            assert_eq!(named, [expected], "{remedy}");
        }
    }
}
