//! Failures of the API server, of other programs and of replicas.

pub(crate) mod failures;
pub(crate) mod outages;
pub(crate) mod replicas;
mod visible;
