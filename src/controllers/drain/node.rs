//! Takes the next step of the drain protocol for one node, and ends its drain.

use super::{DrainController, moves::can_move};
use crate::{
    api::{annotations::STATE, event_reason::Reason},
    base::{object::Cached, text::quote},
    controllers::ReconcileOutcome,
    k8s::call::CallError as Error,
    rules::{
        drain::{CordonAction, DRAIN_COMPLETE, DrainStep, NodeDrainView, find_next_step, protocol},
        model::NodeSummary,
        rollout::stored::NodeStateSummary,
    },
};

impl DrainController {
    pub(super) async fn reconcile_node(&self, name: &str) -> Result<ReconcileOutcome, Error> {
        let ticket = self.lists.ticket(name);
        let Some(node) = self.caches.nodes.get("", name) else {
            self.stop(name);
            return Ok(ReconcileOutcome::Done);
        };
        let state = self.caches.states.get(&self.namespace, name);
        let wanted = match &state {
            Some(state) if node.daemon_request().is_some() => state.drain_request(Some(&node)),
            _ => node.drain_request(),
        };
        let view = NodeDrainView {
            wanted,
            ..node.view()
        };
        let step = find_next_step(view, state.as_ref().map(|state| state.view()));
        let Some(state) = &state else {
            self.stop(name);
            if let DrainStep::End { cordon, .. } = step {
                self.writer.end_cordon(name, &node, cordon).await?;
            }
            return Ok(ReconcileOutcome::Done);
        };
        // This precedes the uncordon, so that the limit of the pool also applies to these pods.
        self.restart_pods_if_due(name, &node, state).await;
        if state.view().started_by_operator
            && state.drain_left_pool().is_none()
            && let Some(pool) = self.caches.budget(|budget| budget.left_pool(name))
        {
            // The change of the node state triggers the next reconcile.
            self.writer.record_left_pool(name, state, &pool).await?;
            return Ok(ReconcileOutcome::Done);
        }
        if self.extend_drain(name, &node, state).await? {
            return Ok(ReconcileOutcome::Done);
        }
        match step {
            DrainStep::Begin(_) => return self.answer_request(name, &node, state, ticket).await,
            // If a reset has reached only the Node, the node state still has the request.
            DrainStep::Idle | DrainStep::Unknown(_)
                if !protocol::is_draining_or_drained(state.drain_progress())
                    && self.pending_request(name, &node, state).is_doubtful() =>
            {
                return self.answer_request(name, &node, state, ticket).await;
            }
            DrainStep::Drain(request) => {
                return self.drain(name, &node, state, request, ticket).await;
            }
            DrainStep::Idle if can_move(&node, state) => {
                return self.continue_move(name, &node, state).await;
            }
            DrainStep::Idle => {
                self.rest(name, &node, state).await?;
                return self.follow_reboots(name, &node, state).await;
            }
            // After an uninstallation, nobody would remove the annotation of the Node.
            DrainStep::Initialize { .. } if self.has_deleted_owner(state) => self.stop(name),
            DrainStep::Initialize {
                wanted,
                current,
                desired,
            } => {
                self.stop(name);
                // A new Node has no request. Its config daemon would wait without end for the one
                // in the node state of the old Node.
                let has_old_request = wanted && state.drain_request(None).is_some();
                if has_old_request {
                    // A late watch of the Nodes makes a new request look like an old one.
                    self.writer.confirm_node(name, &node).await?;
                }
                let desired = desired || has_old_request;
                if current || desired {
                    let written = self.writer.initialize_state(name, state, current, desired);
                    written.await?;
                }
                if wanted {
                    self.writer.initialize_node(name, &node).await?;
                }
            }
            // Take `DrainComplete` back first. If the leader stopped right after the uncordon, the
            // config daemon would apply the newer spec beside new pods.
            DrainStep::End { .. }
                if state.has_doubt() && state.drain_progress() == Some(DRAIN_COMPLETE) =>
            {
                self.writer.revoke_completion(name, state).await?;
            }
            DrainStep::End { cordon, report } => {
                self.stop(name);
                self.writer.end_cordon(name, &node, cordon).await?;
                self.machine_pools.resume().await?;
                // This is the last write, so that another replica repeats the others if they are
                // missing.
                if report {
                    let duty = self.open_duty(name, &node);
                    self.writer.end_drain(name, &node, state, duty).await?;
                    let note = "the drain of the node has ended";
                    self.events
                        .record_step(name, state, Reason::DrainEnded, note);
                }
            }
            DrainStep::Forget => {
                self.stop(name);
                self.writer
                    .end_cordon(name, &node, CordonAction::Forget)
                    .await?;
            }
            DrainStep::Unknown(request) => self.report_unknown_request(name, state, request),
        }
        Ok(ReconcileOutcome::Done)
    }

    fn report_unknown_request(&self, name: &str, state: &Cached<NodeStateSummary>, request: &str) {
        self.stop(name);
        let note = format!(
            "the annotation {STATE} of the Node is {}, but must be Idle, Drain_Required or Reboot_Required",
            quote(request)
        );
        self.events
            .record_cause(name, state, Reason::DrainBlocked, &note);
    }

    /// Handles a node whose drain has no next step.
    async fn rest(
        &self,
        name: &str,
        node: &NodeSummary,
        state: &Cached<NodeStateSummary>,
    ) -> Result<(), Error> {
        self.stop(name);
        if state.is_daemon_away() && !state.view().is_stale {
            let note = "the node stays drained until its config daemon is back, but \
                spec.configDaemonNodeSelector of the SriovOperatorConfig does not select the node \
                now; to end the drain, delete the SriovNetworkNodeState";
            self.events
                .record_cause(name, state, Reason::DrainWaiting, note);
        }
        if state.drain_given_up().is_some() && !protocol::has_drain_request(node.drain_request()) {
            self.writer.forget_given_up(name, state).await?;
        }
        Ok(())
    }

    /// Returns true if Kubernetes will delete a node state, because its config is deleted.
    fn has_deleted_owner(&self, state: &NodeStateSummary) -> bool {
        let config = self.caches.config.installed();
        let owner = state.written.owner.as_deref();
        owner.is_some() && owner != config.as_ref().map(|config| &*config.uid)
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
