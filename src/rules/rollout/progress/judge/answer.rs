//! Finds out which parts of a report are about the current spec.

use std::time::Duration;

use jiff::Timestamp;

use super::observation::NodeObservation;
use crate::{
    base::time::{after, span},
    rules::{
        node::config_daemon::READ_WITHIN,
        rollout::{
            stored::NodeStateSummary,
            terms::{DaemonReport, NodePhase, SeenSuccess},
        },
    },
};

/// The reaction of the config daemon to the spec.
#[derive(Clone, Copy, Debug)]
pub(super) struct SpecAnswer {
    reaction: Reaction,
    /// The time at which the config daemon should have read the spec.
    due: Timestamp,
    /// The error in the report is older than the spec.
    has_old_error: bool,
    pub(super) success: SeenSuccess,
}

/// The steps of the config daemon for one spec, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Reaction {
    /// The config daemon has written nothing since the spec has changed.
    Missing,
    /// The config daemon has written a report, which can be the end of its work on an earlier spec.
    Reported,
    Read,
}

impl SpecAnswer {
    /// Returns the answer as far as the conditions show it. `since` is the beginning of the phase.
    ///
    /// A new leader has not seen the order of spec and report, so it concludes from the conditions
    /// of the previous leader and from the times of the writes. The first matching row applies.
    /// "Older" means that the conditions are for an earlier spec.
    ///
    /// | The stored conditions | The config daemon | Reaction | An error is |
    /// | --- | --- | --- | --- |
    /// | are older, or wait for the read | is idle, without a later report | missing | old |
    /// | are older, or show no failure | is in progress | read | old |
    /// | any others | | read | new |
    ///
    /// The time to read the spec counts from `since`. It is over if the conditions say that this
    /// spec has stayed unread, or if `since` is unknown.
    pub(super) fn recover(state: &NodeStateSummary, since: Option<Timestamp>) -> Self {
        let stored = &state.conditions.verdict;
        let is_older = stored.generation.is_some() && stored.generation < state.generation;
        let was_waiting =
            is_older || stored.is_spec_unread || stored.phase == Some(NodePhase::Reading);
        let is_silent = state.times.report.is_some() && state.times.report < state.times.conditions;
        let is_missing = was_waiting && is_silent && !state.is_in_progress;
        let was_accepted = is_older || stored.phase.is_some_and(|it| it != NodePhase::Failing);
        Self {
            reaction: if is_missing {
                Reaction::Missing
            } else {
                Reaction::Read
            },
            due: match since {
                Some(since) if is_older || !stored.is_spec_unread => after(since, READ_WITHIN),
                _ => Timestamp::MIN,
            },
            has_old_error: is_missing || state.is_in_progress && was_accepted,
            success: SeenSuccess::None,
        }
    }

    pub(super) fn record(
        &mut self,
        before: &NodeObservation,
        seen: &NodeObservation,
        now: Timestamp,
    ) {
        let has_report = seen.report != before.report;
        if seen.has_new_spec(before) {
            *self = Self {
                reaction: Reaction::Missing,
                due: after(now, READ_WITHIN),
                has_old_error: true,
                success: SeenSuccess::None,
            };
        } else if seen.is_in_progress && !before.is_in_progress {
            self.reaction = Reaction::Read;
        }
        if self.reaction == Reaction::Missing && has_report {
            self.reaction = Reaction::Reported;
        }
        // In systemd mode, the config daemon keeps the text of an error until the next result.
        if seen.error != before.error || !seen.is_in_progress && has_report {
            self.has_old_error = false;
        }
    }

    /// Records the result of [`Self::report`]. A success is for an earlier spec if the config
    /// daemon has not read the current one yet.
    pub(super) fn record_result(&mut self, report: &DaemonReport) {
        match (self.reaction, report) {
            (Reaction::Read, DaemonReport::Applied) => self.success = SeenSuccess::StoredSpec,
            (Reaction::Reported, DaemonReport::Differing(_)) => {
                self.success = SeenSuccess::PreviousSpec;
            }
            _ => {}
        }
    }

    /// Returns the time that the config daemon still has to read the spec.
    pub(super) fn left(&self, now: Timestamp) -> Option<Duration> {
        let left = span(now, self.due);
        (self.reaction < Reaction::Read && !left.is_zero()).then_some(left)
    }

    /// Returns true if the report is the result for an earlier spec.
    pub(super) fn is_missing(&self, state: &NodeStateSummary) -> bool {
        let has_result = !state.is_in_progress && state.report != DaemonReport::Missing;
        has_result && self.reaction == Reaction::Missing
    }

    /// Returns the report without the parts that are about an earlier spec.
    pub(super) fn report(&self, state: &NodeStateSummary, now: Timestamp) -> DaemonReport {
        let error = if self.has_old_error {
            None
        } else {
            state.error.clone()
        };
        match (&state.report, error) {
            (_, error) if state.is_in_progress => DaemonReport::InProgress(error),
            _ if self.is_missing(state) => DaemonReport::Outdated,
            (_, Some(error)) => DaemonReport::Failed(error),
            (DaemonReport::Applied, _) if self.left(now).is_some() => {
                DaemonReport::InProgress(None)
            }
            (report, None) => report.clone(),
        }
    }
}
