//! The controller of node policies. It writes the `SriovNetworkNodeState` of each node, the node's
//! key in the `ConfigMap` `device-plugin-config`, and the label
//! `sriovnetwork.openshift.io/device-plugin` of the Node.
//!
//! ```text
//! nodes, node states, policies, pools, config, ConfigMap -> keys: one per node -> placement -> node_state::plan
//!                                                                                    |
//!                                  node state, label, key in the ConfigMap, pod of the device plugin
//! ```
//!
//! [`crate::rules::node_state`] decides the desired state of a node. This controller writes the
//! objects that differ. If a node needs a device plugin, the controller writes the ConfigMap first
//! and the node state last. The reason is that the config daemon restarts the device plugin after a
//! change of the node state. Otherwise, the order is the reverse.
//!
//! `rules::rollout::change` names the next change of a node, or its wait for something that is
//! missing. If annotations can hold a node, its change waits until [`crate::rules::rollout::hold`]
//! allows it. The watch of such an annotation can be late, so new lists confirm each change.
//!
//! If somebody deletes the state of an existing node, the operator creates it again with the former
//! spec. If a held change makes the former spec unknown, the node has no node state until the hold
//! ends. Meanwhile, its config daemon changes nothing. A leader that has not seen the deletion does
//! not know the NICs, and treats the node as a new one.

mod changes;
mod confirmation;
mod crds;
mod deleted_states;
mod effects;
mod key;
mod marks;
mod mode;
mod node;
mod node_writes;
mod plugin_caches;
mod plugin_config;
mod reboot_guard;
mod reconcile;
mod reports;
mod resource_users;
mod rollout;
mod snapshot;
mod stale;
mod trial_store;
mod waits;
mod writer;

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
    time::Duration,
};

use k8s_openapi::api::core::v1::ObjectReference;
use kube::{Client, Resource};
use parking_lot::Mutex;
use tokio::sync::watch;

pub(crate) use self::key::PolicyKey;
use self::{
    changes::{
        on_config, on_daemon_set, on_first_plugin_map, on_node, on_plugin_map, on_policy, on_pool,
        on_state, on_verdict,
    },
    crds::WatchedCrds,
    deleted_states::DeletedStates,
    key::PolicyQueue,
    plugin_caches::PluginCaches,
    plugin_config::PluginConfig,
    resource_users::ResourceUsers,
    trial_store::TrialStore,
    waits::WaitTimes,
    writer::{NodeWriteError, NodeWriter},
};
use super::{
    runtime::{Controller, ControllerInputs, ReconcileOutcome},
    shared::{
        ControllerContext, HoldLists, KeptPause, NewLeader, NodeDelays, NodeTable,
        node_table::TableReader,
    },
    writes::{
        calls::{NODE_STATE, POLICY, POOL, ResourceRef},
        drift::Drift,
        patcher::Patcher,
    },
};
use crate::{
    api::{SriovOperatorConfig, event_reason::Reason},
    base::object::Cached,
    caches::ClusterStores,
    k8s::{
        apply::{Kind, LiveObject},
        cache::Cache,
        call::{CallError as Error, CallSlots},
        events::Events,
    },
    rules::{
        model::{NodeSummary, node_policy::EFFECT_OF_INVALID},
        node_state::{
            self, NicReports,
            placement::{daemon_selector, manages_bridges},
        },
        rollout::{
            progress::tracker::{ReconcileStep, RolloutEvent},
            stored::{NodeStateSummary, StoredPolicy, StoredPool},
            terms::WaitReason,
        },
    },
};

/// The object whose annotations hold nodes: the name of a pool, or `None` for the config.
type HoldSource = Option<Arc<str>>;

/// The controller of node policies.
pub(crate) struct PolicyController {
    cluster: Arc<ClusterStores>,
    config: Cache<SriovOperatorConfig>,
    nodes: Cache<NodeSummary>,
    states: Cache<NodeStateSummary>,
    table: Arc<NodeTable>,
    _reader: TableReader,
    deleted_states: DeletedStates,
    reports: Mutex<HashMap<Box<str>, NicReports>>,
    policies: Cache<StoredPolicy>,
    pools: Cache<StoredPool>,
    daemon_sets: Cache<LiveObject>,
    plugin: PluginConfig,
    foreign_maps: watch::Sender<Vec<&'static str>>,
    writer: NodeWriter,
    patcher: Patcher<NodeSummary>,
    new_leader: NewLeader,
    lists: HoldLists,
    delays: NodeDelays,
    /// The pools, or the config, whose annotations hold nodes.
    holders: Mutex<BTreeMap<HoldSource, WaitReason>>,
    trials: TrialStore,
    waits: WaitTimes,
    users: ResourceUsers,
    crds: WatchedCrds,
    client: Client,
    events: Events,
    /// The hash of the spec of each node state, by node.
    drift: Drift<Box<str>, u64>,
    queue: PolicyQueue,
    namespace: String,
    stale_after: Duration,
    progress_timeout: Duration,
    has_external_drainer: bool,
    has_dra_image: bool,
}

