//! Predicts what the operator does with each node.

pub(crate) mod held_nodes;
pub(crate) mod planner;
pub(crate) mod plugin_room;
