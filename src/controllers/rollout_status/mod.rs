//! The controller of the status. It writes the conditions of node states, policies and pools, and
//! counts the nodes of policies and pools.
//!
//! ```text
//! NodeTable: verdict by node -------------------------+-> conditions of the node state --+
//! held nodes, blocked drains -------------------------+-> nodes that a policy or a pool -+-> RolloutStatusWriter: what differs
//!                                                         selects: counts, conditions
//! ```
//!
//! [`crate::rules::rollout::conditions`] has the rules. Each object is written at most once a second,
//! because a change waits for that time before its reconcile.
//!
//! A policy is ready only after the controller of node policies has compared the node states with
//! this version of the policy. So this controller asks for the nodes that are pending there.

mod pacing;
mod pod_check;
mod selected;
mod writer;

use std::{collections::HashMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use serde_json::json;
use tokio::time::Instant;
use tracing::debug;

use self::{
    pacing::{CountTimes, DeferredNodes},
    pod_check::PodCheck,
    writer::RolloutStatusWriter,
};
use super::{
    runtime::{Controller, ControllerInputs, Queue, ReconcileOutcome},
    shared::{
        ControllerContext, NewLeader, NodeDelays, NodeTable,
        node_table::{StateWithVerdict, TableReader},
    },
    writes::calls::NODE_STATE,
};
use crate::{
    api::{Condition, SriovOperatorConfig, causes::Cause},
    base::{object::Cached, time},
    caches::ClusterStores,
    k8s::{apply::Repairs, cache::Cache, call::CallError as Error, object::ObjectKey},
    rules::{
        model::NodeSummary,
        rollout::{
            checks::{CheckedNode, CommandFacts, lost_pods::PODS_UNCHECKED},
            conditions::StoredConditions,
            hold::has_pause,
            progress::tracker::RolloutTracker,
            stored::{NodeStateSummary, StoredPolicy, StoredPool},
        },
    },
};

/// The time for which the controller collects the changes of an object before it writes the status.
const BATCH_DELAY: Duration = Duration::from_secs(1);
/// A new leader changes no conditions for this time after `--leader-settle-time`, because it does
/// not know yet which nodes are held and which drains are blocked.
const SETTLE_MARGIN: Duration = Duration::from_secs(2);

/// The object whose status a reconcile writes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum StatusKey {
    NodeState(Box<str>),
    Policy(Box<str>),
    Pool(Box<str>),
}

/// The time since which the status of an object waits for pending nodes.
type PendingSince = HashMap<StatusKey, Instant>;

/// The controller of the status.
pub(crate) struct RolloutStatusController {
    namespace: String,
    config: Cache<SriovOperatorConfig>,
    nodes: Cache<NodeSummary>,
    states: Cache<NodeStateSummary>,
    pods: Arc<PodCheck>,
    table: Arc<NodeTable>,
    _reader: TableReader,
    /// The node states that lose their conditions. The config daemon of version 1.5 replaces the
    /// whole status every 30 seconds.
    lost: Arc<Mutex<Repairs<Box<str>>>>,
    selecting: SelectingObjects,
    delays: NodeDelays,
    pending_since: Mutex<PendingSince>,
    deferred: DeferredNodes,
    count_times: CountTimes,
    writer: RolloutStatusWriter,
    queue: Queue<StatusKey>,
    new_leader: NewLeader,
}

impl Controller for RolloutStatusController {
    type Key = StatusKey;
    const NAME: &'static str = "status";
    const DUTY: &'static str = "report the progress of policies";
    const WORKERS: usize = 8;

    async fn follow(&self) {
        tokio::join!(self.follow_delays(), self.follow_backlog());
    }

    fn keys(&self) -> Vec<StatusKey> {
        let states = self.states.names().into_iter().map(StatusKey::NodeState);
        states.chain(self.selecting.keys()).collect()
    }

