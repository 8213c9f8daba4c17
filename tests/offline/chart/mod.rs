//! The objects that the chart renders, and the files that are generated from it.

pub(crate) mod bundle;
mod cleanup_jobs;
mod documents;
mod exporter;
mod footprint;
mod hardened;
mod matrix;
mod names;
mod object_rights;
mod objects;
mod ports;
pub(crate) mod rights;
mod toggles;
mod upstream_values;
mod vendors;
