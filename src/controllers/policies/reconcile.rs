//! The steps of the reconcile of one node: read it, apply the waits, and then configure it.

use std::time::{Duration, Instant};

use super::{
    PolicyController, ReconcileOutcome,
    key::BATCH_DELAY,
    snapshot::{NoSnapshot, NodeTarget},
    writer::NodeWriteError,
};
use crate::{
    base::object::Cached,
    k8s::{call::CallError as Error, collection::Collection},
    rules::{
        model::{LabelList, NodeSummary},
        rollout::{
            progress::tracker::RolloutEvent,
            stored::NodeStateSummary,
            terms::{NodeWait, WaitReason},
        },
    },
};

/// The delay before the next look at a Node that its watch shows late.
const STALE_NODE_DELAY: Duration = Duration::from_secs(2);
/// The interval of the checks during the wait for a resource in use. No change of this node shows
/// that a watch works again, or that a policy has found another node.
const IN_USE_CHECK: Duration = Duration::from_secs(30);

/// A wait that has not ended.
struct RunningWait {
    wait: NodeWait,
    check_after: Option<Duration>,
}

impl PolicyController {
    pub(super) async fn reconcile_node(
        &self,
        name: &str,
    ) -> Result<ReconcileOutcome, NodeWriteError> {
        let ticket = self.lists.ticket(name);
        self.plugin.caches.wait_until_complete().await?;
        let state = self.states.get(&self.namespace, name);
        let known = state.clone().or_else(|| {
            // A subscriber records the deleted state. Without it, the node would get an empty spec.
            self.states.wait_for_subscribers();
            self.deleted_states.get(name)
        });
        let state = state.as_deref();
        let known = known.as_deref();
        let mut snapshot = match self.snapshot(name, known.map(|state| &state.body)) {
            Ok(snapshot) => snapshot,
            Err(reason) => return self.reconcile_unselected(name, state, reason).await,
        };
        let mut absences = std::mem::take(&mut snapshot.absences);
        let mut orphans = std::mem::take(&mut snapshot.orphans);
        if state.is_none() {
            // A new policy needs a node state, so the wait for that policy would never end.
            absences.retain(|absence| absence.wait.reason != WaitReason::NoPolicy);
            orphans.clear();
        }
        let absence = self.waits.record_absences(name, absences);
        let stored_wait = state.and_then(|state| state.conditions.verdict.wait());
        let was_waiting = stored_wait == Some(WaitReason::ResourceInUse);
        let in_use = self.users.find_wait(name, orphans, was_waiting);
        // Subscribers record the time of each edit. Wait for them, or the node could get an edit in
        // the snapshot without waiting for further edits.
        self.policies.wait_for_subscribers();
        self.pools.wait_for_subscribers();
        let (edits_since, left) = self.waits.take_edit_wait(name);
        if !left.is_zero() {
            self.waits.continue_edit_wait(name, edits_since);
            return Ok(self.queue.postpone(name, left));
        }
        let labels = &snapshot.node.labels;
        let running = self.continue_wait(name, labels, absence).await?;
        let in_use = self.continue_wait(name, labels, in_use).await?;
        let unconfirmed = state.and_then(|state| self.record_report(name, state));
        if let Some(unconfirmed) = &unconfirmed {
            snapshot.selected.set_nics(&unconfirmed.nics);
        }
        let target = NodeTarget {
            name,
            state,
            known,
            snapshot: &snapshot,
            ticket,
        };
        let wait = running.as_ref().map(|running| &running.wait);
        let kept = in_use.as_ref().map(|running| &running.wait);
        let outcome = self
            .configure(target, wait, kept, unconfirmed.is_some())
            .await?;
        if self.lists.is_awaited_by(name) {
            // With a new wait after each list, frequent edits would delay the node without end.
            self.waits.continue_edit_wait(name, edits_since);
        }
        Ok(outcome
            .requeue_within(unconfirmed.map(|unconfirmed| unconfirmed.left))
            .requeue_within(in_use.map(|it| it.check_after.unwrap_or(IN_USE_CHECK)))
            .requeue_within(running.and_then(|running| running.check_after)))
    }

    async fn reconcile_unselected(
        &self,
        name: &str,
        state: Option<&Cached<NodeStateSummary>>,
        reason: NoSnapshot,
    ) -> Result<ReconcileOutcome, NodeWriteError> {
        if !matches!(reason, NoSnapshot::Changed) {
            self.queue.record(RolloutEvent::Unselected(name));
            self.reports.lock().remove(name);
            self.waits.forget(name);
            self.users.forget(name);
        }
        match reason {
            NoSnapshot::Changed => Ok(self.queue.postpone(name, BATCH_DELAY)),
            NoSnapshot::InvalidSelector => Ok(ReconcileOutcome::Done),
            // The labels can be those of another installation. The finalizer of the config removes
            // ours.
            NoSnapshot::NoConfig => {
                self.drift.forget(&name.into());
                self.deleted_states.forget_unless_empty_canary(name);
                Ok(ReconcileOutcome::Done)
            }
            NoSnapshot::Unselected { has_label } => {
                self.clean_up_unselected(name, has_label, state).await
            }
        }
    }

    /// Returns the wait of a node, unless it has ended. At its end, only the API server can confirm
    /// the absence, because a watch that hangs can hide the return.
    async fn continue_wait(
        &self,
        name: &str,
        labels: &LabelList,
        wait: Option<(NodeWait, Option<Instant>)>,
    ) -> Result<Option<RunningWait>, Error> {
        let Some((wait, end)) = wait else {
            return Ok(None);
        };
        let now = tokio::time::Instant::now().into_std();
        let check_after = match end {
            None => None,
            Some(end) if now < end => Some(end - now),
            Some(_) if wait.reason == WaitReason::LabelMissing => {
                if self.read_labels(name).await?.as_ref() == Some(labels) {
                    return Ok(None);
                }
                Some(STALE_NODE_DELAY)
            }
            Some(end) => {
                if self.waits.is_listed_since(end) {
                    return Ok(None);
                }
                self.policies.health().refresh().await?;
                self.pools.health().refresh().await?;
                self.waits.record_lists(now);
                Some(Duration::ZERO)
            }
        };
        Ok(Some(RunningWait { wait, check_after }))
    }

    async fn read_labels(&self, name: &str) -> Result<Option<LabelList>, Error> {
        let mut labels = None;
        Collection::new("/api/v1/nodes")
            .named(name)
            .metadata_only()
            .list(&self.client, |page| {
                for node in page {
                    let node = serde_json::from_str::<NodeSummary>(&node.text);
                    labels = node.ok().map(|node| node.labels);
                }
            })
            .await?;
        Ok(labels)
    }
}
