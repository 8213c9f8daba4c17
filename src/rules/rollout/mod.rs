//! The way of a change to the nodes: [`plan`] sums up its effect, [`hold`] permits it, and [`status`] reports its progress.
//! `tracker` remembers what waits.

pub mod hold;
pub mod plan;
pub(crate) mod plugin_map;
pub(crate) mod state_object;
pub mod status;
pub mod stored;
pub(crate) mod tracker;
