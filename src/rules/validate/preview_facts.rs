//! The input that only a preview can give to a validation.

use crate::rules::model::Cluster;

/// The facts that a preview has, and that admission lacks.
#[derive(Clone, Copy)]
pub(crate) struct PreviewFacts<'a> {
    /// The cluster before the files of the preview.
    pub(crate) former: &'a Cluster,
    /// Returns true if the node with this name has applied its spec, and keeps it.
    pub(crate) is_settled: &'a dyn Fn(&str) -> bool,
}
