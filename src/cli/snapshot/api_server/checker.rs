//! Applies documents to a cluster state one after the other, and checks each resulting object.

use std::collections::HashSet;

use anyhow::{Result, bail};
use serde_json::Value;

use super::{
    checked_object::{CheckedObject, ObjectError},
    cluster_state::ClusterState,
    definitions::network_of,
    kept_fields::{self, KeptField},
    kubectl_apply::ApplyArgs,
    metadata, network_warnings,
    nic_list::{self, NicListEffects},
    operator_webhook::OperatorWebhook,
    pod_check::check_pod,
    protection_warnings,
    resource_check::ResourceCheck,
    schema::Schema,
    server_side,
    workload_check::check_workload,
};
use crate::{
    api,
    base::field_error::FieldError,
    cli::{
        output::print_warning,
        snapshot::{input::Document, workload},
    },
    rules::{
        model::{ClusterView, drainer::Drainer},
        network::NetworkSettings,
        validate::{ResourceKind, ValidationSettings, WarningKind},
    },
};

/// Checks objects against a cluster state, and adds the valid objects to that state.
pub(crate) struct Checker {
    rules: ValidationSettings,
    networks: NetworkSettings,
    apply: ApplyArgs,
    omits_protections: bool,
    webhook: OperatorWebhook,
    pub(crate) state: ClusterState,
    /// The effects of a list of supported NICs among the checked documents.
    pub(crate) nic_list: NicListEffects,
    /// The policies that the cluster stores instead if a toggle of the webhook acts before them.
    pub(crate) after_toggle: Vec<Value>,
    /// The stored fields that stay, although the documents lack them.
    pub(crate) kept_fields: Vec<KeptField>,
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
            omits_protections: false,
            webhook: OperatorWebhook::new(state.stored_config(), None, state.knows_config),
            nic_list: NicListEffects::default(),
            after_toggle: Vec::new(),
            kept_fields: Vec::new(),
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

    /// Omits the warnings about protections without effect, because the caller reports them.
    pub(crate) fn omitting_protections(self) -> Self {
        Self {
            omits_protections: true,
            ..self
        }
    }

