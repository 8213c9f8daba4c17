//! The public items of release 0.1.0 that have moved, as re-exports and adapters that the
//! documentation hides. The crate itself does not use them. `tests/offline/released_paths.rs` lists
//! all paths of the release.

mod caches;
pub(crate) mod controllers;
mod policies;

use std::path::Path;

use jiff::Timestamp;

use self::top_level::change::ChangeOutcome;
use crate::{
    base::time::after,
    certs::serving::slot::CertificateSlot,
    process::load_renderer,
    rules::{
        drain::protocol::is_daemon_next,
        model::NodeSummary,
        render::{RenderError, Renderer},
        rollout::{
            hold::{CanaryProgress, RolloutNode},
            judge::{JudgeSettings, NodeHistory, NodeVerdict, phase_of_report},
            status::{
                NodeHold, NodePhase, NodeProgress, NodeReadiness, ProgressTimeout, WantedCondition,
            },
            stored::NodeStateSummary,
        },
    },
};

#[doc(hidden)]
impl Renderer {
    pub fn new(directory: Option<&Path>) -> Result<Self, RenderError> {
        load_renderer(directory)
    }

    pub fn from_dir(directory: &Path) -> Result<Self, RenderError> {
        load_renderer(Some(directory))
    }
}

#[doc(hidden)]
impl CertificateSlot {
    pub fn recheck(&mut self, now: Timestamp) -> ChangeOutcome {
        ChangeOutcome::from_changed(self.choose_again(now))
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

/// The modules that `lib.rs` re-exports.
pub(crate) mod top_level {
    pub use crate::{
        base::{field_error, fingerprint, json_scan, names, quantity, text, time},
        observe::{health, metrics},
        process::{supervisor, telemetry},
        rules::{
            inject, model as cluster, network as network_definition, render,
            render::machine_config,
            rollout::{hold as rollout_hold, status as rollout_status},
            validate,
        },
    };

    pub mod change {
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum ChangeOutcome {
            Changed,
            Unchanged,
        }

        impl ChangeOutcome {
            pub fn from_changed(is_changed: bool) -> Self {
                if is_changed {
                    Self::Changed
                } else {
                    Self::Unchanged
                }
            }

            pub fn is_changed(self) -> bool {
                self == Self::Changed
            }
        }
    }

    pub mod drain {
        pub use crate::rules::drain::{NodeView as DrainNodeView, *};

        pub mod pods {
            pub use crate::rules::drain::pods::{should_evict as is_to_evict, *};
        }

        pub mod protocol {
            pub use crate::rules::drain::protocol::{NodeView as DrainNodeView, *};
        }
    }

    pub mod node_state {
        pub use crate::rules::node_state::*;

        pub mod placement {
            pub use crate::rules::node_state::placement::{
                manages_bridges as has_managed_bridges, *,
            };
        }
    }

    pub mod stores {
        pub use crate::{
            caches::*,
            rules::{
                drain::MachinePool,
                model::{
                    CORDONED_BY_OPERATOR, NamespaceSummary, NodeSummary,
                    platform::{ApiServerConfig, Infrastructure, Platform},
                    supported_nics::SupportedNics,
                },
                network::StoredNad,
                rollout::stored::{
                    KEEP_UNTIL, NodeStateSummary, StoredPolicy, StoredPool, StoredStatus,
                    WrittenState,
                },
            },
        };
    }

    pub mod rollout_plan {
        pub use crate::rules::{node::config_daemon::*, rollout::plan::AffectedNodes};
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::rollout::status::{DaemonReport, DrainPhase};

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
}
