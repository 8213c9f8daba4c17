//! Follows the versions of a node, and decides about its phase.

use std::time::Duration;

use jiff::Timestamp;

use super::{
    answer::SpecAnswer,
    evidence::FailureEvidence,
    loss::{OfferHistory, OfferView},
    lost_vfs::LostVfs,
    observation::NodeObservation,
    verdict::{NodeVerdict, ShortResource, has_lasted, short_resources},
};
use crate::{
    base::time::{span, whole_second},
    rules::{
        model::{NodeSummary, allocation::MoveStep, daemon_settings::DaemonSettings},
        node::config_daemon::failures::{SETTLING, ended_reboots},
        rollout::{
            stored::NodeStateSummary,
            terms::{DaemonReport, DrainPhase, NodePhase, SeenSuccess, WaitReason},
        },
    },
};

/// The settings of the operator that the judge needs. A command may not know them.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct JudgeSettings<'a> {
    /// The progress timeout. Without it, only a stored phase shows that the time has expired.
    pub(crate) timeout: Option<Duration>,
    /// The prefix of the resources. Without it, any prefix matches.
    pub(crate) prefix: Option<&'a str>,
    /// The settings of the config. Without them, only a stored phase shows that the config daemon
    /// does not wait for its drain.
    pub(crate) daemon: Option<DaemonSettings>,
}

/// The facts about a node that no single version of its objects shows.
#[derive(Clone, Debug)]
pub(crate) struct NodeHistory {
    /// `None` before the first verdict about a node without a stored phase.
    phase: Option<NodePhase>,
    /// The beginning of the phase, or its last step. `None` if a command cannot find out.
    since: Option<Timestamp>,
    /// The phase that the node would have without a failure. `None` if it is unknown.
    activity: Option<NodePhase>,
    /// The highest number of VFs for this spec. A slow config daemon raises it step by step.
    most_vfs: i64,
    answer: SpecAnswer,
    evidence: FailureEvidence,
    lost_vfs: LostVfs,
    offers: OfferHistory,
    seen: NodeObservation,
}

/// Returns the phase of a node that is up, as far as its report and its drain show it.
pub(crate) fn phase_of_report(report: &DaemonReport, drain: DrainPhase) -> NodePhase {
    match (drain, report) {
        (DrainPhase::Requested, _) => NodePhase::WaitingForDrain,
        (DrainPhase::Draining, _) => NodePhase::Draining,
        (DrainPhase::Drained, _) | (_, DaemonReport::InProgress(_) | DaemonReport::Failed(_)) => {
            NodePhase::Configuring
        }
        (_, DaemonReport::Missing) => NodePhase::Starting,
        (_, DaemonReport::Outdated) => NodePhase::Reading,
        (_, DaemonReport::Differing(_)) => NodePhase::Differing,
        (_, DaemonReport::Applied) => NodePhase::Ready,
    }
}

fn count_vfs(state: &NodeStateSummary) -> i64 {
    let counts = state.nics.iter().map(|nic| nic.num_vfs);
    counts.fold(0, i64::saturating_add)
}

/// Returns true if the report is empty, except on a canary, where the change can be the cause.
fn has_lost_all_nics(state: &NodeStateSummary) -> bool {
    state.nics.is_empty() && state.written.canary.is_none()
}

fn awaits_daemon(node: &NodeSummary, state: &NodeStateSummary) -> bool {
    state.canceled_daemon().is_some() || state.lacks_request(node)
}

