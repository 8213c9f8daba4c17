//! The facts about a node that no single version of its objects shows.
//!
//! The config daemon reports neither the generation that it has read nor its failed attempts. So the leader follows the changes of each
//! node, and writes its findings into the conditions. The commands, the other controllers and the next leader recover them from there.

use jiff::{Timestamp, Unit};

use crate::{
    base::fingerprint::fingerprint,
    rules::{
        drain::REBOOT_REQUIRED,
        model::NodeSummary,
        node::config_daemon::failures::{LOOP_REBOOTS, ended_reboots},
        rollout::{
            status::{ConditionKind, DaemonReport, DrainPhase},
            stored::NodeStateSummary,
        },
    },
};

/// The history of a node since the last change of its spec.
#[derive(Clone, Debug)]
pub(crate) struct NodeHistory {
    pub(super) answer: SpecAnswer,
    /// The time of the last step. A report with other details, such as the names of VFs, is no step.
    pub(super) progress_at: Option<Timestamp>,
    /// The number of attempts to configure the NICs since the last step. `None` if nobody counts them.
    pub(super) attempts: Option<u32>,
    /// The number of reboots that have changed nothing.
    pub(super) reboots: u32,
    /// The error of the config daemon is older than the spec.
    pub(super) has_old_error: bool,
    /// The node has made no step since the history was recovered, so the stored conditions still hold.
    pub(super) is_recovered: bool,
    /// The next boot ends a reboot for an earlier spec.
    skips_boot: bool,
    most_vfs: i64,
    seen: SeenNode,
}

/// The reaction of the config daemon to the spec. The times say when the spec has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SpecAnswer {
    /// The config daemon has written nothing since.
    Missing(Timestamp),
    /// The config daemon has written a report, which can be the end of its work on an earlier spec.
    Reported(Timestamp),
    Read,
}

/// The parts of the objects whose changes matter.
#[derive(Clone, Copy, Debug)]
struct SeenNode {
    generation: Option<i64>,
    is_in_progress: bool,
    /// The config daemon needs nobody's permission for a reboot.
    may_reboot: bool,
    drain: DrainPhase,
    boot: Option<u64>,
    report: (u64, Option<Timestamp>),
    error: u64,
    firmware: u64,
    step: u64,
}

impl SeenNode {
    fn new(node: Option<&NodeSummary>, state: &NodeStateSummary) -> Self {
        let request = state.drain_request(node);
        let drain = DrainPhase::new(request, state.drain_progress());
        let boot = node.and_then(|node| node.boot);
        let is_applied = state.report == DaemonReport::Applied;
        // The resources are the last step. Before, each failed attempt can change them.
        let devices = node.filter(|_| is_applied).map(|node| &node.devices);
        let is_down = node.is_some_and(|node| node.is_down);
        let firmware: Vec<_> = state
            .nics
            .iter()
            .map(|nic| (nic.total_vfs, &nic.link_type))
            .collect();
        Self {
            generation: state.generation,
            is_in_progress: state.is_in_progress,
            may_reboot: state.is_in_progress
                && (drain == DrainPhase::Idle
                    || drain == DrainPhase::Drained && request == Some(REBOOT_REQUIRED)),
            drain,
            boot,
            report: (state.details.report_id, state.times.report),
            error: fingerprint(&state.error),
            firmware: fingerprint(firmware),
            step: fingerprint((
                state.is_in_progress,
                devices,
                request,
                state.drain_progress(),
                boot,
                is_down,
            )),
        }
    }
}

fn count_vfs(state: &NodeStateSummary) -> i64 {
    let counts = state.nics.iter().map(|nic| nic.num_vfs);
    counts.fold(0, i64::saturating_add)
}

impl NodeHistory {
    /// Returns the history as far as the objects show it.
    pub(crate) fn recover(node: Option<&NodeSummary>, state: &NodeStateSummary) -> Self {
        let (verdict, failure) = (&state.conditions.verdict, state.stored_failure());
        let is_older = verdict.generation.is_some() && verdict.generation < state.generation;
        let was_waiting = is_older
            || verdict.is_spec_unread
            || verdict.is_applying && !matches!(state.report, DaemonReport::Differing(_));
        let is_silent = state.times.report.is_some() && state.times.report < state.times.conditions;
        let answer = match state.changed_at {
            Some(at) if was_waiting && is_silent && !state.is_in_progress => {
                SpecAnswer::Missing(at)
            }
            _ => SpecAnswer::Read,
        };
        let canary_since = state.written.canary.map(|mark| mark.since);
        let was_accepted = is_older
            || state
                .conditions
                .since(ConditionKind::Degraded, false)
                .is_some();
        Self {
            answer,
            progress_at: state
                .changed_at
                .max(canary_since)
                .max(node.and_then(|node| node.ready_changed_at)),
            attempts: None,
            reboots: failure
                .filter(|failure| failure.is_reboot_loop)
                .map_or(0, |_| LOOP_REBOOTS),
            has_old_error: answer != SpecAnswer::Read || state.is_in_progress && was_accepted,
            is_recovered: true,
            skips_boot: false,
            most_vfs: count_vfs(state),
            seen: SeenNode::new(node, state),
        }
    }