impl Controller for PolicyController {
    type Key = PolicyKey;

    const NAME: &'static str = "sriovnetworknodepolicy";
    const DUTY: &'static str = crate::api::condition::POLICY_DUTY;
    // Nodes that wait for a write of the ConfigMap share the write.
    const WORKERS: usize = 256;

    fn node_of(key: &PolicyKey) -> Option<&str> {
        match key {
            PolicyKey::Node(name) => Some(name),
            _ => None,
        }
    }

    async fn follow(&self) {
        self.lists
            .follow(|node| self.queue.add(PolicyKey::Node(node)))
            .await;
    }

    fn is_suspended(&self, key: &PolicyKey) -> bool {
        matches!(key, PolicyKey::Node(name) if self.lists.is_awaited_by(name))
    }

    fn keys(&self) -> Vec<PolicyKey> {
        let nodes = self.node_names().into_iter().map(PolicyKey::Node);
        let policies = self.policies.names().into_iter().map(PolicyKey::Policy);
        nodes.chain(policies).chain([PolicyKey::Rollout]).collect()
    }

    async fn reconcile(&self, key: &PolicyKey) -> Result<ReconcileOutcome, Error> {
        self.queue.record_step(key, ReconcileStep::Began);
        let outcome = match key {
            PolicyKey::All => self.reconcile_all().await,
            PolicyKey::Policy(name) => {
                self.reconcile_policy(name);
                Ok(ReconcileOutcome::Done)
            }
            PolicyKey::Node(name) => self.reconcile_node(name).await,
            PolicyKey::Rollout => self.reconcile_rollout().await,
        };
        let step = match outcome {
            Ok(_) => ReconcileStep::Succeeded,
            Err(_) => ReconcileStep::Failed,
        };
        self.queue.record_step(key, step);
        match outcome {
            Ok(outcome) => Ok(outcome),
            Err(NodeWriteError::Call(error) | NodeWriteError::Trials(error)) => Err(error),
            Err(NodeWriteError::NoRoom) => Ok(ReconcileOutcome::Retry),
        }
    }
}

impl Drop for PolicyController {
    fn drop(&mut self) {
        self.queue.record(RolloutEvent::LeadershipLost);
    }
}

impl PolicyController {
    /// Creates the controller at the beginning of a leadership.
    pub(super) fn new(
        context: &ControllerContext,
        inputs: &mut ControllerInputs<PolicyKey>,
    ) -> Self {
        let client = &context.client;
        let caches = &context.caches;
        let namespace = caches.namespace();
        let has_dra_image = !context.settings.components.dra_driver_image.is_empty();
        let queue = PolicyQueue::new(inputs.queue(), &context.delays);
        queue.record(RolloutEvent::LeadershipBegan);
        let table = context.node_table();
        let reader = table.subscribe({
            let queue = queue.clone();
            move |change| on_verdict(change, &queue)
        });
        let waits = WaitTimes::default();
        let config = queue.watch(inputs, caches.config(), on_config);
        let pools = queue.watch(inputs, caches.pools(), {
            let waits = waits.clone();
            move |change, queue| on_pool(change, queue, &waits)
        });
        queue.watch(inputs, caches.supported_nics(), |change, queue| {
            if change.has_changed(|nics| &nics.ids) {
                queue.add(PolicyKey::All);
            }
        });
        let nodes = queue.watch(inputs, caches.nodes(), on_node);
        let deleted_states = DeletedStates::default();
        let deleted = deleted_states.clone();
        let states = queue.watch(inputs, caches.node_states(), move |change, queue| {
            deleted.record(change);
            on_state(change, queue);
        });
        let policies = queue.watch(inputs, caches.policies(), {
            let cluster = Arc::clone(&context.cluster);
            let waits = waits.clone();
            move |change, queue| {
                on_policy(change, queue, &waits, &cluster);
                // The policies of other nodes share the class of a resource.
                if has_dra_image && change.has_changed(|policy| &policy.parsed) {
                    queue.add(PolicyKey::All);
                }
            }
        });
        queue.watch(inputs, caches.plugin_config(), on_first_plugin_map);
        let plugin_caches = PluginCaches::new(caches, {
            let queue = queue.clone();
            move |change| on_plugin_map(change, &queue)
        });
        let daemon_sets = queue.watch(inputs, caches.daemon_sets(), on_daemon_set);
        queue.add(PolicyKey::All);
        let slots = CallSlots::default();
        Self {
            cluster: Arc::clone(&context.cluster),
            new_leader: NewLeader::new(context),
            lists: HoldLists::new(caches, KeptPause::new(context)),
            config,
            patcher: Patcher::new(client, &slots, Kind::NODE, "", &nodes),
            nodes,
            states,
            table,
            _reader: reader,
            deleted_states,
            reports: Mutex::default(),
            policies,
            pools,
            daemon_sets,
            plugin: PluginConfig::new(client, &slots, namespace, plugin_caches),
            foreign_maps: context.shared.foreign_plugin_maps.clone(),
            writer: NodeWriter::new(context, &slots),
            delays: context.delays.clone(),
            holders: Mutex::default(),
            trials: TrialStore::new(context, inputs, &queue),
            waits,
            users: ResourceUsers::new(context, &queue),
            crds: WatchedCrds::new(caches, inputs, &queue),
            client: client.clone(),
            events: context.events.clone(),
            drift: Drift::new("node-states", &context.metrics),
            queue,
            namespace: namespace.to_owned(),
            stale_after: context.settings.components.stale_node_state_cleanup_delay,
            progress_timeout: context.settings.components.node_progress_timeout,
            has_external_drainer: context.settings.components.use_external_drainer,
            has_dra_image,
        }
    }

