//! Says why a pod of the operator need not be ready on a node. The phase of the node shows if that
//! takes too long.

use std::time::Duration;

use jiff::Timestamp;

use crate::{
    base::time::span,
    rules::{
        drain::REBOOT_REQUIRED,
        model::NodeSummary,
        node::config_daemon::settle_time,
        rollout::{stored::NodeStateSummary, terms::NodePhase},
    },
};

/// The state of a node that explains a pod which is not ready. An earlier variant explains more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PodExcuse {
    /// The pod keeps its last state, because the node is down.
    Down,
    /// The node is drained for its reboot.
    Reboot,
    Change,
    /// The node has been up for only some minutes.
    Boot,
}

impl PodExcuse {
    /// `phase` is `None` for a node without a verdict.
    pub(crate) fn find(
        node: &NodeSummary,
        phase: Option<NodePhase>,
        now: Timestamp,
    ) -> Option<Self> {
        let up_for = node.ready_changed_at.map(|at| span(at, now));
        if node.is_down {
            Some(Self::Down)
        } else if node.is_cordoned() && node.drain_request() == Some(REBOOT_REQUIRED) {
            Some(Self::Reboot)
        } else if phase.is_some_and(NodePhase::is_changing) {
            Some(Self::Change)
        } else {
            let has_booted = up_for.is_some_and(|it| it < settle_time(Duration::MAX));
            has_booted.then_some(Self::Boot)
        }
    }
}

/// Returns true if a node lacks a label of the config daemon because of a boot. The container of a
/// driver can set that label only some minutes later.
pub(crate) fn awaits_label(node: &NodeSummary, state: &NodeStateSummary, now: Timestamp) -> bool {
    state.is_daemon_away() && PodExcuse::find(node, None, now).is_some()
}
