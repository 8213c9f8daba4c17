//! The age of the cordon of a Node. The cordon is the only mark that all programs which drain nodes
//! have in common.

use std::time::Duration;

use jiff::Timestamp;

use super::taint::{CORDON_TAINT, TimedTaint};
use crate::base::time::span;

/// A cordon that is at most this much younger than its Node belongs to the provisioning.
const JOINS_WITHIN: Duration = Duration::from_mins(2);

/// The times of a cordoned Node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Cordon {
    node_created: Option<Timestamp>,
    /// `None` until Kubernetes has added the taint.
    tainted: Option<Timestamp>,
}

impl Cordon {
    pub(super) fn new(node_created: Option<Timestamp>, taints: &[TimedTaint]) -> Self {
        let taint = taints.iter().find(|it| it.taint.key() == CORDON_TAINT);
        Self {
            node_created,
            // A taint without a time comes from the kubelet, which has registered the Node with it.
            tainted: taint.and_then(|it| match &it.time_added {
                Some(time) => time.parse().ok(),
                None => node_created,
            }),
        }
    }

    /// Returns the beginning of a cordon that the caller has first seen at `seen`.
    pub(crate) fn since(self, seen: Timestamp) -> Timestamp {
        self.tainted.map_or(seen, |at| at.min(seen))
    }

    /// Returns true if the node has joined cordoned. Its provisioning can wait for its VFs.
    pub(crate) fn has_joined(self, seen: Timestamp) -> bool {
        self.node_created
            .is_some_and(|created| span(created, self.since(seen)) < JOINS_WITHIN)
    }
}
