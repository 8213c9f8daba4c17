//! The webhooks behind the API server.

pub(crate) mod injection;
mod missing_vfs;
pub(crate) mod outage;
mod privacy;
mod reachability;
mod registration;
pub(crate) mod validation;
