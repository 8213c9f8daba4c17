//! Decodes the status of a node state: the NICs, the conditions, and whether the node has the
//! settings of the spec.
//!
//! The comparison with the spec happens here, so that no cache keeps the virtual functions, which
//! are most of a node state.

use serde::Deserialize;

use crate::{
    api::{Condition, SriovNetworkNodeStateSpec, SriovNetworkNodeStateStatus, node_state::System},
    base::{
        fingerprint::fingerprint,
        json_scan,
        text::{ShortList, one_line, shorten},
    },
    rules::{
        drain::vfio::VfioResources,
        model::{host_report::HostReport, nic_selector::Nic},
        node::config_daemon::{
            PendingReboot, RebootCauses, ReportedNode, VFIO, VHOST, all_differences,
            first_difference, guid::nics_without_guids, link::nics_without_link,
        },
        node_state::known_nics::Rename,
        rollout::terms::DaemonReport,
    },
};

/// The longest error of a config daemon that the operator keeps.
const MAX_ERROR_BYTES: usize = 300;

/// The results of the comparison of a node with its spec that explain why the node is not ready.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct NodeDetails {
    /// The fingerprint of the parts of the status that the config daemon writes.
    pub(crate) report_id: u64,
    /// The settings that the NICs lack.
    pub(crate) differences: Option<Box<str>>,
    /// True if VFs lack their drivers, and the node has all other settings.
    pub(crate) has_only_unbound_vfs: bool,
    /// The names of the NICs that have no link.
    pub(crate) without_link: Option<Box<str>>,
    /// The names of the InfiniBand NICs whose VFs lack GUIDs.
    pub(crate) without_guids: Option<Box<str>>,
    pub(crate) reboot_causes: RebootCauses,
    pub(crate) pending_reboot: PendingReboot,
    pub(crate) host: HostReport,
    /// The old names that are alternative names of the NICs.
    pub(crate) renames: Box<[Rename]>,
    /// `None` if the node reports no VF that a process can have open.
    pub(crate) vfio: Option<VfioResources>,
}

/// The parts of the status that are used.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct ReportedStatus {
    pub(super) interfaces: Vec<Nic>,
    pub(super) conditions: Vec<Condition>,
    sync_status: Box<str>,
    last_sync_error: String,
    system: Option<System>,
}

impl ReportedStatus {
    /// Returns the error that the config daemon reports.
    pub(super) fn error(&self) -> Option<Box<str>> {
        let error = one_line(&self.last_sync_error);
        (!self.last_sync_error.is_empty()).then(|| shorten(&error, MAX_ERROR_BYTES).into())
    }

    /// Compares the node with its spec. `status` is the text of this status.
    pub(super) fn compare(
        &self,
        spec: &SriovNetworkNodeStateSpec,
        status: Option<&str>,
    ) -> (DaemonReport, NodeDetails) {
        let whole = whole_status(spec, status);
        let reported = whole.as_ref().map(ReportedNode::from);
        let nics = status.and_then(|status| json_scan::member(status, "interfaces"));
        let mut details = NodeDetails {
            report_id: fingerprint((&self.sync_status, &self.last_sync_error, nics)),
            ..NodeDetails::default()
        };
        let short = |text: String| Box::from(shorten(&one_line(&text), MAX_ERROR_BYTES));
        if let (Some(whole), Some(reported)) = (&whole, &reported) {
            let without_link = nics_without_link(spec, whole);
            let names: ShortList = without_link
                .map(|nic| nic.name.as_ref().unwrap_or(&nic.pci_address))
                .collect();
            details.without_link = (!names.is_empty()).then(|| short(names.join(", ")));
            let names: ShortList = nics_without_guids(spec, whole)
                .map(|(nic, _)| nic.name.as_ref().unwrap_or(&nic.pci_address))
                .collect();
            details.without_guids = (!names.is_empty()).then(|| short(names.join(", ")));
            details.differences = all_differences(reported, spec).map(short);
            details.pending_reboot = PendingReboot::new(reported, spec);
            details.reboot_causes = RebootCauses::new(reported, spec);
        }
        // Search the text, because the VFs are not decoded if the spec is empty.
        if nics.is_some_and(|nics| nics.contains(VFIO) || nics.contains(VHOST)) {
            let known = reported.as_ref().map(|it| VfioResources::new(spec, it));
            details.vfio = Some(known.unwrap_or_default());
        }
        let reported = reported.map(ReportedNode::without_unbound_vfs);
        let is_compared = reported.as_ref().is_some_and(|it| !it.pfs.is_empty());
        let difference = reported.and_then(|reported| first_difference(&reported, spec));
        details.has_only_unbound_vfs = details.differences.is_some() && difference.is_none();
        (self.report(is_compared, difference), details)
    }

    /// Returns the RDMA mode and the links. `status` is the text of this status.
    pub(super) fn host(
        &self,
        spec: &SriovNetworkNodeStateSpec,
        status: Option<&str>,
    ) -> HostReport {
        let mode = self.system.as_ref().and_then(|it| it.rdma_mode.as_deref());
        HostReport::new(mode, spec.rdma_mode().is_some(), &self.interfaces, || {
            let nics = status.and_then(|status| json_scan::member(status, "interfaces"));
            serde_json::from_str(nics.unwrap_or_default()).unwrap_or_default()
        })
    }

    fn report(&self, is_compared: bool, difference: Option<String>) -> DaemonReport {
        let error = one_line(&self.last_sync_error);
        let error = Box::from(&*shorten(&error, MAX_ERROR_BYTES));
        match &*self.sync_status {
            // A config daemon takes a new node state for the earlier one if both have the same
            // generation. If it finds no difference, it reports only the NICs.
            "" if is_compared && difference.is_none() => DaemonReport::Applied,
            "" => DaemonReport::Missing,
            "Succeeded" => match difference {
                Some(difference) => {
                    DaemonReport::Differing(shorten(&difference, MAX_ERROR_BYTES).into())
                }
                None => DaemonReport::Applied,
            },
            "Failed" => DaemonReport::Failed(error),
            _ => DaemonReport::InProgress((!error.is_empty()).then_some(error)),
        }
    }
}

/// Decodes the status with its VFs, if the spec has settings to compare.
fn whole_status(
    spec: &SriovNetworkNodeStateSpec,
    status: Option<&str>,
) -> Option<SriovNetworkNodeStateStatus> {
    if !spec.has_settings() {
        return None;
    }
    serde_json::from_str(status?).ok()
}
