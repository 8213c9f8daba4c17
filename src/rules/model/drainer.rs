//! The program that drains the nodes. Only the operator keeps the limits of the pools.

use serde::Serialize;

/// The program that drains the nodes of a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Drainer {
    Operator,
    External,
    /// `disableDrain` is true.
    Disabled,
}

impl Drainer {
    pub(crate) fn new(disables_drain: bool, is_external: bool) -> Self {
        match (disables_drain, is_external) {
            (true, _) => Self::Disabled,
            (false, true) => Self::External,
            (false, false) => Self::Operator,
        }
    }

    /// Returns why the limits of the pools have no effect, or `None` if they apply.
    pub(crate) fn cause_without_limits(self) -> Option<&'static str> {
        match self {
            Self::Operator => None,
            Self::External => Some("an external drainer drains the nodes"),
            Self::Disabled => Some("spec.disableDrain of the SriovOperatorConfig is true"),
        }
    }

    /// Returns how many nodes change at the same time, if this is known. `usize::MAX` means all
    /// nodes.
    pub(crate) fn pace(self, limit_of_pool: impl FnOnce() -> Option<usize>) -> Option<usize> {
        match self {
            Self::Operator => limit_of_pool(),
            Self::External => None,
            Self::Disabled => Some(usize::MAX),
        }
    }
}
