//! Checks objects one after the other, as the API server and the webhooks do.

use anyhow::{Result, bail};
use serde::Serialize;
use serde_json::Value;

use super::{
    cluster_state::{ANY_NODE, ClusterState},
    input::Document,
    kubectl_apply, metadata,
    schema::Schema,
};
use crate::{
    api,
    base::{field_error::FieldError, names::check_dns_subdomain, text::quote},
    cli::output::print_to_stderr,
    rules::{
        inject::{self, Injection, KnownNads, PodReview},
        model::{ClusterView, ParsedPolicy},
        network::{NetworkKind, NetworkRef, NetworkSettings, PassedMetadata, WantedNad},
        validate::{
            self, MISSING_RESOURCE, NicClaim, ResourceKind, StatusCause, ValidationSettings,
            ValidationSubject, node_policy::BRIDGE_WITHOUT_GATE,
        },
    },
};

/// Checks objects against a cluster state, and adds the valid objects to that state.
pub(crate) struct Checker {
    rules: ValidationSettings,
    networks: NetworkSettings,
    pub(crate) state: ClusterState,
}

/// The result of checking one object.
#[derive(Debug, Default, Serialize)]
pub(crate) struct CheckedObject {
    /// The file that contains the object.
    pub(crate) source: String,
    pub(crate) kind: String,
    pub(crate) namespace: String,
    /// Empty if the API server generates the name.
    pub(crate) name: String,
    pub(crate) allowed: bool,
    #[serde(flatten, serialize_with = "crate::cli::output::former_names::errors")]
    pub(crate) errors: Vec<StatusCause>,
    pub(crate) warnings: Vec<String>,
    /// The NICs and virtual functions that a policy uses.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) claims: Option<Vec<NicClaim>>,
    /// The `NetworkAttachmentDefinition` of a network.
    #[serde(rename = "definition", skip_serializing_if = "Option::is_none")]
    pub(crate) nad: Option<Value>,
    /// The JSON patch of a pod.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) patch: Option<Vec<Value>>,
}

impl Checker {
    pub(crate) fn new(state: ClusterState) -> Self {
        Self {
            rules: ValidationSettings {
                namespace: state.namespace.clone(),
                dev_mode: state.settings.admission.dev_mode.is_enabled(),
            },
            networks: NetworkSettings::new(&state.settings, &state.namespace),
            state,
        }
    }

    /// Checks the documents that admission reviews, in their order. All other documents are added to the cluster state first.
    pub(crate) fn check_all(&mut self, documents: &[Document]) -> Vec<CheckedObject> {
        let (reviewed, others): (Vec<&Document>, Vec<&Document>) = documents
            .iter()
            .partition(|document| is_reviewed(&document.object));
        for document in others {
            self.state.insert(&document.object);
        }
        // An unknown cluster may support any NIC.
        let has_nic_ids = !self.state.cluster.nic_ids().is_empty();
        self.rules.dev_mode |= !self.state.is_complete && !has_nic_ids;
        let check = |document| self.apply(document);
        let mut checked: Vec<CheckedObject> = reviewed.into_iter().map(check).collect();
        // The policy of a network can come later in the files.
        for policy in ClusterView::from(&self.state.cluster).policies_except("") {
            let warning = format!("{MISSING_RESOURCE} {}", quote(&policy.spec().resource_name));
            for object in &mut checked {
                object.warnings.retain(|it| !it.starts_with(&warning));
            }
        }
        // The same holds for the config. Without a cluster, its feature gates may be unknown.
        let is_unknown = !self.state.is_complete && self.state.stored_config().is_none();
        if is_unknown || self.state.cluster.daemon_settings().manages_bridges {
            for object in &mut checked {
                object.warnings.retain(|it| it != BRIDGE_WITHOUT_GATE);
            }
        }
        checked
    }

