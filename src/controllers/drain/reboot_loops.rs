//! Keeps nodes from beginning a change with which another node reboots in a loop.

use crate::{
    controllers::node_table::NodeTable,
    rules::rollout::{status::NodePhase, stored::WrittenState},
};

/// Returns why a node must not drain for a reboot: another node with one of its policies or its
/// RDMA mode is in a loop.
pub(super) fn find_loop(table: &NodeTable, node: &str, own: &WrittenState) -> Option<String> {
    let (other, _) = table.failed().into_iter().find(|(name, other)| {
        let theirs = &other.state.written;
        let has_same_settings = own.policies.overlaps(&theirs.policies)
            || own.rdma_mode.is_some() && own.rdma_mode == theirs.rdma_mode;
        **name != *node && other.verdict.phase == NodePhase::RebootLoop && has_same_settings
    })?;
    Some(format!(
        "node {other} reboots in a loop with the same settings, so this node does not begin its reboot; see: sriov-operator explain node/{other}"
    ))
}
