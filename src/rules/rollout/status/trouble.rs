//! The causes for which a node is not ready although its config daemon reports no error.

use crate::rules::model::allocation::NodeAllocation;

/// The reason of the condition `Ready` of a node whose config daemon has not read the spec in time.
pub(super) const SPEC_NOT_READ: &str = "SpecNotRead";
/// The reason of the condition `Progressing` of a node whose config daemon has not begun.
pub(super) const APPLYING: &str = "ApplyingConfiguration";
/// The reason of the condition `Degraded` of a node that reboots again and again.
pub(super) const REBOOT_LOOP: &str = "RebootLoop";
/// The text between a failure and the command that explains it.
pub(super) const SEE: &str = "; see: ";

/// A failure that the operator has noticed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodeFailure {
    pub(crate) is_reboot_loop: bool,
    pub(crate) text: String,
}

/// Says if a node is up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum NodePower {
    #[default]
    Up,
    /// The Node is not ready, because its config daemon reboots it.
    Rebooting,
    /// The Node is not ready for another reason.
    Down,
}

/// The facts about a node that the report of its config daemon does not contain.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct NodeTrouble {
    pub(crate) failure: Option<NodeFailure>,
    pub(crate) power: NodePower,
    /// The config daemon should have read the spec by now, but has not.
    pub(crate) is_spec_unread: bool,
    /// The names of the NICs that have no link.
    pub(crate) without_link: Option<Box<str>>,
    pub(crate) allocation: NodeAllocation,
    /// The reason why the node does not get the mode of its pool.
    pub(crate) allocation_problem: Option<Box<str>>,
}
