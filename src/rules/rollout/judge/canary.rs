//! Passes a verdict to the decision about holds and canaries.

use super::verdict::NodeVerdict;
use crate::rules::{
    model::Cluster,
    rollout::{
        hold::{CanaryProgress, CurrentHolds, RolloutNode},
        status::{DrainPhase, NodePhase},
        stored::NodeStateSummary,
    },
};

impl NodeVerdict {
    /// Returns the node with its holds. The caller adds the pending change. The result is `None` if the node is not in the rollout.
    pub(crate) fn rollout_node<'a>(
        &self,
        (name, state): (&'a str, &NodeStateSummary),
        holds: &CurrentHolds<'_>,
        cluster: &Cluster,
    ) -> Option<RolloutNode<'a>> {
        let node = cluster.nodes().get(name)?;
        let policies = &state.written.policies;
        self.is_in_rollout().then(|| RolloutNode {
            pools: holds.pools_of(|key| node.label(key)),
            policy_hold: policies.find_node_hold(cluster, name, &state.nics),
            ..self.without_holds(name, state)
        })
    }

    /// Returns the parts of a [`RolloutNode`] that depend only on the Node and its node state.
    pub(crate) fn without_holds<'a>(
        &self,
        name: &'a str,
        state: &NodeStateSummary,
    ) -> RolloutNode<'a> {
        RolloutNode {
            name,
            waits_for_drain: self.drain == DrainPhase::Requested,
            is_draining_or_drained: self.drain.has_begun(),
            canary: state.written.canary,
            progress: self.canary_progress(),
            ..RolloutNode::default()
        }
    }

    /// The reason has only facts that last, because it becomes a part of the conditions of all nodes that wait.
    pub(super) fn canary_progress(&self) -> CanaryProgress {
        let reason = match self.phase {
            NodePhase::Ready => return CanaryProgress::Ready,
            // The change may have cut the network of the node.
            NodePhase::Down => "the Node is not ready",
            NodePhase::NotOffered => &self.text,
            phase if phase.is_failure() => phase.text(),
            _ => return CanaryProgress::Working { fails_at: None },
        };
        CanaryProgress::Failed {
            reason: reason.to_owned(),
        }
    }
}
