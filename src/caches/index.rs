//! An index over caches that the watches change while reviews read it.

use std::sync::Arc;

use parking_lot::RwLock;

/// An index that a review can read without blocking a watch. Clones share the index.
///
/// A review can take a second. If it held a lock, each waiting watch would block a thread of the
/// runtime, and with it the probes and the Lease.
#[derive(Debug, Default)]
pub(super) struct SharedIndex<T>(Arc<RwLock<Arc<T>>>);

impl<T> Clone for SharedIndex<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T: Clone> SharedIndex<T> {
    /// Returns the current content, which later updates do not change. Use this for reviews.
    pub(super) fn snapshot(&self) -> Arc<T> {
        Arc::clone(&self.0.read())
    }

    /// Calls `read` with the content. Updates wait meanwhile.
    pub(super) fn read<R>(&self, read: impl FnOnce(&T) -> R) -> R {
        read(&self.0.read())
    }

    /// Changes the content. Copies the content first if a snapshot of it is in use.
    pub(super) fn update(&self, change: impl FnOnce(&mut T)) {
        change(Arc::make_mut(&mut self.0.write()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_update_neither_waits_for_a_snapshot_nor_changes_it() {
        let index = SharedIndex::<Vec<u8>>::default();
        let before = index.snapshot();
        index.update(|numbers| numbers.push(1));
        assert_eq!((before.len(), index.read(Vec::len)), (0, 1));
    }
}
