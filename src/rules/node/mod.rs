//! The model of the programs on a node. The operator predicts and explains their behavior, and
//! keeps all beliefs about them here.

pub(crate) mod cni;
pub(crate) mod config_daemon;
pub(crate) mod device_plugin;
pub(crate) mod dra;
pub(crate) mod kubelet;
pub(crate) mod multus;
pub(crate) mod resources;
pub(crate) mod roce;
pub(crate) mod sandbox_errors;
pub(crate) mod whereabouts;
