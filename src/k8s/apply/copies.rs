//! Adopts the fields of a copy, which is an object that a tool has restored from a backup. The
//! functions send no requests.
//!
//! The field manager of the restore tool owns all fields of a copy. A server-side apply would only
//! share that ownership. So the operator could never remove a field again, and the old owner
//! reference would stay beside the new one.

use json_patch::Patch;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{FieldsV1, ManagedFieldsEntry, ObjectMeta};
use serde_json::{Value, json};

use super::{
    FIELD_MANAGER, INITIAL_FIELD_MANAGER,
    field_set::{FieldSetElement, from_paths, paths, union},
    ownership::{AdoptedFields, adoption, is_apply, replace_entries},
};
use crate::api::{MANAGED_BY_LABEL, UPSTREAM_FIELD_MANAGER};

/// The label or annotation by which the operator recognizes its objects. An object is a copy if its
/// mark has the rendered value but belongs to another field manager.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Mark {
    /// The field of `metadata` that contains the key: `labels` or `annotations`.
    map: &'static str,
    key: &'static str,
}

impl Mark {
    pub(crate) const MANAGED_BY: Self = Self {
        map: "labels",
        key: MANAGED_BY_LABEL,
    };

    pub(crate) const fn annotation(key: &'static str) -> Self {
        let map = "annotations";
        Self { map, key }
    }

    fn is_copied_by(self, entry: &ManagedFieldsEntry) -> bool {
        let operators = [FIELD_MANAGER, INITIAL_FIELD_MANAGER, UPSTREAM_FIELD_MANAGER];
        let map = format!("f:{}", self.map);
        let key = format!("f:{}", self.key);
        !operators.contains(&entry.manager.as_deref().unwrap_or_default())
            && entry
                .fields_v1
                .as_ref()
                .is_some_and(|fields| fields.0["f:metadata"][map][key].is_object())
    }
}

/// Returns the patch of [`adoption`]. If the object is a copy, the patch also adopts the fields
/// that `is_adopted` selects. `rendering` is the object that the operator wants to apply.
pub(crate) fn adoption_with_copies(
    metadata: &ObjectMeta,
    fields: AdoptedFields,
    rendering: &Value,
    mark: Mark,
) -> Option<Patch> {
    let Some(entries) = adopt_copies(metadata, rendering, mark) else {
        return adoption(metadata, fields);
    };
    let adopted = ObjectMeta {
        managed_fields: Some(entries.clone()),
        ..metadata.clone()
    };
    adoption(&adopted, fields).or_else(|| replace_entries(metadata, &entries))
}

/// Returns `managedFields` after the adoption. `None` if the object is no copy.
fn adopt_copies(
    metadata: &ObjectMeta,
    rendering: &Value,
    mark: Mark,
) -> Option<Vec<ManagedFieldsEntry>> {
    let entries = metadata.managed_fields.as_ref()?;
    let copy = entries.iter().find(|entry| mark.is_copied_by(entry))?;
    let live = json!(metadata);
    if live[mark.map][mark.key] != rendering["metadata"][mark.map][mark.key] {
        return None;
    }
    let mut own = json!({});
    let mut kept = Vec::new();
    for entry in entries {
        let fields = json!(entry.fields_v1);
        if is_apply(entry) {
            union(&mut own, Some(fields));
        } else if mark.is_copied_by(entry) {
            let (adopted, left): (Vec<_>, Vec<_>) = paths(&fields)
                .into_iter()
                .partition(|path| is_adopted(path, &live, rendering));
            union(&mut own, Some(from_paths(&adopted)));
            kept.extend((!left.is_empty()).then(|| ManagedFieldsEntry {
                fields_v1: Some(FieldsV1(from_paths(&left))),
                ..entry.clone()
            }));
        } else {
            kept.push(entry.clone());
        }
    }
    kept.push(ManagedFieldsEntry {
        manager: Some(FIELD_MANAGER.into()),
        operation: Some("Apply".into()),
        fields_v1: Some(FieldsV1(own)),
        ..copy.clone()
    });
    Some(kept)
}