    async fn reconcile(&self, key: &StatusKey) -> Result<ReconcileOutcome, Error> {
        // The finalizer reads in the conditions if the pause of a deleted config has held a node.
        let config = self.config.current();
        if config.is_some_and(|it| it.metadata.deletion_timestamp.is_some() && has_pause(&it)) {
            return Ok(ReconcileOutcome::RequeueAfter(BATCH_DELAY));
        }
        match key {
            StatusKey::NodeState(name) => self.reconcile_node_state(name).await,
            StatusKey::Policy(name) => self.reconcile_policy(key, name).await,
            StatusKey::Pool(name) => self.reconcile_pool(key, name).await,
        }
    }
}

impl RolloutStatusController {
    /// Creates the controller at the beginning of a leadership.
    pub(super) fn new(
        context: &ControllerContext,
        inputs: &mut ControllerInputs<StatusKey>,
    ) -> Self {
        let caches = &context.caches;
        let table = context.node_table();
        let selecting = SelectingObjects {
            cluster: Arc::clone(&context.cluster),
            policies: caches.policies(),
            pools: caches.pools(),
        };
        let reader = table.subscribe({
            let selecting = selecting.clone();
            let queue = inputs.queue().clone();
            move |change| selecting.add_with_node(change.name, &queue)
        });
        let lost: Arc<Mutex<Repairs<Box<str>>>> = Arc::default();
        let pods = Arc::new(PodCheck::new(context));
        let states = inputs.watch(caches.node_states(), {
            let (lost, pods) = (Arc::clone(&lost), Arc::clone(&pods));
            move |change, queue| {
                let name = &change.key.name;
                pods.record(name, change.after.map(|it| &it.body));
                match change.before.zip(change.after) {
                    Some((before, after)) if before.uid == after.uid => {
                        if after.conditions.is_empty() && !before.conditions.is_empty() {
                            lost.lock()
                                .record_repair(name, None, Instant::now().into_std());
                        }
                    }
                    _ => lost.lock().forget(name),
                }
                queue.add_after(StatusKey::NodeState(name.clone()), BATCH_DELAY);
            }
        });
        let nodes = inputs.watch(caches.nodes(), {
            let selecting = selecting.clone();
            move |change, queue| {
                if change.before.is_some() && change.has_changed(|node| &node.labels) {
                    // The policies that selected the node before are not known.
                    selecting.add_all(queue);
                }
                if change.before.is_none() || change.after.is_none() {
                    selecting.add_waiting(queue);
                }
            }
        });
        inputs.watch(caches.policies(), {
            let selecting = selecting.clone();
            move |change, queue| {
                queue.add_after(StatusKey::Policy(change.key.name.clone()), BATCH_DELAY);
                if change.has_changed(|policy| &policy.parsed) {
                    selecting.add_waiting(queue);
                }
            }
        });
        inputs.watch(caches.pools(), {
            let cluster = Arc::clone(&context.cluster);
            move |change, queue| {
                queue.add_after(StatusKey::Pool(change.key.name.clone()), BATCH_DELAY);
                // A named pool has the nodes that the other pools leave.
                if change.has_changed(|pool| &pool.nodes) {
                    cluster.read(|cluster| {
                        for pool in cluster.named_pools() {
                            queue.add_after(StatusKey::Pool((**pool.name()).into()), BATCH_DELAY);
                        }
                    });
                }
            }
        });
        let config = inputs.watch(caches.config(), {
            let selecting = selecting.clone();
            move |change, queue| {
                if change.has_changed(|config| (&config.metadata.uid, config.metadata.generation)) {
                    selecting.add_all(queue);
                }
            }
        });
        Self {
            namespace: caches.namespace().to_owned(),
            config,
            nodes,
            states,
            pods,
            table,
            _reader: reader,
            lost,
            selecting,
            delays: context.delays.clone(),
            pending_since: Mutex::default(),
            deferred: DeferredNodes::default(),
            count_times: CountTimes::default(),
            writer: RolloutStatusWriter::new(context),
            queue: inputs.queue().clone(),
            new_leader: NewLeader::new(context),
        }
    }

