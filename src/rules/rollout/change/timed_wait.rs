//! Finds the waits whose end can drain a node or remove its VFs, so that the commands can announce
//! them. Only the leader has their timers, so the deadline comes from the times of the last writes.

use std::{collections::BTreeMap, time::Duration};

use jiff::Timestamp;

use super::waits::REPLACED_WITHIN;
use crate::{
    base::{
        text::ShortList,
        time::{after, annotation_text},
    },
    rules::{
        model::NodeSummary,
        node::config_daemon::settle_time,
        rollout::{hold::WaitReason, stored::NodeStateSummary},
    },
};

/// A wait that a time ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TimedWait {
    /// The thing that is missing, and the way to end the wait without harm.
    cause: String,
    /// `None` if the time has not begun, or is unknown.
    ends_at: Option<Timestamp>,
}

impl TimedWait {
    pub(crate) fn find(node: &NodeSummary, state: &NodeStateSummary) -> Option<Self> {
        let stored = &state.conditions.verdict;
        if let Some(limit) = stored.wait_limit.filter(|it| *it > REPLACED_WITHIN) {
            let cause = match stored.wait {
                Some(WaitReason::LabelMissing) => "a label is missing. Unless you restore it",
                _ => "a policy or a pool is missing. Unless you restore it",
            };
            return Some(Self {
                cause: cause.to_owned(),
                ends_at: state.times.conditions.map(|at| after(at, limit)),
            });
        }
        if !state.will_lose_nic() {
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
        // The time counts only while the config daemon could correct its report.
        let is_counting = !node.is_down && !state.is_in_progress;
        let since = state.times.report.filter(|_| is_counting);
        Some(Self {
            cause,
            ends_at: since.map(|at| after(at, settle_time(Duration::MAX))),
        })
    }

    /// Returns the first node and a text for each cause, with the earliest deadline of its nodes.
    pub(crate) fn describe_all<'a>(
        waits: impl Iterator<Item = (&'a str, Self)>,
    ) -> impl Iterator<Item = (&'a str, String)> {
        let mut groups: BTreeMap<String, Vec<(&str, Option<Timestamp>)>> = BTreeMap::new();
        for (node, wait) in waits {
            groups
                .entry(wait.cause)
                .or_default()
                .push((node, wait.ends_at));
        }
        groups.into_iter().map(|(cause, nodes)| {
            let names: ShortList = nodes.iter().map(|(name, _)| name).collect();
            let when = match nodes.iter().filter_map(|(_, ends_at)| *ends_at).min() {
                Some(at) => format!("at about {}", annotation_text(at)),
                None => "some minutes after the config daemon has finished".to_owned(),
            };
            let names = names.join(", ");
            let text = format!("{names}: {cause}, the node can drain and lose VFs {when}");
            (nodes[0].0, text)
        })
    }
}
