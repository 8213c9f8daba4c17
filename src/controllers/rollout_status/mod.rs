//! The controller of the status. It writes the conditions of node states, policies and pools, and counts the nodes of policies and
//! pools.
//!
//! ```text
//! node states, Nodes -> NodeTable: history by node ---+-> conditions of the node state --+
//! held nodes, blocked drains -------------------------+-> nodes that a policy or a pool -+-> RolloutStatusWriter: what differs
//!                                                         selects: counts, conditions
//! ```
//!
//! [`crate::rules::rollout::status`] has the rules. Each object is written at most once a second, because a change waits for that time before
//! its reconcile.
//!
//! A policy is ready only after the controller of node policies has compared the node states with this version of the policy. So this
//! controller asks for the nodes that are pending there.

mod nodes;
mod selected;
mod writer;

use std::{collections::HashMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use serde_json::json;
use tokio::time::Instant;
use tracing::debug;

use self::{nodes::NodeTable, writer::RolloutStatusWriter};
use super::{
    calls::NODE_STATE,
    config::follow_plugin_pods,
    controller::{Controller, ControllerContext, Error},
    inputs::ControllerInputs,
    leader::NewLeader,
    node_delays::NodeDelays,
    queue::{Queue, ReconcileOutcome},
};
use crate::{
    api::SriovOperatorConfig,
    base::time,
    caches::{Cache, ClusterStores, ObjectKey},
    rules::rollout::{
        hold::Hold,
        status::{NodeHold, ProgressTimeout, StoredConditions},
        stored::{StoredPolicy, StoredPool},
        tracker::RolloutTracker,
    },
};

/// The time for which the controller collects the changes of an object before it writes the status.
const BATCH_DELAY: Duration = Duration::from_secs(1);
/// The interval at which a node checks if the backlog of specs has ended. Thousands of nodes can wait, so each check counts.
const BACKLOG_CHECK: Duration = Duration::from_secs(3);
/// A new leader changes no conditions for this time after `--leader-settle-time`, because it does not know yet which nodes are held
/// and which drains are blocked.
const SETTLE_MARGIN: Duration = Duration::from_secs(2);

/// The object whose status a reconcile writes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum StatusKey {
    NodeState(Box<str>),
    Policy(Box<str>),
    Pool(Box<str>),
}

/// The time since which the status of an object waits for pending nodes.
type PendingSince = HashMap<StatusKey, Instant>;

/// The controller of the status.
pub struct RolloutStatusController {
    namespace: String,
    config: Cache<SriovOperatorConfig>,
    nodes: Arc<NodeTable>,
    selecting: SelectingObjects,
    delays: NodeDelays,
    pending_since: Mutex<PendingSince>,
    writer: RolloutStatusWriter,
    queue: Queue<StatusKey>,
    new_leader: NewLeader,
}

impl Controller for RolloutStatusController {
    type Key = StatusKey;
    type Context = ControllerContext;
    const NAME: &'static str = "status";
    const DUTY: &'static str = "report the progress of policies";
    const WORKERS: usize = 8;

