//! The keys that a change of a Node, a node state, a DaemonSet or a verdict affects.
//!
//! A change of a Node or a node state wakes its node unless the changed part is known not to matter. A needless reconcile sends no request.

use super::key::{PolicyKey, PolicyQueue};
use crate::{
    caches::{CacheChange, node_selector},
    controllers::node_table::VerdictChange,
    k8s::apply::LiveObject,
    rules::{
        model::NodeSummary, node::dra::DRIVER_DAEMON_SET, render::CONFIG_DAEMON,
        rollout::stored::NodeStateSummary,
    },
};

pub(super) fn on_node(change: &CacheChange<'_, NodeSummary>, queue: &PolicyQueue) {
    if change.has_changed(|node| node) {
        queue.add(PolicyKey::Node(change.key.name.clone()));
    }
    // With other labels, a canary can leave its pool.
    if change.has_changed(|node| &node.labels) {
        queue.decide_soon();
    }
}

pub(super) fn on_state(change: &CacheChange<'_, NodeStateSummary>, queue: &PolicyQueue) {
    // The conditions are the exception, because the writes for thousands of nodes would look like a backlog of specs.
    if change.has_changed(|state| (&state.nics, &state.written, &state.report, state.view())) {
        queue.add(PolicyKey::Node(change.key.name.clone()));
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
    if change.concerns(|node| node.state.written.nics.has_gaps(&node.state.nics)) {
        queue.add(PolicyKey::Node(change.name.into()));
    }
}
