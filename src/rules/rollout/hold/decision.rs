//! The input and the result of the decision about a rollout.

use std::{collections::BTreeMap, sync::Arc};

use jiff::Timestamp;

use crate::rules::rollout::terms::{MarkChange, NodeWait};

/// A change that is not in the node state yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PendingChange {
    /// False if only the configuration of the device plugin changes.
    pub(crate) has_new_spec: bool,
    /// True if the node drains or restarts. `None` if nobody has compared the node with the new
    /// spec yet.
    pub(crate) needs_drain: Option<bool>,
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
pub(crate) enum CanaryProgress {
    /// The node is configured, and does not drain.
    #[default]
    Ready,
    /// The config daemon or the operator works on the node.
    Working,
    /// The config daemon reports an error, or makes no progress.
    Failed { reason: String },
}

/// The decision about a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum HoldDecision {
    /// The change applies now. The node state of a canary gets the mark.
    Release { is_canary: bool },
    /// The node keeps its settings, or does not drain.
    Hold {
        hold: NodeWait,
        /// The pool whose annotations hold the node, or `None` for the config and for a policy.
        pool: Option<Arc<str>>,
    },
}

/// The result of [`decide`](super::decide).
#[derive(Debug, Default)]
pub(crate) struct RolloutDecisions<'a> {
    /// The nodes with a pending change, and the held ones.
    pub nodes: BTreeMap<&'a str, HoldDecision>,
    pub(crate) marks: Vec<(&'a str, MarkChange)>,
    /// The nodes that are held only because it is not known yet if they need a drain.
    pub(crate) unclear: Vec<&'a str>,
    /// The next time at which the decision can change without a change in the cluster.
    pub next: Option<Timestamp>,
}
