//! The controller of drains. It drains nodes for their config daemons, as many at the same time as the pools allow.
//!
//! ```text
//! Nodes, node states, pools -> caches -> budget
//!                                '-> crate::rules::drain::next -> pause the MachineConfigPool, cordon, evict, write the node state
//! pods of a draining node -> evictions
//! ```
//!
//! The progress of a drain is in annotations (see [`crate::rules::drain`]), so that another replica can continue it. A reconcile never waits
//! for a pod: it sends the evictions and ends, and the watch of the pods triggers the next reconcile. The config daemons decide if nodes
//! drain at all (`disableDrain`), because they request the drains.
//!
//! An administrator can hold a rollout. Then no drain begins, and a drain that has begun continues.
//!
//! A config daemon that makes no progress delays the drains of other nodes. So this controller also finds such nodes.

mod caches;
mod conditions;
mod events;
mod evictions;
mod history;
mod key;
mod machine_pools;
mod needless;
mod plugin_pods;
mod pod_calls;
mod reboot_loops;
mod stalled;
mod time_limits;
mod waiting_plugins;
mod writer;

use std::{collections::HashMap, sync::Arc, time::Duration};

use jiff::Timestamp;
use kube::Client;
use parking_lot::Mutex;

pub use self::key::DrainKey;
use self::{
    caches::DrainCaches,
    conditions::{changed_conditions, has_blocked_drain},
    events::DrainEvents,
    evictions::{EvictionProgress, Evictions},
    history::DrainHistory,
    key::BATCH_DELAY,
    machine_pools::{MachinePools, PoolPause},
    plugin_pods::PluginPods,
    pod_calls::PodCalls,
    reboot_loops::RebootLoops,
    stalled::StalledNodeFinder,
    writer::DrainWriter,
};
use super::{
    controller::{Controller, ControllerContext, Error},
    inputs::ControllerInputs,
    leader::NewLeader,
    node_delays::NodeDelays,
    queue::{Queue, ReconcileOutcome},
};
use crate::{
    api::event_reason::Reason,
    base::{text::quote, time::span},
    caches::{Cached, ClusterStores},
    k8s::call::CallSlots,
    rules::{
        drain::{
            CordonAction, DrainRequest, DrainStep, STATE, VfResources, find_next_step, protocol,
        },
        model::{NodeSummary, drain_timeout::TimeoutAction},
        rollout::{stored::NodeStateSummary, tracker::RolloutTracker},
    },
};

/// The interval at which the controller checks if a request is still for an earlier spec.
const OUTDATED_CHECK: Duration = Duration::from_secs(2);

/// The controller of drains.
pub struct DrainController {
    client: Client,
    namespace: String,
    resource_prefix: String,
    cluster: Arc<ClusterStores>,
    caches: Arc<DrainCaches>,
    queue: Queue<DrainKey>,
    writer: Arc<DrainWriter>,
    pod_calls: PodCalls,
    machine_pools: MachinePools,
    events: DrainEvents,
    stalled_nodes: StalledNodeFinder,
    delays: NodeDelays,
    reboot_loops: RebootLoops,
    evictions: Mutex<HashMap<Box<str>, Evictions>>,
    histories: Mutex<HashMap<Box<str>, DrainHistory>>,
    /// `None` while no node waits.
    plugin_pods: Mutex<Option<PluginPods>>,
    progress_timeout: Duration,
    new_leader: NewLeader,
}

impl Controller for DrainController {
    type Key = DrainKey;
    type Context = ControllerContext;
    const NAME: &'static str = "drain";
    const DUTY: &'static str = "drain nodes";
    const WORKERS: usize = 32;

    fn start(context: &ControllerContext, inputs: &mut ControllerInputs<DrainKey>) -> Self {
        let namespace = context.caches.namespace();
        let caches = DrainCaches::new(context, inputs);
        // The policies name the resources whose pods a drain evicts.
        inputs.read(context.caches.policies());
        let slots = CallSlots::default();
        let writer = Arc::new(DrainWriter::new(context, &slots, &caches));
        let queue = inputs.queue();
        queue.add(DrainKey::PausedPools);
        queue.add(DrainKey::Conditions);
        Self {
            client: context.client.clone(),
            namespace: namespace.to_owned(),
            resource_prefix: context.settings.components.resource_prefix.clone(),
            cluster: Arc::clone(&context.cluster),
            queue: queue.clone(),
            pod_calls: PodCalls::new(&context.client, &context.client_without_retry, &slots),
            machine_pools: MachinePools::new(&caches, &writer, &context.delays),
            events: DrainEvents::new(context, queue),
            stalled_nodes: StalledNodeFinder::new(context, &caches),
            delays: context.delays.clone(),
            reboot_loops: RebootLoops::new(&context.caches, inputs),
            evictions: Mutex::default(),
            histories: Mutex::default(),
            plugin_pods: Mutex::default(),
            progress_timeout: context.settings.components.node_progress_timeout,
            new_leader: NewLeader::new(context),
            caches,
            writer,
        }
    }

