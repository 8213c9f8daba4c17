//! Decides which of the waiting nodes may change. One reconcile decides about all nodes, so that thousands of held nodes cost no requests.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use jiff::{Timestamp, Unit};
use kube::{Resource, ResourceExt};
use tracing::warn;

use super::{
    HoldSource, PolicyController, PolicyKey, ReconcileOutcome, deleted_states::unknown_state,
    key::BATCH_DELAY, writer::NodeWriteError,
};
use crate::{
    api::{SriovNetworkNodeState, SriovNetworkNodeStateSpec, event_reason::Reason},
    base::{
        fingerprint::fingerprint,
        time::{self, span},
    },
    caches::{Cached, ObjectKey},
    controllers::{
        calls::{POOL, ResourceRef},
        node_table::JudgedNode,
    },
    rules::{
        drain::protocol::has_drain_request,
        model::{Cluster, NodeSummary, pool::Pool},
        node::config_daemon::ReportedNode,
        node_state::{hash_spec, placement::DaemonPlacement},
        rollout::{
            hold::{
                CanaryMark, CurrentHolds, Hold, HoldDecision, HoldReason, MarkChange,
                PendingChange, RolloutDecisions, RolloutNode, RolloutState, decide_again,
                is_drain_needed, rollout_settings,
            },
            judge::{JudgeSettings, NodeHistory},
            stored::{NodeStateSummary, WrittenState},
            tracker::{ChangeRelease, RolloutEvent, RolloutTracker},
        },
    },
};

/// The pause after the API server has denied the mark of a canary.
const MARK_RETRY: Duration = Duration::from_secs(10);
/// The pause between two decisions while a new leader has not compared all nodes.
const INCOMPLETE_CHECK: Duration = Duration::from_secs(3);
/// Up to this number, node states are read one by one.
const MAX_SINGLE_READS: usize = 10;

impl PolicyController {
    /// Returns whether annotations or an invalid policy can hold a node.
    pub(super) fn can_be_held(&self, node: &str) -> bool {
        let state = self.last_state(node).unwrap_or_else(unknown_state);
        if self.find_policy_hold(node, &state).is_some() {
            return true;
        }
        let config = self.config();
        if rollout_settings(config.as_ref().map(|config| &config.body)).can_hold() {
            return true;
        }
        let mut pools = self.pools.node_pools();
        pools.retain(Pool::can_hold);
        if pools.iter().any(|pool| pool.selector_error().is_some()) {
            return true;
        }
        self.cluster.read(|cluster| {
            let node = cluster.nodes().get(node);
            node.is_some_and(|node| {
                pools
                    .iter()
                    .any(|pool| pool.is_match(|key| node.label(key)))
            })
        })
    }

    /// Returns the node state, or the deleted one.
    fn last_state(&self, node: &str) -> Option<Arc<Cached<NodeStateSummary>>> {
        let state = self.states.get(&self.namespace, node);
        state.or_else(|| self.deleted_states.get(node))
    }

    fn find_policy_hold(&self, node: &str, state: &NodeStateSummary) -> Option<Hold> {
        let policies = &state.written.policies;
        self.cluster
            .read(|cluster| policies.find_node_hold(cluster, node, &state.nics))
    }

    /// Decides about all nodes.
    pub(super) async fn reconcile_rollout(&self) -> Result<ReconcileOutcome, NodeWriteError> {
        // This comes before the nodes are read, because more of them can get a change meanwhile.
        let (awaits_nodes, is_complete) = self
            .delays
            .read(|tracker| (tracker.awaits_nodes(), tracker.is_complete()));
        if awaits_nodes {
            // Otherwise, the canaries would be the nodes whose reconcile happens to be first.
            return Ok(ReconcileOutcome::RequeueAfter(BATCH_DELAY));
        }
        let (config, pools) = (self.config(), self.pools.node_pools());
        let config = rollout_settings(config.as_ref().map(|config| &config.body));
        let can_hold = config.can_hold() || pools.iter().any(Pool::can_hold);
        let now = time::now();
        let names = self.relevant_nodes(can_hold);
        if names.is_empty() && !self.delays.read(RolloutTracker::has_decisions) {
            return Ok(ReconcileOutcome::Done);
        }
        if let Some(requeue) = self.new_leader.catch_up().await? {
            return Ok(requeue);
        }
        let nodes = self.views(&names, &CurrentHolds::new(&pools, &config, now), now);
        let state = RolloutState {
            pools: &pools,
            config: &config,
            nodes: &nodes,
            is_complete,
            now,
        };
        let decisions = decide_again(&state, &mut self.lone_canaries.lock());
        if !decisions.unclear.is_empty() {
            let unclear = decisions.unclear.iter();
            let unclear: Vec<Box<str>> = unclear.map(|node| Box::from(*node)).collect();
            self.compare(&unclear).await?;
            // Meanwhile, other nodes may have a change, and an annotation may hold them.
            return Ok(ReconcileOutcome::RequeueAfter(Duration::ZERO));
        }
        self.apply(&decisions);
        let are_marked = self.change_marks(&decisions, now).await?;
        if !is_complete {
            // The controller removes the marks after it has compared all nodes.
            return Ok(ReconcileOutcome::RequeueAfter(INCOMPLETE_CHECK));
        }
        let next = decisions.next.map(|next| span(now, next).max(BATCH_DELAY));
        let retry = (!are_marked).then_some(MARK_RETRY);
        let outcome = ReconcileOutcome::Done.requeue_within(next);
        Ok(outcome.requeue_within(retry))
    }

