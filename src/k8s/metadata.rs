//! Decodes the metadata in the answer to a write, without the field sets of `managedFields`.
//!
//! The field sets are most of the metadata, and each of their fields would need an allocation.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ManagedFieldsEntry, ObjectMeta, Time};
use serde::Deserialize;

#[derive(Deserialize)]
struct Answer {
    metadata: AnswerMetadata,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct AnswerMetadata {
    managed_fields: Option<Vec<EntryWithoutFields>>,
    #[serde(flatten)]
    rest: ObjectMeta,
}

#[derive(Deserialize)]
struct EntryWithoutFields {
    manager: Option<String>,
    operation: Option<String>,
    subresource: Option<String>,
    time: Option<Time>,
}

impl From<EntryWithoutFields> for ManagedFieldsEntry {
    fn from(entry: EntryWithoutFields) -> Self {
        Self {
            manager: entry.manager,
            operation: entry.operation,
            subresource: entry.subresource,
            time: entry.time,
            ..Self::default()
        }
    }
}

/// Returns the metadata of an object. Its `managedFields` say who has written and when, but not
/// which fields.
pub(crate) fn decode_without_field_sets(object: &str) -> Result<ObjectMeta, serde_json::Error> {
    let Answer { metadata } = serde_json::from_str(object)?;
    let entries = metadata.managed_fields;
    Ok(ObjectMeta {
        managed_fields: entries.map(|entries| entries.into_iter().map(Into::into).collect()),
        ..metadata.rest
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_field_sets_are_missing() {
        let time = "2026-01-01T12:00:00Z";
        let mut metadata = json!({
            "name": "a", "uid": "u", "resourceVersion": "7", "generation": 2,
            "creationTimestamp": time, "annotations": {"a": "\"b\""},
            "ownerReferences": [
                {"apiVersion": "v1", "kind": "A", "name": "a", "uid": "o", "controller": true},
            ],
            "managedFields": [
                {"manager": "m", "operation": "Apply", "subresource": "status", "time": time},
            ],
        });
        let expected: ObjectMeta = serde_json::from_value(metadata.clone()).unwrap();
        metadata["managedFields"][0]["fieldsV1"] = json!({"f:spec": {}});
        let object = json!({"kind": "PartialObjectMetadata", "metadata": metadata});
        let decoded = decode_without_field_sets(&object.to_string());
        assert_eq!(decoded.unwrap(), expected);
    }
}