    async fn reconcile(&self, key: &DrainKey) -> Result<ReconcileOutcome, Error> {
        match key {
            DrainKey::Node(name) => {
                let outcome = self.reconcile_node(name).await?;
                Ok(outcome.requeue_within(self.end_needless_drain(name).await?))
            }
            DrainKey::Pool(name) => {
                self.reconcile_pool(name);
                Ok(ReconcileOutcome::Done)
            }
            DrainKey::PausedPools => self
                .machine_pools
                .resume()
                .await
                .map(|()| ReconcileOutcome::Done),
            DrainKey::Conditions => self.reconcile_conditions().await,
            DrainKey::DevicePlugins => self.reconcile_plugins().await,
            DrainKey::Held => {
                self.caches.add_held();
                Ok(ReconcileOutcome::Done)
            }
        }
    }
}

impl DrainController {
    async fn reconcile_node(&self, name: &str) -> Result<ReconcileOutcome, Error> {
        let Some(node) = self.caches.nodes.get("", name) else {
            self.stop(name);
            return Ok(ReconcileOutcome::Done);
        };
        let state = self.caches.states.get(&self.namespace, name);
        let step = find_next_step(node.view(), state.as_ref().map(|state| state.view()));
        let Some(state) = &state else {
            self.stop(name);
            if let DrainStep::End { cordon, .. } = step {
                self.end_cordon(name, &node, cordon).await?;
            }
            return Ok(ReconcileOutcome::Done);
        };
        match step {
            DrainStep::Begin(request) => return self.begin(name, state, request).await,
            DrainStep::Drain(request) => return self.drain(name, &node, state, request).await,
            DrainStep::Idle => {
                self.stop(name);
                if state.is_daemon_away() && !state.view().is_stale {
                    let note = "the node stays drained until its config daemon is back, but spec.configDaemonNodeSelector of the SriovOperatorConfig does not select the node now; to end the drain, delete the SriovNetworkNodeState";
                    self.events
                        .record_cause(name, state, Reason::DrainWaiting, note);
                }
                if state.drain_given_up().is_some()
                    && !protocol::has_drain_request(node.drain_request())
                {
                    self.writer.forget_given_up(name, state).await?;
                }
            }
            // After an uninstallation, nobody would remove the annotation of the Node.
            DrainStep::Initialize { .. } if self.has_deleted_owner(state) => self.stop(name),
            DrainStep::Initialize {
                wanted,
                current,
                desired,
            } => {
                self.stop(name);
                if wanted {
                    self.writer.initialize_node(name, &node).await?;
                }
                if current || desired {
                    let written = self.writer.initialize_state(name, state, current, desired);
                    written.await?;
                }
            }
            DrainStep::End { cordon, report } => {
                self.stop(name);
                self.end_cordon(name, &node, cordon).await?;
                self.machine_pools.resume().await?;
                // This is the last write, so that another replica repeats the others if they are missing.
                if report {
                    self.writer.end_drain(name, state).await?;
                    let note = "the drain of the node has ended";
                    self.events
                        .record_step(name, state, Reason::DrainEnded, note);
                }
            }
            DrainStep::Forget => {
                self.stop(name);
                self.end_cordon(name, &node, CordonAction::Forget).await?;
            }
            DrainStep::Unknown(request) => {
                self.stop(name);
                let note = format!(
                    "the annotation {STATE} of the Node is {}, but must be Idle, Drain_Required or Reboot_Required",
                    quote(request)
                );
                self.events
                    .record_cause(name, state, Reason::DrainBlocked, &note);
            }
        }
        Ok(ReconcileOutcome::Done)
    }

    /// Returns true if Kubernetes will delete a node state, because its config is deleted.
    fn has_deleted_owner(&self, state: &NodeStateSummary) -> bool {
        let config = self.caches.config.installed();
        let owner = state.written.owner.as_deref();
        owner.is_some() && owner != config.as_ref().map(|config| &*config.uid)
    }

    /// Stops the evictions of a node that does not drain, and lets another node drain instead.
    fn stop(&self, name: &str) {
        self.evictions.lock().remove(name);
        self.events.unblock(name);
        self.caches.held.lock().remove(name);
        self.caches.release_slot(name);
    }

