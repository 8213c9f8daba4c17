//! Decides which of the waiting nodes may change. One reconcile decides about all nodes, so that
//! thousands of held nodes cost no requests.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use jiff::Timestamp;
use kube::Resource;

use super::{
    HoldSource, PolicyController, ReconcileOutcome, deleted_states::unknown_state,
    key::BATCH_DELAY, writer::NodeWriteError,
};
use crate::{
    api::event_reason::Reason,
    base::{
        object::Cached,
        time::{self, span},
    },
    controllers::{
        shared::node_table::StateWithVerdict,
        writes::calls::{POOL, ResourceRef},
    },
    k8s::call::CallError as Error,
    rules::{
        drain::protocol::has_drain_request,
        model::{NodeSummary, pool::Pool, rollout_settings::RolloutSettings},
        rollout::{
            hold::{
                HoldDecision, RolloutDecisions, RolloutInput, RolloutMember, Trials, decide,
                hold_new_canaries, rollout_settings,
            },
            progress::{
                judge::{JudgeSettings, NodeHistory},
                tracker::{RolloutEvent, RolloutTracker},
            },
            stored::NodeStateSummary,
            terms::{NodeWait, WaitReason},
        },
    },
};

/// The backoff after the API server has denied the mark of a canary.
const MARK_RETRY: Duration = Duration::from_secs(10);
/// The delay between two decisions while not all nodes are compared.
const INCOMPLETE_CHECK: Duration = Duration::from_secs(3);

impl PolicyController {
    /// Returns the node state, or the deleted one.
    fn last_state(&self, node: &str) -> Option<Arc<Cached<NodeStateSummary>>> {
        let state = self.states.get(&self.namespace, node);
        state.or_else(|| self.deleted_states.get(node))
    }

    /// Decides about all nodes.
    pub(super) async fn reconcile_rollout(&self) -> Result<ReconcileOutcome, NodeWriteError> {
        match self.decide(None).await {
            // The trials cannot be stored. Decide again without that write, so that only new
            // canaries wait, and their conditions show the error.
            Err(NodeWriteError::Trials(error)) => {
                self.decide(Some(&error)).await?;
                Err(error.into())
            }
            outcome => outcome,
        }
    }

    /// Decides about all nodes. `failed_write` is the reason why the trials cannot be stored.
    async fn decide(
        &self,
        failed_write: Option<&Error>,
    ) -> Result<ReconcileOutcome, NodeWriteError> {
        // This comes before the nodes are read, because more of them can get a change meanwhile.
        let (awaits_nodes, is_complete) = self
            .delays
            .read(|tracker| (tracker.awaits_nodes(), tracker.is_complete()));
        if awaits_nodes {
            // Otherwise, the canaries would be the nodes whose reconcile happens to be first.
            return Ok(ReconcileOutcome::RequeueAfter(BATCH_DELAY));
        }
        let Some(config) = self.config() else {
            // No node changes without a config, and the trials stay for the next one.
            self.apply(&RolloutDecisions::default());
            return Ok(ReconcileOutcome::Done);
        };
        let config = rollout_settings(Some(&config));
        let pools = self.pools.selecting_nodes();
        let stored = self.trials.get();
        let before = stored.as_ref().map_or_default(|it| it.body.clone());
        let names = self.relevant_nodes(&config, &pools, &before);
        if names.is_empty() && before.is_empty() && !self.delays.read(RolloutTracker::has_decisions)
        {
            return Ok(ReconcileOutcome::Done);
        }
        if let Some(requeue) = self.new_leader.catch_up().await? {
            return Ok(requeue);
        }
        let now = time::now();
        let (members, awaits_reconcile) = self.members(&names, &pools, now);
        let input = RolloutInput {
            pools: &pools,
            config: &config,
            members: &members,
            is_complete,
            now,
        };
        let mut trials = before.clone();
        let mut decisions = decide(&input, &mut trials);
        // The cluster can change during a request, so decide again after each one.
        let decide_again = ReconcileOutcome::RequeueAfter(Duration::ZERO);
        if !decisions.unclear.is_empty() {
            let unclear: Vec<Box<str>> = decisions
                .unclear
                .iter()
                .map(|node| Box::from(*node))
                .collect();
            self.compare(&unclear).await?;
            return Ok(decide_again);
        }
        if let Some(error) = failed_write {
            hold_new_canaries(&members, &error.to_string(), &mut decisions);
        } else if trials != before {
            return match self.trials.write(stored.as_deref(), &trials).await {
                Ok(()) => Ok(decide_again),
                Err(error) if error.is_outdated() || error.is_result_unknown() => Err(error.into()),
                Err(error) => Err(NodeWriteError::Trials(error)),
            };
        }
        self.apply(&decisions);
        // A hold that arrived during the decision has revoked only the earlier releases.
        let current = self.config().map(|it| rollout_settings(Some(&it)));
        if current.as_ref() != Some(&config) || self.pools.selecting_nodes() != pools {
            self.queue.record(RolloutEvent::HoldsChanged);
        }
        let denial = self.change_marks(&decisions, now).await?;
        let next = decisions.next.map(|next| span(now, next).max(BATCH_DELAY));
        // Some marks and proofs wait until all nodes are compared.
        let is_provisional = !is_complete || awaits_reconcile;
        let outcome = ReconcileOutcome::Done
            .requeue_within(next)
            .requeue_within(is_provisional.then_some(INCOMPLETE_CHECK))
            .requeue_within(denial.is_some().then_some(MARK_RETRY));
        match (denial, outcome) {
            (Some(error), ReconcileOutcome::RequeueAfter(delay)) if !error.is_outdated() => {
                // The backoff after the error must not delay the other pools.
                self.queue.decide_after(delay);
                Err(error.into())
            }
            _ => Ok(outcome),
        }
    }