impl NodeHistory {
    /// Continues the history in the conditions. `since` applies if they have no time for the
    /// current spec.
    pub(crate) fn recover(
        node: &NodeSummary,
        state: &NodeStateSummary,
        since: Option<Timestamp>,
    ) -> Self {
        let (phase, stored_since) = state.stored_phase().unzip();
        // A change of the Node's condition Ready shows a boot while no replica was the leader. The
        // phase Down is the exception, because Ready also changes between False and Unknown.
        let has_booted = state.times.conditions.is_some()
            && node.ready_changed_at > state.times.conditions
            && phase.is_some_and(|it| it.is_changing() && it != NodePhase::Down);
        let since = match stored_since.flatten() {
            Some(stored) if !has_booted => Some(stored),
            _ => since,
        };
        let was_rebooting = state.conditions.verdict.phase == Some(NodePhase::Rebooting);
        let is_working = phase.is_some_and(|it| it.is_failure() || it.at_timeout().is_some());
        let skips_drains = is_working
            && !matches!(phase, Some(NodePhase::VfsLost | NodePhase::OfferLost))
            && state.conditions.verdict.has_pending_drain;
        Self {
            phase,
            since,
            activity: match phase {
                Some(NodePhase::NotOffered) if node.allocation().step == Some(MoveStep::Start) => {
                    Some(NodePhase::Moving)
                }
                Some(NodePhase::NotOffered) => Some(NodePhase::Offering),
                Some(phase) if phase.is_failure() => None,
                // A new spec does not end a reboot.
                None if node.is_down && was_rebooting => Some(NodePhase::Rebooting),
                phase => phase,
            },
            most_vfs: count_vfs(state),
            answer: SpecAnswer::recover(state, since),
            evidence: FailureEvidence::recover(phase, state),
            lost_vfs: LostVfs::recover(node, state),
            offers: OfferHistory::recover(phase, state),
            seen: NodeObservation::new(node, state, None, skips_drains),
        }
    }

    /// Records a new pod of the device plugin. Each attempt of the config daemon replaces this pod.
    pub(crate) fn record_plugin_pod(&mut self, created: Timestamp) {
        let is_working = matches!(
            self.activity,
            Some(NodePhase::Configuring | NodePhase::Moving)
        );
        if is_working && self.seen.is_in_progress && Some(created) >= self.since {
            self.evidence.record_attempt();
        }
    }

    /// Returns true if the node can be in the middle of several reboots for its spec.
    pub(crate) fn may_have_rebooted(&self) -> bool {
        self.seen.may_reboot() && (self.seen.skips_drains || self.seen.is_drained_for_reboot)
    }

    /// Records the reboots that nobody has seen, from the time and the count of each Event of the
    /// config daemon. An operator on the node itself sees none of them.
    pub(crate) fn record_reboot_events(
        &mut self,
        events: impl IntoIterator<Item = (Option<Timestamp>, u32)>,
        node: &NodeSummary,
        state: &NodeStateSummary,
    ) {
        if self.seen.may_reboot() {
            let up_since = if node.is_down {
                None
            } else {
                node.ready_changed_at
            };
            let ended = ended_reboots(events, state.times.operator, up_since);
            self.evidence.record_reboots(ended);
        }
    }

    /// Records the current version of the objects, and returns the verdict about the node.
    pub(crate) fn judge(
        &mut self,
        node: &NodeSummary,
        state: &NodeStateSummary,
        settings: JudgeSettings<'_>,
        now: Timestamp,
    ) -> NodeVerdict {
        let seen = NodeObservation::new(node, state, settings.daemon, self.seen.skips_drains);
        let before = std::mem::replace(&mut self.seen, seen);
        self.answer.record(&before, &seen, now);
        let report = self.answer.report(state, now);
        self.answer.record_result(&report);
        self.evidence.record(&before, &seen, state, &report);

        let short = short_resources(node, state, settings.prefix);
        let has_lost_vfs = self.lost_vfs.record(&before, &seen, node, state);
        let mut view = OfferView {
            node,
            state,
            report: &report,
            activity: self.find_activity(node, state, &report, &short, now),
            prefix: settings.prefix,
        };
        view.activity = match view.activity {
            // The operator keeps the spec after an empty report, but the config daemon has
            // finished. The loss of the VFs has its own time limit.
            NodePhase::Differing if has_lost_all_nics(state) && self.offers.has_loss(view) => {
                NodePhase::Incomplete
            }
            NodePhase::WaitingForDrain if has_lost_vfs && state.conditions.verdict.is_held() => {
                NodePhase::VfsLost
            }
            NodePhase::WaitingForDrain if has_lost_vfs => NodePhase::WaitingWithoutVfs,
            activity => activity,
        };
        let activity = view.activity;
        let awaits_offer = activity == NodePhase::Moving
            && seen.allocation.step == Some(MoveStep::Start)
            && report == DaemonReport::Applied
            && short.iter().any(|it| it.offered == 0);
        let is_new_spec = seen.has_new_spec(&before);
        let vfs = count_vfs(state);
        let has_step = is_new_spec
            || seen.has_step(&before)
            || vfs > self.most_vfs
            || self.phase.is_some() && self.activity.is_some_and(|earlier| earlier != activity);
        self.most_vfs = if is_new_spec {
            vfs
        } else {
            vfs.max(self.most_vfs)
        };
        self.activity = Some(activity);
        let phase = self.advance(activity, has_step, awaits_offer, settings.timeout, now);

        let losses = self.offers.record(view, settings.timeout, now);
        // `Offering` has its own time limit, which begins again after each boot and each change.
        let shows_loss = view.is_resting() && activity != NodePhase::Offering;

        let mut verdict = NodeVerdict::of_report(phase, self.since, report, seen.drain);
        verdict.has_lost_vfs = has_lost_vfs;
        if self.answer.is_missing(state) {
            verdict.is_spec_unread = self.answer.left(now).is_none();
        }
        if activity == NodePhase::Offering || phase == NodePhase::NotOffered {
            let missing = short.iter().filter(|it| self.is_missing(it, now));
            verdict.missing = missing.map(|it| it.resource.clone()).collect();
        }
        verdict.activity = activity;
        if activity == NodePhase::Ready
            || activity == NodePhase::Offering && phase == NodePhase::NotOffered
        {
            verdict.short = short.into();
        }
        verdict.add_facts(node, state, self.evidence.lost_settings.as_deref());
        verdict.offers.clone_from(&self.offers.record);
        if activity != NodePhase::Unselected {
            verdict.add_losses(state, &losses, shows_loss);
            verdict.add_renamed_nics(state);
        }
        verdict
    }

