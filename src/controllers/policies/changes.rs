//! The keys that a change of a Node or a node state affects. `has_dra_image` is false if no node can move to the DRA driver.

use super::key::{PolicyKey, PolicyQueue};
use crate::{
    caches::{Cache, CacheChange},
    rules::{
        model::{NodeSummary, allocation::AllocationMode},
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
    // With other labels, one of the first nodes of a pool can leave the pool.
    if change.has_changed(parts_for_holds) {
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
    let mut versions = change.before.into_iter().chain(change.after);
    let is_canary = versions.any(|state| state.written.canary.is_some());
    if is_canary || change.has_changed(NodeStateSummary::drain_progress) {
        queue.decide_soon();
    }
}

/// Returns the parts of a Node that affect the holds.
fn parts_for_holds(node: &NodeSummary) -> impl PartialEq + use<'_> {
    (
        &node.labels,
        node.drain_request(),
        node.is_down,
        &node.devices,
    )
}
