//! Installations, their permissions, and the move from the upstream operator.

pub(crate) mod adoption;
mod bundle;
mod harness;
mod installation;
mod lookups;
pub(crate) mod migration;
mod placement;
mod restore;
mod rights;
pub(crate) mod service_addresses;
