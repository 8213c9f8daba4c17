//! Describes the drain that a config daemon has requested already, or its cancellation.

use crate::{
    cli::preview::{operator::cluster_preview::PlannedState, state::ClusterState},
    rules::{
        drain::{
            DRAIN_COMPLETE, DRAIN_REQUIRED, REBOOT_REQUIRED, protocol::is_draining_or_drained,
        },
        model::daemon_settings::DaemonSettings,
        node::config_daemon::{NodeChange, NodeEffect, certain_effect},
        rollout::{
            change::next::NextChange,
            drain_decision::drain_request::{
                PendingRequest, RequestDecision, RequestObstacles, RequestWait, decide_request,
                is_before_cordon,
            },
        },
    },
};

const CANCELED: &str = "the operator cancels the requested drain, and restarts the config daemon";

/// Returns true if the operator cancels the request of a node, now or when the node gets its
/// change. `before` are the settings without the files.
pub(super) fn is_canceled(
    cluster: &ClusterState,
    name: &str,
    planned: &PlannedState,
    before: DaemonSettings,
) -> bool {
    let Some((node, state)) = cluster.nodes.get(name).zip(cluster.node_state(name)) else {
        return false;
    };
    let settings = cluster.cluster.daemon_settings();
    let request = PendingRequest {
        node,
        state,
        settings,
        is_uninstalled: false,
        is_outdated: planned.next == NextChange::Spec || settings.replaces_daemon(before),
        // Only a full pool makes these two matter.
        has_lost_vfs: false,
        has_booted: false,
        evidence: cluster.reported(name).map(|it| (it, &planned.plan.spec)),
    };
    let progress = state.drain_progress();
    // The plan shows the result after all waits.
    match decide_request(&request, RequestObstacles::default(), || Ok(())) {
        RequestDecision::Cancel => {
            !is_draining_or_drained(progress) || is_before_cordon(node, state)
        }
        RequestDecision::Wait(RequestWait::Canceling) => progress != Some(DRAIN_COMPLETE),
        RequestDecision::Wait(_) | RequestDecision::Begin => false,
    }
}

/// Returns the rows of a canceled request.
pub(super) fn cancellation(cluster: &ClusterState, name: &str) -> Vec<NodeChange> {
    let mut changes = vec![NodeChange::of_node(NodeEffect::Configure, CANCELED)];
    let pfs = cluster.reported(name).into_iter().flat_map(|it| &it.pfs);
    if pfs.flat_map(|pf| &pf.vfs).any(|vfs| vfs.driver.is_empty()) {
        let text = "if a VF still lacks its driver";
        changes.push(NodeChange::of_node(NodeEffect::Drain, text).uncertain());
    }
    changes
}

/// Returns the drain or reboot that the config daemon has requested, unless the changes explain it.
pub(super) fn requested_change(
    cluster: &ClusterState,
    name: &str,
    changes: &[NodeChange],
) -> Option<NodeChange> {
    let request = match cluster.nodes.get(name) {
        // A move requests its own drain, so count only the request of the config daemon then.
        Some(node) if node.allocation().step.is_some() => node.daemon_request(),
        node => cluster.node_state(name)?.drain_request(node),
    };
    let (effect, text) = match request? {
        DRAIN_REQUIRED => (NodeEffect::Drain, "the config daemon has requested a drain"),
        REBOOT_REQUIRED => (
            NodeEffect::Restart,
            "the config daemon has requested a reboot",
        ),
        _ => return None,
    };
    (certain_effect(changes) < effect).then(|| NodeChange::of_node(effect, text))
}
