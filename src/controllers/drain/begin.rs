//! Begins the drain of a node, unless a doubt about its cause, a hold, a reboot loop or the budget
//! of its pool makes it wait.

use std::time::Duration;

use super::{
    DrainController,
    key::{BATCH_DELAY, DrainKey},
    reboot_loops::find_loop,
};
use crate::{
    api::event_reason::Reason,
    caches::Cached,
    controllers::{Error, ReconcileOutcome},
    rules::{drain::DrainRequest, model::NodeSummary, rollout::stored::NodeStateSummary},
};

/// The interval at which the controller checks if a request is still for an earlier spec.
const OUTDATED_CHECK: Duration = Duration::from_secs(2);
/// The interval at which the controller checks if the node is compared with the policies.
const COMPARISON_CHECK: Duration = Duration::from_millis(250);

impl DrainController {
    /// Begins to drain the node if the budget allows it.
    pub(super) async fn begin(
        &self,
        name: &str,
        node: &NodeSummary,
        state: &Cached<NodeStateSummary>,
        request: DrainRequest,
    ) -> Result<ReconcileOutcome, Error> {
        self.evictions.lock().remove(name);
        if let Some(requeue) = self.new_leader.catch_up().await? {
            return Ok(requeue);
        }
        if self.caches.is_uninstalled(node) {
            self.caches.record_held(name);
            let note = "the drain waits, because the SriovOperatorConfig is deleted";
            self.events
                .record_cause(name, state, Reason::DrainWaiting, note);
            return Ok(ReconcileOutcome::Done);
        }
        if self.is_request_open(name, node, state) {
            self.caches.record_held(name);
            self.events.unblock(name);
            return Ok(ReconcileOutcome::Done);
        }
        if let Some(left) = self.retry_in(name, state) {
            self.caches.release_slot(name);
            return Ok(ReconcileOutcome::RequeueAfter(left));
        }
        let (hold, waits) = self.find_hold(name, node, state, request).await?;
        if let Some(hold) = hold {
            self.caches.record_held(name);
            self.events
                .record_cause(name, state, Reason::DrainWaiting, &hold.text);
            return Ok(waits);
        }
        if self.awaits_comparison(name, state) {
            return Ok(ReconcileOutcome::RequeueAfter(COMPARISON_CHECK));
        }
        if self.delays.has_outdated_request(name) {
            self.caches.record_held(name);
            let note = "the policies have changed, so the drain waits until the node state has the new settings; see: sriov-operator status";
            self.events
                .record_cause(name, state, Reason::DrainWaiting, note);
            return Ok(ReconcileOutcome::RequeueAfter(OUTDATED_CHECK));
        }
        if request == DrainRequest::Reboot
            && let Some(note) = find_loop(&self.table, name, &state.written)
        {
            self.caches.record_held(name);
            self.events
                .record_cause(name, state, Reason::DrainBlocked, &note);
            return Ok(waits);
        }
        self.caches.held.lock().remove(name);
        let given_up = state.drain_given_up();
        if let Err(denial) = self.caches.budget(|budget| budget.claim(name, given_up)) {
            let reason = if denial.is_lasting() {
                self.queue.add_after(DrainKey::PausedPools, BATCH_DELAY);
                Reason::DrainBlocked
            } else {
                Reason::DrainWaiting
            };
            self.events
                .record_cause(name, state, reason, &denial.to_string());
            // The conditions say how many nodes wait for a stalled node.
            self.queue.add_after(DrainKey::Conditions, BATCH_DELAY);
            return Ok(waits);
        }
        match self.writer.start_drain(name, state).await {
            Ok(()) => {
                let note = match request {
                    DrainRequest::Drain => {
                        "the operator evicts the pods that use virtual functions"
                    }
                    DrainRequest::Reboot => {
                        "the operator evicts all pods, because the node will be rebooted"
                    }
                };
                self.events
                    .record_step(name, state, Reason::DrainStarted, note);
                Ok(ReconcileOutcome::Done)
            }
            // An earlier attempt may have written the node state. The node counts as draining until
            // the cache shows the result.
            Err(error) if error.is_conflict() || error.is_result_unknown() => Err(error),
            Err(error) => {
                self.caches.release_slot(name);
                Err(error)
            }
        }
    }

    /// Returns true if the node may get another spec in a moment, for example after a revert.
    fn awaits_comparison(&self, name: &str, state: &NodeStateSummary) -> bool {
        // A subscriber queues the comparison of a new report.
        self.caches.states.wait_for_subscribers();
        // The first spec is empty if the operator did not know the NICs. It is no reason to remove
        // their VFs, even if each comparison fails.
        let is_new = state.generation <= Some(1) && !state.written.has_settings();
        self.delays
            .read(|tracker| tracker.is_comparing(name) || is_new && tracker.is_pending(name))
    }
}
