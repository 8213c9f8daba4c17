//! Remembers the deleted node states of nodes that still exist.
//!
//! The config daemon applies the spec of a new node state at once. If the spec was empty, the
//! config daemon would drain the node and delete its virtual functions. So the operator needs the
//! NICs before the config daemon reports them again.

use std::{collections::HashMap, sync::Arc};

use parking_lot::Mutex;

use crate::{
    base::object::Cached, k8s::cache::CacheChange, rules::rollout::stored::NodeStateSummary,
};

type StatesByNode = HashMap<Box<str>, Arc<Cached<NodeStateSummary>>>;

/// The last version of each deleted node state. Clones share the list.
#[derive(Clone, Default)]
pub(super) struct DeletedStates(Arc<Mutex<StatesByNode>>);

impl DeletedStates {
    /// Records the change of a node state.
    pub(super) fn record(&self, change: &CacheChange<'_, NodeStateSummary>) {
        let name = &change.key.name;
        match (change.before, change.after) {
            (Some(before), None) => {
                self.0
                    .lock()
                    .entry(name.clone())
                    .or_insert_with(|| Arc::clone(before));
            }
            // Somebody can delete the new node state too, before its config daemon reports.
            (_, Some(after)) if after.nics.is_empty() && after.written.configures => {}
            _ => self.forget(name),
        }
    }

    /// Returns the last version of a node state that does not exist any more.
    pub(super) fn get(&self, node: &str) -> Option<Arc<Cached<NodeStateSummary>>> {
        self.0.lock().get(node).cloned()
    }

    pub(super) fn forget(&self, node: &str) {
        self.0.lock().remove(node);
    }

    /// Forgets a node state, except that of a canary without settings, which Kubernetes deletes
    /// with the config. If the next node state lacked the mark, another node would take its place.
    pub(super) fn forget_unless_empty_canary(&self, node: &str) {
        let mut states = self.0.lock();
        let written = states.get(node).map(|state| &state.written);
        if written.is_some_and(|it| it.canary.is_none() || it.has_settings()) {
            states.remove(node);
        }
    }
}

/// Returns an empty placeholder for a deleted node state that this leader has not seen.
pub(super) fn unknown_state() -> Arc<Cached<NodeStateSummary>> {
    Arc::new(Cached {
        uid: Box::default(),
        version: 0,
        body: NodeStateSummary::unknown(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::k8s::object::ObjectKey;

    #[test]
    fn a_deleted_node_state_is_known_until_there_is_a_new_one() {
        let states = DeletedStates::default();
        let state = unknown_state();
        let key = ObjectKey::new("sriov", "a");
        let mut restored = state.with(1, state.body.clone());
        restored.body.written.configures = true;
        let restored = Arc::new(restored);
        let record = |before, after| {
            let key = &key;
            states.record(&CacheChange { key, before, after });
            states.get("a").is_some()
        };
        assert!(!record(None, Some(&state)));
        assert!(record(Some(&state), None));
        assert!(record(None, Some(&restored)) && record(Some(&restored), None));
        assert!(Arc::ptr_eq(&states.get("a").unwrap(), &state));
        assert!(!record(None, Some(&state)));
    }
}
