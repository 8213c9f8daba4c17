//! Tests of the documentation: generated parts are up to date, commands are valid, and examples
//! have the shown output. `make generate` updates the generated parts and the outputs.

mod architecture;
mod changelog;
mod commands;
mod custom_resources;
mod e2e;
mod examples;
mod generated;
pub(crate) mod pages;
mod upgrades;
mod workloads;
