//! The caches that the controller reads, the drain budget that it computes from them, and the keys
//! that a change affects.

use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use jiff::Timestamp;
use parking_lot::Mutex;

use super::key::{BATCH_DELAY, DrainKey};
use crate::{
    api::{SriovOperatorConfig, condition::READY},
    base::time,
    caches::Caches,
    controllers::{ControllerContext, ControllerInputs, Queue, shared::node_table::VerdictChange},
    k8s::{
        apply::LiveObject,
        cache::{Cache, CacheChange},
    },
    rules::{
        drain::{CordonExemption, DrainBudget, DrainDenial, MachinePool, NodeResult, protocol},
        model::{NodeSummary, daemon_settings::DaemonSettings, platform::Infrastructure},
        render::CONFIG_DAEMON,
        rollout::{
            hold::{CurrentHolds, rollout_settings},
            stored::{NodeStateSummary, StoredPool},
            terms::{NodePhase, NodeWait, WaitReason},
        },
    },
    settings::ClusterType,
};

/// The caches and the drain budget of the controller.
pub(crate) struct DrainCaches {
    pub(crate) nodes: Cache<NodeSummary>,
    pub(crate) states: Cache<NodeStateSummary>,
    pub(crate) config: Cache<SriovOperatorConfig>,
    pub(crate) pools: Cache<StoredPool>,
    daemon_sets: Cache<LiveObject>,
    /// The nodes whose drain waits for an administrator, or for a new spec.
    pub(crate) held: Mutex<BTreeSet<Box<str>>>,
    /// The nodes whose request is older than the settings of their config daemon.
    pub(super) reconfigured: Arc<Mutex<BTreeSet<Box<str>>>>,
    /// `None` on other platforms.
    pub(crate) openshift: Option<OpenShiftCaches>,
    /// True if this leader has seen a config.
    had_config: Arc<AtomicBool>,
    budget: Arc<Mutex<DrainBudget>>,
    queue: Queue<DrainKey>,
}

/// The additional caches on OpenShift.
pub(crate) struct OpenShiftCaches {
    pub(crate) infrastructure: Cache<Infrastructure>,
    pub(crate) machine_pools: Cache<MachinePool>,
    /// The nodes that wait for their MachineConfigPool.
    pub(crate) waiting: Arc<Mutex<BTreeSet<Box<str>>>>,
}

impl DrainCaches {
    pub(crate) fn new(
        context: &ControllerContext,
        inputs: &mut ControllerInputs<DrainKey>,
    ) -> Arc<Self> {
        let caches = &context.caches;
        let budget: Arc<Mutex<DrainBudget>> = Arc::default();
        let pools = caches.pools();
        let pools = inputs.watch(pools.clone(), {
            let budget = Arc::clone(&budget);
            move |change, queue| {
                if change.has_changed(|pool| &pool.nodes) {
                    let current = pools.selecting_nodes();
                    // The pools of the first list existed before, so they must not count as edits.
                    let next = if pools.health().is_filled() {
                        budget.lock().edit_pools(current)
                    } else {
                        budget.lock().set_pools(current)
                    };
                    add_nodes(queue, &next);
                    queue.add(DrainKey::Held);
                }
                if change.has_changed(|pool| &pool.drain_timeout) {
                    queue.add(DrainKey::Pool(change.key.name.clone()));
                }
            }
        });
        let nodes = inputs.watch(caches.nodes(), {
            let budget = Arc::clone(&budget);
            let timeout = context.settings.components.node_progress_timeout;
            move |change, queue| on_node(change, &budget, timeout, queue)
        });
        let states = inputs.watch(caches.node_states(), {
            let budget = Arc::clone(&budget);
            move |change, queue| on_state(change, &budget, queue)
        });
        let had_config: Arc<AtomicBool> = Arc::default();
        let seen = Arc::clone(&had_config);
        let reconfigured: Arc<Mutex<BTreeSet<Box<str>>>> = Arc::default();
        let (outdated, all_nodes) = (Arc::clone(&reconfigured), nodes.clone());
        let shared_budget = Arc::clone(&budget);
        let config = inputs.watch(caches.config(), move |change, queue| {
            seen.store(true, Ordering::Relaxed);
            if has_other_daemon(change) {
                let has_request =
                    |node: &NodeSummary| protocol::has_drain_request(node.daemon_request());
                let requesting = all_nodes.find_names(has_request);
                outdated.lock().extend(requesting);
            }
            if let Some(config) = change.after
                && let Some(uses_systemd) = systemd_mode(config)
            {
                add_nodes(queue, &shared_budget.lock().set_systemd_mode(uses_systemd));
            }
            queue.add_after(DrainKey::Conditions, BATCH_DELAY);
            queue.add_after(DrainKey::DevicePlugins, BATCH_DELAY);
            if change
                .has_changed(|config| (rollout_settings(Some(config)), config.metadata.generation))
            {
                queue.add(DrainKey::Held);
            }
        });
        let is_openshift = context.settings.components.cluster_type == ClusterType::OpenShift;
        Arc::new(Self {
            had_config,
            held: Mutex::default(),
            reconfigured,
            nodes,
            states,
            config,
            pools,
            daemon_sets: inputs.read(caches.daemon_sets()),
            openshift: is_openshift.then(|| OpenShiftCaches::new(caches, inputs)),
            budget,
            queue: inputs.queue().clone(),
        })
    }