    /// Returns the config, unless it is being deleted.
    fn config(&self) -> Option<Arc<Cached<SriovOperatorConfig>>> {
        self.config.installed()
    }

    fn state_reference(&self, node: &str, state: &Cached<NodeStateSummary>) -> ObjectReference {
        ResourceRef::new(NODE_STATE, &self.namespace, node, &state.uid).for_events()
    }

    /// Returns the names of the Nodes, and of the deleted ones that have left objects behind.
    fn node_names(&self) -> Vec<Box<str>> {
        let mut nodes = self.nodes.names();
        nodes.extend(self.states.names());
        nodes.extend(self.plugin.nodes());
        nodes.sort_unstable();
        nodes.dedup();
        nodes
    }

    /// Adds a key for each node, node state and policy. Records errors in the node selectors of the
    /// config and the pools.
    async fn reconcile_all(&self) -> Result<ReconcileOutcome, NodeWriteError> {
        self.plugin.caches.wait_until_complete().await?;
        let foreign = self.plugin.caches.mounted().read().foreign();
        if *self.foreign_maps.borrow() != foreign {
            self.foreign_maps.send_replace(foreign);
        }
        let nodes = self.node_names();
        self.queue.record(RolloutEvent::NodesListed(&nodes));
        for node in nodes {
            self.queue.add(PolicyKey::Node(node));
        }
        for policy in self.policies.names() {
            self.queue.add(PolicyKey::Policy(policy));
        }
        let Some(config) = self.config() else {
            self.plugin.remove().await?;
            return Ok(ReconcileOutcome::Done);
        };
        if let Err(error) = daemon_selector(&config) {
            let note = format!("{error}; the operator does not change the nodes");
            let about = config.object_ref(&());
            let reason = Reason::InvalidNodeSelector;
            self.events.publish_once(&about, reason, &note);
        }
        for pool in self.pools.selecting_nodes() {
            let stored = self.pools.get(&self.namespace, pool.name());
            let problem = pool
                .selector_problem()
                .or_else(|| Some(pool.host_error()?.to_string()));
            if let (Some(error), Some(stored)) = (problem, stored) {
                let about =
                    ResourceRef::new(POOL, &self.namespace, pool.name(), &stored.uid).for_events();
                self.events
                    .publish_once(&about, Reason::InvalidPool, &error);
            }
        }
        self.lists.kept_pause.restore().await?;
        if let Some(owner) = &config.metadata.uid {
            self.plugin.adopt(owner).await?;
        }
        Ok(ReconcileOutcome::Done)
    }

    fn policy_reference(&self, name: &str) -> Option<ObjectReference> {
        let policy = self.policies.get(&self.namespace, name)?;
        Some(ResourceRef::new(POLICY, &self.namespace, name, &policy.uid).for_events())
    }

    /// Records the parts of a policy that have no effect on any node.
    fn reconcile_policy(&self, name: &str) {
        let stored = self.policies.get(&self.namespace, name);
        let Some((stored, about)) = stored.zip(self.policy_reference(name)) else {
            return;
        };
        let errors = match &stored.parsed {
            Ok(policy) => {
                let config = self.config();
                let has_bridges = config.is_some_and(|config| manages_bridges(&config));
                let errors = node_state::policy_problems(policy, has_bridges);
                errors.iter().map(ToString::to_string).collect()
            }
            Err(error) => vec![format!("{error}; {EFFECT_OF_INVALID}")],
        };
        self.events
            .publish_current(&about, Reason::InvalidPolicy, &errors);
    }
}
