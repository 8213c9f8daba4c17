//! The report of `sriov-operator check`, which is also the format of `--output json`.

use serde::Serialize;

use super::node_states::{NodeStatePreview, node_states};
use crate::cli::{
    input::files::{
        Document,
        directory::{IgnoredFile, InputFiles},
    },
    output,
    preview::api_server::{
        CheckedObject, Checker, lost_networks, network_warnings, operator_webhook::toggle_warning,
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
    pub(super) offline: bool,
    /// The namespace of the operator. Without a cluster, the command infers it from the files.
    namespace: String,
    pub(crate) objects: Vec<CheckedObject>,
    /// The states of the nodes that the objects affect.
    pub(super) node_states: Vec<NodeStatePreview>,
    /// The warnings about the files as a whole.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) warnings: Vec<String>,
    /// The number of objects in the files that admission does not review.
    skipped: usize,
    /// The malformed objects of the cluster, which were ignored.
    ignored: Vec<String>,
    /// The files with a document that is no Kubernetes object.
    pub(super) ignored_files: Vec<IgnoredFile>,
    has_kustomization: bool,
}

impl CheckReport {
    /// Checks the documents.
    pub(crate) fn new(checker: &mut Checker, documents: &[Document]) -> Self {
        let former = network_warnings::find(&checker.state);
        let objects = checker.check_all(documents);
        let mut warnings = checker.state.warnings.clone();
        warnings.extend(toggle_warning(&checker.after_toggle));
        let node_states = node_states(&checker.state, &objects, &mut warnings);
        if !node_states.is_empty() {
            warnings.extend(checker.state.describe_missing_config());
        }
        // The running pods are the subject of `plan`.
        let running = lost_networks::NetworkPods::new();
        warnings.extend(lost_networks::warnings(
            &checker.state,
            documents,
            Some(&running),
        ));
        warnings.extend(network_warnings::describe_new(
            &checker.state,
            &former,
            &objects,
        ));
        Self {
            warnings,
            allowed: objects.iter().all(|object| object.allowed),
            offline: !checker.state.is_complete,
            node_states,
            skipped: documents.len().saturating_sub(objects.len()),
            ignored: checker.state.ignored.clone(),
            namespace: checker.state.namespace.clone(),
            ignored_files: Vec::new(),
            has_kustomization: false,
            objects,
        }
    }

    /// Returns true if the report or standard error has a warning.
    pub(super) fn has_warnings(&self) -> bool {
        let mut objects = self.objects.iter();
        objects.any(|it| !it.warnings.is_empty())
            || !self.warnings.is_empty()
            || output::has_warned()
    }

    /// Adds the files that were ignored, and the objects that were not kept.
    pub(crate) fn with_files(self, input: &InputFiles) -> Self {
        Self {
            skipped: self.skipped + input.dropped,
            ignored_files: input.ignored.clone(),
            has_kustomization: input.has_kustomization,
            ..self
        }
    }
}
