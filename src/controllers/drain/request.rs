//! Collects the facts about a drain request, and carries out the decision of
//! [`crate::rules::rollout::drain_decision::drain_request`].

use std::time::Duration;

use super::{
    DrainController,
    cancellation::reported_node,
    foreign_cordons::CordonEffect,
    key::{BATCH_DELAY, DrainKey},
    reboot_loops::find_looping_node,
};
use crate::{
    api::event_reason::Reason,
    base::{object::Cached, time},
    controllers::{ReconcileOutcome, shared::hold_lists::ListTicket},
    k8s::call::CallError as Error,
    rules::{
        drain::{DrainDenial, DrainRequest},
        model::{Cluster, NodeSummary},
        rollout::{
            drain_decision::drain_request::{
                PendingRequest, RequestDecision, RequestObstacles, RequestWait,
                cause::describe_start, decide_request,
            },
            stored::NodeStateSummary,
            terms::{NodeWait, WaitReason},
        },
    },
};

/// The interval at which the controller checks if a request is still for an earlier spec.
const OUTDATED_CHECK: Duration = Duration::from_secs(2);
/// The interval at which the controller checks if the node is compared with the policies.
const COMPARISON_CHECK: Duration = Duration::from_millis(250);

impl DrainController {
    /// Returns the facts about a request that the caches have.
    pub(super) fn pending_request<'a>(
        &self,
        name: &str,
        node: &'a NodeSummary,
        state: &'a NodeStateSummary,
    ) -> PendingRequest<'a> {
        let is_outdated = self.caches.reconfigured.lock().contains(name);
        PendingRequest {
            node,
            state,
            settings: self.cluster.read(Cluster::daemon_settings),
            is_uninstalled: self.caches.is_uninstalled(node),
            is_outdated,
            has_lost_vfs: self.has_lost_vfs(name),
            has_booted: self.has_booted_since_cancellation(name, node, state),
            evidence: None,
        }
    }

    /// Begins the drain of a node, lets its request wait, or cancels it.
    pub(super) async fn answer_request(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
        state: &Cached<NodeStateSummary>,
        ticket: ListTicket,
    ) -> Result<ReconcileOutcome, Error> {
        self.records.with(name, |it| it.evictions = None);
        if self.refuse_hand_over(name, node, state).await? {
            return Ok(ReconcileOutcome::Done);
        }
        let request = self.pending_request(name, node, state);
        let mut whole = None;
        if request.is_doubtful() && request.kind() == DrainRequest::Reboot {
            let Some(read) = self.writer.read_state(name).await? else {
                return Ok(ReconcileOutcome::Done);
            };
            whole = Some((reported_node(&read), read.spec));
        } else if !request.is_doubtful()
            && let Some(requeue) = self.new_leader.catch_up().await?
        {
            return Ok(requeue);
        }
        let request = PendingRequest {
            evidence: whole.as_ref().map(|(reported, spec)| (reported, spec)),
            ..request
        };
        let (hold, until_change) = self.find_hold(name, node, state, request.kind()).await?;
        let mut cordon = CordonEffect::default();
        if hold.is_none() {
            cordon = self
                .find_cordon_effect(name, node, state, request.kind())
                .await?;
        }
        let until_change = until_change.requeue_within(cordon.check_after);
        let obstacles = RequestObstacles {
            cordon: cordon.wait,
            needs_no_place: cordon.needs_no_place,
            given_up: self.given_up_limit(name, state),
            hold,
            is_comparing: self.awaits_comparison(name, state),
            has_unread_spec: self.delays.has_outdated_request(name),
            looping_node: find_looping_node(&self.table, name, &state.written),
        };
        let claim = || self.caches.claim(name, state.drain_given_up());
        match decide_request(&request, obstacles, claim) {
            RequestDecision::Begin if !self.confirm(name, state, ticket)? => Ok(until_change),
            RequestDecision::Begin => self.begin_drain(name, state, &request).await,
            RequestDecision::Wait(RequestWait::Confirming) => {
                self.postpone(name);
                self.end_doubt(name, state).await
            }
            RequestDecision::Wait(wait) => Ok(self.record_wait(name, state, &wait, until_change)),
            RequestDecision::Cancel => {
                self.postpone(name);
                self.begin_cancellation(name, state).await
            }
        }
    }

    /// Records why a request waits. `until_change` ends when a hold can change by itself.
    fn record_wait(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
        wait: &RequestWait,
        until_change: ReconcileOutcome,
    ) -> ReconcileOutcome {
        match wait {
            RequestWait::Canceling | RequestWait::Confirming | RequestWait::Incomplete => {
                self.postpone(name);
                ReconcileOutcome::Done
            }
            RequestWait::GivenUp(limit) => {
                let note = limit.given_up();
                self.events
                    .record_cause(name, state, Reason::DrainBlocked, &note);
                self.caches.release_slot(name);
                ReconcileOutcome::RequeueAfter(limit.remaining(time::now()))
            }
            RequestWait::Held(hold) => {
                self.caches.record_held(name);
                self.events.record_wait(name, state, hold, &hold.text);
                until_change
            }
            RequestWait::Comparison => ReconcileOutcome::RequeueAfter(COMPARISON_CHECK),
            RequestWait::NewSpec => {
                let note = "the policies have changed, so the drain waits until the config daemon \
                            has read the new settings; see: kubectl sriov status";
                self.caches.record_held(name);
                self.events
                    .record_cause(name, state, Reason::DrainWaiting, note);
                ReconcileOutcome::RequeueAfter(OUTDATED_CHECK)
            }
            RequestWait::Pool(denial) => {
                let (note, needs_person) = self.describe_denial(name, denial);
                match denial {
                    _ if needs_person => {
                        self.queue.add_after(DrainKey::PausedPools, BATCH_DELAY);
                        self.events
                            .record_cause(name, state, Reason::DrainBlocked, &note);
                    }
                    DrainDenial::Full { pool, .. } => {
                        let wait = NodeWait::of_full_pool(WaitReason::PoolFull, pool.as_deref());
                        self.events.record_wait(name, state, &wait, &note);
                    }
                    DrainDenial::Cordoned { pool, .. } => {
                        self.caches.postpone_pause(name);
                        let wait =
                            NodeWait::of_full_pool(WaitReason::PoolCordoned, pool.as_deref());
                        self.events.record_wait(name, state, &wait, &note);
                    }
                    _ => self.events.unblock(name),
                }
                // The conditions say how many nodes wait for a stalled node.
                self.queue.add_after(DrainKey::Conditions, BATCH_DELAY);
                until_change
            }
        }
    }

    /// Returns the note for a node that its pool denies, and true if the wait needs a person.
    fn describe_denial(&self, name: &str, denial: &DrainDenial) -> (String, bool) {
        if let DrainDenial::Full { draining, .. } = denial
            && let Some(failed) = self
                .caches
                .budget(|budget| budget.describe_failed_nodes(name))
        {
            return (format!("{denial}, and {failed}"), draining.is_empty());
        }
        (denial.to_string(), denial.is_lasting())
    }

    /// Records that a waiting node neither counts toward `maxUnavailable` nor is blocked.
    fn postpone(&self, name: &str) {
        self.caches.record_held(name);
        self.events.unblock(name);
    }

    async fn begin_drain(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
        request: &PendingRequest<'_>,
    ) -> Result<ReconcileOutcome, Error> {
        match self.writer.start_drain(name, state).await {
            Ok(()) => {
                let note = describe_start(request);
                self.events
                    .record_step(name, state, Reason::DrainStarted, &note);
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
