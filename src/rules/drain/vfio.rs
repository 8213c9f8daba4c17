//! Finds the resources whose pods can have a VF open through `vfio-pci` or vhost vDPA. Linux
//! removes no such VF before the process has closed it, so the pod blocks the config daemon.

use crate::{
    api::{SriovNetworkNodeStateSpec, SriovOperatorConfigSpec, features::Feature},
    rules::{
        model::{NodeSummary, allocation::AllocationMode, vf_range::VfRange},
        node::config_daemon::{ReportedNode, ReportedPf, can_be_open, has_difference},
    },
};

/// The resources of a node that reports a VF that a process can have open.
///
/// The report does not name the resource of a VF, and the spec can be newer than the pods. So each
/// resource counts, unless the spec and the report both give its VFs other drivers, or the change
/// is for other NICs. If such a change fails, a restarted pod would stay without a VF.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct VfioResources {
    /// The names of the resources that do not count, without their prefix.
    others: Box<[Box<str>]>,
}

impl VfioResources {
    pub(crate) fn new(spec: &SriovNetworkNodeStateSpec, reported: &ReportedNode) -> Self {
        let knows_nics = knows_changing_nics(spec, reported);
        // Each entry has a resource, and says if one of its VFs counts.
        let mut uses: Vec<(&str, bool)> = Vec::new();
        for nic in spec.interfaces.iter().flatten() {
            let Some(pf) = reported.pf_of(nic) else {
                continue;
            };
            let can_change = !knows_nics || has_difference(pf, nic);
            for group in nic.groups() {
                let (Some(resource), Some(range)) =
                    (group.resource_name.as_deref(), VfRange::of_group(group))
                else {
                    continue;
                };
                let gets_driver = can_be_open(
                    group.device_type.as_deref().unwrap_or_default(),
                    group.vdpa_type.as_deref().unwrap_or_default(),
                );
                for vfs in pf.vfs.iter().filter(|it| it.range.common(range).is_some()) {
                    let is_vfio = gets_driver || vfs.can_be_open();
                    uses.push((resource, is_vfio && can_change));
                }
            }
        }
        uses.sort_unstable();
        uses.dedup();
        let others = uses.chunk_by(|a, b| a.0 == b.0).filter_map(|it| match it {
            [(resource, false)] => Some(Box::from(*resource)),
            _ => None,
        });
        Self {
            others: others.collect(),
        }
    }

    /// `resource` has no prefix.
    pub(crate) fn contains(&self, resource: &str) -> bool {
        self.others.iter().all(|other| **other != *resource)
    }
}

/// Returns true if the report shows the NICs for which the node drains, and the spec names the
/// resources of the VFs that can be open.
fn knows_changing_nics(spec: &SriovNetworkNodeStateSpec, reported: &ReportedNode) -> bool {
    let settings = |pf: &ReportedPf| {
        let mut nics = spec.interfaces.iter().flatten();
        nics.find(|nic| *nic.pci_address == *pf.pci_address)
    };
    let is_changing = |pf: &ReportedPf| settings(pf).is_none_or(|nic| has_difference(pf, nic));
    let mut with_vfs = reported.pfs.iter().filter(|pf| pf.num_vfs > 0);
    with_vfs.clone().any(is_changing)
        && !with_vfs.any(|pf| pf.has_open_vfs() && settings(pf).is_none())
}