    /// Calls `read` with the locked drain budget. Keep `read` short, because all changes of nodes
    /// wait for the lock.
    pub(crate) fn budget<R>(&self, read: impl FnOnce(&mut DrainBudget) -> R) -> R {
        read(&mut self.budget.lock())
    }

    /// Returns the hold that delays the drain of a node, and the next time at which a hold can
    /// change by itself.
    pub(crate) fn hold(
        &self,
        node: &str,
        state: &NodeStateSummary,
        now: Timestamp,
    ) -> (Option<NodeWait>, Option<Timestamp>) {
        let pools = self.pools.selecting_nodes();
        let config = self.config.current();
        let config = rollout_settings(config.as_ref().map(|config| &config.body));
        let holds = CurrentHolds::new(&pools, &config, now);
        let hold = self.nodes.get("", node).and_then(|node| {
            // Without its pool, the node would escape the holds and the limit of that pool.
            if state.origin.selected_by.awaits_pool(&node.labels, &pools) {
                let text =
                    "the drain waits, because the pool of the node or a label for it is missing";
                return Some(NodeWait::new(WaitReason::PoolMissing, text));
            }
            let (hold, _) = holds.hold(&holds.pools_of(|key| node.labels.get(key)), true)?;
            Some(hold.clone())
        });
        (hold, holds.changes_at())
    }

    /// Returns true if the config is deleted, so that its finalizer ends the drains. Without any
    /// config, only the request of a config daemon counts.
    pub(super) fn is_uninstalled(&self, node: &NodeSummary) -> bool {
        self.config.installed().is_none()
            && (self.had_config.load(Ordering::Relaxed) || node.allocation().step.is_some())
    }

    /// Returns true if a new config has no config daemon yet. Until then, its controller resets the
    /// completed drains of schedulable nodes, which a backup can contain.
    pub(super) fn awaits_config_daemon(&self, namespace: &str) -> bool {
        self.config.installed().is_some()
            && self.daemon_sets.get(namespace, CONFIG_DAEMON).is_none()
    }

    /// Records that the drain of a node cannot begin. The node needs neither a share of the drain
    /// budget nor a paused MachineConfigPool.
    pub(crate) fn record_held(&self, node: &str) {
        self.release_slot(node);
        self.postpone_pause(node);
    }

    /// Records that a node needs no paused MachineConfigPool.
    pub(super) fn postpone_pause(&self, node: &str) {
        if self.held.lock().insert(node.into()) {
            self.queue.add_after(DrainKey::PausedPools, BATCH_DELAY);
            self.queue.add_after(DrainKey::Conditions, BATCH_DELAY);
        }
    }

    /// Claims a share of the drain budget for a node that nothing holds.
    pub(super) fn claim(&self, node: &str, given_up: Option<Timestamp>) -> Result<(), DrainDenial> {
        self.held.lock().remove(node);
        self.budget(|budget| budget.claim(node, given_up))?;
        // The budget may have granted the share before a list of the pools showed a lower limit.
        if self.budget(|budget| budget.confirm(node)).is_ok() {
            return Ok(());
        }
        self.release_slot(node);
        self.budget(|budget| budget.claim(node, given_up))
    }

