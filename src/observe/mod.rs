//! The metrics and the health probes of a process.

pub mod health;
pub mod metrics;
