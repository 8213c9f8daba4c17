//! The input and the result of the decision about a rollout.

use std::{collections::BTreeMap, sync::Arc};

use jiff::Timestamp;

use super::{
    canary_mark::{CanaryMark, MarkChange},
    reason::Hold,
};

/// A change that is not in the node state yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PendingChange {
    /// False if only the configuration of the device plugin changes.
    pub has_new_spec: bool,
    /// True if the node drains or restarts. `None` if nobody has compared the node with the new
    /// spec yet.
    pub needs_drain: Option<bool>,
}

impl PendingChange {
    /// A change that drains the node.
    pub(crate) const DRAIN: Self = Self {
        has_new_spec: true,
        needs_drain: Some(true),
    };
}

/// The progress of the config daemon of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum CanaryProgress {
    /// The node is configured, and does not drain.
    #[default]
    Ready,
    /// The config daemon or the operator works on the node. `fails_at` is a time at which to decide
    /// again. Only the released function in `compat` sets it, because the judge has its own
    /// timer.
    Working { fails_at: Option<Timestamp> },
    /// The config daemon reports an error, or makes no progress.
    Failed { reason: String },
}

/// A node with a pending change, a drain that has not begun, or a canary mark.
#[derive(Clone, Debug, Default)]
pub struct RolloutNode<'a> {
    pub name: &'a str,
    /// The pools that select the node, see
    /// [`CurrentHolds::pools_of`](super::CurrentHolds::pools_of).
    pub pools: Vec<usize>,
    pub change: Option<PendingChange>,
    /// The hold by an invalid policy, see
    /// [`UsedPolicies::find_hold`](super::UsedPolicies::find_hold).
    pub policy_hold: Option<Hold>,
    /// True if the config daemon asks for a drain that has not begun.
    pub waits_for_drain: bool,
    /// True if the node is draining or drained.
    pub is_draining_or_drained: bool,
    pub canary: Option<CanaryMark>,
    pub progress: CanaryProgress,
}

/// The decision about a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HoldDecision {
    /// The change applies now. The node state of a canary gets the mark.
    Release { is_canary: bool },
    /// The node keeps its settings, or does not drain.
    Hold {
        hold: Hold,
        /// The pool whose annotations hold the node, or `None` for the config and for a policy.
        pool: Option<Arc<str>>,
    },
}

/// The result of [`decide`](super::decide).
#[derive(Debug, Default)]
pub struct RolloutDecisions<'a> {
    /// The nodes with a pending change, and the held ones.
    pub nodes: BTreeMap<&'a str, HoldDecision>,
    pub marks: Vec<(&'a str, MarkChange)>,
    /// The nodes that are held only because it is not known yet if they need a drain.
    pub unclear: Vec<&'a str>,
    /// The next time at which the decision can change without a change in the cluster.
    pub next: Option<Timestamp>,
}
