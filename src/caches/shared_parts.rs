//! Nodes with the same hardware and policies have equal lists of NICs and equal origins of their
//! specs, so that one copy of each is enough.

use std::{collections::HashSet, hash::Hash, sync::Arc};

use parking_lot::Mutex;

use crate::rules::{
    model::{nic_selector::Nic, nics::sorted},
    rollout::terms::origin::SpecOrigin,
};

/// The number of new items after which unused values are removed. One node can report a new list of
/// hundreds of NICs with each change.
const REMOVE_AFTER: usize = 1024;

/// The distinct parts of all node states.
#[derive(Debug, Default)]
pub(crate) struct SharedParts {
    nics: Mutex<DistinctValues<[Nic]>>,
    origins: Mutex<DistinctValues<SpecOrigin>>,
}

impl SharedParts {
    /// Returns the NICs sorted by PCI address, in a list that nodes with equal NICs share.
    pub(crate) fn share_nics(&self, nics: Vec<Nic>) -> Arc<[Nic]> {
        let count = nics.len();
        let nics = sorted(nics);
        self.nics.lock().share(nics, count)
    }

    pub(crate) fn share_origin(&self, origin: Arc<SpecOrigin>) -> Arc<SpecOrigin> {
        let count = 1 + origin.selected_by.policies.len() + origin.selected_by.labels.len();
        self.origins.lock().share(origin, count)
    }
}

#[derive(Debug)]
struct DistinctValues<T: ?Sized> {
    known: HashSet<Arc<T>>,
    /// The number of items in the values that were added after the last removal of unused ones.
    added: usize,
}

impl<T: ?Sized> Default for DistinctValues<T> {
    fn default() -> Self {
        Self {
            known: HashSet::new(),
            added: 0,
        }
    }
}

impl<T: ?Sized + Eq + Hash> DistinctValues<T> {
    fn share(&mut self, value: Arc<T>, items: usize) -> Arc<T> {
        if let Some(known) = self.known.get(&value) {
            return Arc::clone(known);
        }
        if self.added >= REMOVE_AFTER {
            self.known.retain(|known| Arc::strong_count(known) > 1);
            self.added = 0;
        }
        self.added += items;
        self.known.insert(Arc::clone(&value));
        value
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
        let pool = SharedParts::default();
        let first = pool.share_nics(nics(1500));
        assert_eq!(&*first[0].pci_address, "a");
        assert!(Arc::ptr_eq(&first, &pool.share_nics(nics(1500))));
        // The limit does not grow with the number of other nodes.
        let used: Vec<_> = (-2000..0).map(|mtu| pool.share_nics(nics(mtu))).collect();
        for mtu in 0..1999 {
            pool.share_nics(nics(mtu));
            assert!(pool.nics.lock().known.len() <= used.len() + REMOVE_AFTER / 2 + 1);
        }
        assert!(Arc::ptr_eq(&first, &pool.share_nics(nics(1500))));
    }
}
