//! The signs of a config daemon that fails. In daemon mode, commit 249e2001 reports no error: the
//! node state stays `InProgress`.

use std::time::Duration;

use jiff::Timestamp;

use super::reported::ReportedNode;
use crate::api::SriovNetworkNodeStateSpec;

/// The number of new pods of the device plugin in one step that shows a failure. With
/// `blockDevicePluginUntilConfigured`, each attempt to configure the NICs begins with the deletion
/// of this pod. A healthy step can have three: the first pod, the pod of the attempt, and that of
/// an update.
pub(crate) const FAILED_ATTEMPTS: u32 = 4;
/// The number of reboots for one spec that shows a loop. The config daemon prepares all settings
/// before its first reboot.
pub(crate) const LOOP_REBOOTS: u32 = 2;
/// The number of drains or repairs after a success for the same spec that shows a loop. Two can
/// have different causes.
pub(crate) const LOOP_DRAINS: u32 = 3;
/// The config daemon and the kubelet usually show a change within this time.
pub(crate) const SETTLING: Duration = Duration::from_secs(60);
/// The reason of the Event that the config daemon records before each reboot.
pub(crate) const REBOOT_EVENT: &str = "RebootNode";

/// The settings of a spec for which the config daemon reboots the node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct RebootCauses {
    needs_iommu: bool,
    needs_firmware: bool,
    /// The value of `ib_core.netns_mode` that the node lacks.
    netns_mode: Option<u8>,
}

impl RebootCauses {
    pub(crate) fn new(reported: &ReportedNode, spec: &SriovNetworkNodeStateSpec) -> Self {
        let mut groups = spec.groups();
        let mode = spec.rdma_mode();
        Self {
            needs_iommu: groups.any(|group| group.device_type.as_deref() == Some("vfio-pci")),
            needs_firmware: spec.interfaces.iter().flatten().any(|wanted| {
                reported.pfs.iter().any(|pf| {
                    pf.is_mellanox
                        && *pf.pci_address == *wanted.pci_address
                        && Some(pf.total_vfs) != wanted.num_vfs
                })
            }),
            netns_mode: mode
                .filter(|mode| reported.rdma_mode.as_deref() != Some(*mode))
                .map(|mode| u8::from(mode == "shared")),
        }
    }

    /// Returns the settings that end a loop of reboots.
    pub(crate) fn remedy(&self) -> String {
        let mut arguments = Vec::new();
        if self.needs_iommu {
            arguments.push("intel_iommu=on (only with an Intel CPU) and iommu=pt".to_owned());
        }
        arguments.extend(
            self.netns_mode
                .map(|mode| format!("ib_core.netns_mode={mode}")),
        );
        let mut steps = Vec::new();
        if !arguments.is_empty() {
            steps.push(format!(
                "add {} to the kernel arguments, which the config daemon cannot do on Ubuntu or without grubby or rpm-ostree",
                arguments.join(" and ")
            ));
        }
        if self.needs_firmware {
            steps.push(
                "set NUM_OF_VFS in the firmware of the Mellanox NIC, power the node off and on, and add mellanox to spec.disablePlugins of the SriovOperatorConfig"
                    .to_owned(),
            );
        }
        if steps.is_empty() {
            return "the usual cause is a kernel argument or a firmware setting that does not survive the reboot, and the log of the config daemon names it"
                .to_owned();
        }
        steps.join("; ")
    }
}

/// Returns the number of reboots that the config daemon began after `since`, and that have ended.
/// `events` has the last time and the count of each [`REBOOT_EVENT`]. `up_since` is the time since
/// which the node is up.
pub(crate) fn ended_reboots(
    events: impl IntoIterator<Item = (Option<Timestamp>, u32)>,
    since: Option<Timestamp>,
    up_since: Option<Timestamp>,
) -> u32 {
    let mut count = 0_u32;
    let mut last = None;
    for (at, times) in events.into_iter().filter(|(at, _)| *at >= since) {
        count = count.saturating_add(times);
        last = last.max(at);
    }
    count.saturating_sub(u32::from(up_since <= last))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::api::SriovNetworkNodeStateStatus;

    #[test]
    fn the_remedy_names_only_the_settings_that_the_spec_needs() {
        let remedy = |vendor: &str, device_type: &str, rdma_mode: Value| {
            let nic = json!({"pciAddress": "a", "vendor": vendor, "totalvfs": 8});
            let status = json!({"interfaces": [nic], "system": {"rdmaMode": "shared"}});
            let status: SriovNetworkNodeStateStatus = serde_json::from_value(status).unwrap();
            let nic =
                json!({"pciAddress": "a", "numVfs": 4, "vfGroups": [{"deviceType": device_type}]});
            let spec = json!({"interfaces": [nic], "system": {"rdmaMode": rdma_mode}});
            let remedy =
                RebootCauses::new(&(&status).into(), &serde_json::from_value(spec).unwrap())
                    .remedy();
            let settings = ["iommu=pt", "netns_mode=0", "NUM_OF_VFS", "usual cause"];
            settings
                .into_iter()
                .filter(|setting| remedy.contains(setting))
                .collect::<Vec<_>>()
        };
        assert_eq!(remedy("8086", "vfio-pci", json!(null)), ["iommu=pt"]);
        assert_eq!(
            remedy("8086", "netdevice", json!("exclusive")),
            ["netns_mode=0"]
        );
        assert_eq!(remedy("15b3", "netdevice", json!(null)), ["NUM_OF_VFS"]);
        assert_eq!(
            remedy("8086", "netdevice", json!("shared")),
            ["usual cause"]
        );
    }

    #[test]
    fn only_ended_reboots_for_the_current_spec_count() {
        let at = |second| Timestamp::from_second(second).ok();
        let events = [(at(10), 1), (at(200), 1), (at(400), 1)];
        assert_eq!(ended_reboots(events, at(0), at(500)), 3);
        assert_eq!(ended_reboots(events, at(0), at(300)), 2);
        assert_eq!(ended_reboots(events, at(300), None), 0);
        assert_eq!(ended_reboots([(at(10), 6)], None, None), 5);
    }
}
