//! Tests of all rules together: the recorded admission cases, rules for all kinds, and properties
//! of a validation.

mod configs;
mod conformance;
mod kinds;
mod limits;
mod networks;
mod properties;
mod protections;
mod rdma_hardware;
mod rollouts;
mod scale;
pub(crate) mod support;
