//! Continues a drain that has begun: pauses the MachineConfigPool, cordons the node, and evicts its
//! pods until none is left.

use std::{collections::BTreeSet, time::Duration};

use super::{
    DrainController,
    evictions::{self, EvictionProgress, Evictions},
    machine_pools::PoolPause,
};
use crate::{
    api::event_reason::Reason,
    base::{object::Cached, time},
    controllers::{ReconcileOutcome, shared::hold_lists::ListTicket},
    k8s::call::CallError as Error,
    rules::{
        drain::{DrainRequest, VfResources, protocol::has_drain_request},
        model::{NodeSummary, drain_timeout::TimeoutAction},
        rollout::{
            drain_decision::drain_request::{
                RequestDecision, RequestObstacles, decide_request, is_before_cordon,
            },
            stored::NodeStateSummary,
        },
    },
};

impl DrainController {
    /// Continues the drain of a node.
    pub(super) async fn drain(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
        state: &Cached<NodeStateSummary>,
        request: DrainRequest,
        ticket: ListTicket,
    ) -> Result<ReconcileOutcome, Error> {
        if request == DrainRequest::Reboot && self.forbids_reboot(name)
            || self.is_parked_and_off(name, node, state)
        {
            // The request waits again, and no longer counts toward `maxUnavailable`.
            self.writer.end_drain(name, node, state, None).await?;
            return Ok(ReconcileOutcome::Done);
        }
        let is_alone = request == DrainRequest::Reboot && self.has_only_one_node();
        if self.stays_uncordoned(name, node, state).await? {
            return self.suspend_time_limit(name, state).await;
        }
        if state.reboot_stop().is_some() && !is_alone && !node.is_cordoned() {
            self.writer.cordon(name, node).await?;
            return Ok(ReconcileOutcome::Done);
        }
        if let Some(outcome) = self.follow_stop(name, node, state).await? {
            return Ok(outcome);
        }
        let mut waits = ReconcileOutcome::Done;
        if is_before_cordon(node, state) {
            let (hold, outcome) = self.find_hold(name, node, state, request).await?;
            let pending = self.pending_request(name, node, state);
            let cordon = self.find_cordon_effect(name, node, state, request).await?;
            let obstacles = RequestObstacles {
                hold,
                needs_no_place: cordon.needs_no_place,
                ..RequestObstacles::default()
            };
            let confirm = || self.caches.budget(|budget| budget.confirm(name));
            if decide_request(&pending, obstacles, confirm) != RequestDecision::Begin {
                // The request waits again, and the next reconcile names the reason or cancels it.
                self.writer.end_drain(name, node, state, None).await?;
                return Ok(ReconcileOutcome::Done);
            }
            waits = outcome;
        }
        let pause = self.machine_pools.pause(name, node).await?;
        // The time limit does not count the time for which the node waits for its
        // MachineConfigPool.
        let can_evict = pause == PoolPause::Paused;
        if can_evict && is_before_cordon(node, state) {
            // The pause of a MachineConfigPool can take seconds, in which a hold can arrive.
            if self
                .find_hold(name, node, state, request)
                .await?
                .0
                .is_some()
            {
                return Ok(ReconcileOutcome::RequeueAfter(Duration::ZERO));
            }
            // The lists that confirmed the start also confirm the cordon, unless the node waited.
            let confirmed = self.confirm(name, state, ticket);
            if confirmed.is_err() && state.drain_started().is_some() {
                // Remove the start time. Otherwise, the time limit could expire during this wait,
                // and delete pods before the first eviction.
                self.writer.set_start_time(name, state, false).await?;
            }
            if !confirmed? {
                return Ok(waits);
            }
        }
        if state.view().started_by_operator && can_evict != state.drain_started().is_some() {
            self.writer.set_start_time(name, state, can_evict).await?;
            return Ok(ReconcileOutcome::RequeueAfter(Duration::ZERO));
        }
        match pause {
            PoolPause::Paused => {}
            PoolPause::Updating(note) => {
                self.events
                    .record_cause(name, state, Reason::DrainWaiting, &note);
                return Ok(waits);
            }
            PoolPause::Blocked(note) => {
                self.events
                    .record_cause(name, state, Reason::DrainBlocked, &note);
                return Ok(waits);
            }
            PoolPause::Unknown(reason) => {
                let note = format!("failed to find the MachineConfigPool of the node: {reason}");
                self.events
                    .record_cause(name, state, Reason::DrainBlocked, &note);
                return Ok(ReconcileOutcome::Retry);
            }
        }
        if is_alone {
            let note = "the operator evicts no pods, because the cluster has no other node";
            return self.complete(name, state, note).await;
        }
        if !node.view().unschedulable {
            self.writer.cordon(name, node).await?;
        }
        self.evict_pods(name, node, state, request).await
    }

