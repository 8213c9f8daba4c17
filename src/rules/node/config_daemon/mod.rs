//! Predicts what the config daemon does with a node after a change of its node state: nothing, a
//! configuration without a drain, a drain, or a restart.
//!
//! ```text
//! status of the node state -> ReportedNode --+
//! stored spec, spec to come, DaemonSettings -+-> rollout -> NodeChange: NIC, effect, text -> AffectedNodes: warning
//! ```
//!
//! # The rules
//!
//! The rules describe version 1.7 of the config daemon. It compares a node with its spec after
//! each change of the spec, after its own start, and until both agree. Each rule is one function:
//!
//! | file | change | effect |
//! | --- | --- | --- |
//! | `nics` | a setting of a NIC without virtual functions | configure |
//! | `nics` | a setting of a NIC with virtual functions, or no policy selects the NIC any more | drain |
//! | `nics` | any, if an externally managed NIC has virtual functions with a kernel driver, or more than the spec | drain |
//! | `nics` | a virtual function whose MAC differs from its admin MAC | drain |
//! | `nics` | the MTU of virtual functions whose MTU is unknown | maybe drain |
//! | `nics` | a new spec before the config daemon has finished the last one | maybe drain |
//! | `nics` | a removed MTU, or a lower one for the PF | none until the next reboot |
//! | `nics` | a setting beyond the `limits` of the NIC | fail |
//! | `firmware` | the number of virtual functions, or the link type, of a Mellanox NIC | restart |
//! | `node` | the RDMA mode, except in a virtual machine | restart |
//! | `node` | the first virtual function with `vfio-pci` | maybe restart, because the arguments of the kernel are unknown |
//! | `node` | the first NIC in the mode `switchdev`, except on OpenShift | maybe restart, because the services of the host are unknown |
//! | `node` | `ovsConfig` of a node with such a NIC | maybe restart, because the node may lack Open vSwitch |
//! | `node` | any, or the gate `manageSoftwareBridges`, with `configurationMode: systemd` | restart |
//! | `node` | software bridges | drain |
//!
//! Each comparison ends with a restart of the device plugin.
//!
//! The comparison is in `pkg/daemon/daemon.go` of sriov-network-operator. The files of this folder
//! name their sources by their paths in that repository.

mod applied;
mod change;
mod drain_request;
pub(crate) mod failures;
mod firmware;
pub(crate) mod guid;
pub(crate) mod host;
pub(crate) mod known_errors;
pub(crate) mod limits;
pub(crate) mod link;
pub(crate) mod log;
mod nics;
mod node;
mod reboots;
mod releases;
mod reported;
mod timing;
mod unlisted;
mod vf_fate;
mod view;

pub(crate) use applied::{READ_WITHIN, all_differences, first_difference, has_difference};
pub(crate) use change::{NodeChange, NodeEffect, certain_effect, possible_effect};
pub(crate) use drain_request::{DrainCause, find_unusable_vfs};
pub(crate) use firmware::{firmware_writes, writes_card_with_vfio};
pub(crate) use reboots::{PendingReboot, RebootCauses, adds_reboot};
pub(crate) use releases::{ImageChange, is_older_release};
pub(crate) use reported::{ReportedNode, ReportedPf, VFIO, VHOST, can_be_open};
pub(crate) use timing::settle_time;
pub(crate) use unlisted::unlisted_models;
pub(crate) use vf_fate::VfFate;
pub(crate) use view::RolloutView;

use crate::{
    api::SriovNetworkNodeStateSpec,
    rules::model::{daemon_settings::DaemonSettings, operating_system::OperatingSystem},
};

/// Returns the changes of a node. The list is empty if the config daemon does nothing.
pub(crate) fn predict_changes(view: &RolloutView<'_>) -> Vec<NodeChange> {
    predict_changes_on(OperatingSystem::Other, view)
}

/// Returns the changes like [`predict_changes`], with texts that name the limits of the host.
pub(crate) fn predict_changes_on(
    system: OperatingSystem,
    view: &RolloutView<'_>,
) -> Vec<NodeChange> {
    let rdma_mode = node::rdma_mode(view, system);
    let is_replaced = view.settings.replaces_daemon(view.settings_before);
    let is_compared =
        view.is_spec_changed || is_replaced || !view.reported.is_synced || rdma_mode.is_some();
    let mut changes = Vec::new();
    if is_compared || nics::is_drifted(view) {
        changes.extend(rdma_mode);
        changes.extend(node::first_vfio(view, system));
        changes.extend(node::first_switchdev(view));
        changes.extend(node::ovs_config(view));
        changes.extend(node::bridges(view));
        changes.extend(firmware::changes(view));
        changes.extend(nics::changes(view));
        if certain_effect(&changes) == NodeEffect::Nothing && view.is_spec_changed {
            let text = "settings that change no NIC";
            changes.push(NodeChange::of_node(NodeEffect::Configure, text));
        }
    }
    changes.extend(node::systemd(view, system, &changes));
    if certain_effect(&changes) < NodeEffect::Restart {
        changes.extend(nics::kept_mtus(view));
    }
    if is_replaced && certain_effect(&changes) == NodeEffect::Nothing {
        let text = "the config daemon restarts with its new settings";
        changes.push(NodeChange::of_node(NodeEffect::Configure, text));
    }
    changes
        .into_iter()
        .map(|change| change.with_settings(view.settings))
        .collect()
}

/// Returns if the drain of a node still has a cause.
pub(crate) fn find_drain_cause(
    reported: &ReportedNode,
    spec: &SriovNetworkNodeStateSpec,
    settings: DaemonSettings,
) -> DrainCause {
    drain_request::find_cause(reported, spec, settings, predict_changes)
}

/// Returns true if the report and the spec alone show that a new config daemon would request a
/// reboot too. An earlier spec is no evidence, because the node may never have applied it.
pub(crate) fn is_reboot_certain(
    reported: &ReportedNode,
    spec: &SriovNetworkNodeStateSpec,
    settings: DaemonSettings,
) -> bool {
    drain_request::remaining_changes(reported, spec, settings, predict_changes)
        .iter()
        .any(|it| it.is_certain && it.effect == NodeEffect::Restart)
}

#[cfg(test)]
mod tests;
