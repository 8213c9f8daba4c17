//! The small values that describe the progress of one node.

use super::NodeWait;
use jiff::Timestamp;

use crate::rules::drain::{DRAIN_COMPLETE, protocol};

/// The report of the config daemon about the spec of its node state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum DaemonReport {
    /// The config daemon has not reported yet.
    #[default]
    Missing,
    /// The report is about an older spec.
    Outdated,
    /// The config daemon has applied the spec.
    Applied,
    /// The config daemon reports success, but the NICs have other settings. Contains the first
    /// difference.
    Differing(Box<str>),
    /// The config daemon configures the node. Contains the error of the last attempt.
    InProgress(Option<Box<str>>),
    /// The last attempt has failed. The error can be empty.
    Failed(Box<str>),
}

impl DaemonReport {
    /// Returns the error of the config daemon, which can be empty.
    pub(crate) fn error(&self) -> Option<&str> {
        match self {
            Self::Failed(error) | Self::InProgress(Some(error)) => Some(error),
            _ => None,
        }
    }

    /// Describes a config daemon that has to do the next step, but has not changed the node state
    /// since this time.
    pub(crate) fn stalled_text(&self, since: Timestamp) -> String {
        match self {
            Self::Differing(difference) => format!(
                "the config daemon has reported success since {since}, but the NICs have other settings: {difference}"
            ),
            _ => format!("the config daemon has made no progress since {since}"),
        }
    }
}

/// The last spec for which the judge has seen a success. The report does not show that success
/// while the config daemon works again, for example after a boot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum SeenSuccess {
    #[default]
    None,
    /// The config daemon has finished the previous spec after the node got the stored one.
    PreviousSpec,
    StoredSpec,
}

/// The phase of a drain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DrainPhase {
    /// There is no drain.
    Idle,
    /// The config daemon waits for the drain.
    Requested,
    Draining,
    /// The node is drained, and the config daemon configures it.
    Drained,
}

impl DrainPhase {
    /// Returns true if the node counts toward `maxUnavailable`.
    pub(crate) fn has_begun(self) -> bool {
        matches!(self, Self::Draining | Self::Drained)
    }

    /// Returns the phase by the request of the config daemon and the progress of the operator,
    /// which are annotations.
    pub(crate) fn new(wanted: Option<&str>, current: Option<&str>) -> Self {
        if current == Some(DRAIN_COMPLETE) {
            Self::Drained
        } else if protocol::is_draining_or_drained(current) {
            Self::Draining
        } else if protocol::has_drain_request(wanted) {
            Self::Requested
        } else {
            Self::Idle
        }
    }
}

/// The part of the progress that policies and pools need.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct NodeReadiness {
    pub(crate) motion: NodeMotion,
    pub(crate) is_degraded: bool,
    /// A change has begun. An administrator can no longer hold it.
    pub(crate) is_begun: bool,
}

/// Says which of the conditions `Ready` and `Progressing` is True.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NodeMotion {
    Ready,
    Progressing,
    /// The config daemon has failed or makes no progress, or the node is down.
    Stopped,
}

impl NodeReadiness {
    /// The readiness of a node whose node state the operator has not compared with the policies
    /// yet.
    pub(crate) const UNCHECKED: Self = Self {
        motion: NodeMotion::Progressing,
        is_degraded: false,
        is_begun: false,
    };

    pub(crate) const READY: Self = Self {
        motion: NodeMotion::Ready,
        ..Self::UNCHECKED
    };

    pub(crate) fn is_ready(self) -> bool {
        self.motion == NodeMotion::Ready
    }

    /// Returns the hold that the conditions name. A node that is changing does not wait for its
    /// next change yet, but a failed node can need that change.
    pub(crate) fn shown_hold(self, hold: Option<&NodeWait>) -> Option<&NodeWait> {
        hold.filter(|_| !self.is_begun || self.is_degraded)
    }

    pub(crate) fn is_progressing(self) -> bool {
        self.motion == NodeMotion::Progressing
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn annotations_show_the_phase_of_a_drain() {
        for (wanted, current, expected) in [
            (None, None, DrainPhase::Idle),
            (Some("Idle"), Some("Idle"), DrainPhase::Idle),
            (Some("Drain_Required"), Some("Idle"), DrainPhase::Requested),
            (
                Some("Reboot_Required"),
                Some("Draining"),
                DrainPhase::Draining,
            ),
            (
                Some("Drain_Required"),
                Some("DrainComplete"),
                DrainPhase::Drained,
            ),
            (Some("Idle"), Some("DrainComplete"), DrainPhase::Drained),
        ] {
            assert_eq!(DrainPhase::new(wanted, current), expected);
        }
    }
}
