//! Checks objects one after the other, as the API server and the webhooks do.

use std::{collections::HashSet, fmt};

use anyhow::{Result, bail};
use serde::Serialize;
use serde_json::Value;

use super::{
    cluster_state::ClusterState,
    input::Document,
    kubectl_apply::ApplyArgs,
    metadata, network_warnings,
    nic_list::{self, NicListEffects},
    schema::Schema,
    server_side, skipped_pods,
};
use crate::{
    api,
    base::field_error::FieldError,
    cli::output::print_warning,
    rules::{
        inject::{self, Injection, KnownClaims, KnownNads, PodReview},
        model::{ClusterView, ParsedPolicy},
        network::{NetworkKind, NetworkRef, NetworkSettings, PassedMetadata, WantedNad},
        render::Component,
        validate::{
            self, NicClaim, ResourceKind, StatusCause, Validation, ValidationSettings,
            ValidationSubject, WarningKind,
        },
    },
};

/// The warning about a pod that would get its VFs from the injector.
pub(crate) const INJECTOR_OFF: &str = "the injector is off, so a pod gets a VF only if its containers request the resource. To turn it on, set spec.enableInjector of the SriovOperatorConfig";

/// Checks objects against a cluster state, and adds the valid objects to that state.
pub(crate) struct Checker {
    rules: ValidationSettings,
    networks: NetworkSettings,
    apply: ApplyArgs,
    pub(crate) state: ClusterState,
    /// The effects of a list of supported NICs among the checked documents.
    pub(crate) nic_list: NicListEffects,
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
    pub(crate) errors: Vec<ObjectError>,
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
    #[serde(skip)]
    validation: Validation,
}

impl CheckedObject {
    fn is_network(&self, network: &NetworkRef) -> bool {
        self.name == network.name
            && self.namespace == network.namespace
            && self.kind == network.kind.as_str()
    }
}

/// A reason why an object is denied.
#[derive(Debug, Serialize)]
pub(crate) struct ObjectError {
    pub(crate) field: String,
    pub(crate) reason: &'static str,
    pub(crate) message: String,
    /// The line of the field in the file, or that of its nearest parent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) line: Option<usize>,
}

impl From<StatusCause> for ObjectError {
    fn from(cause: StatusCause) -> Self {
        Self {
            field: cause.field,
            reason: cause.reason,
            message: cause.message,
            line: None,
        }
    }
}

impl From<&FieldError> for ObjectError {
    fn from(error: &FieldError) -> Self {
        StatusCause::from(error).into()
    }
}

impl fmt::Display for ObjectError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(line) = self.line {
            write!(f, "line {line}: ")?;
        }
        write!(f, "{}: {}", self.field, self.message)
    }
}

impl Checker {
    pub(crate) fn new(state: ClusterState) -> Self {
        Self {
            rules: ValidationSettings {
                namespace: state.namespace.clone(),
                dev_mode: state.settings.admission.dev_mode.is_enabled(),
            },
            networks: NetworkSettings::new(&state.settings, &state.namespace),
            apply: ApplyArgs::default(),
            nic_list: NicListEffects::default(),
            state,
        }
    }

    /// Applies the documents as kubectl does with these flags.
    pub(crate) fn applying(self, apply: &ApplyArgs) -> Self {
        Self {
            apply: apply.clone(),
            ..self
        }
    }

    /// Checks the documents that admission reviews, in their order. All other documents are added to the cluster state first.
    pub(crate) fn check_all(&mut self, documents: &[Document]) -> Vec<CheckedObject> {
        let (reviewed, others): (Vec<&Document>, Vec<&Document>) = documents
            .iter()
            .partition(|document| is_reviewed(&document.object));
        let former_nics = self.state.cluster.nic_ids().clone();
        let mut has_nic_list = false;
        for document in &others {
            // No report contains this object, and a repeated key can hide another object in it.
            print_warnings(document);
            let is_nic_list = nic_list::is_list(&document.object, &self.state.namespace);
            has_nic_list |= is_nic_list;
            match self.state.changed(&document.object) {
                Some(stored) => {
                    let (mut merged, _) = self.apply.apply(Some(stored), &document.object);
                    if is_nic_list {
                        nic_list::remove_former_entries(&mut merged, stored, &document.object);
                    }
                    self.state.insert(&merged);
                }
                None => self.state.insert(&document.object),
            }
        }
        // An unknown cluster may support any NIC.
        let has_nic_ids = !self.state.cluster.nic_ids().is_empty();
        self.rules.dev_mode |= !self.state.is_complete && !has_nic_ids;
        let check = |document| self.apply(document);
        let mut checked: Vec<CheckedObject> = reviewed.into_iter().map(check).collect();
        self.add_warnings(&mut checked);
        if has_nic_list {
            self.nic_list = NicListEffects::new(&former_nics, &self.state);
        }
        for document in others {
            if let Some(warning) = skipped_pods::workload_warning(&self.state, &document.object) {
                print_warning(format_args!("{}: {warning}", document.source));
            }
        }
        checked
    }

