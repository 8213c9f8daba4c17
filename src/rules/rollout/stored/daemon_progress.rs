//! The progress of the config daemon of a node. The controllers and the commands get the same answer from these functions.

use jiff::Timestamp;

use super::NodeStateSummary;
use crate::rules::{
    drain::protocol::{has_drain_request, is_daemon_next, is_draining_or_drained},
    model::NodeSummary,
    rollout::{
        hold::{CanaryProgress, RolloutNode},
        status::{DaemonReport, ProgressTimeout},
    },
};

impl NodeStateSummary {
    /// Returns when the state has changed last, if the config daemon has to do the next step. `request` is its drain request.
    pub fn idle_since(&self, request: Option<&str>) -> Option<Timestamp> {
        self.unfinished_since
            .filter(|_| is_daemon_next(request, self.drain_progress()))
    }

    /// Returns the node as the decision about a rollout sees it. The caller adds the pools and the pending change.
    pub fn rollout_node<'a>(
        &self,
        name: &'a str,
        node: Option<&NodeSummary>,
        timeout: ProgressTimeout,
        now: Timestamp,
    ) -> RolloutNode<'a> {
        let request = node.and_then(NodeSummary::drain_request);
        let is_draining_or_drained = is_draining_or_drained(self.drain_progress());
        RolloutNode {
            name,
            waits_for_drain: has_drain_request(request) && !is_draining_or_drained,
            is_draining_or_drained,
            canary: self.written.canary,
            progress: self.canary_progress(node, timeout, now),
            ..RolloutNode::default()
        }
    }

    fn canary_progress(
        &self,
        node: Option<&NodeSummary>,
        timeout: ProgressTimeout,
        now: Timestamp,
    ) -> CanaryProgress {
        if let DaemonReport::Failed(error) = &self.report {
            return CanaryProgress::of_error(error);
        }
        let is_drained = is_draining_or_drained(self.drain_progress());
        if self.report == DaemonReport::Applied && !is_drained {
            // A node that is down keeps its last report, although the change may have cut its network.
            return if node.is_some_and(|node| node.is_down) {
                CanaryProgress::Failed {
                    reason: "the Node is not ready".to_owned(),
                }
            } else {
                CanaryProgress::Ready
            };
        }
        let request = node.and_then(NodeSummary::drain_request);
        let has_begun = !matches!(self.report, DaemonReport::Differing(_));
        let since = self.idle_since(request).filter(|_| has_begun);
        let since = since.or_else(|| {
            // The config daemon has not begun, for example because the node is down.
            let is_idle = !has_drain_request(request) && !is_drained;
            let mark = self.written.canary.filter(|_| is_idle);
            mark.map(|mark| mark.since)
        });
        let Some(since) = since else {
            return CanaryProgress::Working { fails_at: None };
        };
        match timeout.time_left(since, now) {
            None => CanaryProgress::Failed {
                reason: format!("its config daemon has made no progress since {since}"),
            },
            Some(left) => CanaryProgress::Working {
                fails_at: now.checked_add(left).ok(),
            },
        }
    }
}