    /// Begins to drain the node if the budget allows it.
    async fn begin(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
        request: DrainRequest,
    ) -> Result<ReconcileOutcome, Error> {
        self.evictions.lock().remove(name);
        if let Some(requeue) = self.new_leader.catch_up().await? {
            return Ok(requeue);
        }
        if let Some(left) = self.retry_in(name, state) {
            self.caches.release_slot(name);
            return Ok(ReconcileOutcome::RequeueAfter(left));
        }
        let now = Timestamp::now();
        if let Some((hold, until)) = self.caches.hold(name, now) {
            self.caches.record_held(name);
            self.events
                .record_cause(name, state, Reason::DrainWaiting, &hold.text);
            return Ok(until.map_or(ReconcileOutcome::Done, |until| {
                let pause = span(now, until);
                ReconcileOutcome::RequeueAfter(pause.max(BATCH_DELAY))
            }));
        }
        if self.delays.has_outdated_request(name) {
            self.caches.record_held(name);
            let note = "the policies have changed, so the drain waits until the node state has the new settings; see: sriov-operator status";
            self.events
                .record_cause(name, state, Reason::DrainWaiting, note);
            return Ok(ReconcileOutcome::RequeueAfter(OUTDATED_CHECK));
        }
        if request == DrainRequest::Reboot
            && let Some(note) = self.reboot_loops.find_cause(name, state)
        {
            self.caches.record_held(name);
            self.events
                .record_cause(name, state, Reason::DrainBlocked, &note);
            return Ok(ReconcileOutcome::Done);
        }
        self.caches.held.lock().remove(name);
        let given_up = state.drain_given_up();
        if let Err(denial) = self.caches.budget(|budget| budget.claim(name, given_up)) {
            let reason = if denial.is_lasting() {
                self.queue.add_after(DrainKey::PausedPools, BATCH_DELAY);
                Reason::DrainBlocked
            } else {
                Reason::DrainWaiting
            };
            self.events
                .record_cause(name, state, reason, &denial.to_string());
            // The conditions say how many nodes wait for a stalled node.
            self.queue.add_after(DrainKey::Conditions, BATCH_DELAY);
            return Ok(ReconcileOutcome::Done);
        }
        match self.writer.start_drain(name, state).await {
            Ok(()) => {
                let note = match request {
                    DrainRequest::Drain => {
                        "the operator evicts the pods that use virtual functions"
                    }
                    DrainRequest::Reboot => {
                        "the operator evicts all pods, because the node will be rebooted"
                    }
                };
                self.events
                    .record_step(name, state, Reason::DrainStarted, note);
                Ok(ReconcileOutcome::Done)
            }
            // An earlier attempt may have written the node state. The node counts as draining until the cache shows the result.
            Err(error) if error.is_conflict() || error.is_result_unknown() => Err(error),
            Err(error) => {
                self.caches.release_slot(name);
                Err(error)
            }
        }
    }

    /// Continues the drain of a node.
    async fn drain(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
        state: &Cached<NodeStateSummary>,
        request: DrainRequest,
    ) -> Result<ReconcileOutcome, Error> {
        let pause = self.machine_pools.pause(name, node).await?;
        // The time limit does not count the time for which the node waits for its MachineConfigPool.
        let can_evict = pause == PoolPause::Paused;
        if state.view().started_by_operator && can_evict != state.drain_started().is_some() {
            self.writer.set_start_time(name, state, can_evict).await?;
            return Ok(ReconcileOutcome::RequeueAfter(Duration::ZERO));
        }
        match pause {
            PoolPause::Paused => {}
            PoolPause::Updating(note) => {
                self.events
                    .record_cause(name, state, Reason::DrainWaiting, &note);
                return Ok(ReconcileOutcome::Done);
            }
            PoolPause::Blocked(note) => {
                self.events
                    .record_cause(name, state, Reason::DrainBlocked, &note);
                return Ok(ReconcileOutcome::Done);
            }
            PoolPause::Unknown(reason) => {
                let note = format!("failed to find the MachineConfigPool of the node: {reason}");
                self.events
                    .record_cause(name, state, Reason::DrainBlocked, &note);
                return Ok(ReconcileOutcome::Retry);
            }
        }
        let is_only_node = self.caches.nodes.read(|nodes| nodes.len() == 1);
        if request == DrainRequest::Reboot && is_only_node {
            let note = "the operator evicts no pods, because the cluster has no other node";
            return self.complete(name, state, note).await;
        }
        let limit = self.time_limit(name, state.drain_started());
        if !node.view().unschedulable {
            self.writer.cordon(name, node).await?;
        }
        let left = limit
            .as_ref()
            .map(|limit| limit.remaining(Timestamp::now()));
        let exceeded = limit.filter(|_| left == Some(Duration::ZERO));
        let mut evictions = self.take_evictions(name, node, state);
        let progress = evictions
            .advance(
                &self.pod_calls,
                request,
                exceeded.as_ref().map(|limit| limit.timeout.action),
            )
            .await;
        self.evictions.lock().insert(name.into(), evictions);
        match progress {
            EvictionProgress::Listing => Ok(ReconcileOutcome::RequeueAfter(evictions::RETRY_PAUSE)),
            EvictionProgress::Done => self.complete(name, state, "the node is drained").await,
            EvictionProgress::Waiting { reason, again } => {
                let reason = match exceeded {
                    Some(limit) => {
                        let note = limit.exceeded_message(reason.as_deref());
                        if limit.timeout.action == TimeoutAction::GiveUp {
                            return self.give_up(name, node, state, &note).await;
                        }
                        Some(note)
                    }
                    None => reason,
                };
                match reason {
                    Some(note) => {
                        let reason = Reason::DrainBlocked;
                        self.events.record_cause(name, state, reason, &note);
                    }
                    None => self.events.unblock(name),
                }
                let left = left.filter(|left| !left.is_zero());
                Ok(ReconcileOutcome::RequeueAfter(
                    left.map_or(again, |left| again.min(left)),
                ))
            }
        }
    }

