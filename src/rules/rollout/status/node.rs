//! The progress of one node.

use jiff::Timestamp;

use super::{
    ConditionKind::{Degraded, DrainComplete, DrainDegraded, DrainProgressing, Progressing, Ready},
    WantedCondition,
    trouble::{APPLYING, NodePower, NodeTrouble, REBOOT_LOOP, SEE, SPEC_NOT_READ},
};
use crate::rules::{
    drain::{DRAIN_COMPLETE, protocol},
    model::allocation::AllocationMode,
};

/// The report of the config daemon about the spec of its node state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum DaemonReport {
    /// The config daemon has not reported yet.
    #[default]
    Missing,
    /// The report is about an older spec.
    Outdated,
    /// The config daemon has applied the spec.
    Applied,
    /// The config daemon reports success, but the NICs have other settings. Contains the first difference.
    Differing(Box<str>),
    /// The config daemon configures the node. Contains the error of the last attempt.
    InProgress(Option<Box<str>>),
    /// The last attempt has failed. The error can be empty.
    Failed(Box<str>),
}

impl DaemonReport {
    /// Describes a config daemon that has to do the next step, but has not changed the node state since this time.
    pub fn stalled_text(&self, since: Timestamp) -> String {
        match self {
            Self::Differing(difference) => format!(
                "the config daemon has reported success since {since}, but the NICs have other settings: {difference}"
            ),
            _ => format!("the config daemon has made no progress since {since}"),
        }
    }
}

/// The phase of a drain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DrainPhase {
    /// There is no drain.
    Idle,
    /// The config daemon waits for the drain.
    Requested,
    Draining,
    /// The node is drained, and the config daemon configures it.
    Drained,
}

impl DrainPhase {
    /// Returns the phase by the request of the config daemon and the progress of the operator, which are annotations.
    pub fn new(wanted: Option<&str>, current: Option<&str>) -> Self {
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

/// The reason why the change of a node waits for an administrator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeHold<'a> {
    /// The reason of the conditions, such as `Paused`.
    pub reason: &'static str,
    /// The reason for users.
    pub text: &'a str,
}

/// The progress of a node.
#[derive(Clone, Copy, Debug)]
pub struct NodeProgress<'a> {
    pub name: &'a str,
    pub report: &'a DaemonReport,
    pub drain: DrainPhase,
    /// The time of the last change of the node state, if the progress timeout has expired.
    pub stalled_since: Option<Timestamp>,
}

/// The part of the progress that policies and pools need.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeReadiness {
    phase: NodePhase,
    pub(super) is_degraded: bool,
    /// A change has begun. An administrator can no longer hold it.
    pub(super) is_begun: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum NodePhase {
    Ready,
    Progressing,
    /// The config daemon has failed or makes no progress, or the node is down.
    Stopped,
}

impl NodeReadiness {
    /// The readiness of a node whose node state the operator has not compared with the policies yet.
    pub const UNCHECKED: Self = Self {
        phase: NodePhase::Progressing,
        is_degraded: false,
        is_begun: false,
    };

    /// The readiness of a node that has not got something in time.
    pub(crate) const OVERDUE: Self = Self {
        phase: NodePhase::Stopped,
        is_degraded: true,
        is_begun: false,
    };

    pub fn is_ready(self) -> bool {
        self.phase == NodePhase::Ready
    }

    pub(super) fn is_progressing(self) -> bool {
        self.phase == NodePhase::Progressing
    }
}

