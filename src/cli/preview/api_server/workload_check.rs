//! Checks the pod templates of a workload with the rules for pods. The API server admits a workload
//! whose pods it denies, so each finding is a warning.

use serde_json::Value;

use super::{CheckedObject, pod_annotations, pod_check::check_pod};
use crate::{
    api::annotations::{DEFAULT_NETWORK, NETWORKS},
    base::object::ObjectTexts as _,
    cli::{
        input::files::{
            Document,
            workload::{PodTemplate, namespace_of},
        },
        preview::state::ClusterState,
    },
};

/// Returns `None` for a document that is no workload, or that has nothing to do with networks.
pub(crate) fn check_workload(state: &ClusterState, document: &Document) -> Option<CheckedObject> {
    let object = &document.object;
    let templates = PodTemplate::all(object);

    let mut checked = CheckedObject {
        source: document.source.clone(),
        kind: object.kind().to_owned(),
        namespace: namespace_of(object).to_owned(),
        name: object.name().to_owned(),
        allowed: true,
        ..CheckedObject::default()
    };
    let mut has_network = false;
    for template in &templates {
        let pod = template.pod();
        has_network |= [NETWORKS, DEFAULT_NETWORK]
            .iter()
            .any(|key| pod["metadata"]["annotations"][key].is_string());
        let mut of_pod = CheckedObject {
            namespace: namespace_of(&pod).to_owned(),
            ..CheckedObject::default()
        };
        check_pod(state, &pod, &mut of_pod);
        if templates.len() > 1 {
            name_template(&template.path, &mut of_pod);
        }
        if let Some(patch) = of_pod.patch {
            checked.patch.get_or_insert_default().extend(patch);
        }
        checked.warnings.extend(of_pod.warnings);
        for mut error in of_pod.errors {
            error.field = format!("{}.{}", template.path, error.field);
            error.line = document.line(&error.field);
            checked
                .warnings
                .push(format!("its pods would be denied: {error}"));
        }
    }
    checked
        .warnings
        .extend(pod_annotations::warnings(&templates));
    (has_network || checked.patch.is_some() || !checked.warnings.is_empty()).then_some(checked)
}

/// Puts the path of a template before the warnings and the patched fields of its pod.
fn name_template(path: &str, of_pod: &mut CheckedObject) {
    for warning in &mut of_pod.warnings {
        *warning = format!("{path}: {warning}");
    }
    let pointer = path.replace(['.', '['], "/").replace(']', "");
    for operation in of_pod.patch.iter_mut().flatten() {
        if let Some(Value::String(field)) = operation.get_mut("path") {
            *field = format!("/{pointer}{field}");
        }
    }
}
