//! Marks the changes that depend on the moment at which a toggle of the operator webhook acts.

use std::collections::HashMap;

use crate::rules::node::config_daemon::NodeChange;

const OLD: &str = "with the old enableOperatorWebhook";
const NEW: &str = "with the new enableOperatorWebhook";

/// The changes of each node if the toggle acts before the policies are applied.
#[derive(Clone)]
pub(super) struct OtherOutcome(pub(super) HashMap<String, Vec<NodeChange>>);

impl OtherOutcome {
    /// Adds the other changes of a node. An effect stays certain only if both outcomes have it.
    pub(super) fn merge(&self, node: &str, changes: &mut Vec<NodeChange>) {
        let others = self.0.get(node).map_or_default(Vec::as_slice);
        merge_rows(changes, others, |change, condition| {
            let is_shared = |it: &NodeChange| it.is_certain && it.effect == change.effect;
            change.is_certain &= condition == OLD && others.iter().any(is_shared);
            change.text = format!("{} ({condition})", change.text);
        });
    }
}

/// Adds the rows of the other outcome. Calls `mark` with the condition of each row that only one
/// outcome has.
pub(super) fn merge_rows<T: Clone + PartialEq>(
    rows: &mut Vec<T>,
    others: &[T],
    mark: impl Fn(&mut T, &'static str),
) {
    let mut added: Vec<T> = others
        .iter()
        .filter(|it| !rows.contains(it))
        .cloned()
        .collect();
    for row in rows.iter_mut().filter(|it| !others.contains(it)) {
        mark(row, OLD);
    }
    for row in &mut added {
        mark(row, NEW);
    }
    rows.append(&mut added);
}
