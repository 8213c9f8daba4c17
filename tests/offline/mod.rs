//! Tests that need no API server: the chart, the pages, the image, the settings and the layers.

mod argocd;
pub(crate) mod chart;
mod deploy;
pub(crate) mod docs;
mod flux;
mod image;
mod layers;
mod release;
mod released_api;
pub(crate) mod released_names;
mod set_up;
mod settings;
mod stand_in;
mod waits;
mod workflows;
