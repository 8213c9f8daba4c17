//! The view of a node: its NICs, its drain, its hold, its progress and its config daemon.
//!
//! The controllers and all commands call [`view_node`], so that they give the same answer about a node.

use std::time::Duration;

use jiff::Timestamp;

use super::{
    hold::{CanaryProgress, CurrentHolds, RolloutNode},
    status::{ConditionKind, DaemonReport, DrainPhase, NodeProgress, ProgressTimeout},
    stored::NodeStateSummary,
};
use crate::rules::{
    drain::protocol::is_daemon_next,
    model::{Cluster, NodeSummary, nic_selector::Nic},
};

/// The time without progress after which the commands report a config daemon. It is longer than the reboot of a node. It is shorter
/// than the operator's default timeout, because a command fires no alert.
const QUIET: ProgressTimeout = ProgressTimeout(Duration::from_secs(600));

/// The program that looks at a node.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Observer {
    /// The operator, with its progress timeout.
    Operator(ProgressTimeout),
    /// A command. It does not know the timeout, but the condition `Degraded` shows if the timeout has expired.
    Command,
}

/// Says if a node runs the config daemon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DaemonPresence {
    Present,
    /// The config does not select the node. The operator keeps the node state for some time, because the config daemon can return.
    Away,
    /// The Node is deleted.
    Gone,
}

/// The progress of the config daemon of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DaemonProgress<'a> {
    /// The config daemon reports success.
    Finished,
    /// The next step is that of the operator, for example a drain.
    Waiting,
    /// The next step is that of the config daemon. Contains the time of the last change.
    Working(Option<Timestamp>),
    /// The config daemon reports an error, which can be empty.
    Failed(&'a str),
}

/// The view of a node at one time.
#[derive(Clone, Debug)]
pub(crate) struct ObservedNode<'a> {
    pub(crate) state: &'a NodeStateSummary,
    pub(crate) daemon: DaemonPresence,
    pub(crate) nics: &'a [Nic],
    /// The drain that the config daemon requests.
    pub(crate) request: Option<&'a str>,
    pub(crate) drain: DrainPhase,
    pub(crate) progress: DaemonProgress<'a>,
    /// The time of the last change, if the progress timeout has expired.
    pub(crate) stalled_since: Option<Timestamp>,
    /// The delay until the view changes, even if no object changes.
    pub(crate) check_in: Option<Duration>,
    node: Option<&'a NodeSummary>,
    observer: Observer,
    timeout: ProgressTimeout,
    now: Timestamp,
}

/// Returns the view of a node. `node` is `None` if the Node is deleted.
pub(crate) fn view_node<'a>(
    node: Option<&'a NodeSummary>,
    state: &'a NodeStateSummary,
    observer: Observer,
    now: Timestamp,
) -> ObservedNode<'a> {
    let timeout = match observer {
        Observer::Operator(timeout) => timeout,
        Observer::Command if is_degraded(state) => ProgressTimeout(Duration::ZERO),
        Observer::Command => ProgressTimeout(Duration::MAX),
    };
    let request = state.drain_request(node);
    let idle_since = state.idle_since(request);
    let left = idle_since.and_then(|since| timeout.time_left(since, now));
    ObservedNode {
        state,
        daemon: match node {
            None => DaemonPresence::Gone,
            Some(_) if state.written.keep_until.is_some() => DaemonPresence::Away,
            Some(_) => DaemonPresence::Present,
        },
        nics: &state.nics,
        request,
        drain: DrainPhase::new(request, state.drain_progress()),
        progress: match (&state.error, &state.report) {
            (Some(error), _) | (_, DaemonReport::Failed(error)) => DaemonProgress::Failed(error),
            (_, DaemonReport::Applied | DaemonReport::Differing(_)) => DaemonProgress::Finished,
            _ if is_daemon_next(request, state.drain_progress()) => {
                DaemonProgress::Working(state.unfinished_since)
            }
            _ => DaemonProgress::Waiting,
        },
        stalled_since: idle_since.filter(|_| left.is_none()),
        check_in: left,
        node,
        observer,
        timeout,
        now,
    }
}

fn is_degraded(state: &NodeStateSummary) -> bool {
    let since = state.conditions.since(ConditionKind::Degraded, true);
    since.is_some()
}

