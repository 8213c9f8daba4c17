//! The keys that a change of an object or of a verdict affects.
//!
//! A change of a Node or a node state wakes its node unless the changed part is known not to
//! matter. A needless reconcile sends no request.

use std::sync::Arc;

use super::{
    key::{PolicyKey, PolicyQueue},
    plugin_caches::is_foreign,
    waits::WaitTimes,
};
use crate::{
    api::SriovOperatorConfig,
    base::object::Cached,
    caches::{ClusterStores, node_selector},
    controllers::shared::node_table::VerdictChange,
    k8s::{apply::LiveObject, cache::CacheChange},
    rules::{
        model::NodeSummary,
        node::dra::DRIVER_DAEMON_SET,
        render::{
            CONFIG_DAEMON, DEVICE_PLUGIN,
            plugin_volume::{PluginVolume, is_marked},
        },
        rollout::{
            change::plugin_map::{PluginMap, changed_nodes},
            hold::rollout_settings,
            progress::tracker::RolloutEvent,
            stored::{NodeStateSummary, StoredPolicy, StoredPool},
        },
    },
};

pub(super) fn on_config(change: &CacheChange<'_, SriovOperatorConfig>, queue: &PolicyQueue) {
    if change.has_changed(spec_version) {
        queue.add(PolicyKey::All);
        queue.decide_soon();
    }
    // Trials need the current policy versions in each node state. The operator keeps them current
    // only for nodes that can be held, so reconcile all nodes.
    if change.has_changed(|config| rollout_settings(Some(config)).can_hold()) {
        queue.add(PolicyKey::All);
    }
    if change.has_changed(|config| rollout_settings(Some(config))) {
        queue.record(RolloutEvent::HoldsChanged);
        queue.add(PolicyKey::Rollout);
    }
}

pub(super) fn on_pool(
    change: &CacheChange<'_, StoredPool>,
    queue: &PolicyQueue,
    waits: &WaitTimes,
) {
    if change.has_changed(StoredPool::parsed) {
        waits.record_edit();
        queue.add(PolicyKey::All);
        queue.record(RolloutEvent::HoldsChanged);
    }
}

pub(super) fn on_policy(
    change: &CacheChange<'_, StoredPolicy>,
    queue: &PolicyQueue,
    waits: &WaitTimes,
    cluster: &ClusterStores,
) {
    if change.has_changed(|policy| &policy.parsed) {
        waits.record_edit();
        queue.add(PolicyKey::Policy(change.key.name.clone()));
        for node in nodes_of(cluster, change.before.into_iter().chain(change.after)) {
            queue.add(PolicyKey::Node(node));
        }
        queue.add_waiting();
        queue.add_waiting_for(&change.key.name);
    }
    if change.has_changed(|policy| policy.parsed.as_ref().err()) {
        queue.decide_soon();
    }
    // The nodes of a deleted policy wait for its return. An invalid policy has no parsed selector
    // that names these nodes, so reconcile all of them.
    if change.after.is_none() && change.before.is_some_and(|it| it.parsed.is_err()) {
        queue.add(PolicyKey::All);
    }
}

/// Returns the nodes that one of these versions of a policy selects.
fn nodes_of<'a>(
    cluster: &ClusterStores,
    versions: impl Iterator<Item = &'a Arc<Cached<StoredPolicy>>>,
) -> Vec<Box<str>> {
    cluster.read(|cluster| {
        let mut nodes: Vec<Box<str>> = versions
            .filter_map(|policy| policy.parsed.as_ref().ok())
            .filter_map(|policy| cluster.nodes().selection(policy.node_selector()))
            .flat_map(|selection| cluster.nodes().selected(&selection))
            .map(|node| node.name().into())
            .collect();
        nodes.sort_unstable();
        nodes.dedup();
        nodes
    })
}

/// Returns a value that changes with each field of the spec, because a list of the fields that
/// matter would miss one.
fn spec_version(config: &SriovOperatorConfig) -> impl PartialEq + use<'_> {
    let metadata = &config.metadata;
    (
        &metadata.uid,
        metadata.generation,
        metadata.deletion_timestamp.is_some(),
    )
}

