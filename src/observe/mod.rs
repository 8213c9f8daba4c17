//! The metrics and the health probes of a process.

pub(crate) mod health;
pub(crate) mod metrics;
