//! The number of devices that the device plugin should offer for each resource.

use std::collections::BTreeMap;

use crate::{
    api::SriovNetworkNodeStateSpec,
    rules::model::{nic_selector::Nic, vf_range::VfRange},
};

/// Returns the number of existing VFs of a spec, by the name of the resource without its prefix.
pub(crate) fn existing_vfs(
    spec: &SriovNetworkNodeStateSpec,
    nics: &[Nic],
) -> Box<[(Box<str>, u32)]> {
    let mut existing: BTreeMap<&str, u32> = BTreeMap::new();
    for wanted in spec.interfaces.iter().flatten() {
        let nic = nics
            .iter()
            .find(|nic| *nic.pci_address == *wanted.pci_address);
        let total = nic
            .and_then(|nic| u32::try_from(nic.num_vfs).ok())
            .unwrap_or_default();
        for group in wanted.vf_groups.iter().flatten() {
            let range = group.vf_range.as_deref().and_then(VfRange::parse);
            if let (Some(resource), Some(range)) = (&group.resource_name, range) {
                let count = total
                    .min(range.end().saturating_add(1))
                    .saturating_sub(range.start());
                let sum = existing.entry(resource).or_default();
                *sum = sum.saturating_add(count);
            }
        }
    }
    existing
        .into_iter()
        .map(|(name, count)| (name.into(), count))
        .collect()
}
