//! The released constructors of the renderer, which read files.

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
