//! The commands that read or change a cluster.

mod cleanup;
mod diff;
mod documented;
mod plan;
mod status;
