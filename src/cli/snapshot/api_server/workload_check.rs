//! Checks the pod template of a workload with the rules for pods. The API server admits a workload
//! whose pods it denies, so each finding is a warning.

use super::{checked_object::CheckedObject, cluster_state::ClusterState, pod_check::check_pod};
use crate::{
    base::field_error::entry_path,
    cli::snapshot::{input::Document, workload::Workload},
    rules::inject::{DEFAULT_NETWORK, NETWORKS, RESOURCES_CONTAINER},
};

/// The annotations that have an effect only on a pod.
const POD_ANNOTATIONS: [&str; 3] = [NETWORKS, DEFAULT_NETWORK, RESOURCES_CONTAINER];

/// Returns `None` for a document that is no workload, or that has nothing to do with networks.
pub(super) fn check_workload(state: &ClusterState, document: &Document) -> Option<CheckedObject> {
    let workload = Workload::of(&document.object)?;
    let text = |path: &str| workload.field(path).as_str().filter(|it| !it.is_empty());
    let mut checked = CheckedObject {
        source: document.source.clone(),
        kind: text("kind").unwrap_or_default().to_owned(),
        namespace: text("metadata.namespace").unwrap_or("default").to_owned(),
        name: text("metadata.name").unwrap_or_default().to_owned(),
        allowed: true,
        ..CheckedObject::default()
    };
    let mut pod = workload.pod();
    pod["metadata"]["namespace"] = checked.namespace.as_str().into();
    check_pod(state, &pod, &mut checked);
    for mut error in std::mem::take(&mut checked.errors) {
        error.field = format!("{}.{}", workload.path, error.field);
        error.line = document.line(&error.field);
        checked
            .warnings
            .push(format!("its pods would be denied: {error}"));
    }
    checked.warnings.extend(misplaced_annotations(workload));
    let has_network = [NETWORKS, DEFAULT_NETWORK]
        .iter()
        .any(|key| pod["metadata"]["annotations"][key].is_string());
    (has_network || checked.patch.is_some() || !checked.warnings.is_empty()).then_some(checked)
}

/// Returns a warning for each annotation of pods that is in another place. Charts often put an
/// annotation on all objects, so a copy of the value in the template is no mistake.
fn misplaced_annotations(workload: Workload<'_>) -> Vec<String> {
    let right = format!("{}.metadata.annotations", workload.path);
    let labels = format!("{}.metadata.labels", workload.path);
    let places = [
        "metadata.annotations",
        "spec.jobTemplate.metadata.annotations",
        &labels,
    ];
    let mut warnings = Vec::new();
    for place in places {
        for key in POD_ANNOTATIONS {
            let value = &workload.field(place)[key];
            if !value.is_null() && *value != workload.field(&right)[key] {
                let field = entry_path(place, key);
                warnings.push(format!(
                    "{field}: has no effect on the pods; move it to {right}"
                ));
            }
        }
    }
    warnings
}
