//! Tests that need no API server: the chart, the pages, the image, the settings and the layers.

mod argocd;
mod chart;
pub(crate) mod docs;
mod image;
mod layers;
mod settings;
