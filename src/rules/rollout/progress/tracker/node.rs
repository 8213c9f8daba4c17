//! The facts about the rollout of one node.

use std::time::{Duration, Instant};

use crate::rules::rollout::{
    hold::{HoldDecision, PendingChange},
    terms::{NodeWait, WaitReason, versions::ChangeContent},
};

/// The time in which a config daemon usually corrects its request after a new spec, and in which
/// version 1.5 withdraws it. No config daemon reports which spec it has read.
pub(super) const WITHDRAW_WITHIN: Duration = Duration::from_secs(15);

/// The facts about one node.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct NodeRolloutFacts {
    pub(crate) waiting: Option<WaitingChange>,
    /// The reason why an administrator holds the change or the drain.
    pub(crate) hold: Option<NodeWait>,
    /// The wait for something that is missing.
    pub(crate) absence: Option<NodeWait>,
    /// The node has a change, and nobody knows yet if it is held.
    pub(crate) is_undecided: bool,
    /// The reason why the node does not drain, unless a hold is that reason.
    pub(crate) drain_wait: Option<NodeWait>,
    /// Another field manager keeps changing the node state, and the next repair has to wait.
    pub(super) has_conflict: bool,
    new_spec: Option<NewSpec>,
}

/// A change that is not in the node state yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct WaitingChange {
    /// The hash of the new spec, and of the facts that decide about its effect.
    pub(crate) spec_hash: u64,
    pub(crate) change: PendingChange,
    pub(crate) content: ChangeContent,
    pub(crate) release: Option<ChangeRelease>,
}

/// The permission to apply a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ChangeRelease {
    Normal,
    Canary,
}

/// A spec that the config daemon may not know yet.
#[derive(Clone, Copy, Debug, PartialEq)]
enum NewSpec {
    /// The node state does not have the spec. `has_request` is true if the config daemon requests a
    /// drain.
    Unwritten { has_request: bool },
    /// The node state got the spec at this time, after the request.
    Written(Instant),
}

impl NodeRolloutFacts {
    /// Returns the permission to apply the change, if there is one.
    pub(crate) fn release(&self) -> Option<ChangeRelease> {
        self.waiting.as_ref()?.release
    }

    /// Returns true if the node waits for a label or an object, so that its next change is unknown.
    pub(crate) fn has_absence(&self) -> bool {
        self.absence.as_ref().is_some_and(|wait| {
            !matches!(
                wait.reason,
                WaitReason::PluginConfigFull | WaitReason::ResourceInUse
            )
        })
    }

    /// Returns the reason that the conditions show. A hold comes first, because it lasts longer.
    pub(crate) fn shown_hold(&self) -> Option<&NodeWait> {
        self.hold.as_ref().or(self.absence.as_ref())
    }

    /// Returns why the node cannot drain until a user does something.
    pub(crate) fn blocked_drain(&self) -> Option<&str> {
        let blocked = self
            .drain_wait
            .as_ref()
            .filter(|it| it.reason.needs_repair());
        blocked.map(|it| &*it.text)
    }

    /// Records that no change waits for a decision. Returns true if the holds must decide again.
    pub(super) fn end_change(&mut self, absence: Option<&NodeWait>) -> bool {
        let needs_decision = self.waiting.is_some() || self.absence.as_ref() != absence;
        self.waiting = None;
        self.absence = absence.cloned();
        needs_decision
    }

    pub(super) fn revoke_release(&mut self) {
        if let Some(waiting) = &mut self.waiting {
            self.is_undecided |= waiting.release.is_some();
            waiting.release = None;
        }
    }

    /// Returns true if a drain request can be for an earlier spec. After a revert of a policy, such
    /// a drain would evict pods for nothing, or let the node apply the reverted settings.
    pub(crate) fn has_outdated_request(&self, now: Instant) -> bool {
        self.new_spec.is_some_and(|spec| match spec {
            NewSpec::Unwritten { .. } => true,
            NewSpec::Written(at) => now.duration_since(at) < WITHDRAW_WITHIN,
        })
    }

    pub(super) fn has_decision(&self) -> bool {
        self.waiting.is_some() || self.hold.is_some() || self.is_undecided
    }

    /// Records a change. Returns the permission to apply it, if there is one already.
    pub(super) fn request(
        &mut self,
        spec_hash: u64,
        change: PendingChange,
        content: &ChangeContent,
    ) -> Option<ChangeRelease> {
        self.absence = None;
        let is_known = self.waiting.as_ref().is_some_and(|known| {
            known.spec_hash == spec_hash
                && known.content == *content
                && known.change.has_new_spec == change.has_new_spec
        });
        if !is_known {
            self.waiting = Some(WaitingChange {
                spec_hash,
                change,
                content: content.clone(),
                release: None,
            });
            // Otherwise, the policy would count as applied until the decision.
            self.is_undecided |= self.hold.is_none();
        }
        self.release()
    }

    pub(super) fn compare(&mut self, spec_hash: u64, needs_drain: bool) {
        let waiting = self.waiting.as_mut();
        if let Some(waiting) = waiting.filter(|waiting| waiting.spec_hash == spec_hash) {
            waiting.change.needs_drain = Some(needs_drain);
        }
    }

    /// Records the decision about the node. Returns true if the decision releases its change.
    pub(super) fn decide(&mut self, decision: Option<&HoldDecision>) -> bool {
        let (hold, release) = match decision {
            None => (None, None),
            Some(HoldDecision::Hold { hold, .. }) => (Some(hold.clone()), None),
            Some(HoldDecision::Release { is_canary: false }) => (None, Some(ChangeRelease::Normal)),
            Some(HoldDecision::Release { is_canary: true }) => (None, Some(ChangeRelease::Canary)),
        };
        self.hold = hold;
        self.is_undecided = false;
        if decision.is_none() {
            return false;
        }
        let Some(waiting) = &mut self.waiting else {
            return false;
        };
        waiting.release = release;
        release.is_some()
    }

    pub(super) fn record_unwritten_spec(&mut self, has_request: bool) {
        self.new_spec = Some(NewSpec::Unwritten { has_request });
    }

    pub(super) fn record_written_spec(&mut self, now: Instant) {
        if let Some(NewSpec::Unwritten { has_request }) = self.new_spec {
            self.new_spec = has_request.then_some(NewSpec::Written(now));
        }
    }

    /// Forgets the facts that need a config daemon on the node.
    pub(super) fn forget_daemon(&mut self) {
        self.has_conflict = false;
        self.new_spec = None;
    }

    /// Forgets the facts that the next controller of policies finds again.
    pub(super) fn forget_decisions(&mut self) {
        *self = Self {
            drain_wait: self.drain_wait.take(),
            new_spec: self.new_spec,
            ..Self::default()
        };
    }
}
