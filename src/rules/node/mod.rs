//! The model of the programs on a node. The operator predicts and explains their behavior, and keeps all beliefs about them here.

pub mod config_daemon;
pub(crate) mod resources;
pub(crate) mod sandbox_errors;