    pub(crate) fn success(&self) -> SeenSuccess {
        self.answer.success
    }

    /// Returns the time that the config daemon still has to answer a new spec.
    pub(crate) fn answer_in(&self, state: &NodeStateSummary, now: Timestamp) -> Option<Duration> {
        if !self.answer.is_missing(state) {
            return None;
        }
        self.answer.left(now)
    }

    /// Returns the delay until the verdict can change, even if no object changes.
    pub(crate) fn next_check_after(
        &self,
        state: &NodeStateSummary,
        timeout: Duration,
        now: Timestamp,
    ) -> Option<Duration> {
        let has_limit = self.phase.and_then(NodePhase::at_timeout).is_some()
            || self.phase == Some(NodePhase::Moving)
            || self.seen.is_held_without_offer
            || self.evidence.has_relapses();
        let settles =
            self.activity == Some(NodePhase::Offering) || state.details.without_link.is_some();
        let limits = [has_limit.then_some(timeout), settles.then_some(SETTLING)];
        let left = limits.into_iter().flatten().filter_map(|limit| {
            let left = limit.saturating_sub(span(self.since?, now));
            (!left.is_zero()).then_some(left)
        });
        left.chain(self.answer.left(now))
            .chain(self.offers.next_check_after(timeout, now))
            .min()
    }

    /// Returns what the node does, whether or not it has failed.
    fn find_activity(
        &self,
        node: &NodeSummary,
        state: &NodeStateSummary,
        report: &DaemonReport,
        short: &[ShortResource],
        now: Timestamp,
    ) -> NodePhase {
        let is_away = state.written.keep_until.is_some();
        if is_away && !self.is_awaited(state) {
            return NodePhase::Unselected;
        }
        match phase_of_report(report, self.seen.awaited_drain()) {
            phase if node.is_down => self.find_outage(phase),
            // The old config daemon has to stop, or a config daemon has to complete its request.
            NodePhase::WaitingForDrain if !is_away && awaits_daemon(node, state) => {
                NodePhase::Configuring
            }
            phase @ (NodePhase::WaitingForDrain | NodePhase::Draining) if !is_away => phase,
            _ if is_away => NodePhase::Away,
            // A config daemon that needs a reboot waits for the end of the move, and shows nothing
            // until then.
            NodePhase::Configuring
                if self.seen.allocation.step.is_some()
                    && (!self.seen.has_request || *report == DaemonReport::Applied) =>
            {
                NodePhase::Moving
            }
            NodePhase::Differing if state.will_lose_nic() => NodePhase::Incomplete,
            NodePhase::Ready if short.iter().any(|it| self.is_missing(it, now)) => {
                NodePhase::Offering
            }
            NodePhase::Ready
                if state.conditions.verdict.wait() == Some(WaitReason::PluginConfigFull) =>
            {
                NodePhase::NoRoom
            }
            phase => phase,
        }
    }

