//! Reads the objects in files, directories, dumps and support bundles.

mod bundle;
pub(crate) mod directory;
mod events;
pub(crate) mod file;
pub(crate) mod images;
pub(crate) mod input;
mod invisible;
mod json;
mod lines;
mod scalar;
#[cfg(test)]
mod tests;
mod tree;
mod unrendered;
pub(crate) mod workload;
mod yaml;

pub(crate) use self::{directory::DirectoryArgs, file::FileLimit, input::Document};
