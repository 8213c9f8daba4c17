//! The view of a node: its NICs, its drain, its hold, its progress and its config daemon.
//!
//! The controllers and all commands call [`view_node`], so that they give the same answer about a node. The leader also follows the
//! [`NodeHistory`], and the others recover it from the conditions.

mod history;
#[cfg(test)]
mod tests;

use std::time::Duration;

use jiff::Timestamp;

pub(crate) use self::history::NodeHistory;
use self::history::SpecAnswer;
use super::{
    hold::{CanaryProgress, CurrentHolds, RolloutNode},
    status::{
        ConditionKind, DaemonReport, DrainPhase, NodeFailure, NodePower, NodeProgress, NodeTrouble,
        ProgressTimeout,
    },
    stored::NodeStateSummary,
};
use crate::{
    base::time::span,
    rules::{
        drain::{REBOOT_REQUIRED, protocol::is_daemon_next},
        model::{Cluster, NodeSummary, nic_selector::Nic},
        node::config_daemon::{
            READ_WITHIN,
            failures::{FAILED_ATTEMPTS, LOOP_REBOOTS, SETTLING, STEP_WITHIN},
        },
    },
};

/// The time without progress after which a command reports a node that has no conditions of the operator.
const QUIET: Duration = Duration::from_secs(600);
/// The default of the progress timeout. A longer timeout applies to each step.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(1800);

/// The program that looks at a node.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Observer {
    /// The operator, with its progress timeout.
    Operator(ProgressTimeout),
    /// A command. It does not know the timeout, but the condition `Degraded` shows if the timeout has expired.
    Command,
}

impl Observer {
    /// Returns the time limit for a step that does not depend on the hardware.
    fn step_limit(self) -> Duration {
        match self {
            Self::Operator(ProgressTimeout(timeout)) if timeout > DEFAULT_TIMEOUT => timeout,
            Self::Operator(ProgressTimeout(timeout)) => timeout.min(STEP_WITHIN),
            Self::Command => STEP_WITHIN,
        }
    }
}

/// Says if a node runs the config daemon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DaemonPresence {
    Present,
    /// The config does not select the node. The operator waits for some time, because the config daemon can return.
    Away,
    /// The Node is deleted, or the config daemon has not returned in time.
    Gone,
}

/// The progress of the config daemon of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DaemonProgress<'a> {
    /// The config daemon reports success for this spec.
    Finished,
    /// The next step is that of the operator, for example a drain.
    Waiting,
    /// The next step is that of the config daemon. Contains the time of the last step.
    Working(Option<Timestamp>),
    /// The config daemon reports an error about this spec. The error can be empty.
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
    /// The report of the config daemon, without the parts that are about an earlier spec.
    pub(crate) report: DaemonReport,
    pub(crate) progress: DaemonProgress<'a>,
    pub(crate) trouble: NodeTrouble,
    /// The delay until the view changes, even if no object changes.
    pub(crate) check_in: Option<Duration>,
    /// The time that the config daemon still has to answer a new spec.
    pub(crate) answer_in: Option<Duration>,
    node: Option<&'a NodeSummary>,
    /// The time since the last step.
    quiet_for: Option<Duration>,
    /// The time until the node is stalled.
    stalls_in: Option<Duration>,
    observer: Observer,
    now: Timestamp,
}

/// Returns the view of a node. `node` is `None` if the Node is deleted.
pub(crate) fn view_node<'a>(
    node: Option<&'a NodeSummary>,
    state: &'a NodeStateSummary,
    observer: Observer,
    now: Timestamp,
) -> ObservedNode<'a> {
    view_with_history(
        node,
        state,
        &NodeHistory::recover(node, state),
        observer,
        now,
    )
}