    /// Adds the warnings that are facts after all files. The policy of a network and the config can come later in them.
    fn add_warnings(&self, checked: &mut [CheckedObject]) {
        let state = &self.state;
        let policies = ClusterView::from(&state.cluster).policies_except("");
        let resources: HashSet<&String> = policies.map(|it| &it.spec().resource_name).collect();
        let is_fact = |kind: &WarningKind| match kind {
            WarningKind::Object => true,
            // A later policy or pool can change the devices, so they are compared again below.
            WarningKind::Devices => false,
            WarningKind::Nodes | WarningKind::Rollout => state.has_nodes,
            WarningKind::MissingResource(name) => state.is_complete && !resources.contains(name),
            WarningKind::BridgeGate => {
                (state.is_complete || state.stored_config().is_some())
                    && !state.cluster.daemon_settings().manages_bridges
            }
        };
        let of_networks = network_warnings::find(state);
        for object in checked {
            object
                .warnings
                .splice(..0, object.validation.warnings_of(is_fact));
            for (network, warning) in &of_networks {
                if object.allowed && object.is_network(network) {
                    object.warnings.push((*warning).to_owned());
                }
            }
        }
    }

    /// Checks the documents like [`Self::check_all`]. Fails if admission would deny one of the objects.
    pub(crate) fn accept_all(&mut self, documents: &[Document]) -> Result<()> {
        let former_warnings = network_warnings::find(&self.state);
        let checked = self.check_all(documents);
        let Some(denied) = checked.iter().find(|object| !object.allowed) else {
            // A policy or a pool can break a network that is not in the files.
            for (network, warning) in
                network_warnings::find(&self.state).difference(&former_warnings)
            {
                if !checked.iter().any(|object| object.is_network(network)) {
                    print_warning(network_warnings::describe(network, warning));
                }
            }
            for object in &checked {
                // The caller shows the drains and the reboots itself.
                let rollout = object
                    .validation
                    .warnings_of(|it| *it == WarningKind::Rollout);
                for warning in object.warnings.iter().filter(|it| !rollout.contains(it)) {
                    let CheckedObject {
                        source, kind, name, ..
                    } = object;
                    print_warning(format_args!("{source}: {kind} {name}: {warning}"));
                }
            }
            return Ok(());
        };
        let errors: Vec<String> = denied.errors.iter().map(ToString::to_string).collect();
        // An ignored object or an unlisted NIC can be the cause of the denial.
        self.nic_list.print();
        for ignored in &self.state.ignored {
            print_warning(ignored);
        }
        bail!(
            "{}: the cluster would deny {} {}: {}",
            denied.source,
            denied.kind,
            denied.name,
            errors.join("; ")
        );
    }

    /// Checks the object that results from a `kubectl apply` of a document.
    fn apply(&mut self, document: &Document) -> CheckedObject {
        let file = self.with_namespace(&document.object);
        let (object, errors) = match file["kind"].as_str().and_then(ResourceKind::parse) {
            Some(kind) => {
                let stored = self.state.stored(&file);
                let (object, mut errors) = self.apply.apply(stored, &file);
                if self.apply.server_side {
                    errors.extend(self.server_side_errors(kind, &file));
                }
                (object, errors)
            }
            None => (file, Vec::new()),
        };
        let mut checked = self.check(&document.source, object, &errors);
        for error in &mut checked.errors {
            error.line = document.line(&error.field);
        }
        checked.warnings.extend_from_slice(&document.warnings);
        checked
    }

    /// Returns the errors of a file that a client-side apply accepts.
    fn server_side_errors(&self, kind: ResourceKind, file: &Value) -> Vec<FieldError> {
        let stored = self.state.stored(file);
        let mut completed = file.clone();
        Schema::of(kind).complete(&mut completed);
        let mut errors = server_side::null_errors("", file, &completed);
        let uid = file["metadata"]["uid"]
            .as_str()
            .filter(|uid| !uid.is_empty());
        if let Some(uid) = uid.filter(|_| stored.is_none() && self.state.is_complete) {
            let detail = "the object does not exist; remove the field from the file";
            errors.push(FieldError::invalid("metadata.uid", uid, detail));
        }
        errors
    }

