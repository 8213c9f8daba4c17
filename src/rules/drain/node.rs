//! The parts of a Node that decide about its drain.

use super::protocol::NodeView;
use crate::rules::model::NodeSummary;

impl NodeSummary {
    /// The node as the rules for drains see it.
    pub fn view(&self) -> NodeView<'_> {
        NodeView {
            wanted: self.drain_request(),
            unschedulable: self.is_cordoned(),
            cordoned_by_operator: self.is_cordoned_by_operator(),
        }
    }
}
