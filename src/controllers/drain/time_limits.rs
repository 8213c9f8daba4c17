//! Applies the time limits that pools set for their drains.

use jiff::Timestamp;

use super::{DrainController, key::DrainKey};
use crate::{
    api::event_reason::Reason,
    base::{object::Cached, time},
    controllers::{
        ReconcileOutcome,
        writes::calls::{POOL, ResourceRef},
    },
    k8s::call::CallError as Error,
    rules::{
        drain::{TimeLimit, protocol},
        model::{NodeSummary, drain_timeout::TimeoutAction},
        rollout::stored::NodeStateSummary,
    },
};

impl DrainController {
    /// Returns the time limit of the pool of a node, counted from `since`.
    pub(super) fn time_limit(&self, node: &str, since: Option<Timestamp>) -> Option<TimeLimit> {
        let pool = self.caches.budget(|budget| budget.pool_of(node))?;
        let stored = self.caches.pools.get(&self.namespace, &pool)?;
        let timeout = stored.drain_timeout.timeout?;
        let since = since?;
        Some(TimeLimit {
            pool,
            timeout,
            since,
        })
    }

    /// Removes the start time of a drain that evicts no pod for now. Otherwise, its time limit
    /// could expire, and delete pods before the first eviction.
    pub(super) async fn suspend_time_limit(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
    ) -> Result<ReconcileOutcome, Error> {
        if state.drain_started().is_some() {
            self.writer.set_start_time(name, state, false).await?;
        }
        Ok(ReconcileOutcome::Done)
    }

    /// Uncordons a node that could not be drained in time, so that other nodes of the pool can
    /// drain.
    pub(super) async fn give_up(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
        state: &Cached<NodeStateSummary>,
        note: &str,
    ) -> Result<ReconcileOutcome, Error> {
        let cordon = protocol::cordon_after_giving_up(node.view());
        self.writer.end_cordon(name, node, cordon).await?;
        // This is the last write, so that another replica repeats the first one if it is missing.
        self.writer.give_up_drain(name, node, state).await?;
        // Forget the evictions only after the writes. Otherwise, the attempt after a conflict would
        // have to read the pods and their DaemonSets again.
        self.records.with(name, |it| it.evictions = None);
        self.queue.add(DrainKey::PausedPools);
        self.events
            .record_step(name, state, Reason::DrainGivenUp, note);
        Ok(ReconcileOutcome::Done)
    }

    /// Returns the time limit for which a node still waits, because the operator has given up its
    /// drain.
    pub(super) fn given_up_limit(&self, name: &str, state: &NodeStateSummary) -> Option<TimeLimit> {
        let limit = self.time_limit(name, Some(state.drain_given_up()?))?;
        // A node does not wait after an administrator has chosen another action.
        let waits = limit.timeout.action == TimeoutAction::GiveUp;
        (waits && !limit.remaining(time::now()).is_zero()).then_some(limit)
    }

    /// Records the invalid annotations of a pool, and reconciles the nodes that its time limit can
    /// affect.
    pub(super) fn reconcile_pool(&self, name: &str) {
        let affected = self.caches.states.find_names(|state| {
            protocol::is_draining_or_drained(state.drain_progress())
                || state.drain_given_up().is_some()
        });
        for node in affected {
            self.queue.add(DrainKey::Node(node));
        }
        if let Some(pool) = self.caches.pools.get(&self.namespace, name) {
            let errors: Vec<String> = pool
                .drain_timeout
                .errors
                .iter()
                .map(ToString::to_string)
                .collect();
            let about = ResourceRef::new(POOL, &self.namespace, name, &pool.uid).for_events();
            self.events.record_errors(&about, &errors);
        }
    }
}
