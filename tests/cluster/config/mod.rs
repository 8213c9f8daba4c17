//! The objects that the operator deploys for the config.

pub(crate) mod basics;
pub(crate) mod components;
mod contests;
mod dedicated;
pub(crate) mod drift;
mod images;
mod node_programs;
mod platforms;