    /// Records which cordons count against the request of a node.
    pub(super) fn set_exemption(&self, node: &str, exemption: CordonExemption) {
        let next = self.budget(|budget| budget.set_exemption(node, exemption));
        add_nodes(&self.queue, &next);
    }

    /// Lets the cordon of a node age. Returns the delay until it counts no more.
    pub(super) fn follow_cordon(&self, node: &str, is_new: bool) -> Option<Duration> {
        let now = time::now();
        let (next, left) = self.budget(|budget| budget.follow_cordon(node, is_new, now));
        if !next.is_empty() {
            self.queue.add_after(DrainKey::Conditions, BATCH_DELAY);
        }
        add_nodes(&self.queue, &next);
        left
    }

    /// Records whether a node counts toward `maxUnavailable` because of its pods.
    pub(super) fn set_awaits_pods(&self, node: &str, awaits: bool) {
        let next = self.budget(|budget| budget.set_awaits_pods(node, awaits));
        add_nodes(&self.queue, &next);
    }

    /// Reconciles the nodes that request a drain.
    pub(crate) fn add_requesting(&self) {
        let has_request = |node: &NodeSummary| protocol::has_drain_request(node.drain_request());
        for node in self.nodes.find_names(has_request) {
            self.queue.add(DrainKey::Node(node));
        }
    }

    /// Records that the node does not need to drain now, and reconciles the nodes that may drain
    /// instead.
    pub(crate) fn release_slot(&self, node: &str) {
        let next = self.budget(|budget| budget.release_slot(node));
        add_nodes(&self.queue, &next);
    }
}

impl OpenShiftCaches {
    fn new(caches: &Caches, inputs: &mut ControllerInputs<DrainKey>) -> Self {
        let waiting: Arc<Mutex<BTreeSet<Box<str>>>> = Arc::default();
        let add_waiting = {
            let waiting = Arc::clone(&waiting);
            move |queue: &Queue<DrainKey>| {
                for node in std::mem::take(&mut *waiting.lock()) {
                    queue.add(DrainKey::Node(node));
                }
                queue.add(DrainKey::PausedPools);
            }
        };
        let infrastructure = inputs.watch(caches.infrastructure(), {
            let add_waiting = add_waiting.clone();
            move |change, queue| {
                if change.has_changed(|infrastructure| infrastructure) {
                    add_waiting(queue);
                }
            }
        });
        let machine_pools = inputs.watch(caches.machine_pools(), move |change, queue| {
            if change.has_changed(|pool| pool) {
                add_waiting(queue);
                queue.add_after(DrainKey::Conditions, BATCH_DELAY);
            }
        });
        Self {
            infrastructure,
            machine_pools,
            waiting,
        }
    }
}

/// Returns true if the config gives the config daemons other settings, such as other plugins.
fn has_other_daemon(change: &CacheChange<'_, SriovOperatorConfig>) -> bool {
    change.before.zip(change.after).is_some_and(|(old, new)| {
        DaemonSettings::from(&new.spec).replaces_daemon(DaemonSettings::from(&old.spec))
    })
}

/// Returns true for systemd mode, and `None` while the config daemons can still have their earlier
/// mode, for example because they wait for a new device plugin.
fn systemd_mode(config: &SriovOperatorConfig) -> Option<bool> {
    let uses_systemd = DaemonSettings::from(&config.spec).uses_systemd;
    let is_applied = config.current(READY).is_some_and(|it| it.status == "True");
    (uses_systemd || is_applied).then_some(uses_systemd)
}

fn add_nodes(queue: &Queue<DrainKey>, nodes: &[Arc<str>]) {
    for node in nodes {
        queue.add(DrainKey::Node((**node).into()));
    }
}

