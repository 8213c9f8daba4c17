//! The behavior of a config daemon while it has requested a drain. The rules hold for version 1.6
//! and later.
//!
//! - The config daemon ends a request only after it has applied the spec to the drained node, also
//!   if the policy was reverted. If somebody resets its request, it compares the node again, and
//!   repeats the request if it needs the drain.
//! - If it has applied the spec before and the NICs match it again, it applies nothing, and never
//!   ends the request. A new config daemon always applies the spec.
//! - It writes a new report only if a PF has changed. So a VF that lacked its driver for a moment
//!   stays so in the report.
//! - It remembers the kernel arguments of each spec that it has read, and the number of the last
//!   generation that it has applied. So only a new config daemon forgets a reverted reboot.
//! - Until the node is drained, it does not let a new pod of the device plugin start.
//!
//! This file follows `pkg/daemon/daemon.go` and `pkg/daemon/status.go`.

use super::{
    applied::first_difference,
    change::{NodeChange, NodeEffect},
    nics::vf_difference,
    reported::{ReportedNode, ReportedPf, ReportedVfs},
    view::RolloutView,
};
use crate::{
    api::{SriovNetworkNodeStateSpec, node_state::VfGroup},
    rules::model::{daemon_settings::DaemonSettings, vf_range::VfRange},
};

/// Says if the drain of a node still has a cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DrainCause {
    /// The PFs differ from the spec, or they are unknown.
    Present,
    /// The PFs match the spec, but the config daemon may have other work, such as the removal of
    /// VFs.
    Possible,
    Gone,
}

