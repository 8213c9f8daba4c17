//! The number of nodes that drain or reboot at the same time, and the changes that no hold delays.

use std::collections::BTreeSet;

use jiff::Timestamp;
use serde::Serialize;

use super::nodes::PlannedNode;
use crate::{
    base::{text::ShortList, time::span},
    cli::preview::{operator::cluster_preview::ClusterPreview, state::ClusterState},
    rules::{
        drain::{
            NodeResult,
            foreign_cordon::{describe_cordoned_reboot, describe_counted, describe_reboot_wait},
            queue::drain_queues,
        },
        model::drainer::Drainer,
        node::config_daemon::NodeEffect,
        rollout::terms::{NodeWait, WaitReason},
    },
};

const WITHOUT_DRAINS: &str = "with spec.disableDrain, the nodes reboot with their pods, and \
    maxUnavailable has no effect. Canaries can test a change of a policy or a pool first";
const EXTERNAL_DRAINER: &str =
    "the external drainer sets the pace, and maxUnavailable has no effect";

/// The nodes that drain under one limit.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct PlannedDrains {
    /// `None` for nodes without a pool.
    pub(super) pool: Option<String>,
    /// The number of nodes that drain at the same time. `None` if no node drains.
    pub(super) at_once: Option<usize>,
    /// The reason why no node drains.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) blocked: Option<String>,
    /// The reason why the operator does not limit the number.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) unlimited: Option<&'static str>,
    pub(super) nodes: Vec<String>,
}

/// Returns why the operator does not decide when a node drains or reboots.
fn find_lack_of_control(state: &ClusterState, node: &str) -> Option<&'static str> {
    let is_external = state.settings.components.use_external_drainer
        || state.node_state(node).is_some_and(|it| it.view().external);
    match Drainer::new(state.cluster.daemon_settings().disables_drain, is_external) {
        Drainer::Operator => None,
        Drainer::External => Some(EXTERNAL_DRAINER),
        Drainer::Disabled => Some(WITHOUT_DRAINS),
    }
}

/// Names the failed nodes that the plan does not drain, and that can therefore stop other drains.
pub(super) fn describe_failed_nodes(
    state: &ClusterState,
    drains: &[PlannedDrains],
) -> Option<String> {
    if !state.cluster.daemon_settings().uses_systemd {
        return None;
    }
    let nodes = state.cluster.nodes();
    let has_failed = |name: &&str| {
        state
            .node_state(name)
            .is_some_and(|it| it.result() == Some(NodeResult::Failed))
    };
    let failed = nodes.names().filter(has_failed).collect();
    let mut blocking = ShortList::default();
    for queue in drain_queues(&state.pools(), nodes, &failed) {
        let of_pool = |it: &&PlannedDrains| {
            it.unlimited.is_none() && it.pool.as_deref() == queue.pool.as_deref()
        };
        let Some(planned) = drains.iter().find(of_pool) else {
            continue;
        };
        for name in queue.nodes {
            if planned.nodes.iter().all(|drained| drained != name) {
                blocking.add(|| name.to_owned());
            }
        }
    }
    (!blocking.is_empty()).then(|| {
        let names = blocking.join(", ");
        format!("in systemd mode, failed nodes count toward maxUnavailable: {names}")
    })
}

