//! The reported state, the specs and the settings that the rules compare.

use super::reported::{ReportedNode, ReportedPf};
use crate::{
    api::{SriovNetworkNodeStateSpec, node_state::Interface},
    rules::model::daemon_settings::DaemonSettings,
};

/// The input of [`predict_changes`](super::predict_changes) for one node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RolloutView<'a> {
    pub reported: &'a ReportedNode,
    /// The stored spec of the node state.
    pub before: &'a SriovNetworkNodeStateSpec,
    /// The new spec.
    pub after: &'a SriovNetworkNodeStateSpec,
    /// True if a setting in the spec changes, so that the config daemon compares the node with it.
    pub(crate) is_spec_changed: bool,
    /// The settings before the change of the config.
    pub(crate) settings_before: DaemonSettings,
    pub settings: DaemonSettings,
}

/// Returns the settings of a NIC in a spec.
pub(super) fn settings_of<'a>(
    spec: &'a SriovNetworkNodeStateSpec,
    pf: &ReportedPf,
) -> Option<&'a Interface> {
    spec.interfaces
        .iter()
        .flatten()
        .find(|interface| *interface.pci_address == *pf.pci_address)
}
