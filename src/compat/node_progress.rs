//! The released ways to judge a node from one version of its node state.

use std::time::Duration;

use jiff::Timestamp;

use crate::{
    base::time::{after, span},
    rules::{
        drain::{
            DRAIN_COMPLETE,
            protocol::{has_drain_request, is_draining_or_drained},
        },
        model::NodeSummary,
        rollout::{
            hold::{CanaryProgress, RolloutNode},
            judge::{JudgeSettings, NodeHistory, NodeVerdict, phase_of_report},
            status::{
                DaemonReport, DrainPhase, NodeHold, NodePhase, NodeReadiness, WantedCondition,
            },
            stored::NodeStateSummary,
        },
    },
};

/// The facts from which the conditions of a node follow, without its history.
#[derive(Clone, Copy, Debug)]
pub struct NodeProgress<'a> {
    pub name: &'a str,
    pub report: &'a DaemonReport,
    pub drain: DrainPhase,
    /// The time of the last change of the node state, if the progress timeout has expired.
    pub stalled_since: Option<Timestamp>,
}

/// The time for which a config daemon may leave its node state unchanged.
#[derive(Clone, Copy, Debug)]
pub struct ProgressTimeout(pub Duration);

impl ProgressTimeout {
    /// Returns the time until a config daemon is stalled, or `None` if it is stalled now. `since`
    /// is the time of its last change.
    pub fn time_left(self, since: Timestamp, now: Timestamp) -> Option<Duration> {
        let idle = span(since, now);
        self.0.checked_sub(idle).filter(|left| !left.is_zero())
    }
}

/// Returns whether the config daemon has to do the next step. Otherwise, it waits until the node is
/// drained, or the drain has ended.
pub fn is_daemon_next(wanted: Option<&str>, current: Option<&str>) -> bool {
    if has_drain_request(wanted) {
        current == Some(DRAIN_COMPLETE)
    } else {
        !is_draining_or_drained(current)
    }
}

#[doc(hidden)]
impl NodeStateSummary {
    pub fn rollout_node<'a>(
        &self,
        name: &'a str,
        node: Option<&NodeSummary>,
        timeout: ProgressTimeout,
        now: Timestamp,
    ) -> RolloutNode<'a> {
        let node = node.cloned().unwrap_or_default();
        let settings = JudgeSettings {
            timeout: Some(timeout.0),
            ..JudgeSettings::default()
        };
        let mut history = NodeHistory::recover(&node, self, self.changed_at);
        let verdict = history.judge(&node, self, settings, now);
        let mut judged = verdict.without_holds(name, self);
        if let CanaryProgress::Working { fails_at } = &mut judged.progress {
            *fails_at = verdict
                .phase
                .at_timeout()
                .and(verdict.since)
                .map(|since| after(since, timeout.0));
        }
        judged
    }

    pub fn idle_since(&self, request: Option<&str>) -> Option<Timestamp> {
        self.unfinished_since
            .filter(|_| is_daemon_next(request, self.drain_progress()))
    }
}

#[doc(hidden)]
impl CanaryProgress {
    pub fn of_error(error: &str) -> Self {
        let mut reason = "its config daemon reports an error".to_owned();
        if !error.is_empty() {
            reason = format!("{reason}: {error}");
        }
        Self::Failed { reason }
    }
}

#[doc(hidden)]
impl NodeProgress<'_> {
    pub fn readiness(&self) -> NodeReadiness {
        self.verdict().readiness()
    }

    pub fn conditions(
        &self,
        hold: Option<NodeHold<'_>>,
        blocked: Option<&str>,
    ) -> Vec<WantedCondition> {
        self.verdict().wanted_conditions(self.name, hold, blocked)
    }

    fn verdict(&self) -> NodeVerdict {
        let phase = if self.stalled_since.is_some() {
            NodePhase::Stalled
        } else if self.report.error().is_some() {
            NodePhase::Failing
        } else {
            phase_of_report(self.report, self.drain)
        };
        NodeVerdict::of_report(phase, self.stalled_since, self.report.clone(), self.drain)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::drain::{DRAIN_REQUIRED, DRAINING, IDLE, REBOOT_REQUIRED};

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
    fn the_released_field_stalled_since_degrades_a_node() {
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
    fn the_config_daemon_works_before_it_requests_a_drain_and_after_the_node_is_drained() {
        for (wanted, current, expected) in [
            (None, None, true),
            (Some(IDLE), Some(IDLE), true),
            (Some(DRAIN_REQUIRED), Some(IDLE), false),
            (Some(DRAIN_REQUIRED), Some(DRAINING), false),
            (Some(REBOOT_REQUIRED), Some(DRAIN_COMPLETE), true),
            (Some(IDLE), Some(DRAIN_COMPLETE), false),
        ] {
            assert_eq!(
                is_daemon_next(wanted, current),
                expected,
                "{wanted:?} {current:?}"
            );
        }
    }

    #[test]
    fn a_config_daemon_is_stalled_at_the_timeout() {
        let timeout = ProgressTimeout(Duration::from_secs(10));
        let at = |second| Timestamp::from_second(second).unwrap();
        // The clock of the API server can be ahead.
        for (now, left) in [(95, Some(10)), (109, Some(1)), (110, None), (999, None)] {
            assert_eq!(
                timeout.time_left(at(100), at(now)),
                left.map(Duration::from_secs)
            );
        }
    }
}
