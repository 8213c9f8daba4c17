//! The commands that read or change a cluster.

mod cleanup;
mod diff;
mod documented;
mod kubectl;
mod plan;
mod status;
