//! The VFs that the device plugin should offer for each resource.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    api::{SriovNetworkNodeStateSpec, SriovNetworkNodeStateStatus},
    rules::model::{
        nic_selector::Nic,
        vf_range::{VfRange, intersection, normalized},
    },
};

/// Returns the number of existing VFs of a spec, by the name of the resource without its prefix.
pub(crate) fn existing_vfs(
    spec: &SriovNetworkNodeStateSpec,
    nics: &[Nic],
) -> Box<[(Box<str>, u32)]> {
    let mut existing: BTreeMap<&str, u32> = BTreeMap::new();
    for (address, resource, range) in groups(spec) {
        let nic = nics.iter().find(|nic| &*nic.pci_address == address);
        let total = nic.and_then(|nic| u32::try_from(nic.num_vfs).ok());
        let end = total.unwrap_or_default().min(range.end().saturating_add(1));
        let sum = existing.entry(resource).or_default();
        *sum = sum.saturating_add(end.saturating_sub(range.start()));
    }
    existing
        .into_iter()
        .map(|(name, count)| (name.into(), count))
        .collect()
}

/// Returns the resource of each existing VF of a spec without its prefix, by the PCI address of the
/// VF.
pub(crate) fn resources_by_address(
    spec: &SriovNetworkNodeStateSpec,
    status: &SriovNetworkNodeStateStatus,
) -> BTreeMap<String, String> {
    let mut resources = BTreeMap::new();
    for (address, resource, range) in groups(spec) {
        let nic = status
            .interfaces
            .iter()
            .flatten()
            .find(|nic| nic.pci_address == address);
        let vfs = nic.and_then(|nic| nic.vfs.as_deref()).unwrap_or_default();
        let ids = i64::from(range.start())..=i64::from(range.end());
        let own = vfs.iter().filter(|vf| ids.contains(&vf.vf_id));
        resources.extend(own.map(|vf| (vf.pci_address.clone(), resource.to_owned())));
    }
    resources
}

/// Returns the resources that lose VFs which still exist afterwards, without their prefix. Another
/// resource can get these VFs in this change, or in a later one.
pub(crate) fn moved_resources(
    before: &SriovNetworkNodeStateSpec,
    after: &SriovNetworkNodeStateSpec,
) -> BTreeSet<String> {
    let moved = groups(before).filter(|&(address, resource, range)| {
        let [old, new] = [before, after].map(|spec| {
            spec.interfaces
                .iter()
                .flatten()
                .find(|nic| nic.pci_address == address)
        });
        // An externally managed NIC keeps its VFs without a policy.
        let existing = new
            .or(old.filter(|nic| nic.externally_managed == Some(true)))
            .and_then(|nic| VfRange::whole(nic.num_vfs?.try_into().ok()?)?.common(range));
        let own = groups(after).filter(|new| (new.0, new.1) == (address, resource));
        let kept = normalized(own.map(|(.., range)| range).collect());
        existing.is_some_and(|vfs| intersection(&[vfs], &kept) != [vfs])
    });
    moved.map(|(_, resource, _)| resource.to_owned()).collect()
}

/// Returns the PCI address of the PF, the resource and the VFs of each group.
fn groups(spec: &SriovNetworkNodeStateSpec) -> impl Iterator<Item = (&str, &str, VfRange)> {
    spec.interfaces.iter().flatten().flat_map(|nic| {
        nic.groups().filter_map(|group| {
            let range = VfRange::of_group(group)?;
            Some((&*nic.pci_address, group.resource_name.as_deref()?, range))
        })
    })
}
