//! Reports drains and stalled nodes in the status of the config.

use std::time::Duration;

use super::{
    DrainController,
    conditions::{OtherPrograms, changed_conditions, describe_cordons, has_blocked_drain},
    key::BATCH_DELAY,
};
use crate::{
    api::event_reason::Reason,
    base::time,
    controllers::ReconcileOutcome,
    k8s::call::CallError as Error,
    rules::{
        drain::protocol,
        rollout::{progress::tracker::RolloutTracker, terms::WaitReason},
    },
};

impl DrainController {
    /// Finds stalled nodes, and writes the conditions of the config if they have changed.
    pub(super) async fn reconcile_conditions(&self) -> Result<ReconcileOutcome, Error> {
        // A new leader needs this time to find the nodes that cannot drain.
        if let Some(left) = self.new_leader.settles_in(BATCH_DELAY) {
            return Ok(ReconcileOutcome::RequeueAfter(left));
        }
        // The leader finds blocked drains only after it has listed the Nodes and node states again,
        // which takes seconds in a large cluster.
        let stored = self.caches.config.current();
        if stored.is_some_and(|config| has_blocked_drain(&config))
            && !self.new_leader.has_caught_up_for(BATCH_DELAY)
        {
            self.new_leader.catch_up().await?;
            return Ok(ReconcileOutcome::RequeueAfter(BATCH_DELAY));
        }
        let now = time::now();
        let stalled = self.stalled_nodes.find(&self.table).await;
        for node in &stalled.listed {
            let state = &node.state;
            let note = &node.description;
            self.events
                .record_cause(&node.name, state, Reason::NodeStalled, note);
        }
        let outcome = ReconcileOutcome::Done.requeue_within(stalled.next_check_after);
        let config = self.caches.config.current();
        let Some(config) = config else {
            return Ok(outcome);
        };
        let is_draining = self.caches.states.read(|states| {
            states
                .values()
                .any(|state| protocol::is_draining_or_drained(state.drain_progress()))
        });
        let blocked = self.delays.read(RolloutTracker::blocked_drains);
        let cordons = describe_cordons(
            &self
                .delays
                .read(|it| it.drains_waiting_for(WaitReason::ForeignCordon)),
            &self.caches.budget(|it| it.find_awaited_cordons()),
        );
        // A new leader does not know the age of an update that is reported already.
        let limit = match config.held_update() {
            Some(_) => Duration::ZERO,
            None => self.progress_timeout,
        };
        let (held_updates, again) = self.machine_pools.find_held_updates(limit);
        let others = OtherPrograms {
            cordons: cordons.as_deref(),
            held_updates: held_updates.as_deref(),
        };
        let changed = changed_conditions(&config, is_draining, &blocked, &stalled, others, now);
        if let Some(conditions) = changed {
            self.writer.write_conditions(&config, &conditions).await?;
        }
        Ok(outcome.requeue_within(again))
    }
}