/// Returns the view of a node for a caller that knows more of its history than the objects show.
pub(crate) fn view_with_history<'a>(
    node: Option<&'a NodeSummary>,
    state: &'a NodeStateSummary,
    history: &NodeHistory,
    observer: Observer,
    now: Timestamp,
) -> ObservedNode<'a> {
    let request = state.drain_request(node);
    let drain = DrainPhase::new(request, state.drain_progress());
    let read_in = match history.answer {
        SpecAnswer::Missing(at) | SpecAnswer::Reported(at) => left_of(READ_WITHIN, span(at, now)),
        SpecAnswer::Read => None,
    };
    let has_report = !state.is_in_progress && state.report != DaemonReport::Missing;
    let is_unanswered = has_report && matches!(history.answer, SpecAnswer::Missing(_));
    let report = match &state.report {
        DaemonReport::Applied | DaemonReport::Failed(_) if is_unanswered => DaemonReport::Outdated,
        DaemonReport::Applied if read_in.is_some() => DaemonReport::InProgress(None),
        DaemonReport::InProgress(_) if history.has_old_error => DaemonReport::InProgress(None),
        report => report.clone(),
    };
    let error = state.error.as_deref().filter(|_| !history.has_old_error);
    let progress = match (error, &report) {
        (Some(error), _) => DaemonProgress::Failed(error),
        (_, DaemonReport::Failed(_)) => DaemonProgress::Failed(""),
        (_, DaemonReport::Applied | DaemonReport::Differing(_)) if !is_unanswered => {
            DaemonProgress::Finished
        }
        _ if is_daemon_next(request, state.drain_progress()) => {
            DaemonProgress::Working(history.progress_at)
        }
        _ => DaemonProgress::Waiting,
    };
    let is_drained_for_reboot = drain == DrainPhase::Drained && request == Some(REBOOT_REQUIRED);
    let power = match node {
        Some(node) if node.is_down && is_drained_for_reboot => NodePower::Rebooting,
        Some(node) if node.is_down => NodePower::Down,
        _ => NodePower::Up,
    };
    let mut view = ObservedNode {
        state,
        daemon: match node {
            None => DaemonPresence::Gone,
            Some(_) if state.is_daemon_away() => DaemonPresence::Away,
            Some(_) if state.written.keep_until.is_some() => DaemonPresence::Gone,
            Some(_) => DaemonPresence::Present,
        },
        nics: &state.nics,
        request,
        drain,
        trouble: NodeTrouble {
            failure: None,
            allocation: node.map(NodeSummary::allocation).unwrap_or_default(),
            allocation_problem: node
                .and_then(NodeSummary::allocation_problem)
                .map(Box::from),
            power,
            is_spec_unread: is_unanswered && read_in.is_none(),
            without_link: state
                .details
                .without_link
                .clone()
                .filter(|_| report == DaemonReport::Applied && drain == DrainPhase::Idle),
        },
        report,
        progress,
        check_in: None,
        answer_in: read_in.filter(|_| is_unanswered),
        node,
        quiet_for: history.progress_at.map(|at| span(at, now)),
        stalls_in: None,
        observer,
        now,
    };
    view.judge(history);
    view.check_in = [read_in, view.stalls_in, view.resources_due_in()]
        .into_iter()
        .flatten()
        .min();
    view
}

/// Returns the rest of a time limit, or `None` if it has expired.
fn left_of(limit: Duration, used: Duration) -> Option<Duration> {
    limit.checked_sub(used).filter(|left| !left.is_zero())
}

