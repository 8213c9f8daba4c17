//! Nodes with the same hardware report equal lists of NICs, so that one copy of a list is enough.

use std::{collections::HashSet, sync::Arc};

use parking_lot::Mutex;

use crate::rules::model::{nic_selector::Nic, nics::sorted};

/// The number of new NICs after which unused lists are removed. One node can report a new list of hundreds of NICs with each change.
const REMOVE_AFTER: usize = 1024;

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
