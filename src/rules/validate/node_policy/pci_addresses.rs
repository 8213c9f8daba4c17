//! Warns about the PCI addresses that can match no NIC, whatever nodes the cluster has.

use crate::{
    api::node_policy::NicSelector,
    base::{names::normalize_pci_address, text::quote},
    rules::{model::vf_range::NicEntry, validate::Validation},
};

/// The most warnings, because a response has room for only a few.
const MAX_WARNINGS: usize = 5;

pub(super) fn warn(selector: &NicSelector, validation: &mut Validation) {
    let addresses = selector
        .root_devices
        .iter()
        .flatten()
        .zip((0..).map(NicEntry::RootDevice));
    let names = selector
        .pf_names
        .iter()
        .flatten()
        .zip((0..).map(NicEntry::PfName));
    let warnings = addresses.chain(names).filter_map(|(text, entry)| {
        let cause = find_mistake(text, entry)?;
        Some(format!(
            "{}: {} matches no NIC, because {cause}",
            entry.path(),
            quote(text)
        ))
    });
    for warning in warnings.take(MAX_WARNINGS) {
        validation.add_warning(warning);
    }
}

/// Returns the reason why no node reports the text of an entry.
pub(super) fn find_mistake(text: &str, entry: NicEntry) -> Option<String> {
    let name = text.split_once('#').map_or(text, |(name, _)| name);
    if matches!(entry, NicEntry::PfName(_)) {
        let is_address = name.contains(':') && normalize_pci_address(name).is_some();
        return is_address.then(|| "a PCI address belongs in rootDevices".to_owned());
    }
    match normalize_pci_address(name.trim()) {
        Some(address) if address == text => None,
        Some(_) if name != text => Some("only pfNames accepts a range of VFs".to_owned()),
        Some(address) => Some(format!("nodes report this PCI address as {address:?}")),
        None => Some("nodes report PCI addresses in the form \"0000:18:00.0\"".to_owned()),
    }
}
