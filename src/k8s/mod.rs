//! Everything that talks to the API server. This module knows nothing about the operator except the names of its objects and Events.

pub mod apply;
pub mod cache;
pub mod call;
pub mod client;
pub mod collection;
pub(crate) mod event_time;
pub(crate) mod events;
#[cfg(test)]
pub mod fake_api;
pub mod health;
pub mod lease;
mod missing_kind;
pub(crate) mod object;
pub(crate) mod pod;
pub mod reflectors;
mod requests;
mod responses;
pub(crate) mod shared_call;
mod versions;
pub mod watch;
