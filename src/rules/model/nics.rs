//! The NICs that nodes report. Nodes with the same hardware report equal lists, so that one copy of a list is enough.

use std::{collections::HashSet, sync::Arc};

use parking_lot::Mutex;

use crate::rules::model::nic_selector::Nic;

/// The number of new NICs after which unused lists are removed. One node can report a new list of hundreds of NICs with each change.
const REMOVE_AFTER: usize = 1024;

/// The most NICs of a node that count, and the most alternative names of a NIC. The config daemon of a compromised node could
/// otherwise report so many that comparing them with the policies takes minutes.
const MAX_NICS: usize = 256;
const MAX_ALT_NAMES: usize = 16;
/// The longest name or address of a NIC. Linux allows 127 bytes. Messages to users contain these texts.
const MAX_NIC_TEXT: usize = 127;

/// The rules of [`retain_usable`], for messages.
pub(crate) const USABLE_NICS: &str = "a node can have 256 NICs with texts of 127 bytes, and a name or PCI address can contain only \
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
    ];
    let network = nic.net_filter.as_ref().map(|filter| &filter.id);
    let mut texts = texts
        .into_iter()
        .chain(network)
        .map(AsRef::as_ref)
        .chain(nic.names());
    texts.all(|text: &str| text.len() <= MAX_NIC_TEXT)
}

/// Returns true if a text has no special meaning in a udev rule, a path or a command. The operator copies the name and the address of
/// a NIC into the spec of the node state, and the config daemon uses them as root without a check.
fn is_plain(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"_.:@+-".contains(&byte);
    !text.starts_with(['.', '-']) && text.bytes().all(is_allowed)
}

/// The distinct lists of NICs of all nodes.
#[derive(Debug, Default)]
pub(crate) struct SharedNics(Mutex<NicLists>);

#[derive(Debug, Default)]
struct NicLists {
    known: HashSet<Arc<[Nic]>>,
    /// The number of NICs in the lists that were added after the last removal of unused lists.
    added: usize,
}

impl SharedNics {
    /// Returns the NICs sorted by PCI address, in a list that nodes with equal NICs share.
    pub(crate) fn share(&self, nics: Vec<Nic>) -> Arc<[Nic]> {
        let nics = sorted(nics);
        let mut lists = self.0.lock();
        if let Some(known) = lists.known.get(&*nics) {
            return Arc::clone(known);
        }
        if lists.added >= REMOVE_AFTER {
            lists.known.retain(|nics| Arc::strong_count(nics) > 1);
            lists.added = 0;
        }
        lists.added += nics.len();
        lists.known.insert(Arc::clone(&nics));
        nics
    }
}

/// Sorts NICs by PCI address, so that no result depends on the order in the node state.
pub(crate) fn sorted(mut nics: Vec<Nic>) -> Arc<[Nic]> {
    nics.sort_by(|a, b| (&a.pci_address, &a.name).cmp(&(&b.pci_address, &b.name)));
    nics.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nics(mtu: i64) -> Vec<Nic> {
        let nic = |pci_address: &str| Nic {
            pci_address: pci_address.into(),
            mtu,
            ..Nic::default()
        };
        vec![nic("b"), nic("a")]
    }

    #[test]
    fn equal_lists_are_stored_once_while_a_node_uses_them() {
        let pool = SharedNics::default();
        let first = pool.share(nics(1500));
        assert_eq!(&*first[0].pci_address, "a");
        assert!(Arc::ptr_eq(&first, &pool.share(nics(1500))));
        // The limit does not grow with the number of other nodes.
        let used: Vec<_> = (-2000..0).map(|mtu| pool.share(nics(mtu))).collect();
        for mtu in 0..1999 {
            pool.share(nics(mtu));
            assert!(pool.0.lock().known.len() <= used.len() + REMOVE_AFTER / 2 + 1);
        }
        assert!(Arc::ptr_eq(&first, &pool.share(nics(1500))));
    }
}
