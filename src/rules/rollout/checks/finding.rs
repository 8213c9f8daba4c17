//! The result of a check.

use crate::rules::rollout::change::timed_wait::WaitEnd;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Severity {
    /// Makes `status` fail, and raises an alert.
    #[default]
    Problem,
    Warning,
}

/// Something that is wrong on one node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Finding {
    /// The list of the checks sets this field and `node`.
    pub(crate) check: &'static str,
    pub(crate) node: Box<str>,
    pub(crate) severity: Severity,
    /// The words before the subjects of a group. With `end`, they follow the subjects.
    pub(crate) headline: String,
    /// The node, with the affected parts.
    pub(crate) subject: String,
    /// The end of a wait. A group shows the earliest one.
    pub(crate) end: Option<WaitEnd>,
    /// The sentences for a reader who looks only at this node.
    pub(crate) text: String,
    /// The kind of the object, the field and the value that show the finding.
    pub(crate) evidence: (&'static str, String, String),
    /// The advice for a group. Without it, a group gets the commands of `fix`, or else `explain`.
    pub(crate) remedy: Option<String>,
    /// The command that ends the finding.
    pub(crate) fix: Option<String>,
    /// The command that shows more. Without it and without `fix`, the node state does.
    pub(crate) inspect: Option<String>,
}
