//! Passes a verdict to the decision about holds and canaries.

use std::sync::Arc;

use super::{loss::has_offered_policy, verdict::NodeVerdict};
use crate::rules::{
    drain::NodeResult,
    model::{Cluster, NodeSummary},
    rollout::{
        hold::{CanaryProgress, RolloutMember, policy_hold::find_holding_policy},
        stored::NodeStateSummary,
        terms::{DrainPhase, NodePhase},
    },
};

impl NodeVerdict {
    /// Returns the node with its holds. The caller adds the pending change and the uid. `pools` is
    /// `None` while a pool of the node is missing.
    pub(crate) fn rollout_member<'a>(
        &self,
        name: &'a str,
        node: &NodeSummary,
        state: &NodeStateSummary,
        pools: Option<Vec<usize>>,
        cluster: &Cluster,
    ) -> RolloutMember<'a> {
        let (policy, policy_hold) = find_holding_policy(cluster, name, state).unzip();
        RolloutMember {
            is_outside: pools.is_none() || !self.is_in_rollout(),
            name,
            pools: pools.unwrap_or_default(),
            policy_hold,
            waits_for_drain: self.drain == DrainPhase::Requested || self.is_uncordoned,
            is_draining_or_drained: self.drain.has_begun(),
            canary: state.written.canary,
            progress: self.canary_progress(),
            has_offered_held_vfs: policy
                .zip(self.offers.as_ref())
                .is_some_and(|(policy, offers)| has_offered_policy(offers, &policy, node, state)),
            is_down: node.is_down,
            has_foreign_cordon: node.foreign_cordon().is_some(),
            is_handed_over: state.is_handed_over(node, cluster.daemon_settings()),
            is_leaving: node.is_leaving(),
            has_partial_drain: state.has_partial_drain(),
            has_failed_in_systemd_mode: cluster.daemon_settings().uses_systemd
                && state.result() == Some(NodeResult::Failed),
            origin: Arc::clone(&state.origin),
            mode: node.allocation().target(),
            ..RolloutMember::default()
        }
    }

    /// The reason has only facts that last, because it becomes a part of the conditions of all
    /// nodes that wait.
    pub(super) fn canary_progress(&self) -> CanaryProgress {
        let reason = match self.trial_phase {
            NodePhase::Ready => return CanaryProgress::Ready,
            // The change may have cut the network of the node.
            NodePhase::Down => "the Node is not ready",
            NodePhase::NotOffered => &self.text,
            phase if phase.is_failure() => phase.text(),
            _ => return CanaryProgress::Working,
        };
        CanaryProgress::Failed {
            reason: reason.to_owned(),
        }
    }
}