impl ObservedNode<'_> {
    /// Finds the failure of the node, or the time at which it is stalled.
    fn judge(&mut self, history: &NodeHistory) {
        let state = self.state;
        let is_unused =
            self.report == DaemonReport::Missing && self.daemon != DaemonPresence::Present;
        let is_unanswered = matches!(history.answer, SpecAnswer::Missing(_));
        if state.report == DaemonReport::Applied && !is_unanswered || is_unused {
            return;
        }
        let has_work = is_daemon_next(self.request, state.drain_progress());
        let quiet_for = self.quiet_for.filter(|_| has_work);
        self.stalls_in = quiet_for.and_then(|quiet| left_of(self.time_limit(history), quiet));
        let stalled_since = history
            .progress_at
            .filter(|_| has_work && self.stalls_in.is_none());
        let is_reboot_loop = state.is_in_progress && history.reboots >= LOOP_REBOOTS;
        let text = if is_reboot_loop {
            let remedy = state.details.reboot_causes.remedy();
            Some(format!(
                "the node reboots in a loop, because the reboots change nothing: {remedy}"
            ))
        } else if history.attempts >= Some(FAILED_ATTEMPTS) {
            let text = "the config daemon keeps failing to configure the node";
            let differences = state.details.differences.as_ref();
            Some(differences.map_or_else(
                || text.to_owned(),
                |differences| format!("{text}: {differences}"),
            ))
        } else if let Some(since) = stalled_since {
            Some(self.stalled_text(since))
        } else {
            let has_error = matches!(self.progress, DaemonProgress::Failed(_));
            let stored = state
                .stored_failure()
                .filter(|_| history.is_recovered && !has_error);
            stored.map(|failure| failure.text.clone())
        };
        self.trouble.failure = text.map(|text| NodeFailure {
            is_reboot_loop,
            text,
        });
    }

    /// Returns the time for which the config daemon may make no step.
    fn time_limit(&self, history: &NodeHistory) -> Duration {
        let timeout = match self.observer {
            Observer::Operator(ProgressTimeout(timeout)) => timeout,
            Observer::Command if self.state.conditions.is_empty() => return QUIET,
            Observer::Command => return Duration::MAX,
        };
        // An attempt that runs, a reboot and the first start of a config daemon take as long as the hardware and the registry need.
        // Without a device plugin, an attempt leaves no trace. A config daemon that is away can wait for the build of a driver.
        let can_be_slow = history.attempts != Some(0)
            || self.state.is_in_progress && !self.state.written.configures
            || self.daemon == DaemonPresence::Away
            || self.trouble.power != NodePower::Up && history.may_reboot()
            || self.report == DaemonReport::Missing;
        if can_be_slow {
            timeout
        } else {
            self.observer.step_limit()
        }
    }

    fn stalled_text(&self, since: Timestamp) -> String {
        let text = if self.trouble.is_spec_unread {
            format!(
                "the config daemon has not read the new settings, and has made no progress since {since}"
            )
        } else {
            self.report.stalled_text(since)
        };
        match self.trouble.power {
            NodePower::Up => text,
            NodePower::Rebooting | NodePower::Down => format!("the node is NotReady, and {text}"),
        }
    }

    /// Returns the input of the conditions, besides [`Self::trouble`].
    pub(crate) fn node_progress<'a>(&'a self, name: &'a str) -> NodeProgress<'a> {
        NodeProgress {
            name,
            report: &self.report,
            drain: self.drain,
            stalled_since: None,
        }
    }

    /// Returns true if the config daemon has failed or makes no progress.
    pub(crate) fn is_stuck(&self) -> bool {
        self.trouble.failure.is_some() || matches!(self.progress, DaemonProgress::Failed(_))
    }

    /// Returns true if the config daemon has finished on a node that is up, and if nothing has changed for a while.
    pub(crate) fn is_settled(&self) -> bool {
        self.progress == DaemonProgress::Finished
            && self.trouble.power == NodePower::Up
            && self.trouble.allocation.step.is_none()
            && !self.has_step_within(SETTLING)
    }

    /// Returns true if the node has made a step within this time.
    pub(crate) fn has_step_within(&self, time: Duration) -> bool {
        self.quiet_for.is_some_and(|quiet| quiet < time)
    }

    /// Returns true if the node is down or has just come up, so that its pods cannot be ready.
    pub(crate) fn is_starting(&self) -> bool {
        let up_since = self.node.and_then(|node| node.ready_changed_at);
        self.trouble.power != NodePower::Up
            || self.drain == DrainPhase::Drained && self.request == Some(REBOOT_REQUIRED)
            || up_since.is_some_and(|since| span(since, self.now) < STEP_WITHIN)
    }

    /// Returns the names of the NICs that have no link. The config daemon reports a NIC that it has just set up before the link is
    /// negotiated, and reports again only after 30 seconds.
    pub(crate) fn without_link(&self) -> Option<&str> {
        let progressing = |status| {
            self.state
                .conditions
                .since(ConditionKind::Progressing, status)
        };
        let is_new = progressing(true).is_some()
            || progressing(false).is_some_and(|ended| span(ended, self.now) < SETTLING);
        self.trouble
            .without_link
            .as_deref()
            .filter(|_| !is_new && self.trouble.power == NodePower::Up)
    }

    /// Returns each resource of which the node offers fewer devices than it has VFs, with both numbers. Without `prefix`, any prefix matches.
    pub(crate) fn short_resources(&self, prefix: Option<&str>) -> Vec<(&str, u32, u32)> {
        let short = self.state.vfs.iter().filter_map(|(resource, existing)| {
            let offered = self.node?.offered(prefix, resource)?;
            (offered < *existing).then_some((&**resource, offered, *existing))
        });
        short.collect()
    }

    /// Returns the resources that the node does not offer. Soon after a change, a smaller number can be that of the earlier spec.
    /// Later, it means that the device plugin leaves out some VFs, and pods can use the others.
    pub(crate) fn missing_resources(&self, prefix: Option<&str>) -> Vec<&str> {
        let short = self.short_resources(prefix).into_iter();
        let missing =
            short.filter(|(_, offered, _)| *offered == 0 || self.has_step_within(SETTLING));
        missing.map(|(resource, ..)| resource).collect()
    }

    /// Returns true if the device plugin has had enough time to offer the resources.
    pub(crate) fn are_resources_due(&self) -> bool {
        !self.has_step_within(self.observer.step_limit().max(SETTLING))
    }

    /// Returns the delay until [`Self::missing_resources`] or [`Self::are_resources_due`] can change.
    fn resources_due_in(&self) -> Option<Duration> {
        let is_reported = self.node.is_some_and(|node| node.devices.is_some());
        let quiet = self
            .quiet_for
            .filter(|_| is_reported && !self.state.vfs.is_empty())?;
        left_of(SETTLING, quiet).or_else(|| left_of(self.observer.step_limit(), quiet))
    }

    /// Returns true if the holds and the conditions count the node: it runs the config daemon, or other nodes wait for its return.
    pub(crate) fn is_in_rollout(&self) -> bool {
        match self.daemon {
            DaemonPresence::Present => true,
            DaemonPresence::Away => self.state.is_awaited(),
            DaemonPresence::Gone => false,
        }
    }

    /// Returns the node with its holds, as the decision about a rollout sees it. The caller adds the pending change. The result is
    /// `None` if the node is not in the rollout.
    pub(crate) fn rollout_node<'n>(
        &self,
        name: &'n str,
        holds: &CurrentHolds<'_>,
        cluster: &Cluster,
    ) -> Option<RolloutNode<'n>> {
        let node = cluster.nodes().get(name);
        let node = node.filter(|_| self.is_in_rollout())?;
        Some(RolloutNode {
            pools: holds.pools_of(|key| node.label(key)),
            policy_hold: self
                .state
                .written
                .policies
                .find_node_hold(cluster, name, self.nics),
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
        let failed = |reason: String| CanaryProgress::Failed { reason };
        let working = |left: Option<Duration>| CanaryProgress::Working {
            fails_at: left.and_then(|left| self.now.checked_add(left).ok()),
        };
        if let DaemonProgress::Failed(error) = self.progress {
            return CanaryProgress::of_error(error);
        }
        if let Some(failure) = &self.trouble.failure {
            return failed(failure.text.clone());
        }
        // The last report of a config daemon that is away can be about an earlier spec.
        if self.report != DaemonReport::Applied
            || self.is_draining_or_drained()
            || self.trouble.allocation.step.is_some()
            || self.daemon == DaemonPresence::Away
        {
            return working(self.stalls_in);
        }
        // A node that is down keeps its last report, although the change may have cut its network.
        if self.trouble.power != NodePower::Up {
            return failed("the Node is not ready".to_owned());
        }
        match self.missing_resources(None).first() {
            None => CanaryProgress::Ready,
            Some(resource) if self.are_resources_due() => {
                failed(format!("the node does not offer the resource {resource}"))
            }
            Some(_) => working(self.resources_due_in()),
        }
    }
}
