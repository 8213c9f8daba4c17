//! The parts of a Node that decide about its drain.

use super::{DRAIN_REQUIRED, IDLE, protocol::NodeDrainView};
use crate::rules::model::NodeSummary;

impl NodeSummary {
    /// Returns the drain request that applies to the node. A node that moves between the device
    /// plugin and the DRA driver needs a drain even if its config daemon requests none.
    pub(crate) fn drain_request(&self) -> Option<&str> {
        match self.daemon_request() {
            Some(IDLE) if self.allocation().step.is_some() => Some(DRAIN_REQUIRED),
            request => request,
        }
    }

    /// The node as the rules for drains see it.
    pub(crate) fn view(&self) -> NodeDrainView<'_> {
        NodeDrainView {
            wanted: self.drain_request(),
            unschedulable: self.is_cordoned(),
            cordoned_by_operator: self.is_cordoned_by_operator(),
        }
    }
}
