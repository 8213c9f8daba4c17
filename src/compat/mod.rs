//! The code that only callers of a released library use.
//!
//! The product names this module only in a hidden `pub use` at a released path, and `clippy.toml`
//! bans each of its functions. `tests/offline/layers.rs` checks both.

#![allow(
    clippy::disallowed_methods,
    reason = "the released functions may call each other"
)]

mod caches;
mod certificates;
pub(crate) mod controllers;
pub(crate) mod holds;
pub(crate) mod k8s;
pub(crate) mod node_progress;
mod policies;
mod renderer;
pub(crate) mod top_level;
