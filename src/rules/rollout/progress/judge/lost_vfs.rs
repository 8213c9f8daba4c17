//! Finds out if a node that waits for a drain has lost its VFs.
//!
//! A boot deletes the VFs, and the config daemon then waits for its earlier request
//! (`isDrainCompleted`). A node that waits for its first VFs has lost nothing.

use super::observation::NodeObservation;
use crate::rules::{
    drain::DRAIN_REQUIRED,
    model::NodeSummary,
    rollout::{
        stored::NodeStateSummary,
        terms::{DaemonReport, NodePhase},
    },
};

/// The VFs of a node since the last success of its config daemon.
#[derive(Clone, Copy, Debug)]
pub(super) struct LostVfs {
    /// The number of NICs with VFs in the last complete report.
    nics: usize,
    has_lost: bool,
}

fn count_nics_with_vfs(state: &NodeStateSummary) -> usize {
    state.nics.iter().filter(|nic| nic.num_vfs > 0).count()
}

/// Returns true if the config daemon has requested a drain for VFs, but the node has none.
fn has_request_without_vfs(node: &NodeSummary, state: &NodeStateSummary) -> bool {
    node.daemon_request() == Some(DRAIN_REQUIRED) && !state.has_vfs()
}

impl LostVfs {
    pub(super) fn recover(node: &NodeSummary, state: &NodeStateSummary) -> Self {
        let has_lost = match state.conditions.verdict.phase {
            Some(NodePhase::WaitingWithoutVfs | NodePhase::VfsLost) => true,
            Some(NodePhase::Down | NodePhase::Away | NodePhase::Draining) => {
                has_request_without_vfs(node, state)
            }
            _ => false,
        };
        Self {
            nics: count_nics_with_vfs(state),
            has_lost,
        }
    }

    /// Records a version of the node. Returns true if only a drain brings lost VFs back.
    pub(super) fn record(
        &mut self,
        before: &NodeObservation,
        seen: &NodeObservation,
        node: &NodeSummary,
        state: &NodeStateSummary,
    ) -> bool {
        // A NIC that the report lacks can still have its VFs.
        if state.nics.is_empty() || state.has_report_gaps() {
            return false;
        }
        let nics = count_nics_with_vfs(state);
        // The node can have booted while no replica was the leader.
        let has_booted =
            state.times.operator.is_some() && node.ready_changed_at > state.times.operator;
        self.has_lost |= nics < self.nics || has_booted && has_request_without_vfs(node, state);
        let has_succeeded = match state.report {
            DaemonReport::Applied => true,
            DaemonReport::Differing(_) => before.is_in_progress && !seen.has_request,
            _ => false,
        };
        if has_succeeded || nics > self.nics {
            self.has_lost = false;
        }
        self.nics = nics;
        self.has_lost && seen.has_request && state.lacks_vfs()
    }
}