    async fn reconcile_node_state(&self, name: &str) -> Result<ReconcileOutcome, Error> {
        self.recover_reboots(name).await;
        let times = self.table.refresh(name);
        // The operator deletes the state of a node that does not exist.
        let Some(StateWithVerdict { state, verdict }) = self.table.get(name) else {
            return Ok(ReconcileOutcome::Done);
        };
        let done = ReconcileOutcome::Done.requeue_within(times.next_check_after);
        if let Some(left) = self.settles_in(&state.conditions) {
            return Ok(done.requeue_within(Some(left)));
        }
        // The specs come first, because a write of conditions costs the API server as much as a
        // write of a spec.
        if self.has_backlog() {
            self.deferred.add(name);
            return Ok(done);
        }
        // In a large rollout, wait until the config daemon has reacted to the spec, so that the
        // conditions need only one write. Until then, they have the old generation.
        let now = Instant::now().into_std();
        if times.answer_in.is_some() && self.delays.read(|tracker| tracker.had_backlog(now)) {
            return Ok(done.requeue_within(times.answer_in));
        }
        let (delay, is_pending) = self.delays.get_with_pending(name);
        if delay.is_undecided || self.is_starting() && is_pending {
            return Ok(ReconcileOutcome::RequeueAfter(BATCH_DELAY));
        }
        let Some(node) = self.nodes.get("", name) else {
            return Ok(done);
        };
        let (pods, listed) = self.pods.check(name, &node, &state).await;
        let hold = delay.shown_hold();
        let drain_wait = delay.drain_wait.as_ref();
        let checked = CheckedNode {
            name,
            node: &node,
            state: &state,
            verdict: &verdict,
            lost_pods: &pods.lost,
            is_drain_blocked: drain_wait.is_some_and(|it| it.reason.outlasts_limit()),
            now: time::now(),
            command: CommandFacts::default(),
        };
        let mut found = checked.impairment();
        if pods.is_open() {
            found.causes.insert(0, Cause::new(PODS_UNCHECKED, None));
        }
        let now = checked.now;
        let Some(state) = self.remove_outdated_conditions(name, state).await? else {
            return Ok(done.requeue_within(Some(BATCH_DELAY)));
        };
        let conditions = verdict.all_conditions(name, &state, hold, drain_wait, found, now);
        let retry_in = self.write_conditions(name, &state, conditions).await?;
        listed?;
        let list_in = pods.due.map(|at| at.duration_since(Instant::now()));
        Ok(done.requeue_within(retry_in).requeue_within(list_in))
    }

    /// Returns the node state without the conditions that another field manager has left, or `None`
    /// if it has changed meanwhile.
    async fn remove_outdated_conditions(
        &self,
        name: &str,
        state: Arc<Cached<NodeStateSummary>>,
    ) -> Result<Option<Arc<Cached<NodeStateSummary>>>, Error> {
        let outdated = state.conditions.outdated(state.is_in_progress);
        if outdated.is_empty() {
            return Ok(Some(state));
        }
        let version = self
            .writer
            .remove_conditions(&NODE_STATE, name, &state, &outdated)
            .await?;
        let body = state.with_conditions(state.conditions.without(&outdated));
        Ok(version.map(|version| Arc::new(state.with(version, body))))
    }

    /// Returns the time until the next attempt, if another program keeps removing the conditions.
    async fn write_conditions(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
        conditions: Vec<Condition>,
    ) -> Result<Option<Duration>, Error> {
        if state.conditions.is_equal_to(&conditions) {
            self.pods.record_stored(name);
            return Ok(None);
        }
        let now = Instant::now().into_std();
        if let Err(conflict) = self.lost.lock().check_repair(&name.into(), now) {
            return Ok(Some(conflict.retry_in));
        }
        let status = json!({ "conditions": conditions });
        if let Some(version) = self.writer.apply(&NODE_STATE, name, state, status).await? {
            let body = state.with_conditions(state.conditions.written(&conditions));
            self.states
                .record(&self.object(name), state.with(version, body));
            self.pods.record_stored(name);
        }
        Ok(None)
    }