    /// Writes the marks of the canaries. Returns false if the API server has denied one, which must not stop other pools.
    async fn change_marks(
        &self,
        decisions: &RolloutDecisions<'_>,
        now: Timestamp,
    ) -> Result<bool, NodeWriteError> {
        let mut are_marked = true;
        for (node, change) in &decisions.marks {
            // The reconcile of a released node writes the node state at the same time, with a new mark.
            if let Some(HoldDecision::Release { .. }) = decisions.nodes.get(node) {
                continue;
            }
            match self.change_mark(node, *change, now).await {
                Err(NodeWriteError::Call(error)) if !error.is_unanswered() => {
                    warn!(node, %error, "failed to mark a canary");
                    are_marked = false;
                }
                other => other?,
            }
        }
        Ok(are_marked)
    }

    /// Returns the nodes with a change or a mark, and those that wait for a drain if the drain can be held.
    fn relevant_nodes(&self, can_hold: bool) -> Vec<Box<str>> {
        let mut names = self.delays.read(RolloutTracker::waiting);
        let is_marked = |state: &NodeStateSummary| state.written.canary.is_some();
        names.extend(self.states.find_names(is_marked));
        if can_hold {
            let has_request = |node: &NodeSummary| has_drain_request(node.drain_request());
            names.extend(self.nodes.find_names(has_request));
        }
        names.sort_unstable();
        names.dedup();
        names
    }

