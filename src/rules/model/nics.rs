//! The NICs that nodes report: their limits and their order.

use std::sync::Arc;

use crate::rules::model::nic_selector::Nic;

/// The most NICs of a node that count, and the most alternative names of a NIC. The config daemon
/// of a compromised node could otherwise report so many that comparing them with the policies takes
/// minutes.
pub(crate) const MAX_NICS: usize = 256;
const MAX_ALT_NAMES: usize = 16;
/// The longest name or address of a NIC. Linux allows 127 bytes. Messages to users contain these
/// texts.
const MAX_NIC_TEXT: usize = 127;

/// The rules of [`retain_usable`], for messages.
pub(crate) const USABLE_NICS: &str = "a node can have 256 NICs with texts of 127 bytes, and a \
    name or PCI address can contain only \
     letters, digits and _ . : @ + -, and cannot start with . or -";

/// Removes the reported NICs that the operator ignores, and returns their number.
pub(crate) fn retain_usable(nics: &mut Vec<Nic>) -> usize {
    let reported = nics.len();
    nics.retain(|nic| has_short_texts(nic) && is_plain(&nic.name) && is_plain(&nic.pci_address));
    nics.truncate(MAX_NICS);
    for nic in nics.iter_mut() {
        if nic.alt_names.len() > MAX_ALT_NAMES {
            nic.alt_names = nic.alt_names[..MAX_ALT_NAMES].into();
        }
    }
    reported - nics.len()
}

fn has_short_texts(nic: &Nic) -> bool {
    let texts = [
        &nic.pci_address,
        &nic.vendor,
        &nic.device_id,
        &nic.link_type,
        &nic.e_switch_mode,
    ];
    let network = nic.net_filter.as_ref().map(|filter| &filter.id);
    let mut texts = texts
        .into_iter()
        .chain(network)
        .map(AsRef::as_ref)
        .chain(nic.names());
    texts.all(|text: &str| text.len() <= MAX_NIC_TEXT)
}

/// Returns true if a text has no special meaning in a udev rule, a path or a command. The operator
/// copies the name and the address of a NIC into the spec of the node state, and the config daemon
/// uses them as root without a check.
fn is_plain(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"_.:@+-".contains(&byte);
    !text.starts_with(['.', '-']) && text.bytes().all(is_allowed)
}

/// Sorts NICs by PCI address, so that no result depends on the order in the node state.
pub(crate) fn sorted(mut nics: Vec<Nic>) -> Arc<[Nic]> {
    nics.sort_by(|a, b| (&a.pci_address, &a.name).cmp(&(&b.pci_address, &b.name)));
    nics.into()
}
