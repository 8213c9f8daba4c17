//! Predicts what the operator does with each node.

pub(crate) mod cluster_preview;
pub(crate) mod held_nodes;
pub(crate) mod lost_resources;
mod used_resources;