    /// Checks the documents like [`Self::check_all`]. Fails if admission would deny one of the objects.
    pub(crate) fn accept_all(&mut self, documents: &[Document]) -> Result<()> {
        let checked = self.check_all(documents);
        let Some(denied) = checked.iter().find(|object| !object.allowed) else {
            for document in documents {
                for warning in &document.warnings {
                    print_to_stderr(format_args!(
                        "warning: {}: {warning}",
                        quote(&document.source)
                    ));
                }
            }
            return Ok(());
        };
        let errors = denied.errors.iter();
        let errors: Vec<String> = errors
            .map(|error| format!("{}: {}", error.field, error.message))
            .collect();
        bail!(
            "{}: the webhook would deny {} {}: {}",
            denied.source,
            denied.kind,
            denied.name,
            errors.join("; ")
        );
    }

    /// Checks the object that `kubectl apply` sends for a document.
    fn apply(&mut self, document: &Document) -> CheckedObject {
        let mut document = document.clone();
        let kind = document.object["kind"]
            .as_str()
            .and_then(ResourceKind::parse);
        if let (Some(_), Some(Value::Object(metadata))) =
            (kind, document.object.get_mut("metadata"))
        {
            // `kubectl apply` needs a name.
            metadata.remove("generateName");
            if metadata
                .get("namespace")
                .is_none_or(|it| it.is_null() || it == "")
            {
                metadata.insert("namespace".to_owned(), self.rules.namespace.as_str().into());
            }
        }
        if let Some(stored) = self.state.stored(&document.object) {
            document.object = kubectl_apply::merge(stored, &document.object);
        }
        let mut checked = self.check(&document);
        checked.warnings.extend(document.warnings);
        checked
    }

    /// Checks an object that replaces the stored one.
    pub(crate) fn check(&mut self, document: &Document) -> CheckedObject {
        let mut object = document.object.clone();
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let kind = text(&object["kind"]);
        let custom = ResourceKind::parse(&kind);
        let mut namespace = text(&object["metadata"]["namespace"]);
        if namespace.is_empty() {
            namespace = match custom {
                Some(_) => self.rules.namespace.clone(),
                None => "default".to_owned(),
            };
            if let Some(Value::Object(metadata)) = object.get_mut("metadata") {
                metadata.insert("namespace".to_owned(), namespace.as_str().into());
            }
        }
        let mut checked = CheckedObject {
            source: document.source.clone(),
            kind,
            namespace,
            name: text(&object["metadata"]["name"]),
            errors: check_name(&object).err().into_iter().collect(),
            ..CheckedObject::default()
        };
        if checked.errors.is_empty() {
            checked
                .errors
                .extend(metadata::errors(&object).iter().map(StatusCause::from));
        }
        match custom {
            Some(kind) => self.check_custom_resource(kind, &mut object, &mut checked),
            None => self.check_pod(&object, &mut checked),
        }
        checked.allowed = checked.errors.is_empty();
        if checked.allowed && custom.is_some() {
            self.state.insert(&object);
            if let Some(nad) = &checked.nad {
                self.state.insert(nad);
            }
        }
        checked
    }

