//! Finds the time at which a node state was changed last.

use jiff::Timestamp;
use kube::core::ObjectMeta;

use super::STATUS_MANAGER;

/// Returns when a node state was changed last. `changes` has the last change of each field manager.
/// The conditions of the operator do not count, because they only describe the state.
pub(crate) fn last_change<'a>(
    created: Option<Timestamp>,
    changes: impl Iterator<Item = (&'a str, Option<Timestamp>)>,
) -> Option<Timestamp> {
    let changes = changes.filter(|(manager, _)| *manager != STATUS_MANAGER);
    changes.filter_map(|(_, time)| time).max().or(created)
}

/// Returns when an object was changed last, except for the conditions of the operator.
pub(crate) fn changed_at(metadata: &ObjectMeta) -> Option<Timestamp> {
    let changes = metadata.managed_fields.iter().flatten().map(|entry| {
        let manager = entry.manager.as_deref().unwrap_or_default();
        (manager, entry.time.as_ref().map(|time| time.0))
    });
    last_change(
        metadata.creation_timestamp.as_ref().map(|time| time.0),
        changes,
    )
}
