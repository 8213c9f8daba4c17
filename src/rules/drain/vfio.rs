//! Finds the resources whose pods can have a VF open through `vfio-pci`. Linux removes no such VF
//! before the process has closed it, so the pod blocks the config daemon.

use crate::{
    api::{SriovNetworkNodeStateSpec, SriovOperatorConfigSpec, features::Feature},
    rules::{
        model::{NodeSummary, allocation::AllocationMode, vf_range::VfRange},
        node::config_daemon::{ReportedNode, VFIO},
    },
};

/// The resources of a node that reports a VF with the driver `vfio-pci`.
///
/// The report does not name the resource of a VF, and the spec can be newer than the pods. So each
/// resource counts, unless the spec and the report both give its VFs other drivers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct VfioResources {
    /// The names of the resources that do not count, without their prefix.
    others: Box<[Box<str>]>,
}

impl VfioResources {
    pub(crate) fn new(spec: &SriovNetworkNodeStateSpec, reported: &ReportedNode) -> Self {
        // Each entry has a resource, and says if one of its VFs has or gets the driver.
        let mut uses: Vec<(&str, bool)> = Vec::new();
        for nic in spec.interfaces.iter().flatten() {
            let vfs = reported.pf_of(nic).map_or(&[][..], |pf| &pf.vfs);
            for group in nic.groups() {
                let (Some(resource), Some(range)) =
                    (group.resource_name.as_deref(), VfRange::of_group(group))
                else {
                    continue;
                };
                let gets_driver = group.device_type.as_deref() == Some(VFIO);
                let existing = vfs.iter().filter(|it| it.range.common(range).is_some());
                uses.extend(existing.map(|it| (resource, gets_driver || &*it.driver == VFIO)));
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
    use crate::{api::SriovNetworkNodeStateStatus, testing::object};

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
