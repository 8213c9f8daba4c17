//! Checks one custom resource as the API server and the operator webhook do.

use serde_json::Value;

use super::{
    checked_object::{CheckedObject, ObjectError},
    cluster_state::ClusterState,
    metadata,
    schema::Schema,
    taken_names,
};
use crate::{
    api,
    base::field_error::FieldError,
    rules::{
        model::ParsedPolicy,
        network::{
            NetworkKind, NetworkRef, NetworkSettings, PassedMetadata, WantedNad, taken_name,
        },
        validate::{self, ResourceKind, ValidationSettings, ValidationSubject},
    },
};

/// The cluster and the settings against which a custom resource is checked.
pub(super) struct ResourceCheck<'a> {
    pub(super) state: &'a ClusterState,
    pub(super) rules: &'a ValidationSettings,
    pub(super) networks: &'a NetworkSettings,
}

impl ResourceCheck<'_> {
    /// Adds the defaults to `object`, and the results to `checked`.
    pub(super) fn run(&self, kind: ResourceKind, object: &mut Value, checked: &mut CheckedObject) {
        if object["apiVersion"] != api::API_VERSION {
            let version = object["apiVersion"].as_str().unwrap_or_default();
            let error = FieldError::not_supported("apiVersion", version, &[api::API_VERSION]);
            return checked.errors.push((&error).into());
        }
        let schema = Schema::of(kind);
        schema.complete(object);
        let errors = schema.errors(object);
        checked.errors.extend(errors.iter().map(ObjectError::from));
        for field in schema.unknown_fields(object) {
            checked
                .errors
                .push((&metadata::unknown_field(field)).into());
        }
        let stored = self.state.stored(object).map(|stored| {
            let mut stored = stored.clone();
            schema.complete(&mut stored);
            stored
        });
        for field in stored.iter().flat_map(|it| schema.unknown_fields(it)) {
            checked.warnings.push(format!(
                "{field}: the CRDs of this version remove this field from the stored object"
            ));
        }
        add_webhook_defaults(kind, object, stored.as_ref());
        let subject = ValidationSubject::new(kind, object, stored.as_ref());
        let view = (&self.state.cluster).into();
        let validation = validate::validate(&subject, view, self.rules);
        // The validation repeats the errors of the schema, because it cannot decode these fields.
        let known: Vec<String> = checked.errors.iter().map(|it| it.field.clone()).collect();
        let causes = validation
            .causes()
            .into_iter()
            .filter(|cause| !known.contains(&cause.field));
        checked.errors.extend(causes.map(ObjectError::from));
        checked.validation = validation;
        if checked.errors.is_empty() {
            checked.nad = self.derive_nad(kind, object, checked);
        }
        let is_used = self.state.has_nodes && checked.namespace == self.rules.namespace;
        if kind == ResourceKind::NodePolicy && is_used {
            let policy = serde_json::from_value(object.clone())
                .ok()
                .and_then(|policy| ParsedPolicy::new(&policy).ok());
            checked.claims = policy.map(|policy| validate::claims(&policy, view, self.rules));
        }
    }

    /// Returns the `NetworkAttachmentDefinition` that the operator creates for a network. There
    /// is none if its name is taken.
    fn derive_nad(
        &self,
        kind: ResourceKind,
        object: &Value,
        checked: &mut CheckedObject,
    ) -> Option<Value> {
        let network = NetworkRef {
            kind: NetworkKind::parse(kind.as_str())?,
            namespace: checked.namespace.clone(),
            name: checked.name.clone(),
        };
        let stored = self.state.stored(object);
        let uid = stored.and_then(|stored| stored["metadata"]["uid"].as_str());
        let nad = WantedNad::new(&network, uid, &object["spec"], self.networks);
        let map = |field: &str| serde_json::from_value(object["metadata"][field].clone());
        let labels = map("labels");
        let annotations = map("annotations");
        let metadata =
            PassedMetadata::new(labels.unwrap_or_default(), annotations.unwrap_or_default());
        match nad {
            Ok(nad) => {
                if let Some(conflict) = taken_names::find(self.state, &nad, self.networks) {
                    checked.warnings.push(taken_name::warning(&conflict));
                    return None;
                }
                Some(nad.with_metadata(metadata, self.networks).object())
            }
            Err(errors) => {
                checked.warnings.extend(
                    errors
                        .iter()
                        .map(|error| format!("the network has no effect: {error}")),
                );
                None
            }
        }
    }
}

/// Returns a custom resource with the defaults of the API server and of the webhook. Other objects
/// stay as they are.
pub(crate) fn with_defaults(object: &Value) -> Value {
    let mut object = object.clone();
    if let Some(kind) = object["kind"].as_str().and_then(ResourceKind::parse) {
        Schema::of(kind).complete(&mut object);
        add_webhook_defaults(kind, &mut object, None);
    }
    object
}

fn add_webhook_defaults(kind: ResourceKind, object: &mut Value, stored: Option<&Value>) {
    let defaults = validate::default_node_policy(&ValidationSubject::new(kind, object, stored))
        .and_then(|patch| serde_json::from_slice::<json_patch::Patch>(&patch).ok());
    if let Some(defaults) = defaults {
        // The patch was created for this object, and a patch that fails changes nothing.
        let _ = json_patch::patch(object, &defaults);
    }
}
