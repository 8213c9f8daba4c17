//! The events that change the state of a rollout, and the work that they cause.

use std::collections::BTreeMap;

use crate::rules::rollout::{
    hold::{HoldDecision, PendingChange},
    terms::{NodeWait, versions::ChangeContent},
};

/// Something that a controller has done or found.
#[derive(Clone, Copy, Debug)]
pub(crate) enum RolloutEvent<'a> {
    /// The controller of policies starts, with a reconcile of all nodes.
    LeadershipBegan,
    /// The controller of policies ends.
    LeadershipLost,
    /// The controller of drains starts, and finds the blocked drains again.
    DrainsRestarted,
    /// A reconcile of all nodes has found these nodes.
    NodesListed(&'a [Box<str>]),
    /// The reconcile of a node advances. `None` means the reconcile of all nodes.
    Reconcile {
        node: Option<&'a str>,
        step: ReconcileStep,
    },
    /// A node that can be held has a change. `spec_hash` is the hash of its new spec.
    ChangeFound {
        node: &'a str,
        spec_hash: u64,
        change: PendingChange,
        content: &'a ChangeContent,
    },
    /// A node waits for something that is missing. The next other result of a reconcile ends this.
    Waits { node: &'a str, wait: &'a NodeWait },
    /// The annotations of a pool or of the config have changed, so no earlier release counts.
    HoldsChanged,
    /// A node has no change that must wait.
    NoChange(&'a str),
    /// A node does not run the config daemon.
    Unselected(&'a str),
    /// The change with this hash was compared with the NICs of the node.
    Compared {
        node: &'a str,
        spec_hash: u64,
        needs_drain: bool,
    },
    /// The holds have decided about all nodes. A node without a decision is not held.
    Decided(&'a BTreeMap<&'a str, HoldDecision>),
    /// The node state lacks the spec of the policies. `has_request` is true if the config daemon
    /// requests a drain.
    SpecFound { node: &'a str, has_request: bool },
    /// The node state has the spec of the policies.
    SpecWritten(&'a str),
    /// Another field manager keeps changing the node state, or has stopped.
    Conflict { node: &'a str, has_conflict: bool },
    /// The drain of a node waits. `None` ends this.
    DrainWaits {
        node: &'a str,
        wait: Option<&'a NodeWait>,
    },
}

/// A step of a reconcile of the controller of policies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReconcileStep {
    Queued,
    Began,
    Succeeded,
    Failed,
}

/// The work that an event causes.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Requeues {
    /// The nodes whose change may apply now. They need a reconcile.
    pub(crate) released: Vec<Box<str>>,
    /// The nodes whose hold or blocked drain has changed. They need new conditions.
    pub(crate) outdated_status: Vec<Box<str>>,
    /// True if the holds have to decide again.
    pub(crate) needs_decision: bool,
}
