//! Decides who owns an object, and adopts the fields of the upstream operator. Pure.
//!
//! The operator changes an object only if one of these proves that it owns the object:
//!
//! - the operator's label
//! - a controller reference to the `SriovOperatorConfig`
//! - an entry of the operator's field manager in `managedFields`
//! - under a name that a component uses: the field manager of the upstream operator, or a
//!   `clientConfig.service` in the operator's namespace
//!
//! Every installation writes the same proof on cluster-scoped objects. So for these, the namespace
//! that the object names also has to be that of the operator.

use json_patch::Patch;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ManagedFieldsEntry, ObjectMeta};
use kube::api::DynamicObject;
use serde_json::{Value, json};

use super::{FIELD_MANAGER, INITIAL_FIELD_MANAGER, INSTALLATION_ANNOTATION, field_set::union};
use crate::api::{MANAGED_BY, MANAGED_BY_LABEL, UPSTREAM_FIELD_MANAGER};

/// The installation of this operator.
#[derive(Clone, Debug, Default)]
pub(super) struct OwnInstallation {
    pub(super) namespace: String,
    /// The uid of the `SriovOperatorConfig`.
    pub(super) config_uid: Option<String>,
}

/// The owner of an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ObjectOwner {
    /// This operator.
    Operator,
    /// The operator in another namespace.
    OtherInstallation(String),
    /// Neither this nor another installation.
    Others,
}

impl OwnInstallation {
    /// Returns the owner of a live object that has the name of a component's object.
    pub(super) fn owner_of(&self, live: &DynamicObject) -> ObjectOwner {
        let is_managed = is_managed(&live.metadata);
        match installation(live) {
            Some(namespace) if namespace != self.namespace => {
                if is_managed {
                    ObjectOwner::OtherInstallation(namespace.to_owned())
                } else {
                    ObjectOwner::Others
                }
            }
            _ if is_managed
                || self.is_controller_of(&live.metadata)
                || self.is_backend_of(live) =>
            {
                ObjectOwner::Operator
            }
            _ => ObjectOwner::Others,
        }
    }

    fn is_controller_of(&self, metadata: &ObjectMeta) -> bool {
        self.config_uid
            .as_deref()
            .is_some_and(|uid| is_controlled_by(metadata, uid))
    }

    fn is_backend_of(&self, live: &DynamicObject) -> bool {
        service_namespaces(live).any(|namespace| namespace == self.namespace)
    }
}

/// Returns whether the operator or the upstream operator has written an object.
pub(crate) fn is_managed(metadata: &ObjectMeta) -> bool {
    let mut entries = entries(metadata);
    is_created(metadata) || entries.any(|entry| is_written_by(entry, UPSTREAM_FIELD_MANAGER))
}

/// Returns whether this operator has created an object.
pub(crate) fn is_created(metadata: &ObjectMeta) -> bool {
    let label = metadata
        .labels
        .as_ref()
        .and_then(|labels| labels.get(MANAGED_BY_LABEL));
    label.is_some_and(|manager| manager == MANAGED_BY)
        || entries(metadata).any(|entry| {
            [FIELD_MANAGER, INITIAL_FIELD_MANAGER]
                .iter()
                .any(|manager| is_written_by(entry, manager))
                && !has_only_type(entry)
        })
}

/// Returns whether the `SriovOperatorConfig` with this uid controls an object.
pub(crate) fn is_controlled_by(metadata: &ObjectMeta, config_uid: &str) -> bool {
    metadata
        .owner_references
        .iter()
        .flatten()
        .any(|owner| owner.controller == Some(true) && owner.uid == config_uid)
}

/// Returns the namespace of the installation that a cluster-scoped object names. The owner
/// reference has priority, because somebody may have changed the other fields.
fn installation(live: &DynamicObject) -> Option<&str> {
    let metadata = &live.metadata;
    if metadata.namespace.is_some() {
        return None;
    }
    let owner = metadata
        .owner_references
        .iter()
        .flatten()
        .find(|owner| owner.api_version == "v1" && owner.kind == "Namespace")
        .map(|owner| owner.name.as_str());
    let annotation = || {
        let annotations = metadata.annotations.as_ref()?;
        annotations.get(INSTALLATION_ANNOTATION).map(String::as_str)
    };
    let subject = || {
        let mut subjects = list(&live.data, "subjects");
        subjects.find_map(|subject| subject["namespace"].as_str())
    };
    owner
        .or_else(annotation)
        .or_else(|| service_namespaces(live).next())
        .or_else(subject)
}

/// Returns the namespaces of the Services that a webhook configuration calls.
fn service_namespaces(live: &DynamicObject) -> impl Iterator<Item = &str> {
    let webhooks = list(&live.data, "webhooks");
    webhooks.filter_map(|webhook| webhook.pointer("/clientConfig/service/namespace")?.as_str())
}

