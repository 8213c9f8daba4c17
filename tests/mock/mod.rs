//! Tests of the real controllers and commands against the mock API server, in virtual time. They
//! are a part of the unit tests of the library, because only there the clock can be virtual.
//!
//! The mock has no schemas, defaults, admission or controllers. So the tests in `tests/cluster`
//! prove the wiring with a real API server, and their variants run here.

mod commands;
mod drain;
mod rollout;
#[path = "../steps/mod.rs"]
pub(crate) mod steps;
pub(crate) mod support;
