//! The config daemon of a node: its progress, and the last errors in its log. The commands `status` and `explain` use both.

#[doc(hidden)]
pub use crate::rules::node::config_daemon::known_errors;

pub(crate) mod log;
pub(crate) mod progress;