fn list<'a>(data: &'a Value, field: &str) -> impl Iterator<Item = &'a Value> {
    data.get(field)
        .and_then(Value::as_array)
        .into_iter()
        .flatten()
}

fn entries(metadata: &ObjectMeta) -> impl Iterator<Item = &ManagedFieldsEntry> {
    metadata.managed_fields.iter().flatten()
}

fn is_written_by(entry: &ManagedFieldsEntry, manager: &str) -> bool {
    entry.manager.as_deref() == Some(manager) && entry.subresource.is_none()
}

/// Returns whether the entry only has the type of a Secret. The operator cannot release that field
/// when another issuer gets the Secret.
fn has_only_type(entry: &ManagedFieldsEntry) -> bool {
    let fields = entry
        .fields_v1
        .as_ref()
        .and_then(|fields| fields.0.as_object());
    fields.is_some_and(|fields| fields.keys().all(|field| field == "f:type"))
}

pub(super) fn is_apply(entry: &ManagedFieldsEntry) -> bool {
    is_written_by(entry, FIELD_MANAGER) && entry.operation.as_deref() == Some("Apply")
}

/// Returns the entry of the operator's last apply.
pub(super) fn applied_entry(metadata: &ObjectMeta) -> Option<&ManagedFieldsEntry> {
    entries(metadata).find(|entry| is_apply(entry))
}

/// Returns the field manager that wrote last, apart from this operator.
pub(super) fn last_other_manager(metadata: &ObjectMeta) -> Option<String> {
    entries(metadata)
        .filter(|entry| entry.manager.as_deref() != Some(FIELD_MANAGER))
        .filter(|entry| entry.subresource.is_none())
        .max_by_key(|entry| entry.time.as_ref().map(|time| time.0))
        .and_then(|entry| entry.manager.clone())
}

/// The fields that the operator adopts before an apply, so that the apply removes those that are no
/// longer rendered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AdoptedFields {
    None,
    /// The fields of the upstream operator, which writes whole objects.
    OfUpstream,
    /// The fields of the upstream operator, and those that this operator wrote when it created the
    /// object.
    OfCreation,
}

impl AdoptedFields {
    fn has_entry(self, entry: &ManagedFieldsEntry) -> bool {
        let managers: &[&str] = match self {
            Self::None => &[],
            Self::OfUpstream => &[UPSTREAM_FIELD_MANAGER],
            Self::OfCreation => &[UPSTREAM_FIELD_MANAGER, FIELD_MANAGER],
        };
        let is_written = managers.iter().any(|name| is_written_by(entry, name));
        is_written && entry.operation.as_deref() == Some("Update")
    }
}

/// Returns the patch that adopts fields. `None` if the object has none of them. The patch fails if
/// the object has changed.
pub(super) fn adoption(metadata: &ObjectMeta, fields: AdoptedFields) -> Option<Patch> {
    adopt(metadata, |entry| fields.has_entry(entry))
}

/// Returns the fields that the operator owns after an adoption, and the fields of all others.
pub(super) fn field_owners(metadata: &ObjectMeta, adopted: AdoptedFields) -> (Value, Value) {
    let mut own = json!({});
    let mut others = json!({});
    for entry in entries(metadata) {
        let is_own = is_apply(entry) || adopted.has_entry(entry);
        let fields = entry.fields_v1.as_ref().map(|fields| fields.0.clone());
        union(if is_own { &mut own } else { &mut others }, fields);
    }
    (own, others)
}

/// Like [`adoption`], for the fields of all other field managers. The status is not a part of them.
pub(super) fn full_adoption(metadata: &ObjectMeta) -> Option<Patch> {
    adopt(metadata, |entry| {
        entry.subresource.is_none() && !is_apply(entry)
    })
}

fn adopt(metadata: &ObjectMeta, is_adopted: impl Fn(&ManagedFieldsEntry) -> bool) -> Option<Patch> {
    let mut adopted = entries(metadata).find(|entry| is_adopted(entry))?.clone();
    let mut fields = json!({});
    let (merged, mut kept): (Vec<_>, Vec<_>) = entries(metadata)
        .cloned()
        .partition(|entry| is_adopted(entry) || is_apply(entry));
    for entry in merged {
        union(&mut fields, entry.fields_v1.map(|fields| fields.0));
    }
    adopted.manager = Some(FIELD_MANAGER.into());
    adopted.operation = Some("Apply".into());
    adopted.fields_v1 = serde_json::from_value(fields).ok();
    kept.push(adopted);
    replace_entries(metadata, &kept)
}