/// Returns if a drain still has a cause. `predict` returns the changes of a node.
pub(super) fn find_cause(
    reported: &ReportedNode,
    spec: &SriovNetworkNodeStateSpec,
    settings: DaemonSettings,
    predict: impl Fn(&RolloutView<'_>) -> Vec<NodeChange>,
) -> DrainCause {
    // The config daemon ignores the settings of a NIC that it does not find.
    let mut found = spec.clone();
    if let Some(interfaces) = &mut found.interfaces {
        interfaces.retain(|settings| reported.pf_of(settings).is_some());
    }
    let mut of_pfs = found.clone();
    for interface in of_pfs.interfaces.iter_mut().flatten() {
        interface.vf_groups = None;
    }
    if reported.pfs.is_empty() || first_difference(reported, &of_pfs).is_some() {
        return DrainCause::Present;
    }
    if first_difference(reported, &found).is_some() {
        return DrainCause::Possible;
    }
    let changes = remaining_changes(reported, spec, settings, predict);
    let has_bridges = !spec.ovs_bridges().is_empty();
    let is_complete = found.interfaces == spec.interfaces;
    if has_bridges || !is_complete || changes.iter().any(|it| it.effect >= NodeEffect::Drain) {
        DrainCause::Possible
    } else {
        DrainCause::Gone
    }
}

/// Returns the changes that a new config daemon finds between a node and its spec.
pub(super) fn remaining_changes(
    reported: &ReportedNode,
    spec: &SriovNetworkNodeStateSpec,
    settings: DaemonSettings,
    predict: impl Fn(&RolloutView<'_>) -> Vec<NodeChange>,
) -> Vec<NodeChange> {
    predict(&RolloutView {
        reported: &ReportedNode {
            is_synced: false,
            ..reported.clone()
        },
        before: spec,
        after: spec,
        is_spec_changed: false,
        settings_before: settings,
        settings,
    })
}

/// Returns why the device plugin must not offer the VFs that exist before the drain, such as
/// `ens1 driver of VFs 0-3: iavf -> vfio-pci`. Another number of VFs or another MTU is no reason,
/// because pods can use the VFs as before.
pub(crate) fn find_unusable_vfs(
    reported: &ReportedNode,
    spec: &SriovNetworkNodeStateSpec,
) -> Option<String> {
    spec.interfaces.iter().flatten().find_map(|settings| {
        let pf = reported.pf_of(settings)?;
        let mut groups = settings.groups();
        groups.find_map(|group| find_other_device_type(pf, group))
    })
}

fn find_other_device_type(pf: &ReportedPf, group: &VfGroup) -> Option<String> {
    let range = VfRange::of_group(group)?;
    let group = VfGroup {
        device_type: group.device_type.clone(),
        vdpa_type: group.vdpa_type.clone(),
        ..VfGroup::default()
    };
    let difference =
        |vfs: &ReportedVfs| Some((range.common(vfs.range)?, vf_difference(vfs, &group)?));
    let (range, (field, old, new)) = pf.vfs.iter().find_map(difference)?;
    Some(format!(
        "{} {field} of VFs {range}: {old} -> {new}",
        pf.name
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::{
        api::SriovNetworkNodeStateStatus,
        rules::node::config_daemon::{find_drain_cause, is_reboot_certain},
    };

    /// Returns a node with one PF and two VFs, and its spec. The patches change the PF and its
    /// settings.
    fn node(status: &Value, settings: &Value) -> (ReportedNode, SriovNetworkNodeStateSpec) {
        let vfs =
            [0, 1].map(|id| json!({"vfID": id, "pciAddress": "v", "driver": "iavf", "mtu": 1500}));
        let mut pf = json!({"name": "ens1", "pciAddress": "a", "numVfs": 2, "totalvfs": 8, "mtu": 1500, "Vfs": vfs});
        let mut interface =
            json!({"pciAddress": "a", "numVfs": 2, "vfGroups": [{"vfRange": "0-1"}]});
        json_patch::merge(&mut pf, status);
        json_patch::merge(&mut interface, settings);
        let status: SriovNetworkNodeStateStatus =
            serde_json::from_value(json!({"interfaces": [pf]})).unwrap();
        let spec = serde_json::from_value(json!({"interfaces": [interface]})).unwrap();
        (ReportedNode::from(&status), spec)
    }

    #[test]
    fn a_drain_has_no_cause_if_the_config_daemon_has_nothing_to_do() {
        for (status, settings, expected) in [
            (json!({}), json!({}), DrainCause::Gone),
            (
                json!({"linkAdminState": "down"}),
                json!({}),
                DrainCause::Present,
            ),
            (json!({}), json!({"numVfs": 4}), DrainCause::Present),
            (json!({}), json!({"mtu": 9000}), DrainCause::Present),
            (
                json!({"Vfs": [{"vfID": 0, "pciAddress": "v"}]}),
                json!({}),
                DrainCause::Possible,
            ),
            (
                json!({}),
                json!({"externallyManaged": true}),
                DrainCause::Possible,
            ),
            (
                json!({}),
                json!({"pciAddress": "other"}),
                DrainCause::Possible,
            ),
        ] {
            let (reported, spec) = node(&status, &settings);
            let cause = find_drain_cause(&reported, &spec, DaemonSettings::default());
            assert_eq!(cause, expected, "{status} {settings}");
        }
        let (reported, _) = node(&json!({}), &json!({}));
        let empty = SriovNetworkNodeStateSpec::default();
        let cause = |reported| find_drain_cause(reported, &empty, DaemonSettings::default());
        assert_eq!(
            cause(&reported),
            DrainCause::Possible,
            "the last policy is deleted"
        );
        assert_eq!(cause(&ReportedNode::default()), DrainCause::Present);
    }

    #[test]
    fn only_the_report_and_the_present_spec_make_a_reboot_certain() {
        let vfio = json!({"vfGroups": [{"vfRange": "0-1", "deviceType": "vfio-pci"}]});
        for (status, settings, expected) in [
            (json!({}), json!({}), false),
            (json!({}), json!({"numVfs": 4}), false),
            // The report does not show the kernel arguments.
            (json!({}), vfio, false),
            (json!({"vendor": "15b3"}), json!({}), true),
        ] {
            let (reported, spec) = node(&status, &settings);
            let found = is_reboot_certain(&reported, &spec, DaemonSettings::default());
            assert_eq!(found, expected, "{status} {settings}");
        }
    }

    #[test]
    fn the_device_plugin_may_offer_vfs_with_the_right_driver_before_the_drain() {
        let unusable = |group: Value| {
            let (reported, spec) = node(&json!({}), &json!({"numVfs": 8, "vfGroups": [group]}));
            find_unusable_vfs(&reported, &spec)
        };
        assert_eq!(unusable(json!({"vfRange": "0-7", "mtu": 9000})), None);
        assert_eq!(
            unusable(json!({"vfRange": "2-7", "deviceType": "vfio-pci"})),
            None
        );
        let other_driver = unusable(json!({"vfRange": "0-7", "deviceType": "vfio-pci"}));
        assert_eq!(
            other_driver.unwrap(),
            "ens1 driver of VFs 0-1: iavf -> vfio-pci"
        );
        assert!(unusable(json!({"vfRange": "0-7", "vdpaType": "vhost"})).is_some());
    }
}