impl ObservedNode<'_> {
    /// Returns the input of the conditions. `report` replaces that of the node state, which can be about an earlier spec.
    pub(crate) fn node_progress<'a>(
        &self,
        name: &'a str,
        report: &'a DaemonReport,
    ) -> NodeProgress<'a> {
        NodeProgress {
            name,
            report,
            drain: self.drain,
            stalled_since: self.stalled_since,
        }
    }

    /// Returns the node with its holds, as the decision about a rollout sees it. The caller adds the pending change. A node without
    /// the config daemon never blocks a rollout, so the result is `None`.
    pub(crate) fn rollout_node<'n>(
        &self,
        name: &'n str,
        holds: &CurrentHolds<'_>,
        cluster: &Cluster,
    ) -> Option<RolloutNode<'n>> {
        let node = cluster.nodes().get(name);
        let node = node.filter(|_| self.daemon == DaemonPresence::Present)?;
        Some(RolloutNode {
            pools: holds.pools_of(|key| node.label(key)),
            policy_hold: self.state.written.policies.find_hold(cluster),
            ..self.without_holds(name)
        })
    }

    /// Returns the parts of a [`RolloutNode`] that depend only on the Node and its node state.
    pub(crate) fn without_holds<'n>(&self, name: &'n str) -> RolloutNode<'n> {
        RolloutNode {
            name,
            waits_for_drain: self.drain == DrainPhase::Requested,
            is_draining_or_drained: self.is_draining_or_drained(),
            canary: self.state.written.canary,
            progress: self.canary_progress(),
            ..RolloutNode::default()
        }
    }

    pub(crate) fn is_draining_or_drained(&self) -> bool {
        matches!(self.drain, DrainPhase::Draining | DrainPhase::Drained)
    }

    fn canary_progress(&self) -> CanaryProgress {
        let report = &self.state.report;
        // The operator remembers a failure while the config daemon tries again. A command sees only the error that remains.
        if let DaemonProgress::Failed(error) = self.progress
            && (matches!(report, DaemonReport::Failed(_))
                || matches!(self.observer, Observer::Command))
        {
            return CanaryProgress::of_error(error);
        }
        if *report == DaemonReport::Applied && !self.is_draining_or_drained() {
            // A node that is down keeps its last report, although the change may have cut its network.
            return if self.node.is_some_and(|node| node.is_down) {
                CanaryProgress::Failed {
                    reason: "the Node is not ready".to_owned(),
                }
            } else {
                CanaryProgress::Ready
            };
        }
        let has_begun = !matches!(report, DaemonReport::Differing(_));
        let since = self.state.idle_since(self.request).filter(|_| has_begun);
        let since = since.or_else(|| {
            // The config daemon has not begun, for example because the node is down.
            let mark = self.state.written.canary;
            mark.filter(|_| self.drain == DrainPhase::Idle)
                .map(|mark| mark.since)
        });
        let Some(since) = since else {
            return CanaryProgress::Working { fails_at: None };
        };
        match self.timeout.time_left(since, self.now) {
            None => CanaryProgress::Failed {
                reason: format!("its config daemon has made no progress since {since}"),
            },
            Some(left) => CanaryProgress::Working {
                fails_at: self.now.checked_add(left).ok(),
            },
        }
    }

    /// Returns true if the config daemon has failed or makes no progress.
    pub(crate) fn is_stuck(&self) -> bool {
        let is_quiet = |since| QUIET.time_left(since, self.now).is_none();
        is_degraded(self.state)
            || match self.progress {
                DaemonProgress::Finished | DaemonProgress::Waiting => false,
                DaemonProgress::Working(since) => since.is_some_and(is_quiet),
                DaemonProgress::Failed(_) => true,
            }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::rules::{
        drain::{CURRENT_STATE, DESIRED_STATE},
        rollout::{hold::rollout_settings, stored::KEEP_UNTIL},
    };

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
            let state = NodeStateSummary::of(&state).unwrap();
            let node = NodeSummary::default();
            let view = view_node(Some(&node), &state, Observer::Command, now);
            assert_eq!(view.is_stuck(), expected, "{view:?} {changed}");
        }
    }

    #[test]
    fn only_a_node_with_a_config_daemon_takes_part_in_a_rollout() {
        let (node, now) = (NodeSummary::default(), Timestamp::UNIX_EPOCH);
        let (config, mut cluster) = (rollout_settings(None), Cluster::default());
        cluster.insert_node("a", [], "");
        let holds = CurrentHolds::new(&[], &config, now);
        let kept = json!({KEEP_UNTIL: "2027-01-15T08:00:00Z"});
        for (node, annotations, expected) in [
            (Some(&node), &json!({}), DaemonPresence::Present),
            (Some(&node), &kept, DaemonPresence::Away),
            (None, &kept, DaemonPresence::Gone),
            (None, &json!({}), DaemonPresence::Gone),
        ] {
            let state = json!({"metadata": {"annotations": annotations}});
            let state = NodeStateSummary::of(&state).unwrap();
            let view = view_node(node, &state, Observer::Command, now);
            assert_eq!(view.daemon, expected);
            let takes_part = view.rollout_node("a", &holds, &cluster).is_some();
            assert_eq!(takes_part, expected == DaemonPresence::Present);
        }
    }
}
