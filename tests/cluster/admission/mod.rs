//! The webhooks behind the API server.

pub(crate) mod injection;
mod registration;
pub(crate) mod validation;
