//! Answers the inquiries of the function that chooses the step of a drain.

use std::{collections::BTreeSet, time::Duration};

use super::{
    DrainController, cancellation::reported_node, evictions::Evictions, key::BATCH_DELAY,
    node::DrainTarget,
};
use crate::{
    base::{
        fingerprint::fingerprint,
        time::{self, span},
    },
    controllers::{
        ReconcileOutcome,
        shared::{NodeTable, reboot_events::read_reboot_events},
    },
    k8s::call::CallError as Error,
    rules::{
        drain::{DrainRequest, VfResources, protocol::has_drain_request},
        model::{NodeSummary, drain_timeout::TimeoutAction},
        rollout::{
            drain_decision::step::{Answers, Comparison, EvictionProgress, Inquiry, MoveAnswer},
            stored::{NodeStateSummary, WrittenState},
            terms::NodePhase,
        },
    },
};

impl DrainController {
    /// Adds one answer. The error of the lists goes to `failed_lists`, because it is a fact too.
    pub(super) async fn answer(
        &self,
        target: DrainTarget<'_>,
        inquiry: Inquiry,
        answers: &mut Answers,
        failed_lists: &mut Option<Error>,
    ) -> Result<(), Error> {
        let DrainTarget {
            name,
            node,
            state,
            ticket,
        } = target;
        match inquiry {
            Inquiry::Hold => {
                let now = time::now();
                let (hold, changes_at) = self.caches.hold(name, state, now);
                answers.hold = Some((hold, changes_at.map(|at| span(now, at).max(BATCH_DELAY))));
            }
            Inquiry::Pods => answers.pods = Some(self.read_vf_pods(name, node, state).await?),
            Inquiry::PoolUpdate => {
                answers.pool_update = Some(self.machine_pools.find_update(name, node).await?);
            }
            Inquiry::Evidence => {
                let read = self.writer.read_state(name).await?;
                answers.evidence = Some(read.map(|read| (reported_node(&read), read.spec)));
            }
            Inquiry::NewLeader => {
                answers.new_leader = Some(self.new_leader.catch_up().await?.map(|it| match it {
                    ReconcileOutcome::RequeueAfter(delay) => delay,
                    _ => Duration::ZERO,
                }));
            }
            Inquiry::Comparison => {
                let is_running = self.awaits_comparison(name, state);
                let (is_queued, own) = self
                    .delays
                    .read(|it| (it.awaits_reconcile(name), it.node(name)));
                answers.comparison = Some(Comparison {
                    is_running,
                    has_change: is_queued || own.is_undecided || own.waiting.is_some(),
                    hold: own.shown_hold().cloned(),
                    has_unread_spec: self.delays.has_outdated_request(name),
                    looping_node: find_looping_node(&self.table, name, &state.written),
                });
            }
            Inquiry::TimeLimit(since) => {
                let limit = since.and_then(|since| self.time_limit(name, since));
                answers.time_limit = Some(limit.map(|it| (it.clone(), it.remaining(time::now()))));
            }
            Inquiry::LastReboot => {
                let events = read_reboot_events(&self.client, &self.namespace, name).await?;
                answers.last_reboot = Some(events.into_iter().filter_map(|(at, _)| at).max());
            }
            Inquiry::Move => {
                let judged = self.table.get(name);
                answers.moving = Some(MoveAnswer {
                    last_step: self
                        .records
                        .with(name, |it| it.move_step.replace(node.allocation())),
                    is_late: judged.is_some_and(|it| {
                        it.verdict.has_lasted(self.progress_timeout, time::now())
                    }),
                });
            }
            Inquiry::Cordons => {
                answers.has_cordons = Some(self.caches.budget(|it| it.has_counted_cordon(name)));
            }
            Inquiry::Claim(exemption) => {
                self.caches.set_exemption(name, exemption);
                answers.share = Some(self.caches.claim(name, state.drain_given_up()));
            }
            Inquiry::Share(exemption) => {
                self.caches.set_exemption(name, exemption);
                answers.share = Some(self.caches.budget(|it| it.confirm(name)));
            }
            Inquiry::Lists => {
                let confirmed = self
                    .lists
                    .confirm(name, ticket, fingerprint(state.generation));
                answers.is_confirmed = Some(confirmed.as_ref().ok().copied());
                *failed_lists = confirmed.err();
            }
            Inquiry::Pause => {
                answers.pause = Some(self.machine_pools.pause(name, node).await?);
                // The pause of a MachineConfigPool can take seconds, in which a hold can arrive.
                answers.hold = None;
            }
            Inquiry::Evictions(request, overdue) => {
                answers.evictions = Some(self.evict_pods(target, request, overdue).await?);
            }
        }
        Ok(())
    }

    async fn evict_pods(
        &self,
        target: DrainTarget<'_>,
        request: DrainRequest,
        overdue: Option<TimeoutAction>,
    ) -> Result<EvictionProgress, Error> {
        let DrainTarget {
            name, node, state, ..
        } = target;
        if !node.is_cordoned() {
            self.writer.cordon(name, node).await?;
        }
        let mut evictions = self.take_evictions(name, node, state);
        let widened = evictions.widen(request);
        if widened == DrainRequest::Reboot && evictions.has_replica() {
            evictions.replicas = self
                .plan_replicas(name, evictions.is_slow(), overdue.is_some())
                .await;
        }
        let progress = evictions.advance(&self.pod_calls, request, overdue).await;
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
        // Warn before the completion, because no reconcile returns here if its answer is lost.
        self.events.record_remaining_users(name, state, &users);
        Ok(progress)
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

/// Returns another node that reboots in a loop with one of the policies or host settings of this
/// one.
fn find_looping_node(table: &NodeTable, node: &str, own: &WrittenState) -> Option<Box<str>> {
    let (other, _) = table.failed().into_iter().find(|(name, other)| {
        let theirs = &other.state.written;
        let has_same_settings =
            own.policies.overlaps(&theirs.policies) || own.host.shares_setting(&theirs.host);
        **name != *node && other.verdict.phase == NodePhase::RebootLoop && has_same_settings
    })?;
    Some(other)
}
