//! Remembers which policies match a NIC of one of their nodes. Each node of a mistyped policy asks
//! this question, so a search for each of them would take quadratic time.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

/// By the name of a policy: a selected node with a matching NIC, or `None` if there is no such node.
type FoundNodes = BTreeMap<Box<str>, Option<Box<str>>>;

/// The results of earlier searches that are still true.
#[derive(Debug, Default)]
pub(super) struct NicSearches(Mutex<FoundNodes>);

impl Clone for NicSearches {
    fn clone(&self) -> Self {
        Self(Mutex::new(self.found().clone()))
    }
}

impl NicSearches {
    /// Returns true if `search` finds a node for this policy, or has found one.
    pub(super) fn has_node(&self, policy: &str, search: impl FnOnce() -> Option<Box<str>>) -> bool {
        self.found()
            .entry(policy.into())
            .or_insert_with(search)
            .is_some()
    }

    pub(super) fn forget_policy(&self, policy: &str) {
        self.found().remove(policy);
    }

    /// Forgets the results that a change of a node has made wrong. `is_match` says if a policy
    /// selects a NIC of the changed node.
    pub(super) fn follow_node(&self, node: &str, is_match: impl Fn(&str) -> bool) {
        self.found().retain(|policy, found| match found {
            Some(found) => **found != *node || is_match(policy),
            None => !is_match(policy),
        });
    }

    fn found(&self) -> MutexGuard<'_, FoundNodes> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
