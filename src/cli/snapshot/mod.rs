//! The input of the commands: a running cluster, a dump or files.

pub(crate) mod checker;
pub(crate) mod client;
pub(crate) mod cluster_state;
pub(crate) mod daemon_log;
pub(crate) mod file;
pub(crate) mod held_nodes;
pub(crate) mod images;
pub(crate) mod input;
pub(crate) mod lists;
pub(crate) mod live;
pub(crate) mod node;
pub(crate) mod operator_settings;
pub(crate) mod planner;
pub(crate) mod readable;
pub(crate) mod reader;
pub(crate) mod schema;
pub(crate) mod source;
