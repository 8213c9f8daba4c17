//! Predicts what a change does to a VF that a pod uses.
//!
//! This file follows `createVFs` and `configSriovVFDevices` in `pkg/host/internal/sriov/sriov.go`.

use super::{
    applied::has_difference,
    nics::{is_external, vf_difference},
    reported::{ReportedNode, ReportedPf, ReportedVfs},
};
use crate::{
    api::{
        SriovNetworkNodeStateSpec,
        node_policy::E_SWITCH_LEGACY,
        node_state::{Interface, VfGroup},
    },
    base::text::non_empty,
    rules::model::vf_range::VfRange,
};

/// The effect of a change on a VF that a pod uses. The worst effect is the greatest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum VfFate {
    Kept,
    /// The config daemon can rebind a VF whose interface it does not find on the host.
    Unknown,
    /// The config daemon removes the VF, or gives it another driver or vDPA type.
    Destroyed,
}

impl VfFate {
    /// Returns the fate of the VF `id`. `was_external` is true if the NIC is externally managed so
    /// far, so that it keeps its VFs without a policy.
    pub(crate) fn of_vf(
        pf: &ReportedPf,
        id: u32,
        spec: &SriovNetworkNodeStateSpec,
        was_external: bool,
    ) -> Self {
        let has_vf = |range: VfRange| (range.start()..=range.end()).contains(&id);
        let mut nics = spec.interfaces.iter().flatten();
        let Some(settings) = nics.find(|it| *it.pci_address == *pf.pci_address) else {
            let stays = was_external || pf.is_virtual;
            return if stays { Self::Kept } else { Self::Destroyed };
        };
        let vf = pf.vfs.iter().find(|it| has_vf(it.range));
        let mut groups = settings.groups();
        let group = groups.find(|it| VfRange::of_group(it).is_some_and(has_vf));
        let is_rebound = vf.zip(group).is_some_and(|(vf, group)| {
            let group = VfGroup {
                mtu: None,
                ..group.clone()
            };
            !vf.driver.is_empty() && vf_difference(vf, &group).is_some()
        });
        let is_configured = is_external(settings) || has_difference(pf, settings);
        if is_rebound || recreates_vfs(pf, settings) {
            Self::Destroyed
        } else if is_configured && !vf.is_some_and(ReportedVfs::can_be_open) {
            Self::Unknown
        } else {
            Self::Kept
        }
    }

    /// Returns the fate of some VF that a resource has in the spec `before`.
    pub(crate) fn of_resource(
        resource: &str,
        reported: &ReportedNode,
        before: &SriovNetworkNodeStateSpec,
        after: &SriovNetworkNodeStateSpec,
    ) -> Self {
        let mut fates = Vec::new();
        for nic in before.interfaces.iter().flatten() {
            let Some(pf) = reported.pf_of(nic) else {
                continue;
            };
            let groups = nic.groups();
            let own = groups.filter(|it| it.resource_name.as_deref() == Some(resource));
            let existing = u32::try_from(pf.num_vfs).ok().and_then(VfRange::whole);
            for range in own.filter_map(|it| VfRange::of_group(it)?.common(existing?)) {
                let ids = range.start()..=range.end();
                fates.extend(ids.map(|id| Self::of_vf(pf, id, after, is_external(nic))));
            }
        }
        fates.dedup();
        match fates[..] {
            [fate] => fate,
            _ => Self::Unknown,
        }
    }
}

fn recreates_vfs(pf: &ReportedPf, settings: &Interface) -> bool {
    let mode = non_empty(settings.e_switch_mode.as_ref()).unwrap_or(E_SWITCH_LEGACY);
    let differs = settings.num_vfs.unwrap_or_default() != pf.num_vfs || mode != &*pf.e_switch_mode;
    differs && !pf.is_virtual && !is_external(settings)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{VfFate::*, *};
    use crate::{
        api::SriovNetworkNodeStateStatus,
        testing::{merged, object},
    };

    /// Returns the fates of a VF of `vfio-pci`, one of vhost vDPA, and one of the kernel.
    fn fates(before: &Value, after: Option<&Value>) -> [VfFate; 3] {
        let vfs = json!([
            {"vfID": 0, "pciAddress": "a", "driver": "vfio-pci"},
            {"vfID": 1, "pciAddress": "b", "driver": "mlx5_core", "vdpaType": "vhost"},
            {"vfID": 2, "pciAddress": "c", "driver": "mlx5_core"},
        ]);
        let nic = json!({"pciAddress": "pf", "numVfs": 3, "mtu": 1500, "eSwitchMode": "switchdev"});
        let status: SriovNetworkNodeStateStatus =
            object(json!({"interfaces": [merged(nic.clone(), &json!({"Vfs": vfs}))]}));
        let groups = json!({"vfGroups": [
            {"resourceName": "a", "vfRange": "0-0", "deviceType": "vfio-pci"},
            {"resourceName": "b", "vfRange": "1-1", "vdpaType": "vhost"},
            {"resourceName": "c", "vfRange": "2-2"},
        ]});
        let spec = |patch: Option<&Value>| {
            let nic = patch.map(|it| merged(merged(nic.clone(), &groups), it));
            object(json!({"interfaces": nic.as_slice()}))
        };
        let (before, after) = (spec(Some(before)), spec(after));
        ["a", "b", "c"].map(|it| VfFate::of_resource(it, &(&status).into(), &before, &after))
    }

    #[test]
    fn only_a_removal_or_another_driver_destroys_an_open_vf() {
        let group = |range, kind| json!({"vfGroups": [{"vfRange": range, "deviceType": kind}]});
        let external = json!({"externallyManaged": true, "numVfs": 2});
        for (change, expected) in [
            (json!({}), [Kept; 3]),
            (json!({"mtu": 9000}), [Kept, Kept, Unknown]),
            (json!({"numVfs": 4}), [Destroyed; 3]),
            (json!({"eSwitchMode": null}), [Destroyed; 3]),
            (group("0-0", "netdevice"), [Destroyed, Kept, Unknown]),
            (group("1-1", "netdevice"), [Kept, Destroyed, Unknown]),
            (group("2-2", "vfio-pci"), [Kept, Kept, Destroyed]),
            (external.clone(), [Kept, Kept, Unknown]),
        ] {
            assert_eq!(fates(&json!({}), Some(&change)), expected, "{change}");
        }
        assert_eq!(fates(&json!({}), None), [Destroyed; 3]);
        assert_eq!(fates(&external, None), [Kept; 3]);
    }
}