pub(super) fn on_node(change: &CacheChange<'_, NodeSummary>, queue: &PolicyQueue) {
    if change.has_changed(|node| node) {
        queue.add(PolicyKey::Node(change.key.name.clone()));
    }
    // With other labels, a canary can leave its pool. A taint can announce its deletion. A node
    // that is back can become a canary. A hand-over ends the wait for a window.
    let is_marked = |node: &NodeSummary| node.is_cordoned() && node.is_cordoned_by_operator();
    let is_handed_over = change
        .before
        .is_some_and(|it| it.foreign_cordon().is_some())
        && change.after.is_some_and(|it| is_marked(it));
    if is_handed_over || change.has_changed(|node| (&node.labels, node.is_leaving(), node.is_down))
    {
        queue.decide_soon();
    }
}

pub(super) fn on_state(change: &CacheChange<'_, NodeStateSummary>, queue: &PolicyQueue) {
    // Ignore changes of the conditions. The operator writes them for thousands of nodes, and so
    // many queued keys would look like a backlog of specs.
    if change.has_changed(|state| {
        (
            &state.nics,
            &state.written,
            &state.report,
            state.view(),
            state.drain_request(None),
            &state.origin,
        )
    }) {
        queue.add(PolicyKey::Node(change.key.name.clone()));
    }
    // The first NIC that a policy matches ends the hold of its other nodes.
    let has_other_nics =
        change.has_changed(|state| &state.nics) && change.has_changed(selectable_fields);
    if has_other_nics || change.has_changed(|state| &state.origin) {
        queue.decide_soon();
    }
}

/// Returns the fields of the reported NICs by which a policy can select them.
fn selectable_fields(state: &NodeStateSummary) -> impl PartialEq + use<'_> {
    let fields = state.nics.iter().map(|nic| {
        let names = (&nic.name, &nic.alt_names, &nic.pci_address);
        (names, &nic.vendor, &nic.device_id, &nic.net_filter)
    });
    fields.collect::<Vec<_>>()
}

pub(super) fn on_daemon_set(change: &CacheChange<'_, LiveObject>, queue: &PolicyQueue) {
    let concerns_nodes = match &*change.key.name {
        DRIVER_DAEMON_SET => change.has_changed(|_| ()),
        CONFIG_DAEMON => change.has_changed(|daemon| node_selector(daemon.as_daemon_set()?)),
        DEVICE_PLUGIN => change.has_changed(|plugin| PluginVolume::of(plugin.as_daemon_set())),
        _ => false,
    };
    if concerns_nodes {
        queue.add(PolicyKey::All);
    }
}

pub(super) fn on_plugin_map(change: &CacheChange<'_, LiveObject>, queue: &PolicyQueue) {
    let before = change
        .before
        .and_then(|it| it.as_config_map())
        .map(PluginMap);
    let after = change
        .after
        .and_then(|it| it.as_config_map())
        .map(PluginMap);
    for node in changed_nodes(before, after) {
        queue.add(PolicyKey::Node(node));
    }
    if change.before.is_some_and(|it| is_foreign(it))
        != change.after.is_some_and(|it| is_foreign(it))
    {
        queue.add(PolicyKey::All);
    }
    // The ConfigMap has shrunk, so the key of a waiting node may fit now.
    if after.map(PluginMap::size) < before.map(PluginMap::size) {
        queue.add_waiting();
    }
}

pub(super) fn on_first_plugin_map(change: &CacheChange<'_, LiveObject>, queue: &PolicyQueue) {
    on_plugin_map(change, queue);
    // This is also true for a new ConfigMap. If the config was deleted during its creation, the
    // reconcile of all nodes deletes the ConfigMap again.
    if change.has_changed(|map| map.as_config_map().map(is_marked)) {
        queue.add(PolicyKey::All);
    }
}

pub(super) fn on_verdict(change: &VerdictChange<'_>, queue: &PolicyQueue) {
    let is_canary = change.concerns(|node| node.state.written.canary.is_some());
    // A node that becomes ready can prove the settings of its pool, and one that leaves the rollout
    // is no longer held.
    if is_canary
        || change.has_changed(|verdict| (verdict.drain, verdict.phase, verdict.is_uncordoned))
    {
        queue.decide_soon();
    }
    // The wait for a complete report depends on the verdict, see `record_report`.
    if change.concerns(|node| node.state.has_report_gaps()) {
        queue.add(PolicyKey::Node(change.name.into()));
    }
}