    /// Returns the history for a caller that records all later changes of the node, and each new pod of its device plugin.
    pub(crate) fn start(node: &NodeSummary, state: &NodeStateSummary) -> Self {
        Self {
            attempts: Some(0),
            ..Self::recover(Some(node), state)
        }
    }

    /// Records that the config daemon starts no pod of the device plugin with its attempts, so that nobody can count them.
    pub(crate) fn forget_attempts(&mut self) {
        self.attempts = self.attempts.filter(|attempts| *attempts > 0);
    }

    /// Records the current version of the objects.
    pub(crate) fn record(&mut self, node: &NodeSummary, state: &NodeStateSummary, now: Timestamp) {
        let seen = SeenNode::new(Some(node), state);
        let before = std::mem::replace(&mut self.seen, seen);
        let generations = before.generation.zip(seen.generation);
        let is_new_spec = generations.is_some_and(|(before, after)| before != after);
        let vfs = count_vfs(state);
        if is_new_spec {
            self.answer = SpecAnswer::Missing(now);
            self.has_old_error = true;
            self.skips_boot = before.may_reboot && before.drain == DrainPhase::Drained;
            (self.reboots, self.most_vfs) = (0, vfs);
        }
        if seen.is_in_progress && !before.is_in_progress && !is_new_spec {
            self.answer = SpecAnswer::Read;
        } else if let SpecAnswer::Missing(at) = self.answer
            && seen.report != before.report
        {
            self.answer = SpecAnswer::Reported(at);
        }
        if seen.error != before.error || !seen.is_in_progress && seen.report != before.report {
            self.has_old_error = false;
        }
        self.count_reboots(before);
        let has_step = seen.step != before.step;
        if has_step || is_new_spec || vfs > self.most_vfs {
            // Without a step, an attempt that has begun still runs.
            self.attempts = self
                .attempts
                .map(|attempts| attempts.min((!has_step).into()));
            self.progress_at = now.round(Unit::Second).ok();
            self.most_vfs = self.most_vfs.max(vfs);
            self.is_recovered = false;
        }
    }

    fn count_reboots(&mut self, before: SeenNode) {
        let seen = self.seen;
        if !seen.is_in_progress || seen.firmware != before.firmware {
            self.reboots = 0;
        }
        self.skips_boot &= seen.may_reboot;
        let has_booted = before
            .boot
            .zip(seen.boot)
            .is_some_and(|(before, after)| before != after);
        if has_booted && seen.may_reboot && !std::mem::take(&mut self.skips_boot) {
            self.reboots = self.reboots.saturating_add(1);
        }
    }

    /// Records a pod of the device plugin that the caller sees for the first time.
    pub(crate) fn record_plugin_pod(&mut self, created: Timestamp) {
        let is_new = !self.is_recovered || Some(created) >= self.progress_at;
        let is_working = matches!(self.seen.drain, DrainPhase::Idle | DrainPhase::Drained);
        if is_new && is_working && self.seen.is_in_progress {
            self.attempts = self.attempts.map(|attempts| attempts.saturating_add(1));
        }
    }

    /// Returns true if the node can have rebooted for its spec.
    pub(crate) fn may_reboot(&self) -> bool {
        self.seen.may_reboot
    }

    /// Records the reboots that nobody has seen, from the time and the count of each Event of the config daemon. An operator on the
    /// node itself sees none of them.
    pub(crate) fn record_reboot_events(
        &mut self,
        events: impl IntoIterator<Item = (Option<Timestamp>, u32)>,
        node: &NodeSummary,
        state: &NodeStateSummary,
    ) {
        if self.may_reboot() {
            let up_since = node.ready_changed_at.filter(|_| !node.is_down);
            let ended = ended_reboots(events, state.times.operator, up_since);
            self.reboots = self.reboots.max(ended);
        }
    }
}