    fn has_backlog(&self) -> bool {
        self.delays.read(RolloutTracker::has_backlog)
    }

    async fn follow_backlog(&self) {
        loop {
            for node in self.deferred.take_after(|| self.has_backlog()).await {
                self.queue.add(StatusKey::NodeState(node));
            }
        }
    }

    async fn follow_delays(&self) {
        loop {
            for node in self.delays.changed().await {
                self.queue
                    .add_after(StatusKey::NodeState(node), BATCH_DELAY);
            }
            // A node that waits for a label also counts for objects that do not select it now.
            self.selecting.add_all(&self.queue);
        }
    }

    /// Counts the reboots of a node that happened before this replica became the leader.
    async fn recover_reboots(&self, name: &str) {
        if !self.table.take_needs_events(name) {
            return;
        }
        match self.writer.read_reboot_events(name).await {
            Ok(events) => self.table.record_reboot_events(name, events),
            Err(error) => debug!(node = name, %error, "failed to list the reboots of a node"),
        }
    }

    /// Returns how long an object keeps its conditions, because this replica is a new leader.
    fn settles_in(&self, stored: &StoredConditions) -> Option<Duration> {
        if stored.is_empty() {
            return None;
        }
        self.new_leader.settles_in(SETTLE_MARGIN)
    }

    fn object(&self, name: &str) -> ObjectKey {
        ObjectKey::new(&self.namespace, name)
    }
}

/// Finds the policies and pools whose status depends on a node.
#[derive(Clone)]
struct SelectingObjects {
    cluster: Arc<ClusterStores>,
    policies: Cache<StoredPolicy>,
    pools: Cache<StoredPool>,
}

impl SelectingObjects {
    /// Adds the node state of a node, and the policies and pools that select the node.
    fn add_with_node(&self, node: &str, queue: &Queue<StatusKey>) {
        queue.add_after(StatusKey::NodeState(node.into()), BATCH_DELAY);
        let pools = self.pools.selecting_nodes();
        let keys = self.cluster.read(|cluster| {
            let Some(node) = cluster.nodes().get(node) else {
                return Vec::new();
            };
            let policies = cluster
                .policies_of(node)
                .into_iter()
                .map(|policy| StatusKey::Policy(policy.name().into()));
            let pools = pools
                .iter()
                .chain(cluster.named_pools())
                .filter(|pool| pool.is_match(|key| node.label(key)))
                .map(|pool| StatusKey::Pool((**pool.name()).into()));
            policies.chain(pools).collect()
        });
        for key in keys {
            queue.add_after(key, BATCH_DELAY);
        }
    }

    /// Adds the policies that may wait for nodes. Their status also depends on other policies, and
    /// on nodes without a node state.
    fn add_waiting(&self, queue: &Queue<StatusKey>) {
        self.policies.read(|policies| {
            for (key, policy) in policies {
                if policy
                    .parsed
                    .as_ref()
                    .is_ok_and(|it| it.may_wait_for_nodes())
                {
                    queue.add_after(StatusKey::Policy(key.name.clone()), BATCH_DELAY);
                }
            }
        });
    }

    fn add_all(&self, queue: &Queue<StatusKey>) {
        for key in self.keys() {
            queue.add_after(key, BATCH_DELAY);
        }
    }

    /// Returns the keys of all policies and pools.
    fn keys(&self) -> impl Iterator<Item = StatusKey> {
        let policies = self.policies.names().into_iter().map(StatusKey::Policy);
        policies.chain(self.pools.names().into_iter().map(StatusKey::Pool))
    }
}
