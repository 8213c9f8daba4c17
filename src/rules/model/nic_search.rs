//! Remembers which policies match a NIC of one of their nodes. Each node of a mistyped policy asks
//! this question, so a search for each of them would take quadratic time.

use std::{collections::BTreeMap, sync::OnceLock};

/// A selected node with a matching NIC, or `None` if the policy has no such node.
type FoundNode = Option<Box<str>>;

/// The result of the search for each policy, which is computed at its first use.
#[derive(Clone, Debug, Default)]
pub(super) struct NicSearches {
    by_policy: BTreeMap<Box<str>, OnceLock<FoundNode>>,
    /// Set by the first search. Until then, the change of a node need not visit each policy.
    used: OnceLock<()>,
}

impl NicSearches {
    /// Returns true if `search` finds a node for this policy, or has found one.
    pub(super) fn has_node(&self, policy: &str, search: impl FnOnce() -> FoundNode) -> bool {
        self.used.get_or_init(|| ());
        let result = self.by_policy.get(policy);
        result.is_some_and(|result| result.get_or_init(search).is_some())
    }

    pub(super) fn add_policy(&mut self, policy: &str) {
        self.by_policy.insert(policy.into(), OnceLock::new());
    }

    pub(super) fn forget_policy(&mut self, policy: &str) {
        self.by_policy.remove(policy);
    }

    /// Forgets the results that a change of a node has made wrong. `is_match` says if a policy
    /// selects a NIC of the changed node.
    pub(super) fn follow_node(&mut self, node: &str, is_match: impl Fn(&str) -> bool) {
        if self.used.get().is_none() {
            return;
        }
        for (policy, result) in &mut self.by_policy {
            let is_wrong = result.get().is_some_and(|found| match found {
                Some(found) => **found == *node && !is_match(policy),
                None => is_match(policy),
            });
            if is_wrong {
                result.take();
            }
        }
    }
}