/// Returns whether the operator adopts a field of a copy. It adopts all of the spec, because the
/// copy can be from another rendering.
fn is_adopted(path: &[&str], live: &Value, rendering: &Value) -> bool {
    let part = |element: &str, whole: &Value| FieldSetElement::parse(element)?.part(whole).cloned();
    let rendered = &rendering["metadata"];
    match path {
        // Compare the kind and the name, because a restored owner has a new uid.
        ["f:metadata", "f:ownerReferences", key, ..] => part(key, &live["ownerReferences"])
            .is_some_and(|former| {
                rendered["ownerReferences"]
                    .as_array()
                    .into_iter()
                    .flatten()
                    .any(|owner| ["kind", "name"].iter().all(|it| owner[it] == former[it]))
            }),
        ["f:metadata", map, key] => part(map, rendered)
            .and_then(|map| part(key, &map))
            .is_some(),
        // The next apply removes each adopted field that is not rendered. Webhook calls would fail
        // without the `caBundle` of another issuer, and pods would restart without the annotation
        // of `kubectl rollout restart`.
        ["f:metadata", ..] | [.., "f:caBundle" | "f:kubectl.kubernetes.io/restartedAt"] | [] => {
            false
        }
        [field, ..] => field
            .strip_prefix("f:")
            .is_some_and(|name| rendering.get(name).is_some()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LABEL: &str = "f:app.kubernetes.io/managed-by";

    fn owner(kind: &str, uid: &str) -> Value {
        json!({"apiVersion": "v1", "kind": kind, "name": "default", "uid": uid})
    }

    /// Returns `managedFields` after the adoption of an object that `manager` has created with this
    /// value of the label.
    fn adopt(manager: &str, label: &str) -> Option<Value> {
        let fields = json!({
            "f:metadata": {
                "f:labels": {".": {}, LABEL: {}, "f:restore": {}},
                "f:ownerReferences": {r#"k:{"uid":"old"}"#: {}, r#"k:{"uid":"other"}"#: {}},
            },
            "f:spec": {"f:rendered": {}, "f:former": {}, "f:client": {"f:caBundle": {}}},
            "f:data": {"f:a": {}},
        });
        let metadata = json!({
            "resourceVersion": "7",
            "labels": {MANAGED_BY_LABEL: label, "restore": "x"},
            "ownerReferences": [owner("Config", "old"), owner("Other", "other")],
            "managedFields": [
                {"manager": manager, "operation": "Update", "fieldsV1": fields},
                {"manager": "user", "operation": "Update", "fieldsV1": {"f:spec": {"f:added": {}}}},
            ],
        });
        let rendering = json!({
            "metadata": {"labels": {MANAGED_BY_LABEL: "sriov-operator"}, "ownerReferences": [owner("Config", "new")]},
            "spec": {"rendered": 1},
        });
        let metadata = serde_json::from_value(metadata).unwrap();
        let patch = adoption_with_copies(
            &metadata,
            AdoptedFields::OfUpstream,
            &rendering,
            Mark::MANAGED_BY,
        );
        Some(json!(patch?)[1]["value"].take())
    }

    #[test]
    fn the_operator_adopts_the_spec_its_metadata_and_the_former_owner_of_a_copy() {
        let left = json!({
            "f:metadata": {"f:labels": {".": {}, "f:restore": {}}, "f:ownerReferences": {r#"k:{"uid":"other"}"#: {}}},
            "f:spec": {"f:client": {"f:caBundle": {}}},
            "f:data": {"f:a": {}},
        });
        let own = json!({
            "f:metadata": {"f:labels": {LABEL: {}}, "f:ownerReferences": {r#"k:{"uid":"old"}"#: {}}},
            "f:spec": {"f:rendered": {}, "f:former": {}},
        });
        assert_eq!(
            adopt("restore", "sriov-operator").unwrap(),
            json!([
                {"manager": "restore", "operation": "Update", "fieldsV1": left},
                {"manager": "user", "operation": "Update", "fieldsV1": {"f:spec": {"f:added": {}}}},
                {"manager": "sriov-operator", "operation": "Apply", "fieldsV1": own},
            ])
        );
    }

    #[test]
    fn neither_a_change_of_the_label_nor_a_creation_by_the_operator_is_a_copy() {
        assert_eq!(adopt("helm", "Helm"), None);
        assert_eq!(adopt(INITIAL_FIELD_MANAGER, "sriov-operator"), None);
    }
}
