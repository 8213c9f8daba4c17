//! Fills the copy of a cluster from a dump or a running cluster.

pub(crate) mod flags;
pub(crate) mod invalid_objects;
pub(crate) mod live;
