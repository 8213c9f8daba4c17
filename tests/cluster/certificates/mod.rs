//! The issuers of the serving certificates, and their rotation.

mod bundles;
mod handover;
mod installation;
pub(crate) mod modes;
mod renames;
mod repairs;
mod rotation;
mod service_ca;
