//! Decides when a config daemon that has to do the next step is stalled.

use std::time::Duration;

use jiff::Timestamp;
use kube::core::ObjectMeta;

use super::STATUS_MANAGER;
use crate::base::time::span;

/// The time for which a config daemon may leave its node state unchanged. Only the released
/// functions in `compat.rs` take it.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
pub struct ProgressTimeout(pub Duration);

impl ProgressTimeout {
    /// Returns the time until a config daemon is stalled, or `None` if it is stalled now. `since`
    /// is the time of its last change.
    pub fn time_left(self, since: Timestamp, now: Timestamp) -> Option<Duration> {
        let idle = span(since, now);
        self.0.checked_sub(idle).filter(|left| !left.is_zero())
    }
}

/// Returns when a node state was changed last. `changes` has the last change of each field manager.
/// The conditions of the operator do not count, because they only describe the state.
pub fn last_change<'a>(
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_config_daemon_is_stalled_at_the_timeout() {
        let timeout = ProgressTimeout(Duration::from_secs(10));
        let at = |second| Timestamp::from_second(second).unwrap();
        // The clock of the API server can be ahead.
        for (now, left) in [(95, Some(10)), (109, Some(1)), (110, None), (999, None)] {
            assert_eq!(
                timeout.time_left(at(100), at(now)),
                left.map(Duration::from_secs)
            );
        }
    }
}
