//! The annotations that mark the node state of a canary.

use jiff::{Timestamp, Unit};

use crate::api::annotations::{CANARY_READY_SINCE, CANARY_SINCE};

/// The marks of a node that changed as a canary of its pool.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct CanaryMark {
    /// The time when the node changed.
    pub since: Timestamp,
    /// The time since which the node is ready.
    pub(crate) ready_since: Option<Timestamp>,
}

impl CanaryMark {
    /// Returns the mark of a node that changes now.
    pub(crate) fn new(now: Timestamp) -> Self {
        Self {
            since: now.round(Unit::Second).unwrap_or_default(),
            ready_since: None,
        }
    }

    /// Reads the mark from the annotations of a node state.
    pub(crate) fn read<'a>(annotation: impl Fn(&str) -> Option<&'a str>) -> Option<Self> {
        let since = annotation(CANARY_SINCE)?;
        let ready_since = annotation(CANARY_READY_SINCE);
        Some(Self {
            since: since.parse().unwrap_or_default(),
            ready_since: ready_since.and_then(|text| text.parse().ok()),
        })
    }
}

/// A change of the mark of a canary.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MarkChange {
    /// The node is ready from now on.
    Ready,
    /// The node is not ready any more.
    NotReady,
    /// The rollout has ended.
    Remove,
}
