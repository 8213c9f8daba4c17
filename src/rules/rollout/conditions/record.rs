//! The operator's record of a node, which the conditions of its node state store.

use std::sync::Arc;

use jiff::Timestamp;

use super::ConditionKind;
use crate::{
    api::{
        Condition,
        causes::Cause,
        condition_reason::{
            CONFIGURATION_FAILED, DRAIN_PENDING, NODE_READY, REBOOT_LOOP, SPEC_NOT_READ,
        },
    },
    rules::rollout::terms::{NodePhase, NodeWait, OfferRecord, PHASE, WaitReason},
};

/// The verdict in the conditions of a node state, from which the commands and the next leader
/// continue.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct StoredVerdict {
    /// The generation that the conditions describe.
    pub(crate) generation: Option<i64>,
    pub(crate) phase: Option<NodePhase>,
    /// The beginning of the phase. The conditions of release 0.1.0 have none.
    pub(crate) since: Option<Timestamp>,
    pub(crate) is_spec_unread: bool,
    /// The operator has seen a request for a drain, and that drain has not ended.
    pub(crate) has_pending_drain: bool,
    /// The reason why the node keeps its settings.
    pub(crate) wait: Option<WaitReason>,
    /// The waits in the condition `Causes`, without their texts.
    pub(super) waits: Box<[NodeWait]>,
    /// The other entries of that condition, which the checks of the node have stored.
    pub(crate) problems: Box<[Cause]>,
    pub(crate) offers: Option<Arc<OfferRecord>>,
}

impl StoredVerdict {
    pub(crate) fn is_held(&self) -> bool {
        self.wait.is_some_and(WaitReason::is_hold)
    }

    /// Returns the wait of the change, without its text.
    pub(crate) fn change_wait(&self) -> Option<NodeWait> {
        let reason = self.wait?;
        let finer = self
            .waits
            .iter()
            .find(|it| it.reason.as_str() == reason.as_str());
        Some(finer.map_or_else(|| NodeWait::new(reason, ""), Clone::clone))
    }

    /// Returns the wait of the drain, without its text.
    pub(crate) fn drain_wait(&self) -> Option<&NodeWait> {
        self.waits.iter().find(|it| it.reason.is_of_drain())
    }

    pub(super) fn add(&mut self, condition: &Condition) {
        self.generation = self.generation.or(condition.observed_generation);
        if condition.type_ == PHASE {
            self.phase = NodePhase::parse(&condition.reason);
            self.since = condition.last_transition_time.parse().ok();
            return;
        }
        match &*condition.reason {
            SPEC_NOT_READ => self.is_spec_unread = true,
            DRAIN_PENDING => self.has_pending_drain = true,
            // A stored status can lack `Phase`, but these reasons show the phases that must last.
            NODE_READY => self.phase = Some(NodePhase::Ready),
            CONFIGURATION_FAILED => self.phase = Some(NodePhase::Failing),
            REBOOT_LOOP => self.phase = Some(NodePhase::RebootLoop),
            reason if condition.type_ == ConditionKind::Progressing.name() => {
                self.wait = WaitReason::parse(reason);
            }
            _ => {}
        }
    }
}