impl NodeProgress<'_> {
    pub fn readiness(&self) -> NodeReadiness {
        self.readiness_with(&NodeTrouble::default())
    }

    pub(crate) fn readiness_with(&self, trouble: &NodeTrouble) -> NodeReadiness {
        let is_stopped = self.stalled_since.is_some()
            || trouble.failure.is_some()
            || matches!(self.report, DaemonReport::Failed(_));
        let has_error = matches!(self.report, DaemonReport::InProgress(Some(_)));
        let is_idle = self.drain == DrainPhase::Idle;
        NodeReadiness {
            phase: if is_stopped || trouble.power == NodePower::Down {
                NodePhase::Stopped
            } else if is_idle && *self.report == DaemonReport::Applied {
                NodePhase::Ready
            } else {
                NodePhase::Progressing
            },
            is_degraded: is_stopped || has_error,
            is_begun: match self.drain {
                DrainPhase::Idle => matches!(self.report, DaemonReport::InProgress(_)),
                // An administrator can also hold a drain that has not begun.
                DrainPhase::Requested => false,
                DrainPhase::Draining | DrainPhase::Drained => true,
            },
        }
    }

    /// Returns the conditions of the node state. `blocked` says why the node cannot drain.
    pub fn conditions(
        &self,
        hold: Option<NodeHold<'_>>,
        blocked: Option<&str>,
    ) -> Vec<WantedCondition> {
        self.conditions_with(&NodeTrouble::default(), hold, blocked)
    }

    pub(crate) fn conditions_with(
        &self,
        trouble: &NodeTrouble,
        hold: Option<NodeHold<'_>>,
        blocked: Option<&str>,
    ) -> Vec<WantedCondition> {
        let readiness = self.readiness_with(trouble);
        let hold = hold.filter(|_| !readiness.is_begun);
        let is_ready = readiness.is_ready() && hold.is_none();
        let own_text = self.text_with(trouble);
        let text = hold.map_or(own_text.as_str(), |hold| hold.text);
        let ready = if is_ready {
            "NodeConfigurationReady"
        } else if trouble.is_spec_unread {
            SPEC_NOT_READ
        } else {
            "NotReady"
        };
        let is_progressing = readiness.is_progressing() && hold.is_none();
        let progressing = match hold {
            Some(hold) => hold.reason,
            None if !is_progressing => "NotProgressing",
            None if self.drain != DrainPhase::Idle => "DrainingNode",
            None if readiness.is_begun => "ConfiguringNode",
            None => APPLYING,
        };
        let degraded = if trouble
            .failure
            .as_ref()
            .is_some_and(|failure| failure.is_reboot_loop)
        {
            REBOOT_LOOP
        } else if readiness.is_degraded {
            "ConfigurationFailed"
        } else {
            "NotDegraded"
        };
        let mut conditions = vec![
            WantedCondition::new(Ready, is_ready, ready, text),
            WantedCondition::new(
                Progressing,
                is_progressing,
                progressing,
                if is_progressing || hold.is_some() {
                    text
                } else {
                    ""
                },
            ),
            WantedCondition::new(
                Degraded,
                readiness.is_degraded,
                degraded,
                if readiness.is_degraded {
                    own_text.as_str()
                } else {
                    ""
                },
            ),
        ];
        conditions.extend(self.drain_conditions(blocked));
        conditions
    }

    fn drain_conditions(&self, blocked: Option<&str>) -> [WantedCondition; 3] {
        let is_draining = self.drain == DrainPhase::Draining;
        let (is_complete, complete) = match self.drain {
            DrainPhase::Idle => (false, "DrainNotNeeded"),
            DrainPhase::Requested | DrainPhase::Draining => (false, "DrainPending"),
            DrainPhase::Drained => (true, "DrainCompleted"),
        };
        let progressing = match self.drain {
            DrainPhase::Requested => "DrainPending",
            DrainPhase::Draining => "DrainingNode",
            DrainPhase::Idle | DrainPhase::Drained => "NotProgressing",
        };
        let degraded = if blocked.is_some() {
            "DrainFailed"
        } else {
            "NotDegraded"
        };
        [
            WantedCondition::new(DrainProgressing, is_draining, progressing, ""),
            WantedCondition::new(
                DrainDegraded,
                blocked.is_some(),
                degraded,
                blocked.unwrap_or_default(),
            ),
            WantedCondition::new(DrainComplete, is_complete, complete, ""),
        ]
    }

    /// Describes the progress for users, with the most important cause first.
    pub(crate) fn text_with(&self, trouble: &NodeTrouble) -> String {
        if let Some(failure) = &trouble.failure {
            return format!(
                "{}{SEE}sriov-operator explain node/{}",
                failure.text, self.name
            );
        }
        let text = self.text_with_mode(trouble);
        match (trouble.power, &trouble.without_link) {
            (NodePower::Rebooting, _) => "the config daemon reboots the node".to_owned(),
            (NodePower::Down, _) if self.readiness().is_degraded => {
                format!("the node is NotReady, and {text}")
            }
            (NodePower::Down, _) => "the node is NotReady".to_owned(),
            (NodePower::Up, Some(nics)) => format!("{text}, but {nics} has no link"),
            (NodePower::Up, None)
                if trouble.is_spec_unread && *self.report != DaemonReport::Outdated =>
            {
                format!("the config daemon has not read the new settings yet, and {text}")
            }
            (NodePower::Up, None) => text,
        }
    }

    /// Names the mode of a node whose config daemon has finished, unless it is the usual one.
    fn text_with_mode(&self, trouble: &NodeTrouble) -> String {
        let (text, mode) = (self.text(), trouble.allocation.mode);
        match (trouble.allocation.move_text(), &trouble.allocation_problem) {
            _ if *self.report != DaemonReport::Applied => text,
            (Some(moving), _) => moving,
            (None, Some(problem)) => format!("{text}, and the node keeps {mode}: {problem}"),
            (None, None) if mode == AllocationMode::Dra => {
                format!("{text}, and the node uses {mode}")
            }
            (None, None) => text,
        }
    }

    fn text(&self) -> String {
        if let Some(since) = self.stalled_since {
            let (text, node) = (self.report.stalled_text(since), self.name);
            return format!("{text}{SEE}sriov-operator explain node/{node}");
        }
        let text = match (self.report, self.drain) {
            (DaemonReport::Failed(error), _) if error.is_empty() => "the config daemon has failed",
            (DaemonReport::Failed(error) | DaemonReport::InProgress(Some(error)), _) => {
                return format!("the config daemon has failed: {error}");
            }
            (_, DrainPhase::Requested) => "the config daemon waits for the drain of the node",
            (_, DrainPhase::Draining) => "the operator drains the node",
            (DaemonReport::InProgress(None), _) | (_, DrainPhase::Drained) => {
                "the config daemon configures the node"
            }
            (DaemonReport::Missing, _) => "the config daemon has not reported yet",
            (DaemonReport::Outdated, _) => "the config daemon has not read the new settings yet",
            (DaemonReport::Differing(difference), _) => {
                return format!("the NICs do not have the new settings yet: {difference}");
            }
            (DaemonReport::Applied, _) => "the NICs have the settings of the policies",
        };
        text.to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn progress(report: &DaemonReport, drain: DrainPhase) -> NodeProgress<'_> {
        NodeProgress {
            name: "worker-1",
            report,
            drain,
            stalled_since: None,
        }
    }

    /// Returns the conditions that are True, and the reasons of all conditions.
    fn summary(conditions: &[WantedCondition]) -> (String, String) {
        let true_ones = conditions.iter().filter(|condition| condition.status);
        let names: Vec<&str> = true_ones.map(|condition| condition.kind.name()).collect();
        let reasons: Vec<&str> = conditions
            .iter()
            .map(|condition| condition.reason)
            .collect();
        (names.join(" "), reasons.join(" "))
    }

    #[test]
    fn each_step_of_a_rollout_has_its_conditions() {
        let differing = DaemonReport::Differing("ens1f0 numVfs: 0 -> 8".into());
        let retrying = DaemonReport::InProgress(Some("no space".into()));
        let failed = DaemonReport::Failed("no space".into());
        let not_needed = "NotProgressing NotDegraded DrainNotNeeded";
        for (report, drain, expected, reasons, message) in [
            (
                &DaemonReport::Missing,
                DrainPhase::Idle,
                "Progressing",
                format!("NotReady ApplyingConfiguration NotDegraded {not_needed}"),
                "not reported",
            ),
            (
                &DaemonReport::Outdated,
                DrainPhase::Idle,
                "Progressing",
                format!("NotReady ApplyingConfiguration NotDegraded {not_needed}"),
                "not read",
            ),
            (
                &differing,
                DrainPhase::Idle,
                "Progressing",
                format!("NotReady ApplyingConfiguration NotDegraded {not_needed}"),
                "ens1f0 numVfs: 0 -> 8",
            ),
            (
                &DaemonReport::InProgress(None),
                DrainPhase::Idle,
                "Progressing",
                format!("NotReady ConfiguringNode NotDegraded {not_needed}"),
                "configures",
            ),
            (
                &DaemonReport::InProgress(None),
                DrainPhase::Requested,
                "Progressing",
                "NotReady DrainingNode NotDegraded DrainPending NotDegraded DrainPending"
                    .to_owned(),
                "waits for the drain",
            ),
            (
                &DaemonReport::InProgress(None),
                DrainPhase::Draining,
                "Progressing DrainProgressing",
                "NotReady DrainingNode NotDegraded DrainingNode NotDegraded DrainPending"
                    .to_owned(),
                "drains the node",
            ),
            (
                &DaemonReport::InProgress(None),
                DrainPhase::Drained,
                "Progressing DrainComplete",
                "NotReady DrainingNode NotDegraded NotProgressing NotDegraded DrainCompleted"
                    .to_owned(),
                "configures",
            ),
            (
                &DaemonReport::Applied,
                DrainPhase::Drained,
                "Progressing DrainComplete",
                "NotReady DrainingNode NotDegraded NotProgressing NotDegraded DrainCompleted"
                    .to_owned(),
                "configures",
            ),
            (
                &DaemonReport::Applied,
                DrainPhase::Idle,
                "Ready",
                format!("NodeConfigurationReady NotProgressing NotDegraded {not_needed}"),
                "have the settings",
            ),
            (
                &retrying,
                DrainPhase::Idle,
                "Progressing Degraded",
                format!("NotReady ConfiguringNode ConfigurationFailed {not_needed}"),
                "no space",
            ),
            (
                &failed,
                DrainPhase::Idle,
                "Degraded",
                format!("NotReady NotProgressing ConfigurationFailed {not_needed}"),
                "no space",
            ),
        ] {
            let conditions = progress(report, drain).conditions(None, None);
            assert_eq!(
                summary(&conditions),
                (expected.to_owned(), reasons),
                "{report:?} {drain:?}"
            );
            let ready = &conditions[0].message;
            assert!(ready.contains(message), "{report:?} {drain:?}: {ready}");
        }
    }

    #[test]
    fn a_node_without_progress_is_degraded() {
        let report = DaemonReport::InProgress(None);
        let stalled = NodeProgress {
            stalled_since: Some(Timestamp::UNIX_EPOCH),
            ..progress(&report, DrainPhase::Drained)
        };
        let conditions = stalled.conditions(None, None);
        assert_eq!(summary(&conditions).0, "Degraded DrainComplete");
        let message = &conditions[2].message;
        assert!(
            message.contains("since 1970-01-01T00:00:00Z") && message.contains("node/worker-1"),
            "{message}"
        );
        let report = DaemonReport::Differing("ens1f0 numVfs: 0 -> 8".into());
        let stalled = NodeProgress {
            stalled_since: Some(Timestamp::UNIX_EPOCH),
            ..progress(&report, DrainPhase::Idle)
        };
        let conditions = stalled.conditions(None, None);
        assert_eq!(summary(&conditions).0, "Degraded");
        let message = &conditions[2].message;
        assert!(
            message.contains("other settings: ens1f0 numVfs"),
            "{message}"
        );
    }

    #[test]
    fn a_held_node_waits_unless_its_change_has_begun() {
        let hold = NodeHold {
            reason: "Paused",
            text: "the annotation x of pool a pauses the rollout",
        };
        let held = |report: &DaemonReport, drain| {
            let conditions = progress(report, drain).conditions(Some(hold), None);
            let progressing = conditions[1].clone();
            (
                summary(&conditions).0,
                progressing.reason,
                progressing.message,
            )
        };
        let waiting = (String::new(), "Paused", hold.text.to_owned());
        assert_eq!(held(&DaemonReport::Applied, DrainPhase::Idle), waiting);
        let begun = DaemonReport::InProgress(None);
        assert_eq!(held(&begun, DrainPhase::Requested), waiting);
        let (true_ones, reason, _) = held(&begun, DrainPhase::Idle);
        assert_eq!((&*true_ones, reason), ("Progressing", "ConfiguringNode"));
    }

    #[test]
    fn a_blocked_drain_is_reported_with_its_cause() {
        let report = DaemonReport::InProgress(None);
        let blocked = Some("the budget web needs 3 pods");
        let conditions = progress(&report, DrainPhase::Draining).conditions(None, blocked);
        assert_eq!(
            summary(&conditions).0,
            "Progressing DrainProgressing DrainDegraded"
        );
        assert_eq!(conditions[4].message, "the budget web needs 3 pods");
    }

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
