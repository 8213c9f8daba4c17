//! Everything that talks to the API server. It uses no rule of the operator, and takes the names
//! with which the operator marks its objects and Events from [`crate::api`].

pub(crate) mod apply;
pub(crate) mod cache;
pub(crate) mod call;
pub(crate) mod claims;
pub(crate) mod client;
pub(crate) mod collection;
pub(crate) mod connect;
pub(crate) mod event_time;
pub(crate) mod events;
pub(crate) mod health;
pub(crate) mod lease;
pub(crate) mod metadata;
mod missing_kind;
pub(crate) mod not_found;
pub(crate) mod object;
pub(crate) mod overrides;
pub(crate) mod reflectors;
mod requests;
mod responses;
pub(crate) mod shared_call;
mod transport;
mod versions;
pub(crate) mod watch;