    /// Evicts the pods of a cordoned node, and completes its drain when none is left.
    async fn evict_pods(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
        state: &Cached<NodeStateSummary>,
        request: DrainRequest,
    ) -> Result<ReconcileOutcome, Error> {
        let limit = self.time_limit(name, state.drain_started());
        let left = limit.as_ref().map(|limit| limit.remaining(time::now()));
        let exceeded = if left == Some(Duration::ZERO) {
            limit
        } else {
            None
        };
        let mut evictions = self.take_evictions(name, node, state);
        let widened = evictions.widen(request);
        if widened == DrainRequest::Reboot && evictions.has_replica() {
            evictions.replicas = self
                .plan_replicas(name, evictions.is_slow(), exceeded.is_some())
                .await;
        }
        let progress = evictions
            .advance(
                &self.pod_calls,
                request,
                exceeded.as_ref().map(|limit| limit.timeout.action),
            )
            .await;
        // Only a drain without a reboot leaves pods with broken VFs. A reboot gives each pod a new
        // VF, and a move waits until no pod has a VF.
        let is_exposed = progress == EvictionProgress::Done
            && widened == DrainRequest::Drain
            && has_drain_request(node.daemon_request());
        let mut users = BTreeSet::new();
        if is_exposed {
            users = evictions.remaining_users(&self.pod_calls).await;
        }
        self.records.with(name, |it| it.evictions = Some(evictions));
        match progress {
            EvictionProgress::Listing => {
                Ok(ReconcileOutcome::RequeueAfter(evictions::RETRY_BACKOFF))
            }
            EvictionProgress::Done => {
                // Warn before the write, because no reconcile returns here if its answer is lost.
                self.events.record_remaining_users(name, state, &users);
                self.complete(name, state, "the node is drained").await
            }
            EvictionProgress::Waiting { reason, again } => {
                let reason = match exceeded {
                    Some(limit) => {
                        let note = limit.exceeded_message(reason.as_deref());
                        if limit.timeout.action == TimeoutAction::GiveUp {
                            return self.give_up(name, node, state, &note).await;
                        }
                        Some(note)
                    }
                    None => reason,
                };
                match reason {
                    Some(note) => {
                        let reason = Reason::DrainBlocked;
                        self.events.record_cause(name, state, reason, &note);
                    }
                    None => self.events.unblock(name),
                }
                let left = left.filter(|left| !left.is_zero());
                Ok(ReconcileOutcome::RequeueAfter(again).requeue_within(left))
            }
        }
    }

    /// Returns the resources with which the pods of a node get VFs.
    pub(super) fn vf_resources(
        &self,
        name: &str,
        node: &NodeSummary,
        state: &NodeStateSummary,
    ) -> VfResources {
        let stored: Vec<&str> = state.resource_names(node).collect();
        self.cluster
            .read(|cluster| VfResources::of_node(&self.resource_prefix, cluster, name, &stored))
    }

    /// Returns the evictions of a node. They start again if the node has got other resources.
    fn take_evictions(
        &self,
        name: &str,
        node: &NodeSummary,
        state: &NodeStateSummary,
    ) -> Box<Evictions> {
        let resources = self.vf_resources(name, node, state);
        let known = self.records.with(name, |it| it.evictions.take());
        let known = known.filter(|known| known.resources == resources);
        known.unwrap_or_else(|| {
            let earlier = state
                .drain_started()
                .map_or_default(|at| time::span(at, time::now()));
            Box::new(Evictions::start(
                &self.client,
                &self.namespace,
                name,
                resources,
                earlier,
                &self.queue,
            ))
        })
    }

    async fn complete(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
        note: &str,
    ) -> Result<ReconcileOutcome, Error> {
        self.writer.complete_drain(name, state).await?;
        self.records.with(name, |it| it.evictions = None);
        self.events
            .record_step(name, state, Reason::DrainCompleted, note);
        Ok(ReconcileOutcome::Done)
    }
}
