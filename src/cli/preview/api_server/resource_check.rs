//! Checks one custom resource as the API server and the operator webhook do.

use serde_json::Value;

use super::{
    CheckedObject,
    checked_object::{ObjectError, ResourceRequest},
    metadata,
    operator_webhook::OperatorWebhook,
    schema::Schema,
    taken_names,
};
use crate::{
    api,
    base::field_error::FieldError,
    cli::preview::state::ClusterState,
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
    pub(super) webhook: OperatorWebhook,
    /// True if the caller shows the effect of an invalid object that the cluster would store.
    pub(super) stores_invalid: bool,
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
        let errors = schema_errors(schema, object);
        checked.errors.extend(errors.iter().map(ObjectError::from));
        let stored = self.stored(kind, object);
        for field in stored.iter().flat_map(|it| schema.unknown_fields(it)) {
            checked.warnings.push(format!(
                "{field}: the CRDs of this version remove this field from the stored object"
            ));
        }
        if self.webhook.is_on {
            add_webhook_defaults(kind, object, stored.as_ref());
        }
        let subject = ValidationSubject::new(kind, object, stored.as_ref());
        let view = (&self.state.cluster).into();
        let validation = validate::validate(&subject, view, self.rules);
        // The validation repeats the errors of the schema, because it cannot decode these fields.
        let known: Vec<String> = checked.errors.iter().map(|it| it.field.clone()).collect();
        let causes = validation
            .causes()
            .into_iter()
            .filter(|cause| !known.iter().any(|field| is_within(field, &cause.field)));
        checked.errors.extend(causes.map(ObjectError::from));
        checked.request = Some(Box::new(ResourceRequest {
            kind,
            object: object.clone(),
            stored,
        }));
        if checked.errors.is_empty() {
            checked.nad = self.derive_nad(kind, object, checked);
        } else if known.is_empty() {
            checked.gap = self.webhook.gap();
            checked.warnings.extend(checked.gap.map(str::to_owned));
            if checked.gap.is_some() && self.stores_invalid {
                // The error stands for the warnings about the definition.
                let count = checked.warnings.len();
                checked.nad = self.derive_nad(kind, object, checked);
                checked.warnings.truncate(count);
            }
        }
        let is_used = self.state.has_nodes && checked.namespace == self.rules.namespace;
        if kind == ResourceKind::NodePolicy && is_used {
            let policy = serde_json::from_value(object.clone())
                .ok()
                .and_then(|policy| ParsedPolicy::new(&policy).ok());
            checked.claims = policy.map(|policy| validate::claims(&policy, view, self.rules));
        }
    }

    /// Returns the stored version of an object, with the defaults of the schema.
    fn stored(&self, kind: ResourceKind, object: &Value) -> Option<Value> {
        let mut stored = self.state.stored(object)?.clone();
        Schema::of(kind).complete(&mut stored);
        Some(stored)
    }

    /// Returns the object that the cluster stores if the toggle of the webhook acts first. `None`
    /// if the toggle makes no difference.
    pub(super) fn after_toggle(&self, kind: ResourceKind, object: &Value) -> Option<Value> {
        if !self.webhook.is_toggled {
            return None;
        }
        let mut without = object.clone();
        Schema::of(kind).complete(&mut without);
        let mut with = without.clone();
        add_webhook_defaults(kind, &mut with, self.stored(kind, object).as_ref());
        // A missing boolean means false.
        let mut fields = with["spec"].as_object()?.iter();
        let differs = fields.any(|(key, value)| *value != false && *value != without["spec"][key]);
        differs.then_some(if self.webhook.is_on { without } else { with })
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

/// Adds the defaults of a schema to an object. Returns the invalid fields and the unknown ones.
pub(crate) fn schema_errors(schema: &Schema, object: &mut Value) -> Vec<FieldError> {
    schema.complete(object);
    let mut errors = schema.errors(object);
    let unknown = schema.unknown_fields(object);
    errors.extend(unknown.into_iter().map(metadata::unknown_field));
    errors
}

/// Returns true if a field is `parent` or a part of it. The schema writes the key of a map in
/// brackets, and the decoder writes it after a dot.
fn is_within(field: &str, parent: &str) -> bool {
    let [field, parent] = [field, parent].map(|path| path.replace('[', ".").replace(']', "") + ".");
    field.starts_with(&parent)
}

/// Returns a custom resource with the defaults that the API server and the webhook give it when it
/// replaces `stored`. Other objects stay as they are.
pub(crate) fn with_defaults(object: &Value, stored: Option<&Value>) -> Value {
    let mut object = object.clone();
    if let Some(kind) = object["kind"].as_str().and_then(ResourceKind::parse) {
        Schema::of(kind).complete(&mut object);
        add_webhook_defaults(kind, &mut object, stored);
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
