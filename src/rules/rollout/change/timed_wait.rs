//! Finds the waits whose end can drain a node or remove its VFs, so that the commands can announce
//! them. Only the leader has their timers, so a deadline is the earliest possible end.

use std::time::Duration;

use jiff::Timestamp;

use crate::{
    base::{
        text::ShortList,
        time::{after, deadline_text},
    },
    rules::{
        model::NodeSummary,
        node::config_daemon::settle_time,
        rollout::{stored::NodeStateSummary, terms::WaitReason},
    },
};

/// A wait that a time ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TimedWait {
    /// The thing that is missing, and the way to end the wait without harm.
    pub(crate) cause: String,
    pub(crate) end: WaitEnd,
}

/// The end of a wait. The earliest one is the least.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum WaitEnd {
    /// Each failed attempt of a config daemon renews its report, so the beginning is unknown.
    AnyMoment,
    At(Timestamp),
    /// The time has not begun.
    Later,
}

impl TimedWait {
    pub(crate) fn find(node: &NodeSummary, state: &NodeStateSummary) -> Option<Self> {
        if let Some(wait) = state.conditions.verdict.change_wait()
            && let Some(end) = wait.end
        {
            let cause = match wait.reason {
                WaitReason::LabelMissing => "a label is missing. Unless you restore it",
                _ => "a policy or a pool is missing. Unless you restore it",
            };
            return Some(Self {
                cause: cause.to_owned(),
                end: WaitEnd::At(end),
            });
        }
        if !state.will_lose_nic() || state.has_old_name() {
            return None;
        }
        let renamed = state.written.nics.renamed(&state.nics);
        let renamed: ShortList = renamed
            .map(|(old, new)| format!("{old} is now {new}"))
            .collect();
        let cause = if renamed.is_empty() {
            "a NIC or its VFs are missing. Unless they return".to_owned()
        } else {
            format!(
                "{}. Unless you add the new name to pfNames",
                renamed.join(", ")
            )
        };
        Self::of_report(node, state, cause)
    }

    /// Returns the wait of a node whose NIC has lost the alternative name that its policy lists.
    pub(crate) fn of_lost_name(node: &NodeSummary, state: &NodeStateSummary) -> Option<Self> {
        let cause = "a NIC has lost its alternative names. Unless you add its name to pfNames";
        let can_change =
            state.written.canary.is_none() && state.conditions.verdict.wait().is_none();
        Self::of_report(node, state, cause.to_owned()).filter(|_| can_change)
    }

    fn of_report(node: &NodeSummary, state: &NodeStateSummary, cause: String) -> Option<Self> {
        // The time counts only while the config daemon could correct its report.
        let is_counting = !node.is_down && !state.is_in_progress;
        let end = if state.error.is_some() && !node.is_down {
            WaitEnd::AnyMoment
        } else {
            let since = state.times.report.filter(|_| is_counting);
            since.map_or(WaitEnd::Later, |it| {
                WaitEnd::At(after(it, settle_time(Duration::MAX)))
            })
        };
        (!state.conditions.verdict.is_held()).then_some(Self { cause, end })
    }
}

impl WaitEnd {
    pub(crate) fn text(self, now: Timestamp) -> String {
        match self {
            Self::AnyMoment => "at any moment".to_owned(),
            Self::At(at) => deadline_text(at, now),
            Self::Later => "some minutes after the config daemon has finished".to_owned(),
        }
    }
}
