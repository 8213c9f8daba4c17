//! The controller of drains. It drains nodes for their config daemons, as many at the same time as
//! the pools allow.
//!
//! ```text
//! Nodes, node states, pools -> caches -> budget
//!                                '-> facts -> decide_step <-> inquiries
//!                                                  '-> actions
//! pods of a draining node -> evictions
//! ```
//!
//! The progress of a drain is in annotations (see [`crate::rules::drain`]), so that another replica
//! can continue it. A reconcile never waits for a pod: it sends the evictions and ends, and the
//! watch of the pods triggers the next reconcile. The config daemons decide if nodes drain at all
//! (`disableDrain`), because they request the drains.
//!
//! An administrator can hold a rollout. Then no drain begins, and a drain that has cordoned its
//! node continues.
//!
//! A config daemon that makes no progress delays the drains of other nodes. So this controller also
//! reports such nodes.

mod actions;
mod caches;
mod cancellation;
mod conditions;
mod config_status;
mod early_plugins;
mod events;
mod evictions;
mod inquiries;
mod key;
mod machine_pools;
mod node;
mod pod_calls;
mod pod_restarts;
mod record;
mod replicas;
mod stalled;
mod time_limits;
mod vf_pods;
mod waiting_plugins;
mod writer;

use std::{collections::HashMap, sync::Arc, time::Duration};

use kube::Client;
use parking_lot::Mutex;

pub(crate) use self::key::DrainKey;
use self::{
    caches::{DrainCaches, on_verdict},
    events::DrainEvents,
    key::BATCH_DELAY,
    machine_pools::MachinePools,
    pod_calls::PodCalls,
    record::DrainRecords,
    stalled::StalledNodeFinder,
    writer::DrainWriter,
};
use super::{
    runtime::{Controller, ControllerInputs, Queue, ReconcileOutcome},
    shared::{
        ControllerContext, HoldLists, KeptPause, NewLeader, NodeDelays, NodeTable,
        component_pods::component_pods, node_table::TableReader,
    },
};
use crate::{
    caches::ClusterStores,
    k8s::{
        apply::LiveObject,
        cache::Cache,
        call::{CallError as Error, CallSlots},
    },
    rules::workload::{component_pod::ComponentPod, daemon_set::count_outdated},
};

/// The controller of drains.
pub(crate) struct DrainController {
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
    table: Arc<NodeTable>,
    _reader: TableReader,
    records: DrainRecords,
    component_pods: Cache<ComponentPod>,
    daemon_sets: Cache<LiveObject>,
    /// The fingerprint of the versions of a waiting pod and its node state for which the operator
    /// has decided, by the uid of the pod.
    decided_pods: Mutex<HashMap<Box<str>, u64>>,
    progress_timeout: Duration,
    new_leader: NewLeader,
    lists: HoldLists,
}

impl DrainController {
    /// Creates the controller at the beginning of a leadership.
    pub(super) fn new(
        context: &ControllerContext,
        inputs: &mut ControllerInputs<DrainKey>,
    ) -> Self {
        let namespace = context.caches.namespace();
        let table = context.node_table();
        let reader = table.subscribe({
            let queue = inputs.queue().clone();
            move |change| on_verdict(change, &queue)
        });
        let caches = DrainCaches::new(context, inputs);
        // No drain needs the pods, so the controller does not wait for their list.
        let component_pods = component_pods(&context.caches);
        inputs.subscriptions.push(component_pods.subscribe({
            let queue = inputs.queue().clone();
            move |change| {
                if change
                    .after
                    .is_some_and(|pod| pod.waits_for_daemon || pod.has_started_early)
                {
                    queue.add_after(DrainKey::DevicePlugins, BATCH_DELAY);
                }
                // A cancellation waits for the end of a config daemon.
                if let Some(pod) = change.before.filter(|pod| pod.is_daemon)
                    && change.after.is_none_or(|after| after.uid != pod.uid)
                    && let Some(node) = &pod.node
                {
                    queue.add(DrainKey::Node(node.clone()));
                }
            }
        }));
        let daemon_sets = context.caches.daemon_sets();
        inputs.subscriptions.push(daemon_sets.subscribe({
            let queue = inputs.queue().clone();
            move |change| {
                if change.after.is_some_and(|live| has_old_pods(live)) {
                    queue.add_after(DrainKey::DevicePlugins, BATCH_DELAY);
                }
            }
        }));
        // The policies name the resources whose pods a drain evicts. A change can also outdate a
        // request.
        inputs.watch(context.caches.policies(), |change, queue| {
            if change.has_changed(|policy| &policy.parsed) {
                queue.add_after(DrainKey::Held, BATCH_DELAY);
            }
        });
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
            _reader: reader,
            records: DrainRecords::default(),
            component_pods,
            daemon_sets,
            decided_pods: Mutex::default(),
            progress_timeout: context.settings.components.node_progress_timeout,
            new_leader: NewLeader::new(context),
            lists: HoldLists::new(&context.caches, KeptPause::new(context)),
            caches,
            writer,
            table,
        }
    }
}

impl Controller for DrainController {
    type Key = DrainKey;
    const NAME: &'static str = "drain";
    const DUTY: &'static str = crate::api::condition::DRAIN_DUTY;
    const WORKERS: usize = 32;

    fn node_of(key: &DrainKey) -> Option<&str> {
        match key {
            DrainKey::Node(name) => Some(name),
            _ => None,
        }
    }

    async fn follow(&self) {
        self.lists
            .follow(|node| self.queue.add(DrainKey::Node(node)))
            .await;
    }

    fn is_suspended(&self, key: &DrainKey) -> bool {
        matches!(key, DrainKey::Node(name) if self.lists.is_awaited_by(name))
    }

    fn keys(&self) -> Vec<DrainKey> {
        let nodes = self.caches.nodes.names().into_iter().map(DrainKey::Node);
        let pools = self.caches.pools.names().into_iter().map(DrainKey::Pool);
        let others = [
            DrainKey::PausedPools,
            DrainKey::Conditions,
            DrainKey::DevicePlugins,
        ];
        nodes.chain(pools).chain(others).collect()
    }

    async fn reconcile(&self, key: &DrainKey) -> Result<ReconcileOutcome, Error> {
        match key {
            DrainKey::Node(name) => {
                let counts_for = self.caches.follow_cordon(name, self.is_new(name));
                let outcome = self.reconcile_node(name).await;
                let again = self.follow_restarts(name).await;
                let outcome = outcome?.requeue_within(again).requeue_within(counts_for);
                Ok(outcome.requeue_within(self.follow_cause(name).await?))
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
            DrainKey::DevicePlugins => {
                let outcome = self.reconcile_plugins().await;
                self.restart_early_plugins().await?;
                outcome
            }
            DrainKey::Held => {
                self.caches.add_requesting();
                Ok(ReconcileOutcome::Done)
            }
        }
    }
}

/// Returns true while Kubernetes replaces the pods of a DaemonSet.
fn has_old_pods(live: &LiveObject) -> bool {
    live.as_daemon_set()
        .is_some_and(|it| count_outdated(it) > 0)
}