    /// Returns an object with a namespace. The default for a custom resource is the namespace of the operator.
    fn with_namespace(&self, object: &Value) -> Value {
        let namespace = if object["kind"] == "Pod" {
            "default"
        } else {
            &self.rules.namespace
        };
        let mut object = object.clone();
        if let Some(Value::Object(metadata)) = object.get_mut("metadata")
            && metadata
                .get("namespace")
                .is_none_or(|it| it.is_null() || it == "")
        {
            metadata.insert("namespace".to_owned(), namespace.into());
        }
        object
    }

    /// Checks an object that replaces the stored one.
    #[cfg(test)]
    pub(crate) fn replace(&mut self, object: &Value) -> CheckedObject {
        let mut checked = self.check("test", self.with_namespace(object), &[]);
        self.add_warnings(std::slice::from_mut(&mut checked));
        checked
    }

    /// Checks an object as the API server would store it. `errors` are those of the apply.
    fn check(&mut self, source: &str, mut object: Value, errors: &[FieldError]) -> CheckedObject {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let kind = text(&object["kind"]);
        let custom = ResourceKind::parse(&kind);
        let of_metadata = metadata::errors(&object);
        let mut checked = CheckedObject {
            source: source.to_owned(),
            kind,
            namespace: text(&object["metadata"]["namespace"]),
            name: text(&object["metadata"]["name"]),
            errors: errors
                .iter()
                .chain(&of_metadata)
                .map(ObjectError::from)
                .collect(),
            ..CheckedObject::default()
        };
        match custom {
            Some(kind) => self.check_custom_resource(kind, &mut object, &mut checked),
            None if checked.kind == "Pod" => self.check_pod(&object, &mut checked),
            None => {
                let kinds = ResourceKind::ALL.map(ResourceKind::as_str);
                let error = FieldError::not_supported("kind", &checked.kind, &kinds);
                checked.errors.push((&error).into());
            }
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
        let validation = validate::validate(&subject, view, &self.rules);
        // The validation repeats the errors of the schema, because it cannot decode these fields.
        let known: Vec<String> = checked.errors.iter().map(|it| it.field.clone()).collect();
        let causes = validation.causes().into_iter();
        let causes = causes.filter(|cause| !known.contains(&cause.field));
        checked.errors.extend(causes.map(ObjectError::from));
        checked.validation = validation;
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
        let claims = KnownClaims::Read(&self.state.claims);
        let injection = PodReview::new(&checked.namespace, &text).map(|pod| {
            inject::decide_with_claims(&pod, nads, claims, control_switches, multus_namespace)
                .unwrap_or_else(Injection::from)
        });
        let is_off = self.state.stored_config().is_some()
            && !Component::Injector.is_enabled(&self.state.config().spec);
        let is_skipped = skipped_pods::is_skipped(&self.state, &checked.namespace);
        match injection {
            Ok(
                Injection::Patched { .. } | Injection::Denied { .. } | Injection::UnknownNetwork,
            ) if is_skipped => {
                checked
                    .warnings
                    .push(skipped_pods::warning(&checked.namespace));
            }
            Ok(Injection::Patched { .. } | Injection::Denied { .. }) if is_off => {
                checked.warnings.push(INJECTOR_OFF.to_owned());
            }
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
                checked.errors.extend(errors.iter().map(ObjectError::from));
            }
            Ok(Injection::Bug(message)) => checked.errors.push(ObjectError {
                line: None,
                field: "object".into(),
                reason: "InternalError",
                message,
            }),
            Err(error) => checked.errors.push((&error).into()),
        }
    }
}

/// Returns a custom resource with the defaults of the API server and of the webhook. Other objects stay as they are.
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

/// Returns whether the webhooks review objects of this kind, or whether it is a misspelled kind of the operator.
fn is_reviewed(object: &Value) -> bool {
    let kind = object["kind"].as_str().unwrap_or_default();
    ResourceKind::parse(kind).is_some()
        || (object["apiVersion"] == "v1" && kind == "Pod")
        || (object["apiVersion"] == api::API_VERSION && kind != "SriovNetworkNodeState")
}

fn print_warnings(document: &Document) {
    for warning in &document.warnings {
        print_warning(format_args!("{}: {warning}", document.source));
    }
}
