//! A node with all facts that the decision about a rollout needs.

use std::sync::Arc;

use jiff::Timestamp;

use super::decision::{CanaryProgress, PendingChange};
use crate::{
    base::time::after,
    rules::{
        model::{allocation::AllocationMode, rollout_settings::CanarySettings},
        node::config_daemon::READ_WITHIN,
        rollout::terms::{
            CanaryMark, NodeWait,
            origin::SpecOrigin,
            versions::{Change, ChangeContent},
        },
    },
};

/// A node with its pending change, its drain and its trials.
#[derive(Clone, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct RolloutMember<'a> {
    pub(crate) name: &'a str,
    /// The pools that select the node, see
    /// [`CurrentHolds::pools_of`](super::CurrentHolds::pools_of).
    pub(crate) pools: Vec<usize>,
    pub(crate) change: Option<PendingChange>,
    /// The hold by a policy that cannot work.
    pub(crate) policy_hold: Option<NodeWait>,
    /// True if the config daemon asks for a drain that has not begun.
    pub(crate) waits_for_drain: bool,
    /// True if the node is draining or drained.
    pub(crate) is_draining_or_drained: bool,
    pub(crate) canary: Option<CanaryMark>,
    pub(crate) progress: CanaryProgress,
    /// The uid of the Node.
    pub(crate) uid: Box<str>,
    pub(crate) origin: Arc<SpecOrigin>,
    /// The mode that the node has, or moves to.
    pub(crate) mode: AllocationMode,
    /// The content of the pending change.
    pub(crate) content: ChangeContent,
    /// True if the node has offered the stored VFs of the policy that holds it.
    pub(crate) has_offered_held_vfs: bool,
    /// True if the node waits for a reconcile or for something that is missing, so that it can have
    /// another pending change.
    pub(crate) is_uncompared: bool,
    /// True if the node waits for something that is missing.
    pub(crate) has_absence: bool,
    /// True if the drain of the node evicts only the pods with VFs. A change then needs a further
    /// drain only if it reboots the node.
    pub(crate) has_partial_drain: bool,
    /// True if the node counts toward `maxUnavailable` without a drain.
    pub(crate) has_failed_in_systemd_mode: bool,
    /// True if the node runs no config daemon, or if its pool is missing.
    pub(crate) is_outside: bool,
    /// True if the Node is not ready.
    pub(crate) is_down: bool,
    /// True if a person or another program has cordoned the Node.
    pub(crate) has_foreign_cordon: bool,
    /// True if somebody has handed such a cordon over, so that no window holds the node.
    pub(crate) is_handed_over: bool,
    /// True if the cluster autoscaler is about to delete the Node.
    pub(crate) is_leaving: bool,
}

impl RolloutMember<'_> {
    /// Returns true if the node gets back the spec that it last applied, without a new drain.
    pub(super) fn is_restored(&self, needs_drain: bool) -> bool {
        self.content.is_restoration && (self.is_draining_or_drained || !needs_drain)
    }

    /// Returns the hold of a policy, if it delays the pending change.
    pub(crate) fn held_by_policy(&self, needs_drain: bool) -> Option<&NodeWait> {
        // While a working node applies its spec again after a boot, the loss of its newest policy
        // looks like a restoration.
        let is_repair = self.is_restored(needs_drain) && !self.has_offered_held_vfs;
        let hold = self.policy_hold.as_ref();
        hold.filter(|_| self.change.is_some() && !is_repair)
    }

    pub(super) fn is_marked(&self) -> bool {
        self.canary.is_some()
    }

    pub(super) fn is_ready(&self) -> bool {
        self.progress == CanaryProgress::Ready
    }

    /// Returns true if the change is pending. A node with an invalid policy can wait for days, so
    /// no trial waits for its changes.
    pub(super) fn wants(&self, change: &Change) -> bool {
        self.policy_hold.is_none() && self.content.changes.contains(change)
    }

    /// Returns true if the node has got a change.
    pub(super) fn has(&self, change: &Change) -> bool {
        if change.is_move() {
            return *change == Change::move_to(self.mode);
        }
        self.origin.versions.has(change) && !self.wants(change)
    }

    /// Returns the time at which a canary has passed, or `None` while it is not ready.
    pub(super) fn passes_at(&self, canary: CanarySettings) -> Option<Timestamp> {
        let mark = self.canary?;
        if !self.is_ready() {
            return None;
        }
        Some(after(mark.ready_since?, canary.ready_for).max(after(mark.since, READ_WITHIN)))
    }
}
