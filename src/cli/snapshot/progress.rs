//! The progress of a config daemon as the commands show it. Unlike [`NodeStateSummary`], it contains the whole text of an error.

use std::time::Duration;

use jiff::Timestamp;
use kube::{ResourceExt, core::ObjectMeta};
use serde::Deserialize;

use crate::{
    api::{Condition, SriovNetworkNodeState},
    rules::{
        drain::{DESIRED_STATE, protocol::is_daemon_next},
        rollout::{
            status::{
                ConditionKind, DaemonReport, OwnedFields, ProgressTimeout, STATUS_MANAGER,
                last_change,
            },
            stored::NodeStateSummary,
        },
    },
};

/// The time without progress after which the commands report a config daemon. It is longer than the restart of a node. It is shorter
/// than the operator's default timeout, because a command fires no alert.
const QUIET: ProgressTimeout = ProgressTimeout(Duration::from_secs(600));

/// The progress of the config daemon of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DaemonProgress {
    /// The config daemon reports success.
    Finished,
    /// The next step is that of the operator, for example a drain.
    Waiting,
    /// The next step is that of the config daemon. Contains the time of the last change.
    Working(Option<Timestamp>),
    /// The config daemon reports an error.
    Failed(String),
}

impl DaemonProgress {
    pub(crate) fn new(state: &SriovNetworkNodeState) -> Self {
        if let Some(error) = reported_error(state) {
            return Self::Failed(error.to_owned());
        }
        let Ok(summary) = NodeStateSummary::of(state) else {
            return Self::Working(None);
        };
        // The node state has a copy of the request on the Node.
        let request = state.annotations().get(DESIRED_STATE).map(String::as_str);
        match summary.report {
            DaemonReport::Applied | DaemonReport::Differing(_) => Self::Finished,
            DaemonReport::Failed(_) => {
                Self::Failed("the config daemon reports no reason".to_owned())
            }
            _ if is_daemon_next(request, summary.drain_progress()) => {
                Self::Working(summary.unfinished_since)
            }
            _ => Self::Waiting,
        }
    }

    /// Returns whether the config daemon has failed or makes no progress.
    pub(crate) fn is_stuck(&self, now: Timestamp) -> bool {
        match self {
            Self::Finished | Self::Waiting => false,
            Self::Working(since) => {
                since.is_some_and(|since| QUIET.time_left(since, now).is_none())
            }
            Self::Failed(_) => true,
        }
    }
}

/// Returns the error that the config daemon reports. Newer config daemons report it in a condition. Otherwise, the operator writes this
/// condition.
pub(crate) fn reported_error(state: &SriovNetworkNodeState) -> Option<&str> {
    let status = state.status.as_ref()?;
    let degraded = find_degraded(state)
        .filter(|_| !is_written_by_operator(&state.metadata, ConditionKind::Degraded));
    let errors = [
        status.last_sync_error.as_deref(),
        degraded.map(|condition| condition.message.as_str()),
    ];
    let mut errors = errors.into_iter().flatten();
    errors.find(|error| !error.is_empty())
}

/// Returns true if the condition `Degraded` is True. The commands need this condition, because only the operator knows its progress
/// timeout.
pub(crate) fn is_degraded(state: &SriovNetworkNodeState) -> bool {
    find_degraded(state).is_some()
}

fn find_degraded(state: &SriovNetworkNodeState) -> Option<&Condition> {
    let mut conditions = state.status.as_ref()?.conditions.iter();
    conditions.find(|one| one.type_ == ConditionKind::Degraded.name() && one.status == "True")
}

fn is_written_by_operator(metadata: &ObjectMeta, kind: ConditionKind) -> bool {
    let entries = metadata.managed_fields.iter().flatten();
    let mut own = entries.filter(|entry| entry.manager.as_deref() == Some(STATUS_MANAGER));
    own.any(|entry| {
        let fields = entry.fields_v1.as_ref();
        let fields = fields.and_then(|fields| OwnedFields::deserialize(&fields.0).ok());
        fields.is_some_and(|fields| fields.has_condition(kind))
    })
}

/// Returns when a node state was changed last, except for the conditions of the operator.
pub(crate) fn changed_at(metadata: &ObjectMeta) -> Option<Timestamp> {
    let entries = metadata.managed_fields.iter().flatten();
    let changes = entries.map(|entry| {
        (
            entry.manager.as_deref().unwrap_or_default(),
            entry.time.as_ref().map(|time| time.0),
        )
    });
    last_change(
        metadata.creation_timestamp.as_ref().map(|time| time.0),
        changes,
    )
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::rules::drain::CURRENT_STATE;

    #[test]
    fn a_daemon_is_stuck_if_it_fails_or_is_quiet_although_it_has_to_work() {
        let now: Timestamp = "2027-01-15T08:00:00Z".parse().unwrap();
        let idle = json!({DESIRED_STATE: "Idle", CURRENT_STATE: "Idle"});
        let drains = json!({DESIRED_STATE: "Drain_Required", CURRENT_STATE: "Draining"});
        let drained = json!({DESIRED_STATE: "Drain_Required", CURRENT_STATE: "DrainComplete"});
        let in_progress = json!({"syncStatus": "InProgress"});
        for (annotations, changed, status, expected) in [
            (&idle, "07:50:00", json!({"syncStatus": "Succeeded"}), false),
            (&idle, "07:50:00", in_progress.clone(), true),
            (&idle, "07:50:00", Value::Null, true),
            (&idle, "07:51:00", in_progress.clone(), false),
            (&drains, "07:00:00", in_progress.clone(), false),
            (&drained, "07:00:00", in_progress, true),
            (&idle, "08:00:00", json!({"syncStatus": "Failed"}), true),
            (&idle, "08:00:00", json!({"lastSyncError": "x"}), true),
        ] {
            let fields = [
                json!({"time": "2027-01-15T07:00:00Z"}),
                json!({"time": format!("2027-01-15T{changed}Z")}),
            ];
            let state = json!({"metadata": {"annotations": annotations, "managedFields": fields}, "status": status});
            let state = serde_json::from_value(state).unwrap();
            let progress = DaemonProgress::new(&state);
            assert_eq!(progress.is_stuck(now), expected, "{progress:?} {changed}");
        }
    }
}
