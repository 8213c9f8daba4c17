//! Validates `metadata` as the API server does for each object.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, OwnerReference};
use serde_json::Value;

use crate::base::{
    field_error::{FieldError, annotation_path, decode_field, label_errors},
    names::{MAX_ANNOTATIONS, check_dns_label, check_dns_subdomain, check_label_key},
};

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
const OWNER_FIELDS: [&str; 6] = [
    "apiVersion",
    "blockOwnerDeletion",
    "controller",
    "kind",
    "name",
    "uid",
];
const MANAGER_FIELDS: [&str; 7] = [
    "apiVersion",
    "fieldsType",
    "fieldsV1",
    "manager",
    "operation",
    "subresource",
    "time",
];

/// Returns the error for a field that `kubectl apply` denies because the schema lacks it.
pub(super) fn unknown_field(path: String) -> FieldError {
    FieldError::forbidden(path, "unknown field")
}

/// Returns the errors in the metadata of an object.
pub(super) fn errors(object: &Value) -> Vec<FieldError> {
    // The merge removes null values, which the API server accepts.
    let mut given = Value::Null;
    json_patch::merge(&mut given, &object["metadata"]);
    if given.is_null() {
        return vec![missing_name()];
    }
    let mut errors = unknown_fields(&object["metadata"]);
    match decode_field::<ObjectMeta>("metadata", &given) {
        Ok(metadata) => {
            errors.extend(name_errors(&metadata));
            errors.extend(label_errors(
                "metadata.labels",
                metadata.labels.iter().flatten(),
            ));
            errors.extend(annotation_errors(&metadata.annotations.unwrap_or_default()));
            errors.extend(finalizer_errors(&metadata.finalizers.unwrap_or_default()));
            errors.extend(owner_errors(&metadata.owner_references.unwrap_or_default()));
        }
        Err(error) => errors.push(error),
    }
    errors
}

fn unknown_fields(metadata: &Value) -> Vec<FieldError> {
    let mut errors = Vec::new();
    let mut check = |path: &str, value: &Value, known: &[&str]| {
        let unknown = value
            .as_object()
            .into_iter()
            .flatten()
            .filter(|(key, _)| !known.contains(&key.as_str()));
        errors.extend(unknown.map(|(key, _)| unknown_field(format!("{path}.{key}"))));
    };
    check("metadata", metadata, &FIELDS);
    for (list, known) in [
        ("ownerReferences", &OWNER_FIELDS[..]),
        ("managedFields", &MANAGER_FIELDS),
    ] {
        for (index, item) in metadata[list].as_array().into_iter().flatten().enumerate() {
            check(&format!("metadata.{list}[{index}]"), item, known);
        }
    }
    errors
}

/// Returns the error for an object without a name.
pub(super) fn missing_name() -> FieldError {
    FieldError::required("metadata.name", "kubectl apply needs a name")
}

fn name_errors(metadata: &ObjectMeta) -> Vec<FieldError> {
    let [name, prefix, namespace] = [&metadata.name, &metadata.generate_name, &metadata.namespace]
        .map(|text| text.as_deref().filter(|text| !text.is_empty()));
    let mut errors = Vec::new();
    if name.or(prefix).is_none() {
        errors.push(missing_name());
    }
    if let Some(name) = name
        && let Err(reason) = check_dns_subdomain(name)
    {
        errors.push(FieldError::invalid("metadata.name", name, reason));
    }
    if let Some(prefix) = prefix {
        // A prefix can end with a dash, because the API server appends characters.
        let example = prefix
            .strip_suffix('-')
            .map_or_else(|| prefix.to_owned(), |start| format!("{start}a"));
        if let Err(reason) = check_dns_subdomain(&example) {
            errors.push(FieldError::invalid("metadata.generateName", prefix, reason));
        }
    }
    if let Some(namespace) = namespace
        && let Err(reason) = check_dns_label(namespace)
    {
        errors.push(FieldError::invalid("metadata.namespace", namespace, reason));
    }
    errors
}

fn annotation_errors(annotations: &BTreeMap<String, String>) -> Vec<FieldError> {
    let mut errors = Vec::new();
    let mut size = 0;
    for (key, value) in annotations {
        size += key.len() + value.len();
        if let Err(reason) = check_label_key(&key.to_ascii_lowercase()) {
            errors.push(FieldError::invalid(annotation_path(key), key, reason));
        }
    }
    if size > MAX_ANNOTATIONS {
        errors.push(FieldError::too_long(
            "metadata.annotations",
            MAX_ANNOTATIONS,
        ));
    }
    errors
}

fn finalizer_errors(finalizers: &[String]) -> Vec<FieldError> {
    let mut errors = Vec::new();
    for (index, finalizer) in finalizers.iter().enumerate() {
        if let Err(reason) = check_label_key(finalizer) {
            errors.push(FieldError::invalid(
                format!("metadata.finalizers[{index}]"),
                finalizer,
                reason,
            ));
        }
    }
    let has = |name: &str| finalizers.iter().any(|it| it == name);
    if has("orphan") && has("foregroundDeletion") {
        let detail = "must not contain both orphan and foregroundDeletion";
        errors.push(FieldError::forbidden("metadata.finalizers", detail));
    }
    errors
}

fn owner_errors(owners: &[OwnerReference]) -> Vec<FieldError> {
    let mut errors = Vec::new();
    let mut controller = None;
    for (index, owner) in owners.iter().enumerate() {
        let path = |field: &str| format!("metadata.ownerReferences[{index}].{field}");
        let version = owner.api_version.split_once('/');
        let version = version.map_or(owner.api_version.as_str(), |(_, version)| version);
        if version.is_empty() || version.contains('/') {
            let detail = "must be VERSION or GROUP/VERSION";
            errors.push(FieldError::invalid(
                path("apiVersion"),
                &owner.api_version,
                detail,
            ));
        }
        for (field, value) in [
            ("kind", &owner.kind),
            ("name", &owner.name),
            ("uid", &owner.uid),
        ] {
            if value.is_empty() {
                errors.push(FieldError::required(
                    path(field),
                    format!("the {field} of the owner"),
                ));
            }
        }
        if owner.api_version == "v1" && owner.kind == "Event" {
            errors.push(FieldError::forbidden(
                path("kind"),
                "an Event cannot be an owner",
            ));
        }
        // The API server removes exact repetitions.
        if owner.controller == Some(true) && *controller.get_or_insert(owner) != owner {
            errors.push(FieldError::forbidden(
                path("controller"),
                "only one owner can be the controller",
            ));
        }
    }
    errors
}