    /// Returns true if a rollout waits for a config daemon that has left its node. The label of a
    /// driver container is missing for minutes after each boot. But a node that was ready when it
    /// left is retired.
    fn is_awaited(&self, state: &NodeStateSummary) -> bool {
        let was_busy = match self.activity {
            Some(activity) => !matches!(activity, NodePhase::Ready | NodePhase::Unselected),
            None => self.phase.is_some(),
        };
        state.is_daemon_away() && (state.is_awaited() || was_busy && state.written.configures)
    }

    /// Returns the phase of a node that is down. `reported` is the phase by its last report.
    fn find_outage(&self, reported: NodePhase) -> NodePhase {
        let is_own = match self.activity {
            // The config daemon can finish before the network of the node has started.
            Some(NodePhase::Rebooting) => true,
            // Without a drain, no annotation announces a reboot. Assume one if the config daemon
            // was at work when the node went down.
            Some(NodePhase::Configuring) => self.seen.may_reboot(),
            None => self.phase == Some(NodePhase::Stalled),
            Some(_) => false,
        };
        if self.seen.is_drained_for_reboot || is_own {
            NodePhase::Rebooting
        } else if reported.at_timeout().is_some() {
            NodePhase::Interrupted
        } else {
            NodePhase::Down
        }
    }

    /// Returns true if the node has to offer more of a resource. Soon after a change, a smaller
    /// number can be that of the earlier spec. Later, it means that the device plugin leaves out
    /// some VFs, and pods can use the others.
    fn is_missing(&self, short: &ShortResource, now: Timestamp) -> bool {
        let accepts_fewer = match self.activity {
            Some(NodePhase::Ready | NodePhase::NoRoom) => true,
            None if matches!(
                self.phase,
                Some(NodePhase::DrainLoop | NodePhase::OfferLost)
            ) =>
            {
                true
            }
            Some(NodePhase::Offering) | None => has_lasted(self.since, SETTLING, now),
            Some(_) => false,
        };
        short.offered == 0 || !accepts_fewer
    }

    /// Applies the evidence and the time limit to an activity, and returns the phase.
    /// `awaits_offer` is true if a move waits only for the resources of its new program.
    fn advance(
        &mut self,
        activity: NodePhase,
        has_step: bool,
        awaits_offer: bool,
        timeout: Option<Duration>,
        now: Timestamp,
    ) -> NodePhase {
        let timeout = match activity {
            NodePhase::Offering => timeout.map(|timeout| timeout.max(SETTLING)),
            _ => timeout,
        };
        let is_late = |history: &Self| {
            let lasted = history.since.map(|since| span(since, now));
            timeout.map(|timeout| lasted >= Some(timeout))
        };
        if has_step {
            self.evidence.record_step();
        } else if activity == NodePhase::Ready && is_late(self) == Some(true) {
            self.evidence.reset_drain_loop_count();
        }
        let failure = match activity {
            NodePhase::Unselected => None,
            _ => self.evidence.failure(),
        };
        let wanted = failure.unwrap_or(activity);
        let at_timeout = match wanted {
            NodePhase::Moving if awaits_offer => Some(NodePhase::NotOffered),
            NodePhase::WaitingForDrain if self.seen.is_held_without_offer => {
                Some(NodePhase::OfferLost)
            }
            _ => wanted.at_timeout(),
        };
        let was_late = self.phase.is_some() && self.phase == at_timeout;
        let is_same = was_late || self.phase.is_none_or(|phase| phase == wanted);
        // In these phases, a drain or a boot is only another attempt, and not progress.
        let has_progress =
            has_step && !matches!(wanted, NodePhase::Failing | NodePhase::RebootLoop);
        let continues = is_same && !has_progress;
        if !continues {
            self.since = Some(whole_second(now));
        }
        let phase = match at_timeout {
            Some(next) if is_late(self).unwrap_or(continues && was_late) => next,
            _ => wanted,
        };
        self.phase = Some(phase);
        phase
    }
}
