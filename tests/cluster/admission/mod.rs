//! The webhooks behind the API server.

pub(crate) mod injection;
mod missing_vfs;
mod reachability;
mod registration;
pub(crate) mod validation;
