//! The age of the cordon of a Node. The cordon is the only mark that all programs which drain nodes
//! have in common.

use std::time::Duration;

use jiff::Timestamp;

use super::taint::{CORDON_TAINT, TimedTaint};

/// A cordon that is at most this much younger than its Node belongs to the provisioning.
pub(super) const JOINS_WITHIN: Duration = Duration::from_mins(2);

/// The cordon of a Node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Cordon {
    /// `None` until Kubernetes has added the taint. The kubelet and Medik8s add one without a time.
    tainted: Option<Timestamp>,
}

impl Cordon {
    pub(super) fn new(taints: &[TimedTaint]) -> Self {
        let taint = taints.iter().find(|it| it.taint.key() == CORDON_TAINT);
        Self {
            tainted: taint.and_then(|it| it.time_added.as_ref()?.parse().ok()),
        }
    }

    /// Returns the beginning of a cordon that the caller has first seen at `seen`.
    pub(crate) fn since(self, seen: Timestamp) -> Timestamp {
        self.tainted.map_or(seen, |at| at.min(seen))
    }

    pub(crate) fn is_older_than(self, time: Timestamp) -> bool {
        self.tainted.is_some_and(|at| at <= time)
    }

    pub(crate) fn has_time(self) -> bool {
        self.tainted.is_some()
    }
}