    /// Returns the nodes with a change or a mark, and those that wait for a drain if the drain can
    /// be held. With canaries, all nodes count, because their settings prove changes.
    fn relevant_nodes(
        &self,
        config: &RolloutSettings,
        pools: &[Pool],
        trials: &Trials,
    ) -> Vec<Box<str>> {
        let has_canaries =
            config.canary.is_some() || pools.iter().any(|pool| pool.rollout().canary.is_some());
        let mut names = self.delays.read(RolloutTracker::waiting);
        names.extend(
            self.states
                .find_names(|state| has_canaries || state.written.canary.is_some()),
        );
        names.extend(trials.canaries().map(Box::from));
        let missing: Vec<&str> = trials.missing_pools(pools).collect();
        if !missing.is_empty() {
            let awaits_pool = |state: &NodeStateSummary| {
                missing
                    .iter()
                    .any(|it| state.origin.selected_by.pools.contains(*it))
            };
            names.extend(self.states.find_names(awaits_pool));
        }
        if config.can_hold() || pools.iter().any(Pool::can_hold) {
            let has_request = |node: &NodeSummary| has_drain_request(node.drain_request());
            names.extend(self.nodes.find_names(has_request));
        }
        names.sort_unstable();
        names.dedup();
        names
    }

    /// Returns the nodes that exist, and true if one of them waits for a reconcile.
    fn members<'a>(
        &self,
        names: &'a [Box<str>],
        pools: &[Pool],
        now: Timestamp,
    ) -> (Vec<RolloutMember<'a>>, bool) {
        // Wait for the subscribers, so that the node table has each spec and mark that this
        // controller has written, and the nodes of each edited policy are queued.
        self.states.wait_for_subscribers();
        self.policies.wait_for_subscribers();
        let mut members = Vec::new();
        let mut has_queued = false;
        for name in names {
            let Some(node) = self.nodes.get("", name) else {
                continue;
            };
            let (tracked, is_queued) = self
                .delays
                .read(|tracker| (tracker.node(name), tracker.awaits_reconcile(name)));
            let StateWithVerdict { state, verdict } = self
                .table
                .get(name)
                .unwrap_or_else(|| self.judge_deleted(name, &node, now));
            let own_pools = state.origin.selected_by.kept_pools(&node.labels, pools);
            let mut member = self
                .cluster
                .read(|cluster| verdict.rollout_member(name, &node, &state, own_pools, cluster));
            member.uid.clone_from(&node.uid);
            member.has_absence = tracked.has_absence();
            member.is_uncompared = is_queued || member.has_absence;
            if let Some(waiting) = tracked.waiting {
                member.change = Some(waiting.change);
                member.content = waiting.content;
            }
            has_queued |= is_queued;
            members.push(member);
        }
        (members, has_queued)
    }

    /// Judges a node by its deleted node state, which a new leader does not know.
    fn judge_deleted(&self, name: &str, node: &NodeSummary, now: Timestamp) -> StateWithVerdict {
        let state = self.last_state(name).unwrap_or_else(unknown_state);
        let mut history = NodeHistory::recover(node, &state, Some(now));
        let verdict = Arc::new(history.judge(node, &state, JudgeSettings::default(), now));
        StateWithVerdict { state, verdict }
    }

    /// Shares the decisions, and reconciles the nodes that may change.
    fn apply(&self, decisions: &RolloutDecisions<'_>) {
        self.queue.record(RolloutEvent::Decided(&decisions.nodes));
        let mut holders: BTreeMap<HoldSource, (usize, &NodeWait)> = BTreeMap::new();
        for decision in decisions.nodes.values() {
            if let HoldDecision::Hold { hold, pool } = decision {
                holders.entry(pool.clone()).or_insert((0, hold)).0 += 1;
            }
        }
        self.record_holders(&holders);
    }

    /// Records an Event for each pool, or the config, when its rollout begins to wait and when it
    /// continues.
    fn record_holders(&self, holders: &BTreeMap<HoldSource, (usize, &NodeWait)>) {
        let reasons: BTreeMap<HoldSource, WaitReason> = holders
            .iter()
            .map(|(holder, (_, hold))| (holder.clone(), hold.reason))
            .collect();
        let before = std::mem::replace(&mut *self.holders.lock(), reasons);
        for (holder, (count, hold)) in holders {
            if before.get(holder) != Some(&hold.reason) {
                let nodes = if *count == 1 {
                    "node waits"
                } else {
                    "nodes wait"
                };
                let note = format!("{count} {nodes}: {}", hold.text);
                self.record_holder(holder, Reason::RolloutHeld, &note);
            }
        }
        for holder in before
            .keys()
            .filter(|holder| !holders.contains_key(*holder))
        {
            let note = "the rollout continues: no node waits any more";
            self.record_holder(holder, Reason::RolloutContinued, note);
        }
    }

    fn record_holder(&self, holder: &HoldSource, reason: Reason, note: &str) {
        let about = match holder {
            Some(pool) => self.pools.get(&self.namespace, pool).map(|stored| {
                ResourceRef::new(POOL, &self.namespace, pool, &stored.uid).for_events()
            }),
            None => self.config().map(|config| config.object_ref(&())),
        };
        if let Some(about) = about {
            self.events.publish(&about, reason, note);
        }
    }
}
