//! Everything that talks to the API server. Of the operator, it knows only the names that its objects and Events have.

pub mod apply;
pub mod cache;
pub mod call;
pub mod client;
pub mod collection;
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