/// Returns the patch that replaces `managedFields`. It fails if the object has changed.
pub(super) fn replace_entries(
    metadata: &ObjectMeta,
    entries: &[ManagedFieldsEntry],
) -> Option<Patch> {
    let patch = json!([
        {"op": "test", "path": "/metadata/resourceVersion", "value": metadata.resource_version.as_ref()?},
        {"op": "replace", "path": "/metadata/managedFields", "value": entries},
    ]);
    serde_json::from_value(patch).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn object(value: Value) -> DynamicObject {
        serde_json::from_value(value).unwrap()
    }

    fn with_entries(managed_fields: &Value) -> DynamicObject {
        object(
            json!({"metadata": {"name": "x", "resourceVersion": "7", "managedFields": managed_fields}}),
        )
    }

    fn installation() -> OwnInstallation {
        OwnInstallation {
            namespace: "ns".into(),
            config_uid: Some("u1".into()),
        }
    }

    #[test]
    fn the_operator_owns_an_object_with_a_proof_and_no_other() {
        let managed = [
            object(
                json!({"metadata": {"labels": {"app.kubernetes.io/managed-by": "sriov-operator"}}}),
            ),
            object(json!({"metadata": {"ownerReferences": [
                {"apiVersion": "v1", "kind": "C", "name": "c", "uid": "u1", "controller": true}]}})),
            object(
                json!({"metadata": {}, "webhooks": [{"clientConfig": {"service": {"namespace": "ns", "name": "s"}}}]}),
            ),
            with_entries(
                &json!([{"manager": "sriov-network-operator", "operation": "Update", "fieldsV1": {}}]),
            ),
            with_entries(
                &json!([{"manager": "sriov-operator", "operation": "Apply", "fieldsV1": {"f:a": {}}}]),
            ),
        ];
        for object in managed {
            assert_eq!(
                installation().owner_of(&object),
                ObjectOwner::Operator,
                "{object:?}"
            );
        }
        let unmanaged = [
            object(json!({"metadata": {}})),
            object(json!({"metadata": {"labels": {"app.kubernetes.io/managed-by": "Helm"}}})),
            object(json!({"metadata": {"ownerReferences": [
                {"apiVersion": "v1", "kind": "C", "name": "c", "uid": "u2", "controller": true},
                {"apiVersion": "v1", "kind": "C", "name": "c", "uid": "u1"}]}})),
            object(
                json!({"metadata": {}, "webhooks": [{"clientConfig": {"service": {"namespace": "other"}}}]}),
            ),
            with_entries(
                &json!([{"manager": "sriov-network-operator", "operation": "Update", "subresource": "status", "fieldsV1": {}}]),
            ),
            // A Secret that the operator gave to another issuer.
            with_entries(
                &json!([{"manager": "sriov-operator", "operation": "Apply", "fieldsV1": {"f:type": {}}}]),
            ),
        ];
        for object in unmanaged {
            assert_eq!(
                installation().owner_of(&object),
                ObjectOwner::Others,
                "{object:?}"
            );
        }
    }

    #[test]
    fn the_upstream_operator_manages_objects_that_this_operator_did_not_create() {
        let upstream =
            with_entries(&json!([{"manager": "sriov-network-operator", "operation": "Update"}]));
        assert!(is_managed(&upstream.metadata) && !is_created(&upstream.metadata));
        let own = with_entries(&json!([{"manager": "sriov-operator", "operation": "Update"}]));
        assert!(is_created(&own.metadata));
    }

    #[test]
    fn a_cluster_scoped_object_belongs_to_the_installation_that_it_names() {
        let label = json!({"app.kubernetes.io/managed-by": "sriov-operator"});
        let upstream =
            json!([{"manager": "sriov-network-operator", "operation": "Update", "fieldsV1": {}}]);
        let of = |namespace: &str| {
            [
                json!({"metadata": {"labels": label, "ownerReferences": [
                    {"apiVersion": "v1", "kind": "Namespace", "name": namespace, "uid": "n"}]}}),
                json!({"metadata": {"labels": label, "annotations": {INSTALLATION_ANNOTATION: namespace}}}),
                json!({"metadata": {"managedFields": upstream},
                       "webhooks": [{"clientConfig": {"service": {"namespace": namespace, "name": "s"}}}]}),
                json!({"metadata": {"managedFields": upstream},
                       "subjects": [{"kind": "ServiceAccount", "name": "a", "namespace": namespace}]}),
            ]
            .map(object)
        };
        for object in of("other") {
            assert_eq!(
                installation().owner_of(&object),
                ObjectOwner::OtherInstallation("other".into()),
                "{object:?}"
            );
        }
        for object in of("ns") {
            assert_eq!(
                installation().owner_of(&object),
                ObjectOwner::Operator,
                "{object:?}"
            );
        }
        let in_a_namespace = json!({"metadata": {"namespace": "ns", "labels": label},
            "subjects": [{"kind": "ServiceAccount", "name": "prometheus-k8s", "namespace": "monitoring"}]});
        assert_eq!(
            installation().owner_of(&object(in_a_namespace)),
            ObjectOwner::Operator
        );
        let changed = json!({"metadata": {"labels": label, "ownerReferences": [
                {"apiVersion": "v1", "kind": "Namespace", "name": "ns", "uid": "n"}]},
            "webhooks": [{"clientConfig": {"service": {"namespace": "other", "name": "s"}}}]});
        assert_eq!(
            installation().owner_of(&object(changed)),
            ObjectOwner::Operator,
            "its owner counts"
        );
    }

    #[test]
    fn without_an_entry_of_the_upstream_operator_there_is_nothing_to_adopt() {
        for entries in [
            json!([{"manager": "kubectl", "operation": "Update", "fieldsV1": {"f:a": {}}}]),
            json!([]),
        ] {
            assert_eq!(
                adoption(&with_entries(&entries).metadata, AdoptedFields::OfUpstream),
                None
            );
        }
    }

    #[test]
    fn only_the_fields_of_the_upstream_operator_are_adopted() {
        let object = with_entries(&json!([
            {"manager": "sriov-network-operator", "operation": "Update", "apiVersion": "v1", "fieldsType": "FieldsV1",
             "time": "2026-01-02T00:00:00Z", "fieldsV1": {"f:spec": {"f:a": {}, "f:b": {"f:c": {}}}}},
            {"manager": "kubectl", "operation": "Update", "fieldsV1": {"f:x": {}}},
            {"manager": "kube-controller-manager", "operation": "Update", "subresource": "status", "fieldsV1": {"f:status": {}}},
            {"manager": "sriov-operator", "operation": "Apply", "fieldsV1": {"f:spec": {"f:b": {"f:d": {}}}}},
        ]));
        let patch =
            serde_json::to_value(adoption(&object.metadata, AdoptedFields::OfUpstream).unwrap())
                .unwrap();
        assert_eq!(
            patch[0],
            json!({"op": "test", "path": "/metadata/resourceVersion", "value": "7"})
        );
        let entries = patch[1]["value"].as_array().unwrap();
        assert_eq!(entries.len(), 3);
        assert_eq!(entries[0]["manager"], "kubectl");
        assert_eq!(entries[1]["subresource"], "status");
        assert_eq!(
            entries[2],
            json!({"manager": "sriov-operator", "operation": "Apply", "apiVersion": "v1", "fieldsType": "FieldsV1",
                   "time": "2026-01-02T00:00:00Z",
                   "fieldsV1": {"f:spec": {"f:a": {}, "f:b": {"f:c": {}, "f:d": {}}}}})
        );
    }

    #[test]
    fn the_fields_of_a_created_object_are_adopted() {
        let object = with_entries(&json!([
            {"manager": "sriov-operator", "operation": "Update", "fieldsV1": {"f:a": {}}},
            {"manager": "sriov-operator", "operation": "Apply", "fieldsV1": {"f:b": {}}},
        ]));
        assert_eq!(adoption(&object.metadata, AdoptedFields::OfUpstream), None);
        let patch = adoption(&object.metadata, AdoptedFields::OfCreation).unwrap();
        let patch = serde_json::to_value(patch).unwrap();
        assert_eq!(
            patch[1]["value"],
            json!([{"manager": "sriov-operator", "operation": "Apply", "fieldsV1": {"f:a": {}, "f:b": {}}}])
        );
    }

    #[test]
    fn a_full_adoption_leaves_only_the_status_to_others() {
        let object = with_entries(&json!([
            {"manager": "kubectl", "operation": "Update", "fieldsV1": {"f:x": {}}},
            {"manager": "helm", "operation": "Apply", "fieldsV1": {"f:y": {}}},
            {"manager": "kubelet", "operation": "Update", "subresource": "status", "fieldsV1": {"f:status": {}}},
            {"manager": "sriov-operator", "operation": "Apply", "fieldsV1": {"f:a": {}}},
        ]));
        let patch = serde_json::to_value(full_adoption(&object.metadata).unwrap()).unwrap();
        let entries = patch[1]["value"].as_array().unwrap();
        assert_eq!(entries.len(), 2);
        assert_eq!(entries[0]["manager"], "kubelet");
        assert_eq!(
            entries[1]["fieldsV1"],
            json!({"f:a": {}, "f:x": {}, "f:y": {}})
        );
    }

    #[test]
    fn the_last_other_manager_is_named() {
        let object = with_entries(&json!([
            {"manager": "a", "operation": "Update", "time": "2026-01-02T00:00:00Z"},
            {"manager": "b", "operation": "Update", "time": "2026-01-03T00:00:00Z"},
            {"manager": "sriov-operator", "operation": "Apply", "time": "2026-01-04T00:00:00Z"},
        ]));
        assert_eq!(last_other_manager(&object.metadata).as_deref(), Some("b"));
    }
}