    /// Returns the evictions of a node. They start again if the node has got other resources.
    fn take_evictions(
        &self,
        name: &str,
        node: &NodeSummary,
        state: &NodeStateSummary,
    ) -> Evictions {
        let stored: Vec<&str> = state
            .written
            .resources
            .with_former(node.former_resources())
            .collect();
        let resources = self
            .cluster
            .read(|cluster| VfResources::of_node(&self.resource_prefix, cluster, name, &stored));
        let known = self.evictions.lock().remove(name);
        let known = known.filter(|known| known.resources == resources);
        known.unwrap_or_else(|| Evictions::start(&self.client, name, resources, &self.queue))
    }

    async fn complete(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
        note: &str,
    ) -> Result<ReconcileOutcome, Error> {
        self.writer.complete_drain(name, state).await?;
        self.events
            .record_step(name, state, Reason::DrainCompleted, note);
        Ok(ReconcileOutcome::Done)
    }

    async fn end_cordon(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
        cordon: CordonAction,
    ) -> Result<(), Error> {
        match cordon {
            CordonAction::Keep => Ok(()),
            CordonAction::Lift => self.writer.release_cordon(name, node, true).await,
            CordonAction::Forget => self.writer.release_cordon(name, node, false).await,
        }
    }

    /// Finds stalled nodes, and writes the conditions of the config if they have changed.
    async fn reconcile_conditions(&self) -> Result<ReconcileOutcome, Error> {
        // A new leader needs this time to find the nodes that cannot drain.
        if let Some(left) = self.new_leader.settles_in(BATCH_DELAY) {
            return Ok(ReconcileOutcome::RequeueAfter(left));
        }
        // It finds them only after its lists, which take seconds in a large cluster.
        let stored = self.caches.config.current();
        if stored.is_some_and(|config| has_blocked_drain(&config))
            && !self.new_leader.has_caught_up_for(BATCH_DELAY)
        {
            self.new_leader.catch_up().await?;
            return Ok(ReconcileOutcome::RequeueAfter(BATCH_DELAY));
        }
        let now = Timestamp::now();
        let stalled = self.stalled_nodes.find(now).await;
        for node in &stalled.listed {
            let (state, note) = (&node.state, &node.description);
            self.events
                .record_cause(&node.name, state, Reason::NodeStalled, note);
        }
        let outcome = stalled
            .check_in
            .map_or(ReconcileOutcome::Done, ReconcileOutcome::RequeueAfter);
        let config = self.caches.config.current();
        let Some(config) = config else {
            return Ok(outcome);
        };
        let is_draining = self.caches.states.read(|states| {
            let mut states = states.values();
            states.any(|state| protocol::is_draining_or_drained(state.drain_progress()))
        });
        let blocked = self.delays.read(RolloutTracker::blocked_drains);
        let changed = changed_conditions(&config, is_draining, &blocked, &stalled, now);
        if let Some(conditions) = changed {
            self.writer.write_conditions(&config, &conditions).await?;
        }
        Ok(outcome)
    }
}