    fn start(context: &ControllerContext, inputs: &mut ControllerInputs<StatusKey>) -> Self {
        let caches = &context.caches;
        let timeout = ProgressTimeout(context.settings.components.node_progress_timeout);
        let nodes = Arc::new(NodeTable::new(
            caches,
            timeout,
            &context.settings.components.resource_prefix,
        ));
        let selecting = SelectingObjects {
            cluster: Arc::clone(&context.cluster),
            policies: caches.policies(),
            pools: caches.pools(),
        };
        inputs.watch(caches.node_states(), {
            let (nodes, selecting) = (Arc::clone(&nodes), selecting.clone());
            move |change, queue| {
                if nodes.record_state(change) {
                    selecting.add_of(&change.key.name, queue);
                }
                queue.add_after(StatusKey::NodeState(change.key.name.clone()), BATCH_DELAY);
            }
        });
        inputs.watch(caches.nodes(), {
            let (nodes, selecting) = (Arc::clone(&nodes), selecting.clone());
            move |change, queue| {
                let name = &change.key.name;
                let is_changed = nodes.record_node(name);
                if change.before.is_some() && change.has_changed(|node| &node.labels) {
                    // The policies that selected the node before are not known.
                    selecting.add_all(queue);
                } else if is_changed {
                    selecting.add_of(name, queue);
                }
                if change.before.is_none() || change.after.is_none() {
                    selecting.add_waiting(queue);
                }
                if is_changed
                    || change.has_changed(|node| {
                        let mode = (node.allocation(), node.allocation_problem());
                        (
                            node.drain_request(),
                            node.boot,
                            node.is_down,
                            &node.devices,
                            mode,
                        )
                    })
                {
                    queue.add_after(StatusKey::NodeState(name.clone()), BATCH_DELAY);
                }
            }
        });
        let plugin_pods = follow_plugin_pods(caches, {
            let (nodes, selecting, queue) = (
                Arc::clone(&nodes),
                selecting.clone(),
                inputs.queue().clone(),
            );
            move |name, created| {
                if nodes.record_plugin_pod(name, created) {
                    selecting.add_of(name, &queue);
                    queue.add_after(StatusKey::NodeState(name.into()), BATCH_DELAY);
                }
            }
        });
        inputs.subscriptions.push(plugin_pods);
        inputs.watch(caches.policies(), {
            let selecting = selecting.clone();
            move |change, queue| {
                queue.add_after(StatusKey::Policy(change.key.name.clone()), BATCH_DELAY);
                if change.has_changed(|policy| &policy.parsed) {
                    selecting.add_waiting(queue);
                }
            }
        });
        inputs.watch(caches.pools(), |change, queue| {
            queue.add_after(StatusKey::Pool(change.key.name.clone()), BATCH_DELAY);
        });
        let config = inputs.watch(caches.config(), {
            let selecting = selecting.clone();
            move |change, queue| {
                if change.has_changed(|config| &config.spec.config_daemon_node_selector) {
                    selecting.add_all(queue);
                }
            }
        });
        Self {
            namespace: caches.namespace().to_owned(),
            config,
            nodes,
            selecting,
            delays: context.delays.clone(),
            pending_since: Mutex::default(),
            writer: RolloutStatusWriter::new(context),
            queue: inputs.queue().clone(),
            new_leader: NewLeader::new(context),
        }
    }

    async fn follow(&self) {
        loop {
            for node in self.delays.changed().await {
                self.selecting.add_of(&node, &self.queue);
                self.queue
                    .add_after(StatusKey::NodeState(node), BATCH_DELAY);
            }
        }
    }

    async fn reconcile(&self, key: &StatusKey) -> Result<ReconcileOutcome, Error> {
        match key {
            StatusKey::NodeState(name) => self.reconcile_node_state(name).await,
            StatusKey::Policy(name) => self.reconcile_policy(key, name).await,
            StatusKey::Pool(name) => self.reconcile_pool(key, name).await,
        }
    }
}

