//! Carries out the step that was chosen for a drain, and records its reason.

use super::{
    DrainController,
    key::{BATCH_DELAY, DrainKey},
    node::DrainTarget,
};
use crate::{
    api::event_reason::Reason,
    base::object::Cached,
    controllers::ReconcileOutcome,
    k8s::call::CallError as Error,
    rules::{
        drain::{CordonAction, DrainDenial},
        rollout::{
            drain_decision::{
                drain_request::RequestWait,
                step::{DrainAction, DrainDecision, DrainNote},
            },
            stored::NodeStateSummary,
            terms::{NodeWait, WaitReason},
        },
    },
};

impl DrainController {
    pub(super) async fn carry_out(
        &self,
        target: DrainTarget<'_>,
        decision: DrainDecision,
    ) -> Result<ReconcileOutcome, Error> {
        let DrainTarget { name, state, .. } = target;
        let DrainDecision {
            action,
            note,
            again,
        } = decision;
        // This clears the earlier cause, so it precedes the new one.
        if matches!(
            action,
            DrainAction::Rest { .. } | DrainAction::Initialize { .. } | DrainAction::End { .. }
        ) {
            self.stop(name);
        }
        match &note {
            Some(DrainNote::Cause(reason, text)) => {
                self.events.record_cause(name, state, *reason, text);
            }
            Some(DrainNote::Wait(wait)) => self.events.record_wait(name, state, wait, &wait.text),
            Some(DrainNote::Unblocked) => self.events.unblock(name),
            Some(DrainNote::Step(..)) | None => {}
        }
        let outcome = self.write(target, action).await?;
        if let Some(DrainNote::Step(reason, text)) = note {
            self.events.record_step(name, state, reason, &text);
        }
        Ok(outcome.requeue_within(again))
    }

    async fn write(
        &self,
        target: DrainTarget<'_>,
        action: DrainAction,
    ) -> Result<ReconcileOutcome, Error> {
        let DrainTarget {
            name, node, state, ..
        } = target;
        let writer = &self.writer;
        match action {
            DrainAction::Nothing
            | DrainAction::Rest {
                forgets_given_up: false,
            } => {}
            DrainAction::Retry => return Ok(ReconcileOutcome::Retry),
            DrainAction::Rest {
                forgets_given_up: true,
            } => writer.forget_given_up(name, state).await?,
            DrainAction::Initialize {
                confirms_node,
                state: missing,
                node: annotates_node,
            } => {
                if confirms_node {
                    writer.confirm_node(name, node).await?;
                }
                if let Some((current, desired)) = missing {
                    writer
                        .initialize_state(name, state, current, desired)
                        .await?;
                }
                if annotates_node {
                    writer.initialize_node(name, node).await?;
                }
            }
            DrainAction::RecordLeftPool(pool) => {
                writer.record_left_pool(name, state, &pool).await?;
            }
            DrainAction::ForgetCordon => {
                writer.end_cordon(name, node, CordonAction::Forget).await?;
            }
            DrainAction::Wait(wait) => self.record_wait(name, state, &wait),
            DrainAction::EndDoubt => self.end_doubt(name, state).await?,
            DrainAction::Cancel => return self.begin_cancellation(name, state).await,
            DrainAction::Begin => self.begin_drain(name, state).await?,
            DrainAction::Withdraw => writer.end_drain(name, node, state, None).await?,
            DrainAction::Cordon => writer.cordon(name, node).await?,
            DrainAction::Suspend {
                forgets_cordon,
                stops_clock,
            } => {
                if forgets_cordon {
                    writer.end_cordon(name, node, CordonAction::Forget).await?;
                }
                self.records.with(name, |it| it.evictions = None);
                if stops_clock {
                    writer.set_start_time(name, state, false).await?;
                }
            }
            DrainAction::SetClock(runs) => writer.set_start_time(name, state, runs).await?,
            DrainAction::Complete => {
                writer.complete_drain(name, state).await?;
                self.records.with(name, |it| it.evictions = None);
            }
            DrainAction::GiveUp(cordon) => self.give_up(target, cordon).await?,
            DrainAction::DrainAllPods => writer.drain_all_pods(name, state).await?,
            DrainAction::Reopen(stop) => writer.reopen_drain(name, state, stop).await?,
            DrainAction::Revoke => writer.revoke_completion(name, state).await?,
            DrainAction::Repeat => writer.start_drain(name, state).await?,
            DrainAction::Move {
                annotations,
                keeps_drain: true,
            } => {
                writer
                    .hand_over_drain(name, node, state, annotations)
                    .await?;
            }
            DrainAction::Move { annotations, .. } => {
                writer.annotate_node(name, node, annotations).await?;
            }
            DrainAction::End { cordon, report } => self.end(target, cordon, report).await?,
        }
        Ok(ReconcileOutcome::Done)
    }

    async fn begin_drain(&self, name: &str, state: &Cached<NodeStateSummary>) -> Result<(), Error> {
        let started = self.writer.start_drain(name, state).await;
        // After a conflict or a lost answer, an earlier attempt may have written the node state.
        // The node then counts as draining until the cache shows the result.
        if started
            .as_ref()
            .is_err_and(|it| !it.is_conflict() && !it.is_result_unknown())
        {
            self.caches.release_slot(name);
        }
        started
    }

    async fn end(
        &self,
        target: DrainTarget<'_>,
        cordon: CordonAction,
        report: bool,
    ) -> Result<(), Error> {
        let DrainTarget {
            name, node, state, ..
        } = target;
        self.writer.end_cordon(name, node, cordon).await?;
        self.machine_pools.resume().await?;
        // This is the last write, so that another replica repeats the others if they are missing.
        if report {
            let duty = self.open_duty(name, node);
            self.writer.end_drain(name, node, state, duty).await?;
        }
        Ok(())
    }

    /// Uncordons a node that could not be drained in time, so that other nodes of the pool can
    /// drain.
    async fn give_up(&self, target: DrainTarget<'_>, cordon: CordonAction) -> Result<(), Error> {
        let DrainTarget {
            name, node, state, ..
        } = target;
        self.writer.end_cordon(name, node, cordon).await?;
        // This is the last write, so that another replica repeats the first one if it is missing.
        self.writer.give_up_drain(name, node, state).await?;
        // Forget the evictions only after the writes. Otherwise, the attempt after a conflict would
        // have to read the pods and their DaemonSets again.
        self.records.with(name, |it| it.evictions = None);
        self.queue.add(DrainKey::PausedPools);
        Ok(())
    }

    /// Records why a request waits.
    fn record_wait(&self, name: &str, state: &Cached<NodeStateSummary>, wait: &RequestWait) {
        match wait {
            RequestWait::Canceling | RequestWait::Confirming | RequestWait::Incomplete => {
                self.postpone(name);
            }
            RequestWait::GivenUp(limit) => {
                let note = limit.given_up();
                self.events
                    .record_cause(name, state, Reason::DrainBlocked, &note);
                self.caches.release_slot(name);
            }
            RequestWait::Held(hold) => {
                self.caches.record_held(name);
                self.events.record_wait(name, state, hold, &hold.text);
            }
            RequestWait::Comparison => {}
            RequestWait::NewSpec => {
                let note = "the policies have changed, so the drain waits until the config daemon \
                            has read the new settings; see: kubectl sriov status";
                self.caches.record_held(name);
                self.events
                    .record_cause(name, state, Reason::DrainWaiting, note);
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
    pub(super) fn postpone(&self, name: &str) {
        self.caches.record_held(name);
        self.events.unblock(name);
    }
}
