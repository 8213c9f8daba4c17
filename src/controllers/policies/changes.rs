//! The keys that a change of a Node, a node state, a DaemonSet or a verdict affects.
//! `has_dra_image` is false if no node can move to the DRA driver.

use super::key::{PolicyKey, PolicyQueue};
use crate::{
    caches::{Cache, CacheChange, node_selector},
    controllers::node_table::VerdictChange,
    k8s::apply::LiveObject,
    rules::{
        model::{NodeSummary, allocation::AllocationMode},
        node::dra::DRIVER_DAEMON_SET,
        render::CONFIG_DAEMON,
        rollout::stored::NodeStateSummary,
    },
};

pub(super) fn on_node(
    change: &CacheChange<'_, NodeSummary>,
    queue: &PolicyQueue,
    has_dra_image: bool,
) {
    if change.has_changed(|node| (&node.labels, &node.provider_id, node.is_down))
        || change.has_changed(|node| (node.allocation(), node.allocation_problem()))
        || has_dra_image && change.has_changed(NodeSummary::daemon_request)
    {
        queue.add(PolicyKey::Node(change.key.name.clone()));
    }
    // With other labels, a canary can leave its pool.
    if change.has_changed(|node| &node.labels) {
        queue.decide_soon();
    }
}

pub(super) fn on_state(
    change: &CacheChange<'_, NodeStateSummary>,
    queue: &PolicyQueue,
    nodes: &Cache<NodeSummary>,
    has_dra_image: bool,
) {
    let name = &change.key.name;
    let is_dra = || {
        nodes
            .get("", name)
            .is_some_and(|node| node.allocation().mode == AllocationMode::Dra)
    };
    // A move waits for the config daemon and for the end of other drains.
    let can_begin_move = change.has_changed(|state| (&state.report, state.drain_progress()))
        && (has_dra_image || is_dra());
    if can_begin_move || change.has_changed(|state| (&state.nics, &state.written)) {
        queue.add(PolicyKey::Node(name.clone()));
    }
}

pub(super) fn on_daemon_set(change: &CacheChange<'_, LiveObject>, queue: &PolicyQueue) {
    if *change.key.name == *DRIVER_DAEMON_SET && change.has_changed(|_| ())
        || *change.key.name == *CONFIG_DAEMON
            && change.has_changed(|daemon| node_selector(daemon.as_daemon_set()?))
    {
        queue.add(PolicyKey::All);
    }
}

pub(super) fn on_verdict(change: &VerdictChange<'_>, queue: &PolicyQueue) {
    let is_canary = change.concerns(|node| node.state.written.canary.is_some());
    if is_canary || change.has_changed(|verdict| verdict.drain) {
        queue.decide_soon();
    }
    // The verdict decides if the time of an incomplete report counts.
    let has_gaps = change.concerns(|node| node.state.written.nics.has_gaps(&node.state.nics));
    if has_gaps && change.has_changed(|verdict| (verdict.phase, verdict.report.clone())) {
        queue.add(PolicyKey::Node(change.name.into()));
    }
}
