//! The types of the conditions that the operator writes about a rollout.

use crate::api::condition::{DRAINING, READY};

/// A type of condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConditionKind {
    Ready,
    Progressing,
    Degraded,
    Draining,
    DrainProgressing,
    DrainDegraded,
    DrainComplete,
    /// Exists only while a check of the node finds a problem.
    Impaired,
}

impl ConditionKind {
    pub(crate) const ALL: [Self; 8] = [
        Self::Ready,
        Self::Progressing,
        Self::Degraded,
        Self::Draining,
        Self::DrainProgressing,
        Self::DrainDegraded,
        Self::DrainComplete,
        Self::Impaired,
    ];

    /// Returns the value of the field `type`.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Ready => READY,
            Self::Progressing => "Progressing",
            Self::Degraded => "Degraded",
            Self::Draining => DRAINING,
            Self::DrainProgressing => "DrainProgressing",
            Self::DrainDegraded => "DrainDegraded",
            Self::DrainComplete => "DrainComplete",
            Self::Impaired => "Impaired",
        }
    }

    /// Returns true for the conditions that the config daemon 1.7 applies with each report.
    pub(super) fn is_of_daemon(self) -> bool {
        matches!(self, Self::Ready | Self::Progressing)
    }
}

/// A condition that an object should have, without its times.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct WantedCondition {
    pub kind: ConditionKind,
    pub status: bool,
    pub reason: &'static str,
    pub message: String,
}

impl WantedCondition {
    pub(crate) fn new(
        kind: ConditionKind,
        status: bool,
        reason: &'static str,
        message: impl Into<String>,
    ) -> Self {
        Self {
            kind,
            status,
            reason,
            message: message.into(),
        }
    }
}
