//! Tests against a real API server, by subject. They run side by side, so no time limit decides
//! them except for patience.

mod accidents;
pub(crate) mod admission;
pub(crate) mod certificates;
mod commands;
pub(crate) mod config;
mod conformance;
pub(crate) mod drain;
mod fake_api;
pub(crate) mod faults;
pub(crate) mod install;
pub(crate) mod networks;
mod nodes;
mod procedures;
mod rollout;
