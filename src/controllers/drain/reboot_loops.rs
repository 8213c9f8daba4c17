//! Keeps nodes from beginning a change with which another node reboots in a loop.

use crate::{
    controllers::shared::NodeTable,
    rules::rollout::{stored::WrittenState, terms::NodePhase},
};

/// Returns another node that reboots in a loop with one of the policies or the RDMA mode of this
/// one.
pub(super) fn find_looping_node(
    table: &NodeTable,
    node: &str,
    own: &WrittenState,
) -> Option<Box<str>> {
    let (other, _) = table.failed().into_iter().find(|(name, other)| {
        let theirs = &other.state.written;
        let has_same_settings = own.policies.overlaps(&theirs.policies)
            || own.rdma_mode.is_some() && own.rdma_mode == theirs.rdma_mode;
        **name != *node && other.verdict.phase == NodePhase::RebootLoop && has_same_settings
    })?;
    Some(other)
}
