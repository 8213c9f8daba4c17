//! The issuers of the serving certificates, and their rotation.

pub(crate) mod modes;
mod rotation;
