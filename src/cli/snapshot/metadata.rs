//! Validates `metadata` as the API server does for each object.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde_json::Value;

use crate::base::{
    field_error::{FieldError, annotation_path, decode_field, label_errors},
    names::{check_dns_label, check_label_key},
};

/// The most bytes of all annotations.
const MAX_ANNOTATIONS: usize = 256 << 10;
const FIELDS: [&str; 15] = [
    "annotations",
    "creationTimestamp",
    "deletionGracePeriodSeconds",
    "deletionTimestamp",
    "finalizers",
    "generateName",
    "generation",
    "labels",
    "managedFields",
    "name",
    "namespace",
    "ownerReferences",
    "resourceVersion",
    "selfLink",
    "uid",
];

/// Returns the error for a field that `kubectl apply` denies because the schema lacks it.
pub(super) fn unknown_field(path: String) -> FieldError {
    FieldError::forbidden(path, "unknown field")
}

/// Returns the errors in the metadata of an object, except those of the name.
pub(super) fn errors(object: &Value) -> Vec<FieldError> {
    let keys = object["metadata"].as_object().into_iter().flatten();
    let unknown = keys.filter(|(key, _)| !FIELDS.contains(&key.as_str()));
    let mut errors: Vec<FieldError> = unknown
        .map(|(key, _)| unknown_field(format!("metadata.{key}")))
        .collect();
    // The merge removes null values, which the API server accepts.
    let mut metadata = Value::Null;
    json_patch::merge(&mut metadata, &object["metadata"]);
    let metadata: ObjectMeta = match decode_field("metadata", &metadata) {
        Ok(metadata) => metadata,
        Err(error) => {
            errors.push(error);
            return errors;
        }
    };
    if let Some(namespace) = &metadata.namespace
        && let Err(reason) = check_dns_label(namespace)
    {
        errors.push(FieldError::invalid("metadata.namespace", namespace, reason));
    }
    errors.extend(label_errors(
        "metadata.labels",
        metadata.labels.iter().flatten(),
    ));
    let annotations: BTreeMap<String, String> = metadata.annotations.unwrap_or_default();
    for key in annotations.keys() {
        if let Err(reason) = check_label_key(&key.to_ascii_lowercase()) {
            errors.push(FieldError::invalid(annotation_path(key), key, reason));
        }
    }
    let size: usize = annotations
        .iter()
        .map(|(key, value)| key.len() + value.len())
        .sum();
    if size > MAX_ANNOTATIONS {
        errors.push(FieldError::too_long(
            "metadata.annotations",
            MAX_ANNOTATIONS,
        ));
    }
    for finalizer in metadata.finalizers.iter().flatten() {
        if let Err(reason) = check_label_key(finalizer) {
            errors.push(FieldError::invalid(
                "metadata.finalizers",
                finalizer,
                reason,
            ));
        }
    }
    errors
}
