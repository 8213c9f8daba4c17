//! The report of `sriov-operator check`, which is also the format of `--output json`.

use minijinja::Error;
use serde::Serialize;

use super::node_states::{NodeStatePreview, node_states};
use crate::cli::{
    output,
    snapshot::{
        checker::{CheckedObject, Checker},
        input::Document,
    },
};

/// The results for all files.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct CheckReport {
    /// No object is denied.
    pub(crate) allowed: bool,
    /// True if the objects were checked without a cluster.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    offline: bool,
    pub(crate) objects: Vec<CheckedObject>,
    /// The states of the nodes that the objects affect.
    node_states: Vec<NodeStatePreview>,
    /// The number of objects in the files that admission does not review.
    #[serde(flatten, serialize_with = "crate::cli::output::former_names::skipped")]
    skipped: usize,
    /// The malformed objects of the cluster, which were ignored.
    #[serde(flatten, serialize_with = "crate::cli::output::former_names::ignored")]
    ignored: Vec<String>,
}

impl CheckReport {
    /// Checks the documents.
    pub(crate) fn new(checker: &mut Checker, documents: &[Document]) -> Self {
        let objects = checker.check_all(documents);
        Self {
            allowed: objects.iter().all(|object| object.allowed),
            offline: !checker.state.is_complete,
            node_states: node_states(&checker.state, &objects),
            skipped: documents.len().saturating_sub(objects.len()),
            ignored: checker.state.ignored.clone(),
            objects,
        }
    }

    /// Returns the report for people.
    pub(crate) fn text(&self, colors: bool) -> Result<String, Error> {
        output::render(
            &output::templates(colors)?,
            include_str!("report.txt"),
            self,
        )
    }
}
