//! The VFs of a drained node by their PCI addresses, to find the pods whose VFs a change destroys.

use std::collections::{BTreeMap, BTreeSet};

use super::drained_pod::DrainedPod;
use crate::{
    api::SriovNetworkNodeState,
    base::fingerprint::fingerprint,
    rules::{
        model::vf_use::DeviceCounts,
        node::{
            config_daemon::{ReportedPf, VFIO, VfFate, can_be_open},
            multus::{VfFault, find_vf_fault},
            resources::resources_by_address,
        },
    },
};

/// The VFs in one report.
#[derive(Clone, Debug, Default)]
pub(crate) struct NodeVfs(BTreeMap<String, NodeVf>);

#[derive(Clone, Debug)]
struct NodeVf {
    pf: String,
    /// The resource in the spec, which can be newer than the pods.
    resource: Option<String>,
    /// The fingerprint of the facts that no change can alter without destroying the VF.
    identity: u64,
    can_be_open: bool,
    /// True if the spec destroys the VF.
    is_destroyed: bool,
}

impl NodeVfs {
    pub(crate) fn new(state: &SriovNetworkNodeState) -> Self {
        let Some(status) = &state.status else {
            return Self::default();
        };
        let mut resources = resources_by_address(&state.spec, status);
        let mut all = BTreeMap::new();
        for nic in status.interfaces.iter().flatten() {
            let pf = ReportedPf::from(nic);
            let was_external = nic.externally_managed == Some(true);
            for vf in nic.vfs.iter().flatten() {
                let driver = vf.driver.as_deref().unwrap_or_default();
                let vdpa_type = vf.vdpa_type.as_deref().unwrap_or_default();
                let is_destroyed =
                    |id| VfFate::of_vf(&pf, id, &state.spec, was_external) == VfFate::Destroyed;
                let known = NodeVf {
                    pf: nic.pci_address.clone(),
                    resource: resources.remove(&vf.pci_address),
                    identity: fingerprint((
                        pf.num_vfs,
                        &pf.e_switch_mode,
                        driver == VFIO,
                        vdpa_type,
                    )),
                    can_be_open: can_be_open(driver, vdpa_type),
                    is_destroyed: u32::try_from(vf.vf_id).is_ok_and(is_destroyed),
                };
                all.insert(vf.pci_address.clone(), known);
            }
        }
        Self(all)
    }

    /// Returns true if the change destroys a VF that the pod can have open.
    pub(crate) fn is_blocked_by(&self, pod: &DrainedPod) -> bool {
        self.has_vf_of(pod, |_, vf| vf.can_be_open && vf.is_destroyed)
    }

    /// Returns the test for a pod that has lost a VF between this report and a successful one. The
    /// pod must be older than the change.
    pub(crate) fn find_losses<'a>(
        &'a self,
        state: &'a SriovNetworkNodeState,
    ) -> impl Fn(&DrainedPod) -> bool + 'a {
        let after = Self::new(state);
        let nics = state.status.iter().flat_map(|it| &it.interfaces).flatten();
        move |pod| {
            let is_lost = |address: &str| {
                find_vf_fault(address, &DeviceCounts::new(), state) == Some(VfFault::Lost)
            };
            // A VF for user space has no interface that could show up on the host.
            let is_replaced = |address: &str, vf: &NodeVf| match after.0.get(address) {
                Some(new) => new.identity != vf.identity,
                None => nics.clone().any(|nic| nic.pci_address == vf.pf),
            };
            pod.addresses.iter().any(|it| is_lost(it)) || self.has_vf_of(pod, is_replaced)
        }
    }

    /// Returns the resources of which the spec destroys a VF.
    pub(crate) fn destroyed_resources(&self) -> BTreeSet<&str> {
        let destroyed = self.0.values().filter(|vf| vf.is_destroyed);
        destroyed.filter_map(|vf| vf.resource.as_deref()).collect()
    }

    /// Returns true if the spec gives a VF to this resource.
    pub(crate) fn has_resource(&self, name: &str) -> bool {
        self.0
            .values()
            .any(|vf| vf.resource.as_deref() == Some(name))
    }

    /// Returns the resources of which a pod has VFs that Multus does not name.
    pub(crate) fn unnamed_resources<'a>(&self, pod: &'a DrainedPod) -> Vec<&'a str> {
        pod.unnamed_resources(|address| self.0.get(address)?.resource.as_deref())
    }

    /// Returns true if `test` is true for a VF that the pod can have. An unnamed VF can be each VF
    /// of its resource. If that resource has left the spec, for example by a rename, it can be
    /// each VF.
    fn has_vf_of(&self, pod: &DrainedPod, test: impl Fn(&str, &NodeVf) -> bool) -> bool {
        let known = |address: &str| self.0.get_key_value(address);
        let mut named = pod.addresses.iter().filter_map(|it| known(it));
        let has_unnamed = |name: &str| {
            let resource = Some(name).filter(|it| self.has_resource(it));
            let mut own = self
                .0
                .iter()
                .filter(|(_, vf)| resource.is_none() || vf.resource.as_deref() == resource);
            own.any(|(address, vf)| test(address, vf))
        };
        named.any(|(address, vf)| test(address, vf))
            || self.unnamed_resources(pod).into_iter().any(has_unnamed)
    }
}
