//! The public paths of release 0.1.0 whose items have moved, as re-exports that the documentation hides. The crate itself does not use
//! them. `tests/offline/released_paths.rs` lists all paths of the release.

use std::path::Path;

use crate::{
    process::load_renderer,
    rules::render::{RenderError, Renderer},
};

#[doc(hidden)]
impl Renderer {
    pub fn new(directory: Option<&Path>) -> Result<Self, RenderError> {
        load_renderer(directory)
    }

    pub fn from_dir(directory: &Path) -> Result<Self, RenderError> {
        load_renderer(Some(directory))
    }
}

/// The modules that `lib.rs` re-exports.
pub(crate) mod top_level {
    pub use crate::{
        base::{change, field_error, fingerprint, json_scan, names, quantity, text, time},
        caches as stores,
        observe::{health, metrics},
        process::{supervisor, telemetry},
        rules::{
            drain, inject, model as cluster, network as network_definition, node_state, render,
            render::machine_config,
            rollout::{hold as rollout_hold, status as rollout_status},
            validate,
        },
    };

    pub mod rollout_plan {
        pub use crate::rules::{node::config_daemon::*, rollout::plan::AffectedNodes};
    }
}