    fn check_custom_resource(
        &self,
        kind: ResourceKind,
        object: &mut Value,
        checked: &mut CheckedObject,
    ) {
        if object["apiVersion"] != api::API_VERSION {
            let version = object["apiVersion"].as_str().unwrap_or_default();
            let error = FieldError::not_supported("apiVersion", version, &[api::API_VERSION]);
            return checked.errors.push((&error).into());
        }
        let schema = Schema::of(kind);
        schema.complete(object);
        let errors = schema.errors(object);
        checked.errors.extend(errors.iter().map(StatusCause::from));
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
        let subject = ValidationSubject::new(kind, object, stored.as_ref());
        let defaults = validate::default_node_policy(&subject)
            .and_then(|patch| serde_json::from_slice::<json_patch::Patch>(&patch).ok());
        if let Some(defaults) = defaults {
            // The patch was created for this object, and a patch that fails changes nothing.
            let _ = json_patch::patch(object, &defaults);
        }
        let subject = ValidationSubject::new(kind, object, stored.as_ref());
        let view = (&self.state.cluster).into();
        let validation = validate::validate(&subject, view, &self.rules);
        // The validation repeats the errors of the schema, because it cannot decode these fields.
        let known: Vec<String> = checked.errors.iter().map(|it| it.field.clone()).collect();
        let causes = validation.causes().into_iter();
        let causes = causes.filter(|cause| !known.contains(&cause.field));
        checked.errors.extend(causes);
        let warnings = validation.warnings().into_iter();
        let is_known = |warning: &String| {
            (self.state.has_nodes || !warning.contains(ANY_NODE))
                && (self.state.is_complete || !warning.starts_with(MISSING_RESOURCE))
        };
        checked.warnings.extend(warnings.filter(is_known));
        if checked.errors.is_empty() {
            checked.nad = self.derive_nad(kind, object, checked);
        }
        let is_used = self.state.has_nodes && checked.namespace == self.rules.namespace;
        if kind == ResourceKind::NodePolicy && is_used {
            let policy = serde_json::from_value(object.clone()).ok();
            let policy = policy.and_then(|policy| ParsedPolicy::new(&policy).ok());
            checked.claims = policy.map(|policy| validate::claims(&policy, view, &self.rules));
        }
    }

    /// Returns the `NetworkAttachmentDefinition` that the operator creates for a network.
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
        let nad = WantedNad::new(&network, uid, &object["spec"], &self.networks);
        let map = |field: &str| serde_json::from_value(object["metadata"][field].clone());
        let (labels, annotations) = (map("labels"), map("annotations"));
        let metadata =
            PassedMetadata::new(labels.unwrap_or_default(), annotations.unwrap_or_default());
        match nad {
            Ok(nad) => Some(nad.with_metadata(metadata, &self.networks).object()),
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

    fn check_pod(&self, object: &Value, checked: &mut CheckedObject) {
        let ClusterState {
            nads,
            control_switches,
            ..
        } = &self.state;
        let nads = if self.state.is_complete {
            KnownNads::listed(nads, nads)
        } else {
            KnownNads::watched(nads)
        };
        let text = object.to_string();
        let multus_namespace = &self.state.settings.admission.injector.multus_namespace;
        let injection = PodReview::new(&checked.namespace, &text)
            .map(|pod| inject::decide(&pod, nads, control_switches, multus_namespace));
        match injection {
            Ok(Injection::Unchanged { warnings }) => checked.warnings = warnings,
            Ok(Injection::Patched { patch, warnings }) => {
                checked.patch = serde_json::from_slice(&patch).ok();
                checked.warnings = warnings;
            }
            Ok(Injection::UnknownNetwork) => {
                let warning = "the files do not contain all networks of the pod";
                checked.warnings.push(warning.to_owned());
            }
            Ok(Injection::Denied { errors, warnings }) => {
                checked.warnings = warnings;
                checked.errors.extend(errors.iter().map(StatusCause::from));
            }
            Ok(Injection::Bug(message)) => checked.errors.push(StatusCause {
                field: "object".into(),
                reason: "InternalError",
                message,
            }),
            Err(error) => checked.errors.push((&error).into()),
        }
    }
}

/// Returns whether the webhooks review objects of this kind.
fn is_reviewed(object: &Value) -> bool {
    let kind = object["kind"].as_str().unwrap_or_default();
    ResourceKind::parse(kind).is_some() || (kind == "Pod" && object["apiVersion"] == "v1")
}

/// Checks the name as the API server does for each object.
fn check_name(object: &Value) -> Result<(), StatusCause> {
    let text = |field: &str| object["metadata"][field].as_str().unwrap_or_default();
    let name = text("name");
    let error = match check_dns_subdomain(name) {
        Ok(()) => return Ok(()),
        Err(_) if name.is_empty() && !text("generateName").is_empty() => return Ok(()),
        Err(_) if name.is_empty() => {
            FieldError::required("metadata.name", "kubectl apply needs a name")
        }
        Err(error) => FieldError::invalid("metadata.name", name, error),
    };
    Err((&error).into())
}
