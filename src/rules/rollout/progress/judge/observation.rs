//! The parts of a Node and its node state whose changes matter to the judge.

use jiff::Timestamp;

use crate::{
    base::fingerprint::fingerprint,
    rules::{
        drain::{REBOOT_REQUIRED, protocol::has_drain_request},
        model::{NodeSummary, allocation::NodeAllocation, daemon_settings::DaemonSettings},
        rollout::{stored::NodeStateSummary, terms::DrainPhase},
    },
};

/// One version of a node.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(super) struct NodeObservation {
    pub(super) generation: Option<i64>,
    pub(super) is_in_progress: bool,
    pub(super) drain: DrainPhase,
    /// The config daemon requests a drain. This is false if only a move needs the drain.
    pub(super) has_request: bool,
    pub(super) is_drained_for_reboot: bool,
    /// A hold delays the drain, and pods get no VF until then.
    pub(super) is_held_without_offer: bool,
    /// `None` if the config is unknown.
    daemon: Option<DaemonSettings>,
    /// `disableDrain` is true, or seems to be.
    pub(super) skips_drains: bool,
    pub(super) allocation: NodeAllocation,
    pub(super) is_down: bool,
    pub(super) boot: Option<u64>,
    /// The fingerprint and the time of the report.
    pub(super) report: (u64, Option<Timestamp>),
    pub(super) error: u64,
}

/// Returns true if a node has VFs, or can have some, and offers none. A new pod of the device
/// plugin can wait for the drain.
fn has_lost_offer(node: &NodeSummary, state: &NodeStateSummary) -> bool {
    // The VFs can be on a NIC of an earlier spec. Those of a node that never offered any can belong
    // to another program.
    let offers = state.conditions.verdict.offers.as_ref();
    let has_earlier_vfs = state.written.configures
        && state.has_vfs()
        && offers.is_some_and(|it| it.node == node.identity);
    // A failed change can have removed the VFs, and a Node that registers again has no offers.
    let had_vfs = state.written.configures && state.origin.had_vfs;
    // A missing NIC can have VFs, unless the operator has seen the node wait for its first ones.
    let hides_vfs =
        state.has_report_gaps() && (offers.is_some() || !state.origin.has_known_versions());
    let may_have_vfs =
        had_vfs || state.vfs.iter().any(|(_, count)| *count > 0) || hides_vfs || has_earlier_vfs;
    let mut resources = state.written.resources.with_former(node.former_resources());
    may_have_vfs && resources.all(|resource| node.offered(None, resource) == Some(0))
}

impl NodeObservation {
    /// `skipped_drains` applies if the config is unknown.
    pub(super) fn new(
        node: &NodeSummary,
        state: &NodeStateSummary,
        daemon: Option<DaemonSettings>,
        skipped_drains: bool,
    ) -> Self {
        let request = state.drain_request(Some(node));
        let drain = DrainPhase::new(request, state.drain_progress());
        Self {
            generation: state.generation,
            is_in_progress: state.is_in_progress,
            drain,
            has_request: has_drain_request(node.daemon_request().or(request)),
            is_drained_for_reboot: drain == DrainPhase::Drained && request == Some(REBOOT_REQUIRED),
            is_held_without_offer: drain == DrainPhase::Requested
                && state.conditions.verdict.is_held()
                && has_lost_offer(node, state),
            daemon,
            skips_drains: daemon.map_or(skipped_drains, |it| it.disables_drain),
            allocation: node.allocation(),
            is_down: node.is_down,
            boot: node.boot,
            report: (state.details.report_id, state.times.report),
            error: fingerprint(&state.error),
        }
    }

    /// Returns the drain as far as it delays the config daemon. With `disableDrain`, it ignores its
    /// own earlier request.
    pub(super) fn awaited_drain(&self) -> DrainPhase {
        match self.drain {
            DrainPhase::Requested if self.skips_drains && self.is_in_progress => DrainPhase::Idle,
            drain => drain,
        }
    }

    /// Returns true if the config daemon needs nobody's permission for a reboot.
    pub(super) fn may_reboot(&self) -> bool {
        self.is_in_progress
            && (self.awaited_drain() == DrainPhase::Idle || self.is_drained_for_reboot)
    }

    /// Returns true if the config is known to make the config daemon wait for a drain that it
    /// lacks. Then somebody else has caused a boot.
    pub(super) fn lacks_drain_for_reboot(&self) -> bool {
        self.has_config() && !self.skips_drains && !self.is_drained_for_reboot
    }

    pub(super) fn has_new_spec(&self, before: &Self) -> bool {
        let generations = before.generation.zip(self.generation);
        generations.is_some_and(|(before, after)| before != after)
    }

    /// Returns true if the config daemon gets other settings, such as the plugin that changes
    /// firmware.
    pub(super) fn has_new_daemon(&self, before: &Self) -> bool {
        let settings = before.daemon.zip(self.daemon);
        settings.is_some_and(|(before, after)| after.replaces_daemon(before))
    }

    pub(super) fn has_config(&self) -> bool {
        self.daemon.is_some()
    }

    pub(super) fn has_booted(&self, before: &Self) -> bool {
        let boots = before.boot.zip(self.boot);
        boots.is_some_and(|(before, after)| before != after)
    }

    /// Returns true if the node has advanced. A report with other details, such as the names of
    /// VFs, is no step.
    pub(super) fn has_step(&self, before: &Self) -> bool {
        self.drain != before.drain
            || self.allocation != before.allocation
            || self.is_held_without_offer != before.is_held_without_offer
            || self.has_booted(before)
    }
}
