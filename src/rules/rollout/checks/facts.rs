//! The input of the checks.

use jiff::Timestamp;

use super::lost_pods::LostPod;
use crate::rules::{
    model::{NodeSummary, supported_nics::NicIds},
    rollout::{progress::judge::NodeVerdict, stored::NodeStateSummary},
};

/// The facts that each caller has about a node.
#[derive(Clone, Copy)]
pub(crate) struct CheckedNode<'a> {
    pub(crate) name: &'a str,
    pub(crate) node: &'a NodeSummary,
    pub(crate) state: &'a NodeStateSummary,
    pub(crate) verdict: &'a NodeVerdict,
    pub(crate) lost_pods: &'a [LostPod],
    pub(crate) is_drain_blocked: bool,
    pub(crate) now: Timestamp,
    pub(crate) command: CommandFacts<'a>,
}

/// The facts that only a command reads.
#[derive(Clone, Copy, Default)]
pub(crate) struct CommandFacts<'a> {
    /// The namespace of the operator.
    pub(crate) namespace: &'a str,
    /// `None` if the command cannot read the Node.
    pub(crate) has_node: Option<bool>,
    pub(crate) has_new_plugin: bool,
    /// True if a NIC has VFs by an alternative name that it no longer reports.
    pub(crate) has_lost_name: bool,
    /// The NICs that the next config daemon reports. `None` if it reports all, or if that is
    /// unknown.
    pub(crate) supported: Option<&'a NicIds>,
}