/// Returns true if the node stops offering its VFs before the config daemon changes them. Only then
/// can the operator delete a pod during the drain, because its successor would get an old VF.
pub(crate) fn can_restart_early(config: &SriovOperatorConfigSpec, node: &NodeSummary) -> bool {
    let allocation = node.allocation();
    let features = config.features();
    features.is_enabled(Feature::BlockDevicePluginUntilConfigured)
        && allocation.mode == AllocationMode::DevicePlugin
        && allocation.step.is_none()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::{
        api::SriovNetworkNodeStateStatus, rules::node::config_daemon::VFIO, testing::object,
    };

    #[test]
    fn only_a_resource_with_other_drivers_before_and_after_the_change_does_not_count() {
        let vf = |id: i64, driver| json!({"vfID": id, "pciAddress": "", "driver": driver});
        let vfs = [vf(0, VFIO), vf(1, VFIO), vf(2, "iavf"), vf(3, "iavf")];
        let status: SriovNetworkNodeStateStatus =
            object(json!({"interfaces": [{"pciAddress": "pf", "Vfs": vfs}]}));
        let group = |name, range, device_type| json!({"resourceName": name, "vfRange": range, "deviceType": device_type});
        let counts = |groups: &[Value]| {
            let spec = object(json!({"interfaces": [{"pciAddress": "pf", "vfGroups": groups}]}));
            VfioResources::new(&spec, &(&status).into()).contains("fast")
        };
        let (dpdk, kernel) = (
            group("dpdk", "0-1", VFIO),
            group("fast", "2-7", "netdevice"),
        );
        assert!(!counts(&[dpdk.clone(), kernel.clone()]));
        for (case, groups) in [
            ("more VFs", vec![group("fast", "0-7", VFIO)]),
            ("another driver", vec![group("fast", "0-1", "netdevice")]),
            ("other VFs", vec![group("fast", "2-3", VFIO)]),
            ("new VFs", vec![group("fast", "4-7", "netdevice")]),
            ("two drivers", vec![group("fast", "0-0", VFIO), kernel]),
            ("another name", vec![dpdk]),
            ("no policy", vec![]),
        ] {
            assert!(counts(&groups), "{case}");
        }
    }

    #[test]
    fn a_resource_does_not_count_if_the_change_is_known_to_be_for_another_nic() {
        let nic = |address: &str, count: i64, resource: &str| {
            let group = json!({"resourceName": resource, "vfRange": "0-0", "deviceType": VFIO});
            json!({"pciAddress": address, "numVfs": count, "vfGroups": [group]})
        };
        let counts = |driver_of_b: &str, nics: &[Value]| {
            let reported = [("a", VFIO), ("b", driver_of_b)].map(|(address, driver)| {
                let vf = json!({"vfID": 0, "pciAddress": "", "driver": driver});
                json!({"pciAddress": address, "numVfs": 1, "Vfs": [vf]})
            });
            let status: SriovNetworkNodeStateStatus = object(json!({"interfaces": reported}));
            let spec = object(json!({"interfaces": nics}));
            VfioResources::new(&spec, &(&status).into()).contains("fast")
        };
        let same = || nic("a", 1, "fast");
        assert!(!counts(VFIO, &[same(), nic("b", 2, "other")]));
        assert!(!counts("iavf", &[same()]));
        assert!(counts(VFIO, &[nic("a", 2, "fast"), nic("b", 2, "other")]));
        assert!(counts(VFIO, &[same(), nic("b", 2, "fast")]));
        assert!(
            counts(VFIO, &[same()]),
            "the resource may have had both NICs"
        );
        assert!(
            counts(VFIO, &[same(), nic("b", 1, "other")]),
            "the cause is unknown"
        );
    }

    #[test]
    fn an_early_restart_needs_a_device_plugin_that_waits() {
        let (mode, step) = ("device-allocation", "device-allocation-move");
        for (gate, key, value, expected) in [
            (true, mode, "device-plugin", true),
            (false, mode, "device-plugin", false),
            (true, mode, "dra", false),
            (true, step, "Drain", false),
        ] {
            let config = json!({"featureGates": {"blockDevicePluginUntilConfigured": gate}});
            let annotations = json!({format!("sriovnetwork.openshift.io/{key}"): value});
            let node = object(json!({"metadata": {"annotations": annotations}}));
            assert_eq!(
                can_restart_early(&object(config), &node),
                expected,
                "{value}"
            );
        }
    }
}
