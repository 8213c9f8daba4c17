//! Counts the attempts, reboots and drains for one spec. Their repetition shows a failure that the
//! config daemon does not report.

use super::observation::NodeObservation;
use crate::{
    base::fingerprint::fingerprint,
    rules::{
        node::config_daemon::failures::{FAILED_ATTEMPTS, LOOP_DRAINS, LOOP_REBOOTS},
        rollout::{
            stored::NodeStateSummary,
            terms::{DaemonReport, NodePhase},
        },
    },
};

/// The signs of a failure since the last change of the spec.
#[derive(Clone, Debug, Default)]
pub(super) struct FailureEvidence {
    /// An attempt has failed, and no success has followed.
    has_failed: bool,
    /// The number of attempts since the last step.
    attempts: u32,
    /// The number of reboots that have changed nothing. This includes a reboot by somebody else
    /// while the node is drained for a reboot, or while it changes with `disableDrain`.
    reboots: u32,
    /// The next boot can end a reboot for an earlier spec or config, or an outage that the config
    /// daemon has not caused.
    skips_boot: bool,
    /// The number of reported NICs, and the fingerprint of their settings that only a reboot
    /// changes.
    firmware: (usize, u64),
    /// The config daemon has reported success since the last boot and the last relapse.
    has_succeeded: bool,
    /// The number of times that the node has lost its settings after a success.
    relapses: u32,
    /// The settings that the NICs lacked at the last relapse.
    pub(super) lost_settings: Option<Box<str>>,
}

fn firmware(state: &NodeStateSummary) -> (usize, u64) {
    let settings: Vec<_> = state
        .nics
        .iter()
        .map(|nic| (nic.total_vfs, &nic.link_type))
        .collect();
    (settings.len(), fingerprint(settings))
}

impl FailureEvidence {
    /// Returns the evidence that has led to a stored phase.
    pub(super) fn recover(phase: Option<NodePhase>, state: &NodeStateSummary) -> Self {
        let count = |of: NodePhase, count: u32| if phase == Some(of) { count } else { 0 };
        Self {
            has_failed: phase == Some(NodePhase::Failing),
            reboots: count(NodePhase::RebootLoop, LOOP_REBOOTS),
            relapses: count(NodePhase::DrainLoop, LOOP_DRAINS),
            skips_boot: state.times.report < state.times.operator,
            has_succeeded: state.report == DaemonReport::Applied,
            firmware: firmware(state),
            ..Self::default()
        }
    }

    /// Records a version of the node. `report` is about the current spec.
    pub(super) fn record(
        &mut self,
        before: &NodeObservation,
        seen: &NodeObservation,
        state: &NodeStateSummary,
        report: &DaemonReport,
    ) {
        if seen.has_new_spec(before) {
            *self = Self::recover(None, state);
            self.has_succeeded = false;
        }
        if seen.has_new_spec(before) || seen.has_new_daemon(before) {
            self.reboots = 0;
            self.skips_boot = before.may_reboot();
        }
        // A config that is created again replaces the pods too, which is no failed attempt.
        if seen.has_config() && !before.has_config() {
            self.attempts = 0;
        }
        self.count_reboots(before, seen, state);
        if seen.has_booted(before) {
            // A boot deletes all settings.
            self.has_succeeded = false;
        }
        let begins_drain = seen.has_request && seen.drain.has_begun() && !before.drain.has_begun();
        let begins_repair = seen.is_in_progress && state.details.differences.is_some();
        if (begins_drain || begins_repair) && self.has_succeeded {
            self.has_succeeded = false;
            self.relapses = self.relapses.saturating_add(1);
            self.lost_settings.clone_from(&state.details.differences);
        }
        if matches!(report, DaemonReport::Applied | DaemonReport::Differing(_)) {
            // If the NICs differ from the spec, the success is for an earlier spec, or the report
            // lacks a NIC. While a drain request may be outdated, the success can be for an earlier
            // spec too, because the report does not show that a NIC still needs a reset.
            self.has_succeeded |=
                before.is_in_progress && *report == DaemonReport::Applied && !state.has_doubt();
            self.has_failed = false;
            self.attempts = 0;
        }
        self.has_failed |= report.error().is_some() || self.attempts >= FAILED_ATTEMPTS;
    }

    fn count_reboots(
        &mut self,
        before: &NodeObservation,
        seen: &NodeObservation,
        state: &NodeStateSummary,
    ) {
        let firmware = firmware(state);
        // After a boot, a report can lack NICs.
        let has_new_firmware = firmware.0 >= self.firmware.0 && firmware != self.firmware;
        if has_new_firmware {
            self.firmware = firmware;
        }
        if has_new_firmware || !seen.is_in_progress {
            self.reboots = 0;
        }
        self.skips_boot |= before.is_down && !before.may_reboot();
        self.skips_boot &= seen.may_reboot();
        if seen.has_booted(before) && seen.may_reboot() {
            if self.skips_boot {
                self.skips_boot = false;
            } else if !seen.lacks_drain_for_reboot() {
                self.reboots = self.reboots.saturating_add(1);
            }
        }
    }

    pub(super) fn record_step(&mut self) {
        self.attempts = 0;
    }

    pub(super) fn record_attempt(&mut self) {
        self.attempts = self.attempts.saturating_add(1);
    }

    /// Records that the node has rebooted at least this often for its spec.
    pub(super) fn record_reboots(&mut self, reboots: u32) {
        self.reboots = self.reboots.max(reboots);
    }

    /// Records that the node has kept its settings for a long time.
    pub(super) fn reset_drain_loop_count(&mut self) {
        self.relapses = 0;
        self.lost_settings = None;
    }

    pub(super) fn has_relapses(&self) -> bool {
        self.relapses > 0
    }

    /// Returns the failure that the evidence shows.
    pub(super) fn failure(&self) -> Option<NodePhase> {
        if self.reboots >= LOOP_REBOOTS {
            Some(NodePhase::RebootLoop)
        } else if self.has_failed {
            Some(NodePhase::Failing)
        } else if self.relapses >= LOOP_DRAINS {
            Some(NodePhase::DrainLoop)
        } else {
            None
        }
    }
}