/// Names the foreign cordons for which the planned reboots and drains wait.
pub(super) fn describe_cordons(
    state: &ClusterState,
    preview: &ClusterPreview,
    nodes: &[PlannedNode],
    drains: &[PlannedDrains],
    now: Timestamp,
) -> Vec<String> {
    let timeout = state.settings.components.node_progress_timeout;
    let cordon = |name: &str| {
        let (node, stored) = (state.nodes.get(name)?, state.node_state(name)?);
        let cordon = node.foreign_cordon()?;
        let has_joined = node.is_joining(cordon.since(now))
            || !cordon.has_time()
                && node.is_younger_than(timeout, now)
                && !stored.has_offered_vfs(node);
        (!stored.has_adopted_drain() && !has_joined).then_some(cordon)
    };
    let reboots = |node: &&PlannedNode| {
        (node.effect == NodeEffect::Restart || node.possible_effect == Some(NodeEffect::Restart))
            && find_lack_of_control(state, &node.name).is_none()
            && cordon(&node.name).is_some()
    };
    let waiting = nodes.iter().filter(reboots).map(|it| &*it.name);
    let (free, held): (Vec<&str>, Vec<&str>) =
        waiting.partition(|name| accepts_hand_over(state, preview, drains, name));
    let list = |names: &[&str]| names.iter().copied().collect::<ShortList>().join(", ");
    let mut texts = Vec::from_iter(free.first().map(|first| {
        let text = describe_reboot_wait(&list(&free), first);
        format!("{text}. Apply the change first, or the operator only uncordons the node")
    }));
    texts.extend((!held.is_empty()).then(|| describe_cordoned_reboot(&list(&held))));

    let counts = |name: &&str| {
        cordon(name).is_some_and(|it| span(it.since(now), now) < timeout)
            && state
                .node_state(name)
                .is_some_and(|it| it.written.has_settings())
    };
    let young = state.cluster.nodes().names().filter(counts).collect();
    let mut counted = ShortList::default();
    for queue in drain_queues(&state.pools(), state.cluster.nodes(), &young) {
        let delays = |it: &PlannedDrains| {
            it.unlimited.is_none()
                && it.pool.as_deref() == queue.pool.as_deref()
                && it.nodes.iter().any(|name| queue.nodes != [name])
        };
        if drains.iter().any(delays) {
            counted.extend(queue.nodes);
        }
    }
    texts.extend((!counted.is_empty()).then(|| describe_counted(&counted.join(", "))));
    texts
}

/// Returns true if only a window or other drains would delay the change of a node.
fn accepts_hand_over(
    state: &ClusterState,
    preview: &ClusterPreview,
    drains: &[PlannedDrains],
    name: &str,
) -> bool {
    let hold = preview.nodes.get(name).and_then(|it| it.hold.as_ref());
    let wait = state
        .node_state(name)
        .and_then(|it| it.conditions.verdict.drain_wait());
    let is_blocked =
        |it: &PlannedDrains| it.blocked.is_some() && it.nodes.iter().any(|it| it == name);
    hold.is_none_or(NodeWait::is_window)
        && wait.is_none_or(|it| it.reason != WaitReason::MachinePoolUpdate)
        && state.nodes.get(name).is_some_and(|it| !it.is_down)
        && !drains.iter().any(is_blocked)
}

/// Returns the pace of the drains and reboots that the config daemons request.
pub(super) fn drains(state: &ClusterState, nodes: &[PlannedNode]) -> Vec<PlannedDrains> {
    let mut limited = BTreeSet::new();
    let mut without_limit = Vec::new();
    let mut unlimited = None;
    for node in nodes {
        let is_certain = matches!(node.effect, NodeEffect::Drain | NodeEffect::Restart);
        if !is_certain && node.possible_effect != Some(NodeEffect::Restart) {
            continue;
        }
        match find_lack_of_control(state, &node.name) {
            None => {
                limited.insert(node.name.as_str());
            }
            Some(reason) => {
                without_limit.push(node.name.clone());
                unlimited = Some(reason);
            }
        }
    }
    let queues = drain_queues(&state.pools(), state.cluster.nodes(), &limited);
    let mut rows: Vec<PlannedDrains> = queues
        .into_iter()
        .map(|queue| PlannedDrains {
            pool: queue.pool.map(|pool| pool.to_string()),
            at_once: queue
                .limit
                .as_ref()
                .ok()
                .map(|limit| *limit.min(&queue.nodes.len())),
            blocked: queue.limit.err().map(|denial| denial.to_string()),
            unlimited: None,
            nodes: queue.nodes.into_iter().map(str::to_owned).collect(),
        })
        .collect();
    if unlimited.is_some() {
        rows.push(PlannedDrains {
            pool: None,
            at_once: Some(without_limit.len()),
            blocked: None,
            unlimited,
            nodes: without_limit,
        });
    }
    rows
}

/// Returns a warning about the harm that no hold delays. A hold delays only a new spec, and a drain
/// by the operator.
pub(super) fn describe_unheld(state: &ClusterState, nodes: &[PlannedNode]) -> Option<String> {
    let is_unheld = |node: &&PlannedNode| {
        let harms = node.disturbs_pods || node.possible_effect == Some(NodeEffect::Restart);
        let is_free = node.needs_no_spec && find_lack_of_control(state, &node.name).is_some();
        node.loses_programs || harms && is_free
    };
    let names: ShortList = nodes.iter().filter(is_unheld).map(|it| &it.name).collect();
    (!names.is_empty()).then(|| {
        format!(
            "a pause, a window or canaries do not hold the change of {}, because it needs neither \
             a new node state nor a drain by the operator",
            names.join(", ")
        )
    })
}