    fn views<'a>(
        &self,
        names: &'a [Box<str>],
        holds: &CurrentHolds<'_>,
        now: Timestamp,
    ) -> Vec<RolloutNode<'a>> {
        // From here on, the table has each spec and each mark that this controller has written.
        self.states.wait_for_subscribers();
        let view = |name: &'a str| {
            let waiting = self.delays.get(name).waiting;
            let JudgedNode { state, verdict } = match self.table.get(name) {
                Some(judged) => judged,
                None => self.judge_deleted(name, waiting.is_some(), now)?,
            };
            let view = self
                .cluster
                .read(|cluster| verdict.rollout_node((name, &state), holds, cluster))?;
            let is_canary = waiting
                .as_ref()
                .is_some_and(|waiting| waiting.release == Some(ChangeRelease::Canary));
            let mark = state.written.canary;
            let mut change = waiting.map(|waiting| waiting.change);
            if change.is_none() && mark.is_some() && self.is_outdated(name, &state) {
                // A policy has just changed.
                self.queue.add(PolicyKey::Node(name.into()));
                change = Some(PendingChange::DRAIN);
            }
            Some(RolloutNode {
                change,
                canary: mark.or_else(|| is_canary.then(CanaryMark::default)),
                ..view
            })
        };
        names.iter().map(AsRef::as_ref).filter_map(view).collect()
    }

    /// Judges a node by its deleted node state. A new leader does not know that of a node that waits.
    fn judge_deleted(&self, name: &str, is_waiting: bool, now: Timestamp) -> Option<JudgedNode> {
        let node = self.nodes.get("", name)?;
        let state = self
            .last_state(name)
            .or_else(|| is_waiting.then(unknown_state))?;
        let mut history = NodeHistory::recover(&node, &state, Some(now));
        let verdict = Arc::new(history.judge(&node, &state, JudgeSettings::default(), now));
        Some(JudgedNode { state, verdict })
    }

    /// Returns the new spec of a node with its hash, if its config daemon has reported all NICs.
    fn new_spec(
        &self,
        node: &str,
        state: &NodeStateSummary,
    ) -> Option<(SriovNetworkNodeStateSpec, u64)> {
        let placement = self.placement(node, Some(state));
        let DaemonPlacement::Selected(selected) = placement else {
            return None;
        };
        let spec = self
            .is_report_complete(node, state)
            .then(|| selected.plan(None).spec)?;
        let spec_hash = hash_spec(&spec);
        Some((spec, spec_hash))
    }

    fn is_outdated(&self, node: &str, state: &NodeStateSummary) -> bool {
        let new = self.new_spec(node, state);
        new.is_some_and(|(_, spec_hash)| spec_hash != state.written.spec_hash)
    }

    /// Returns a value that changes with everything that decides if a spec needs a drain, so that no comparison outlasts its facts.
    pub(super) fn identify_change(&self, spec_hash: u64, state: Option<&NodeStateSummary>) -> u64 {
        let report = state.map(|state| (&state.nics, state.is_in_progress, &state.error));
        let settings = self.cluster.read(Cluster::daemon_settings);
        fingerprint((spec_hash, report, settings))
    }

    /// Finds out which changes need a drain.
    async fn compare(&self, nodes: &[Box<str>]) -> Result<(), NodeWriteError> {
        let compare = |state: &SriovNetworkNodeState| {
            if nodes.binary_search(&state.name_any().into()).is_ok() {
                self.compare_state(state);
            }
        };
        if nodes.len() <= MAX_SINGLE_READS {
            for node in nodes {
                self.writer.read_states(Some(node), compare).await?;
            }
        } else {
            self.writer.read_states(None, compare).await?;
        }
        for node in nodes {
            let waiting = self.delays.get(node).waiting;
            if let Some(waiting) = waiting.filter(|waiting| waiting.change.needs_drain.is_none()) {
                // Assume a drain, because the node has not reported its NICs.
                self.queue.record(RolloutEvent::Compared {
                    node,
                    spec_hash: waiting.spec_hash,
                    needs_drain: true,
                });
            }
        }
        Ok(())
    }

    fn compare_state(&self, read: &SriovNetworkNodeState) {
        let name = read.name_any();
        let state = self.states.get(&self.namespace, &name);
        let state = state.as_ref().map(|state| &state.body);
        let new = state.and_then(|state| self.new_spec(&name, state));
        if let (Some((new, spec_hash)), Some(status)) = (new, &read.status) {
            let (reported, stored) = (ReportedNode::from(status), &read.spec);
            let settings = self.cluster.read(Cluster::daemon_settings);
            let needs_drain = is_drain_needed(&reported, stored, &new, settings);
            self.queue.record(RolloutEvent::Compared {
                node: &name,
                spec_hash: self.identify_change(spec_hash, state),
                needs_drain,
            });
        }
    }

    /// Shares the decisions, and reconciles the nodes that may change.
    fn apply(&self, decisions: &RolloutDecisions<'_>) {
        self.queue.record(RolloutEvent::Decided(&decisions.nodes));
        let mut holders: BTreeMap<HoldSource, (usize, &Hold)> = BTreeMap::new();
        for decision in decisions.nodes.values() {
            if let HoldDecision::Hold { hold, pool } = decision {
                holders.entry(pool.clone()).or_insert((0, hold)).0 += 1;
            }
        }
        self.record_holders(&holders);
    }

    /// Records an Event for each pool, or the config, when its rollout begins to wait and when it continues.
    fn record_holders(&self, holders: &BTreeMap<HoldSource, (usize, &Hold)>) {
        let reasons: BTreeMap<HoldSource, HoldReason> = holders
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

    /// Writes the mark of a canary.
    async fn change_mark(
        &self,
        node: &str,
        change: MarkChange,
        now: Timestamp,
    ) -> Result<(), NodeWriteError> {
        let Some(state) = self.states.get(&self.namespace, node) else {
            return Ok(());
        };
        let Some(mark) = state.written.canary else {
            return Ok(());
        };
        let canary = match change {
            MarkChange::Remove => None,
            MarkChange::Ready => Some(CanaryMark {
                ready_since: now.round(Unit::Second).ok(),
                ..mark
            }),
            MarkChange::NotReady => Some(CanaryMark {
                ready_since: None,
                ..mark
            }),
        };
        let written = WrittenState {
            canary,
            ..state.written.clone()
        };
        self.repair_state(node, &state, written).await
    }

    /// Writes the metadata of a node state, and keeps its spec.
    pub(super) async fn repair_state(
        &self,
        node: &str,
        state: &Cached<NodeStateSummary>,
        written: WrittenState,
    ) -> Result<(), NodeWriteError> {
        let written = self.writer.change_state(node, state, None, written);
        if let Some(state) = written.await? {
            self.states
                .record(&ObjectKey::new(&self.namespace, node), state);
        }
        Ok(())
    }
}
