//! The hold of a node, and its reasons.

use std::sync::Arc;

/// The reason why the change of a node waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum HoldReason {
    /// An annotation of the pool or of the config pauses the rollout, or an object is invalid.
    Paused,
    /// The canaries of the pool must be ready for some time.
    WaitingForCanary,
    /// A canary of the pool has failed, so that the others keep their settings.
    CanaryFailed,
    /// The maintenance window is closed.
    OutsideMaintenanceWindow,
}

impl HoldReason {
    pub const ALL: [Self; 4] = [
        Self::Paused,
        Self::WaitingForCanary,
        Self::CanaryFailed,
        Self::OutsideMaintenanceWindow,
    ];

    /// Returns the hold with this reason of a condition.
    pub(crate) fn parse(reason: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|hold| hold.as_str() == reason)
    }

    pub fn as_str(self) -> &'static str {
        match self {
            Self::Paused => "Paused",
            Self::WaitingForCanary => "WaitingForCanary",
            Self::CanaryFailed => "CanaryFailed",
            Self::OutsideMaintenanceWindow => "OutsideMaintenanceWindow",
        }
    }
}

/// The hold of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hold {
    pub reason: HoldReason,
    /// The reason for users, with the object and the annotation.
    pub text: Arc<str>,
}

impl Hold {
    /// Creates a hold that only a change by the administrator ends.
    pub(super) fn paused(text: String) -> Self {
        Self {
            reason: HoldReason::Paused,
            text: text.into(),
        }
    }
}
