//! The VFs of a drained node by their PCI addresses, to find the pods whose VFs a change destroys.

use std::collections::{BTreeMap, BTreeSet};

use super::drained_pod::DrainedPod;
use crate::{
    api::SriovNetworkNodeState,
    base::{fingerprint::fingerprint, text::non_empty},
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
    /// True if the VF has an interface on the host, so that no pod has it.
    is_on_host: bool,
    /// The effect of the spec on the VF.
    fate: VfFate,
}

/// The evidence that a pod has lost a VF.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum VfLoss {
    /// The resource of the pod has left the spec, and its VF can be on a port that has not changed.
    /// No successor could get that resource, so the pod stays.
    Doubtful,
    Assumed,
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
                let fate = |id| VfFate::of_vf(&pf, id, &state.spec, was_external);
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
                    is_on_host: non_empty(vf.name.as_ref()).is_some() && vdpa_type.is_empty(),
                    fate: u32::try_from(vf.vf_id).map_or(VfFate::Kept, fate),
                };
                all.insert(vf.pci_address.clone(), known);
            }
        }
        Self(all)
    }

    /// Returns true if the change destroys a VF that the pod can have open.
    pub(crate) fn is_blocked_by(&self, pod: &DrainedPod) -> bool {
        self.has_vf_of(pod, |_, vf| vf.can_be_open && vf.fate == VfFate::Destroyed)
    }

    /// Returns the test for a pod that may have lost a VF between this report and a successful one.
    /// The pod must be older than the change.
    pub(crate) fn find_losses<'a>(
        &'a self,
        state: &'a SriovNetworkNodeState,
    ) -> impl Fn(&DrainedPod) -> Option<VfLoss> + 'a {
        let after = Self::new(state);
        let nics = state.status.iter().flat_map(|it| &it.interfaces).flatten();
        move |pod| {
            let is_lost = |address: &str| {
                find_vf_fault(address, &DeviceCounts::new(), state) == Some(VfFault::Lost)
            };
            // A VF for user space has no interface that could show up on the host. On a NIC that
            // does not change, only the VFs of evicted pods return.
            let is_replaced = |address: &str, vf: &NodeVf| match after.0.get(address) {
                Some(new) => {
                    new.identity != vf.identity
                        || vf.fate != VfFate::Kept && !vf.is_on_host && new.is_on_host
                }
                None => nics.clone().any(|nic| nic.pci_address == vf.pf),
            };
            if pod.addresses.iter().any(|it| is_lost(it)) || self.has_known_vf_of(pod, is_replaced)
            {
                return Some(VfLoss::Assumed);
            }
            let mut in_use = self.0.iter().filter(|(_, vf)| !vf.is_on_host);
            let has_lost_all = in_use.all(|(address, vf)| is_replaced(address, vf));
            self.has_vf_of(pod, is_replaced).then_some(if has_lost_all {
                VfLoss::Assumed
            } else {
                VfLoss::Doubtful
            })
        }
    }

    /// Returns the resources of which the spec destroys a VF.
    pub(crate) fn destroyed_resources(&self) -> BTreeSet<&str> {
        let destroyed = self.0.values().filter(|vf| vf.fate == VfFate::Destroyed);
        destroyed.filter_map(|vf| vf.resource.as_deref()).collect()
    }

    /// Returns the resources to which the spec gives VFs, possibly several times.
    pub(crate) fn resources(&self) -> impl Iterator<Item = &str> {
        self.0.values().filter_map(|vf| vf.resource.as_deref())
    }

    /// Returns true if the spec gives a VF to this resource.
    pub(crate) fn has_resource(&self, name: &str) -> bool {
        self.resources().any(|it| it == name)
    }

    /// Returns the resources of which a pod has VFs that Multus does not name.
    pub(crate) fn unnamed_resources<'a>(&self, pod: &'a DrainedPod) -> Vec<&'a str> {
        pod.unnamed_resources(|address| self.0.get(address)?.resource.as_deref())
    }

    /// Returns true if `test` is true for a VF that the pod can have. If the resource of an unnamed
    /// VF has left the spec, for example by a rename, that VF can be each VF.
    fn has_vf_of(&self, pod: &DrainedPod, test: impl Fn(&str, &NodeVf) -> bool) -> bool {
        let has_former = self
            .unnamed_resources(pod)
            .iter()
            .any(|it| !self.has_resource(it));
        has_former && self.0.iter().any(|(address, vf)| test(address, vf))
            || self.has_known_vf_of(pod, test)
    }

    /// Does the same without the resources that have left the spec. An unnamed VF can be each VF of
    /// its resource.
    fn has_known_vf_of(&self, pod: &DrainedPod, test: impl Fn(&str, &NodeVf) -> bool) -> bool {
        let unnamed = self.unnamed_resources(pod);
        self.0.iter().any(|(address, vf)| {
            let can_have = pod.addresses.iter().any(|it| **it == **address)
                || vf
                    .resource
                    .as_deref()
                    .is_some_and(|it| unnamed.contains(&it));
            can_have && test(address, vf)
        })
    }
}
