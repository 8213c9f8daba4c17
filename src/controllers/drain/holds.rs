//! Decides if a pause or a maintenance window keeps the operator from cordoning a node.

use std::time::Duration;

use super::{DrainController, key::BATCH_DELAY};
use crate::{
    base::{
        fingerprint::fingerprint,
        time::{self, span},
    },
    controllers::{ReconcileOutcome, shared::hold_lists::ListTicket},
    k8s::call::CallError as Error,
    rules::{
        drain::DrainRequest,
        model::NodeSummary,
        rollout::{
            stored::NodeStateSummary,
            terms::{NodeWait, WaitReason},
        },
    },
};

/// The interval at which the controller lists the pods of a held node that has lost its VFs.
const POD_CHECK: Duration = Duration::from_secs(30);

impl DrainController {
    pub(super) fn has_lost_vfs(&self, name: &str) -> bool {
        let judged = self.table.get(name);
        judged.is_some_and(|judged| judged.verdict.has_lost_vfs)
    }

    /// Returns true if new lists have confirmed that nothing holds the drain. Until then, the node
    /// counts toward `maxUnavailable`.
    pub(super) fn confirm(
        &self,
        name: &str,
        state: &NodeStateSummary,
        ticket: ListTicket,
    ) -> Result<bool, Error> {
        self.lists
            .confirm(name, ticket, fingerprint(state.generation))
    }

    /// Returns the hold of a drain, if there is one. The outcome requeues the node when the hold
    /// can change without a change of an object.
    pub(super) async fn find_hold(
        &self,
        name: &str,
        node: &NodeSummary,
        state: &NodeStateSummary,
        request: DrainRequest,
    ) -> Result<(Option<NodeWait>, ReconcileOutcome), Error> {
        let now = time::now();
        let (hold, changes_at) = self.caches.hold(name, state, now);
        let waits = ReconcileOutcome::Done
            .requeue_within(changes_at.map(|at| span(now, at).max(BATCH_DELAY)));
        let is_window = hold
            .as_ref()
            .is_some_and(|hold| hold.reason == WaitReason::OutsideMaintenanceWindow);
        let is_repair = is_window
            && request == DrainRequest::Drain
            && !node.is_down
            && !self.expects_reboot(node, state)
            && self.has_lost_vfs(name);
        if !is_repair {
            return Ok((hold, waits));
        }
        if self.read_vf_pods(name, node, state).await?.can_evict {
            return Ok((hold, waits.requeue_within(Some(POD_CHECK))));
        }
        Ok((None, waits))
    }
}