fn on_node(
    change: &CacheChange<'_, NodeSummary>,
    budget: &Mutex<DrainBudget>,
    progress_timeout: Duration,
    queue: &Queue<DrainKey>,
) {
    if !change.has_changed(|node| node) {
        return;
    }
    queue.add_after(DrainKey::DevicePlugins, BATCH_DELAY);
    let labels = change.after.map(|node| &node.labels);
    let mut budget = budget.lock();
    add_nodes(queue, &budget.set_node(&change.key.name, labels));
    if let Some(node) = change.after {
        let next = budget.set_cordon(&change.key.name, node, progress_timeout, time::now());
        add_nodes(queue, &next);
    }
    drop(budget);
    if change.has_changed(NodeSummary::foreign_cordon) {
        queue.add_after(DrainKey::Conditions, BATCH_DELAY);
    }
    queue.add(DrainKey::Node(change.key.name.clone()));
    // The node may have been the last one of its MachineConfigPool with a request.
    if change
        .before
        .is_some_and(|node| protocol::has_drain_request(node.drain_request()))
    {
        queue.add(DrainKey::PausedPools);
    }
}

fn on_state(
    change: &CacheChange<'_, NodeStateSummary>,
    budget: &Mutex<DrainBudget>,
    queue: &Queue<DrainKey>,
) {
    let name = &change.key.name;
    // Record the result before the end of the drain, so that no other drain begins in between.
    let result = change
        .after
        .map_or(Some(NodeResult::Settled), |state| state.result());
    if let Some(result) = result {
        add_nodes(queue, &budget.lock().set_result(name, result));
    }
    if change.has_changed(NodeStateSummary::view) {
        queue.add_after(DrainKey::Conditions, BATCH_DELAY);
    }
    // After a revert of the policy or a new report, the VFs that exist can be usable again.
    if change.has_changed(|state| {
        (
            state.generation,
            state.details.report_id,
            state.is_applied_empty(),
        )
    }) {
        queue.add_after(DrainKey::DevicePlugins, BATCH_DELAY);
    }
    if change.has_changed(|state| (state.view(), &state.written)) {
        queue.add_after(DrainKey::DevicePlugins, BATCH_DELAY);
        let is_draining_or_drained =
            protocol::is_draining_or_drained(change.after.and_then(|state| state.drain_progress()));
        let mut budget = budget.lock();
        add_nodes(queue, &budget.set_draining(name, is_draining_or_drained));
        let has_settings = change.after.is_some_and(|it| it.written.has_settings());
        let is_adopted = change.after.is_some_and(|it| it.has_adopted_drain());
        add_nodes(queue, &budget.set_settings(name, has_settings, is_adopted));
        if let Some(pool) = change.after.and_then(|state| state.drain_left_pool()) {
            budget.set_left_pool(name, pool);
        }
        if change.has_changed(|state| (state.view().external, state.view().is_stale)) {
            queue.add_after(DrainKey::PausedPools, BATCH_DELAY);
        }
    }
    if let Some(state) = change.after
        && change.has_changed(|state| (state.view(), &state.origin))
    {
        let (pools, labels) = (
            &state.origin.selected_by.pools,
            &state.origin.selected_by.labels,
        );
        add_nodes(queue, &budget.lock().set_kept_pools(name, pools, labels));
    }
    // Each change counts, because the conditions also show the decisions of the controller of
    // policies.
    queue.add(DrainKey::Node(name.clone()));
}

pub(super) fn on_verdict(change: &VerdictChange<'_>, queue: &Queue<DrainKey>) {
    if change.concerns(|node| node.verdict.phase.is_failure()) {
        queue.add_after(DrainKey::Conditions, BATCH_DELAY);
    }
    if change.has_changed(|verdict| verdict.has_lost_vfs) {
        queue.add(DrainKey::Node(change.name.into()));
    }
    if change.concerns(|node| node.verdict.phase == NodePhase::RebootLoop) {
        queue.add(DrainKey::Held);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{api::Condition, testing::object};

    #[test]
    fn failures_count_until_the_config_daemons_have_left_systemd_mode() {
        for (mode, status, generation, expected) in [
            ("systemd", "False", 1, Some(true)),
            ("daemon", "True", 1, None),
            ("daemon", "False", 2, None),
            ("daemon", "True", 2, Some(false)),
        ] {
            let now = Timestamp::UNIX_EPOCH;
            let ready = Condition::new(&[], READY, status, "Reason", "", Some(generation), now);
            let config = object(json!({
                "metadata": {"generation": 2},
                "spec": {"configurationMode": mode},
                "status": {"conditions": [ready]},
            }));
            assert_eq!(systemd_mode(&config), expected, "{mode} {status}");
        }
    }
}
