//! Gathers the facts of one node, asks for its next step, and carries it out.

use tracing::trace;

use super::DrainController;
use crate::{
    base::{object::Cached, time},
    controllers::{ReconcileOutcome, shared::hold_lists::ListTicket},
    k8s::call::CallError as Error,
    rules::{
        drain::{DRAINING, protocol::end_of_own_cordon},
        model::{Cluster, NodeSummary},
        rollout::{
            drain_decision::{
                drain_request::PendingRequest,
                step::{Answers, DrainFacts, decide_step},
            },
            stored::NodeStateSummary,
            terms::NodePhase,
        },
    },
};

/// The node of one reconcile.
#[derive(Clone, Copy)]
pub(super) struct DrainTarget<'a> {
    pub(super) name: &'a str,
    pub(super) node: &'a Cached<NodeSummary>,
    pub(super) state: &'a Cached<NodeStateSummary>,
    pub(super) ticket: ListTicket,
}

impl DrainController {
    pub(super) async fn reconcile_node(&self, name: &str) -> Result<ReconcileOutcome, Error> {
        let ticket = self.lists.ticket(name);
        let Some(node) = &self.caches.nodes.get("", name) else {
            self.stop(name);
            return Ok(ReconcileOutcome::Done);
        };
        // Without a node state, no config daemon can request the end of the drain.
        let Some(state) = &self.caches.states.get(&self.namespace, name) else {
            self.stop(name);
            self.writer
                .end_cordon(name, node, end_of_own_cordon(node.view()))
                .await?;
            return Ok(ReconcileOutcome::Done);
        };
        // This precedes the uncordon, so that the limit of the pool also applies to these pods.
        self.restart_pods_if_due(name, node, state).await;
        if state.drain_progress() != Some(DRAINING) {
            self.records.with(name, |it| it.evictions = None);
        }
        let target = DrainTarget {
            name,
            node,
            state,
            ticket,
        };
        let mut facts = self.gather(target);
        let mut failed_lists = None;
        let (guard, decision) = loop {
            match decide_step(&facts) {
                Ok(decided) => break decided,
                Err(inquiry) => {
                    let answered =
                        self.answer(target, inquiry, &mut facts.answers, &mut failed_lists);
                    answered.await?;
                }
            }
        };
        trace!(node = name, guard, action = ?decision.action, "decided the step of the drain");
        let outcome = self.carry_out(target, decision).await?;
        failed_lists.map_or(Ok(outcome), Err)
    }

    /// Returns the facts that the caches have.
    fn gather<'a>(&'a self, target: DrainTarget<'a>) -> DrainFacts<'a> {
        let DrainTarget {
            name, node, state, ..
        } = target;
        // The budget must not be behind these objects.
        self.caches.nodes.wait_for_subscribers();
        self.caches.states.wait_for_subscribers();
        let (has_foreign_cordon, was_cordon_foreign, forbids_reboot, left_pool) =
            self.caches.budget(|it| {
                (
                    it.has_foreign_cordon(name),
                    it.was_cordon_foreign(name),
                    it.forbids_reboot(name),
                    it.left_pool(name),
                )
            });
        let judged = self.table.get(name);
        let looping = judged.as_ref().filter(|it| {
            it.verdict.phase == NodePhase::RebootLoop && it.state.generation == state.generation
        });
        let config = self.caches.config.installed();
        let owner = state.written.owner.as_deref();
        let is_outdated = self.caches.reconfigured.lock().contains(name);
        DrainFacts {
            name,
            request: PendingRequest {
                node,
                state,
                settings: self.cluster.read(Cluster::daemon_settings),
                is_uninstalled: self.caches.is_uninstalled(node),
                is_outdated,
                has_lost_vfs: self.has_lost_vfs(name),
                has_booted: self.has_booted_since_cancellation(name, node, state),
                evidence: None,
            },
            resource_prefix: &self.resource_prefix,
            phase: judged.as_ref().map(|it| it.verdict.phase),
            is_spec_judged: judged
                .iter()
                .any(|it| it.state.generation == state.generation),
            loops_since: looping.map(|it| it.verdict.since),
            awaits_config_daemon: self.caches.awaits_config_daemon(&self.namespace),
            has_deleted_owner: owner.is_some() && owner != config.as_ref().map(|it| &*it.uid),
            is_only_node: self.caches.nodes.read(|nodes| nodes.len() == 1),
            is_young: node.is_younger_than(self.progress_timeout, time::now()),
            has_foreign_cordon,
            was_cordon_foreign,
            forbids_reboot,
            left_pool,
            answers: Answers::default(),
        }
    }

    /// Returns true for a young Node that has never offered VFs.
    pub(super) fn is_new(&self, name: &str) -> bool {
        let state = || self.caches.states.get(&self.namespace, name);
        self.caches.nodes.get("", name).is_some_and(|node| {
            node.is_younger_than(self.progress_timeout, time::now())
                && state().is_none_or(|it| !it.has_offered_vfs(&node))
        })
    }

    pub(super) fn has_lost_vfs(&self, name: &str) -> bool {
        let judged = self.table.get(name);
        judged.is_some_and(|judged| judged.verdict.has_lost_vfs)
    }

    /// Stops the evictions of a node that does not drain, and lets another node drain instead.
    pub(super) fn stop(&self, name: &str) {
        self.records.with(name, |it| {
            it.evictions = None;
            it.move_step = None;
        });
        self.events.unblock(name);
        self.caches.held.lock().remove(name);
        self.caches.reconfigured.lock().remove(name);
        self.caches.release_slot(name);
    }
}
