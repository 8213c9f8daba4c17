//! A node as the commands have read it, for the same view that the operator has.

use jiff::Timestamp;
use serde::Serialize;

use crate::{
    api::SriovNetworkNodeState,
    base::text::{non_empty, shorten},
    rules::{
        model::NodeSummary,
        rollout::{
            stored::NodeStateSummary,
            view::{DaemonProgress, ObservedNode, Observer, view_node},
        },
    },
};

/// The longest error that is shown.
const MAX_ERROR: usize = 4096;

/// A Node with its node state.
#[derive(Clone, Debug)]
pub(crate) struct ReadNode {
    node: NodeSummary,
    state: NodeStateSummary,
}

impl ReadNode {
    /// Returns `None` if the node state is malformed. Without the Node, which the user may not be allowed to read, the node state
    /// still shows the progress.
    pub(crate) fn new(node: Option<NodeSummary>, state: &impl Serialize) -> Option<Self> {
        Some(Self {
            node: node.unwrap_or_default(),
            state: NodeStateSummary::of(state).ok()?,
        })
    }

    pub(crate) fn view(&self, now: Timestamp) -> ObservedNode<'_> {
        view_node(Some(&self.node), &self.state, Observer::Command, now)
    }
}

/// Returns the error that the config daemon reports. The view has only its beginning, and the cause is often at the end.
pub(crate) fn whole_error(
    state: &SriovNetworkNodeState,
    view: &ObservedNode<'_>,
) -> Option<String> {
    let DaemonProgress::Failed(beginning) = view.progress else {
        return None;
    };
    let whole = non_empty(state.status.as_ref()?.last_sync_error.as_ref());
    let error = shorten(whole.unwrap_or(beginning), MAX_ERROR);
    (!error.is_empty()).then(|| error.into_owned())
}