    /// Checks the documents that admission reviews, in their order. All other documents are added
    /// to the cluster state first, and the workloads among them are checked last.
    pub(crate) fn check_all(&mut self, documents: &[Document]) -> Vec<CheckedObject> {
        let (reviewed, others): (Vec<&Document>, Vec<&Document>) = documents
            .iter()
            .partition(|document| is_reviewed(&document.object));
        let former_nics = self.state.cluster.nic_ids().clone();
        let mut has_nic_list = false;
        for document in &others {
            // No report contains this object, so print the warnings of the parser here. A repeated
            // key can mean that a missing `---` has merged two objects.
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
        self.webhook = self.find_webhook(&reviewed);
        let check = |document| self.apply(document);
        let mut checked: Vec<CheckedObject> = reviewed.into_iter().map(check).collect();
        self.add_warnings(&mut checked);
        if has_nic_list {
            self.nic_list = NicListEffects::new(&former_nics, &self.state);
        }
        // A controller tries again, so the networks of a workload can come after it.
        checked.extend(
            others
                .iter()
                .filter_map(|it| check_workload(&self.state, it)),
        );
        checked
    }

    fn find_webhook(&self, documents: &[&Document]) -> OperatorWebhook {
        let stored = self.state.stored_config();
        let files = documents
            .iter()
            .filter(|it| it.object["kind"] == ResourceKind::OperatorConfig.as_str())
            .map(|it| self.with_namespace(&it.object))
            .filter(|it| it["metadata"]["name"] == api::DEFAULT_CONFIG_NAME)
            .filter(|it| it["metadata"]["namespace"] == self.state.namespace);
        let mut applied = None;
        for file in files {
            applied = Some(self.apply.apply(applied.as_ref().or(stored), &file).0);
        }
        OperatorWebhook::new(stored, applied.as_ref(), self.state.knows_config)
    }

    /// Adds the warnings that still apply after the last file. A later document can resolve a
    /// warning, for example by adding the policy of a network.
    fn add_warnings(&self, checked: &mut [CheckedObject]) {
        let state = &self.state;
        let policies = ClusterView::from(&state.cluster).policies_except("");
        let resources: HashSet<&String> = policies.map(|it| &it.spec().resource_name).collect();
        let is_fact = |kind: &WarningKind| match kind {
            WarningKind::Object => true,
            // A later object can change these facts, so they are compared again below.
            WarningKind::Devices | WarningKind::Protection => false,
            WarningKind::DrainLimit => state.cluster.drainer() == Drainer::Operator,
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
            if self.omits_protections {
                protection_warnings::remove(state, object);
            } else {
                protection_warnings::add(state, object);
            }
            for (network, warning) in &of_networks {
                if object.allowed && object.is_network(network) {
                    object.warnings.push(warning.clone());
                }
            }
        }
    }

    /// Checks the documents like [`Self::check_all`]. Fails if admission would deny one of the
    /// objects.
    pub(crate) fn accept_all(&mut self, documents: &[Document]) -> Result<()> {
        let former_warnings = network_warnings::find(&self.state);
        let checked = self.check_all(documents);
        let Some(denied) = checked.iter().find(|object| !object.allowed) else {
            for warning in network_warnings::describe_new(&self.state, &former_warnings, &checked) {
                print_warning(warning);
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
        // An ignored object or an unlisted NIC can be the cause of the denial.
        self.nic_list.print();
        for ignored in &self.state.ignored {
            print_warning(ignored);
        }
        bail!(describe_denial(denied, documents.len() > 1));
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
            None => (file.clone(), Vec::new()),
        };
        let is_update = self.state.stored(&file).is_some();
        let mut checked = self.check(&document.source, object, &errors);
        if is_update && checked.allowed {
            let kept = kept_fields::find(&self.state, &file, self.webhook);
            self.kept_fields.extend(kept);
        }
        for error in &mut checked.errors {
            error.line = document.line(&error.field);
            if let Some(text) = document.unquoted(&error.field) {
                error.advise_quotes(text);
            }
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
        if let Some(uid) = uid
            && stored.is_none()
            && self.state.is_complete
        {
            let detail = "the object does not exist; remove the field from the file";
            errors.push(FieldError::invalid("metadata.uid", uid, detail));
        }
        errors
    }

    /// Returns an object with a namespace. The default for a custom resource is the namespace of
    /// the operator.
    fn with_namespace(&self, object: &Value) -> Value {
        let namespace = if object["kind"] == "Pod" {
            workload::namespace_of(object)
        } else {
            &self.rules.namespace
        };
        let mut object = object.clone();
        if workload::lacks_namespace(&object) {
            workload::set_namespace(&mut object, namespace);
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
            Some(kind) => {
                let check = ResourceCheck {
                    state: &self.state,
                    rules: &self.rules,
                    networks: &self.networks,
                    webhook: self.webhook,
                };
                self.after_toggle.extend(check.after_toggle(kind, &object));
                check.run(kind, &mut object, &mut checked);
            }
            None if checked.kind == "Pod" => check_pod(&self.state, &object, &mut checked),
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
                // The network can have moved to another namespace.
                if let Some(network) = network_of(&object, &self.state.namespace) {
                    self.state.definitions.abandon(&network);
                }
                self.state.insert(nad);
            }
        }
        checked
    }
}

/// Returns the errors of an object, and what an apply does despite them.
fn describe_denial(denied: &CheckedObject, has_others: bool) -> String {
    let CheckedObject {
        source, kind, name, ..
    } = denied;
    let errors: Vec<String> = denied.errors.iter().map(ToString::to_string).collect();
    let errors = errors.join("; ");
    if let Some(gap) = denied.gap {
        return format!("{source}: {gap}: {kind} {name}: {errors}");
    }
    let others = if has_others {
        ". kubectl still applies the other objects"
    } else {
        ""
    };
    format!("{source}: the cluster would deny {kind} {name}: {errors}{others}")
}

/// Returns whether the webhooks review objects of this kind, or whether it is a misspelled kind of
/// the operator.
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