impl RolloutStatusController {
    async fn reconcile_node_state(&self, name: &str) -> Result<ReconcileOutcome, Error> {
        self.recover_reboots(name).await;
        // The operator deletes the state of a node that does not exist or does not run the config daemon.
        let Some(node) = self.nodes.get(name) else {
            return Ok(ReconcileOutcome::Done);
        };
        if let Some(left) = self.settles_in(&node.state.conditions) {
            return Ok(ReconcileOutcome::RequeueAfter(left));
        }
        let (delay, is_pending) = self.delays.get_with_pending(name);
        if delay.is_undecided || self.is_starting() && is_pending {
            return Ok(ReconcileOutcome::RequeueAfter(BATCH_DELAY));
        }
        // Time has passed, so that the node can be stalled now.
        if self.nodes.refresh(name) {
            self.selecting.add_of(name, &self.queue);
        }
        let hold = delay.hold.as_ref().map(node_hold);
        let view = node.view();
        let blocked = delay.blocked_drain.as_deref();
        let wanted = view
            .node_progress(name)
            .conditions_with(&view.trouble, hold, blocked);
        let stored = &node.state.conditions;
        let conditions = stored.next(&wanted, node.state.generation, time::now());
        let pause = self.nodes.pause(name);
        if !stored.is_equal_to(&conditions) && pause.is_none() {
            // The specs come first, because a write of conditions costs the API server as much as a write of a spec.
            if self.delays.read(RolloutTracker::has_backlog) {
                return Ok(ReconcileOutcome::RequeueAfter(BACKLOG_CHECK));
            }
            // In a large rollout, one write follows the answer of the config daemon. Until then, the conditions have the old generation.
            let now = Instant::now().into_std();
            let is_large = self.delays.read(|tracker| tracker.had_backlog(now));
            if let Some(left) = view.answer_in.filter(|_| is_large) {
                return Ok(ReconcileOutcome::RequeueAfter(left));
            }
            let status = json!({ "conditions": conditions });
            let version = self.writer.apply(&NODE_STATE, name, &node.state, &status);
            if let Some(version) = version.await? {
                let body = node.state.with_conditions(stored.written(&conditions));
                let written = node.state.with(version, body);
                self.nodes.states.record(&self.object(name), written);
            }
        }
        let again = [view.check_in, pause].into_iter().flatten();
        Ok(again
            .min()
            .map_or(ReconcileOutcome::Done, ReconcileOutcome::RequeueAfter))
    }

    /// Counts the reboots of a node that happened before this replica became the leader.
    async fn recover_reboots(&self, name: &str) {
        let Some(node) = self
            .nodes
            .get(name)
            .filter(|_| self.nodes.take_needs_events(name))
        else {
            return;
        };
        let config = self.config.current();
        let skips_drains = config.is_some_and(|config| config.spec.disable_drain == Some(true));
        if skips_drains || node.view().is_draining_or_drained() {
            match self.writer.read_reboot_events(name).await {
                Ok(events) => self.nodes.record_reboot_events(name, &node, events),
                Err(error) => debug!(node = name, %error, "failed to list the reboots of a node"),
            }
        }
    }

    /// Returns how long an object keeps its conditions, because this replica is a new leader.
    fn settles_in(&self, stored: &StoredConditions) -> Option<Duration> {
        self.new_leader
            .settles_in(SETTLE_MARGIN)
            .filter(|_| !stored.is_empty())
    }

    fn object(&self, name: &str) -> ObjectKey {
        ObjectKey::new(&self.namespace, name)
    }
}

/// Returns the hold as the rules see it.
fn node_hold(hold: &Hold) -> NodeHold<'_> {
    NodeHold {
        reason: hold.reason.as_str(),
        text: &hold.text,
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
    /// Adds the policies and pools that select a node.
    fn add_of(&self, node: &str, queue: &Queue<StatusKey>) {
        let pools = self.pools.node_pools();
        let keys = self.cluster.read(|cluster| {
            let Some(node) = cluster.nodes().get(node) else {
                return Vec::new();
            };
            let policies = cluster.policies_of(node).into_iter();
            let policies = policies.map(|policy| StatusKey::Policy(policy.name().into()));
            let pools = pools
                .iter()
                .filter(|pool| pool.is_match(|key| node.label(key)));
            let pools = pools.map(|pool| StatusKey::Pool((**pool.name()).into()));
            policies.chain(pools).collect()
        });
        for key in keys {
            queue.add_after(key, BATCH_DELAY);
        }
    }

    /// Adds the policies that may wait for nodes. Their status also depends on other policies, and on nodes without a node state.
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

    /// Adds all policies and pools.
    fn add_all(&self, queue: &Queue<StatusKey>) {
        self.policies.read(|policies| {
            for key in policies.keys() {
                queue.add_after(StatusKey::Policy(key.name.clone()), BATCH_DELAY);
            }
        });
        self.pools.read(|pools| {
            for key in pools.keys() {
                queue.add_after(StatusKey::Pool(key.name.clone()), BATCH_DELAY);
            }
        });
    }
}
