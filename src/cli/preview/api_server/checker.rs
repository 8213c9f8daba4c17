//! Applies documents to a cluster state one after the other, and checks each resulting object.

use anyhow::{Result, bail};
use serde_json::Value;

use super::{
    ApplyArgs, CheckedObject, FileFindings, NicListEffects,
    checked_object::ObjectError,
    empty_selectors, field_path,
    file_findings::describe_denial,
    final_warnings::AppliedFiles,
    kept_fields::{self, KeptField},
    metadata, network_warnings, nic_list,
    operator_webhook::OperatorWebhook,
    pod_annotations,
    pod_check::{check_pod, warnings_without_injector},
    protection_warnings,
    repeated_objects::RepeatedObjects,
    resource_check::ResourceCheck,
    schema::Schema,
    server_side,
    workload_check::check_workload,
};
use crate::{
    api,
    base::{field_error::FieldError, object::ObjectTexts as _},
    cli::{
        input::files::{
            Document,
            workload::{self, PodTemplate},
        },
        output::print_warning,
        preview::state::ClusterState,
    },
    rules::{
        model::Cluster,
        network::NetworkSettings,
        validate::{ResourceKind, ValidationSettings, ValidationSubject},
    },
    settings::Settings,
};

const STORED_MISTAKE: &str = "the stored object has this mistake";

/// Checks objects against a cluster state, and adds the valid objects to that state.
pub(crate) struct Checker {
    rules: ValidationSettings,
    networks: NetworkSettings,
    apply: ApplyArgs,
    omits_protections: bool,
    /// True if the caller shows the effects on the cluster. Then the state also gets the invalid
    /// objects that the cluster stores, and no warning names a drain.
    shows_effects: bool,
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
            shows_effects: false,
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
        // No report contains these objects, so print the warnings of the parser here. A repeated
        // key can mean that a missing `---` has merged two objects.
        others.iter().copied().for_each(print_warnings);
        let former_nics = self.state.cluster.nic_ids().clone();
        let has_nic_list = others
            .iter()
            .any(|it| nic_list::is_list(&it.object, &self.state.namespace));
        self.insert_all(&others);
        let former = self.state.cluster.clone();
        let mut checked = self.review_all(&reviewed);
        self.warn_about_unchanged(&reviewed, &mut checked);
        self.add_warnings(&former, &mut checked);
        let mut repeated = RepeatedObjects::new(&self.rules.namespace);
        for (document, object) in reviewed.iter().zip(&mut checked) {
            // Without the injector, nothing denies a pod whose network comes later.
            if object.kind == "Pod"
                && object.allowed
                && object.patch.is_none()
                && let Some(warnings) = warnings_without_injector(
                    &self.state,
                    &self.with_namespace(&document.object),
                    &object.namespace,
                )
            {
                object.warnings = warnings;
            }
            if object.kind == "Pod" {
                let pod = PodTemplate::root(&document.object);
                object.warnings.extend(pod_annotations::warnings(&[pod]));
            }
            object.warnings.extend_from_slice(&document.warnings);
            object.warnings.extend(repeated.add(document));
        }
        if has_nic_list {
            self.nic_list = NicListEffects::new(&former_nics, &self.state);
        }
        // A controller tries again, so the networks of a workload can come after it.
        for document in others {
            let Document { source, object, .. } = document;
            if let Some(mut workload) = check_workload(&self.state, document) {
                workload.warnings.extend(repeated.add(document));
                checked.push(workload);
            } else if (object["kind"] == "NetworkAttachmentDefinition"
                || nic_list::is_list(object, &self.state.namespace))
                && let Some(warning) = repeated.add(document)
            {
                let (kind, name) = (object.kind(), object.name());
                print_warning(format_args!("{source}: {kind} {name}: {warning}"));
            }
        }
        checked
    }

    /// Adds documents that admission does not review to the state.
    fn insert_all(&mut self, documents: &[&Document]) {
        for Document { object, .. } in documents {
            match self.state.changed(object) {
                Some(stored) => {
                    let (mut merged, _) = self.apply.apply(Some(stored), object);
                    if nic_list::is_list(object, &self.state.namespace) {
                        nic_list::remove_former_entries(&mut merged, stored, object);
                    }
                    self.state.insert(&merged);
                }
                None => self.state.insert(object),
            }
        }
    }

    /// Applies documents that admission reviews, and returns one result for each.
    fn review_all(&mut self, documents: &[&Document]) -> Vec<CheckedObject> {
        // An unknown cluster may support any NIC.
        let has_nic_ids = !self.state.cluster.nic_ids().is_empty();
        self.rules.dev_mode |= !self.state.is_complete && !has_nic_ids;
        self.webhook = self.find_webhook(documents);
        documents.iter().map(|it| self.apply(it)).collect()
    }

    /// Returns the verdicts of `check --offline`, one for each document that admission reviews.
    pub(crate) fn review_offline(settings: Settings, documents: &[Document]) -> Vec<CheckedObject> {
        let (reviewed, others): (Vec<&Document>, Vec<&Document>) =
            documents.iter().partition(|it| is_reviewed(&it.object));
        let mut checker = Self::new(ClusterState::unknown(settings, documents));
        checker.insert_all(&others);
        checker.review_all(&reviewed)
    }

    /// Warns about the invalid objects that admission allows only because their spec is stored
    /// already. The mistake can be in a stored field that the file lacks.
    fn warn_about_unchanged(&self, documents: &[&Document], checked: &mut [CheckedObject]) {
        let (unchanged, copies): (Vec<_>, Vec<_>) = documents
            .iter()
            .zip(checked)
            .filter_map(|(document, checked)| {
                let request = checked.request.as_ref().filter(|_| checked.allowed)?;
                let stored = request.stored.as_ref();
                let copy = ValidationSubject::new(request.kind, &request.object, stored)
                    .is_unchanged()
                    .then(|| Document::new(&document.source, request.object.clone()))?;
                Some(((document, checked), copy))
            })
            .unzip();
        let verdicts = Self::review_offline(self.state.settings.clone(), &copies);
        for ((document, checked), verdict) in unchanged.into_iter().zip(verdicts) {
            for mut error in verdict.errors {
                // A network without a definition has its own warning.
                if !checked
                    .warnings
                    .iter()
                    .any(|it| it.ends_with(&error.message))
                {
                    let warning = if field_path::exists(&document.object, &error.field) {
                        error.line = document.line(&error.field);
                        format!("{STORED_MISTAKE} too: {error}")
                    } else {
                        format!("{STORED_MISTAKE}: {error}")
                    };
                    checked.warnings.push(warning);
                }
            }
        }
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

    /// Adds the warnings that apply after the last document. `former` is the cluster before the
    /// first one.
    fn add_warnings(&self, former: &Cluster, checked: &mut [CheckedObject]) {
        let state = &self.state;
        let files = AppliedFiles {
            former,
            state,
            rules: &self.rules,
            names_drains: !self.shows_effects,
        };
        let mut warnings = files.warnings(checked);
        let of_networks = network_warnings::find(state);
        for (index, object) in checked.iter_mut().enumerate() {
            object.request = None;
            object
                .warnings
                .splice(..0, warnings.remove(&index).unwrap_or_default());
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

    /// Applies the documents as the cluster does. Fails if the cluster denies one of the objects.
    pub(crate) fn accept_all(&mut self, documents: &[Document]) -> Result<FileFindings> {
        self.shows_effects = true;
        let former_warnings = network_warnings::find(&self.state);
        let checked = self.check_all(documents);
        let describe = |object| describe_denial(object, documents.len() > 1);
        let invalid = || checked.iter().filter(|object| !object.allowed);
        if let Some(denied) = invalid().find(|object| !object.is_stored) {
            // A slip in the text, an ignored object or an unlisted NIC can cause the denial.
            documents
                .iter()
                .filter(|it| is_reviewed(&it.object))
                .for_each(print_warnings);
            self.nic_list.print();
            self.state.ignored.iter().for_each(print_warning);
            bail!(describe(denied));
        }
        let mut warnings = network_warnings::describe_new(&self.state, &former_warnings, &checked);
        for object in &checked {
            let CheckedObject {
                source,
                kind,
                name,
                gap,
                ..
            } = object;
            // The error of the object begins with its gap.
            for warning in object
                .warnings
                .iter()
                .filter(|it| Some(it.as_str()) != *gap)
            {
                warnings.push(format!("{source}: {kind} {name}: {warning}"));
            }
        }
        Ok(FileFindings {
            warnings,
            errors: invalid().map(describe).collect(),
        })
    }

    /// Checks the object that results from a `kubectl apply` of a document.
    fn apply(&mut self, document: &Document) -> CheckedObject {
        let file = self.with_namespace(&document.object);
        let mut warnings = Vec::new();
        let (object, errors) = match file["kind"].as_str().and_then(ResourceKind::parse) {
            Some(kind) => {
                let stored = self.state.stored(&file);
                let (object, mut errors) = self.apply.apply(stored, &file);
                if self.apply.server_side {
                    errors.extend(self.server_side_errors(kind, &file));
                } else {
                    warnings = empty_selectors::warnings(kind, document, stored, &object);
                }
                (object, errors)
            }
            None => (file.clone(), Vec::new()),
        };
        let is_update = self.state.stored(&file).is_some();
        let mut checked = self.check(&document.source, object, &errors);
        checked.warnings.append(&mut warnings);
        if is_update && checked.is_stored {
            let kept = kept_fields::find(&self.state, &file, self.webhook);
            self.kept_fields.extend(kept);
        }
        for error in &mut checked.errors {
            error.line = document.line(&error.field);
            if let Some(text) = document.unquoted(&error.field) {
                error.advise_quotes(text);
            }
        }
        checked
    }

    /// Returns the errors of a file that a client-side apply accepts.
    fn server_side_errors(&self, kind: ResourceKind, file: &Value) -> Vec<FieldError> {
        let stored = self.state.stored(file);
        let mut completed = file.clone();
        Schema::of(kind).complete(&mut completed);
        let mut errors = server_side::null_errors("", file, &completed);
        let uid = file.metadata("uid");
        if !uid.is_empty() && stored.is_none() && self.state.is_complete {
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
        let former = self.state.cluster.clone();
        let mut checked = self.check("test", self.with_namespace(object), &[]);
        self.add_warnings(&former, std::slice::from_mut(&mut checked));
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
                    stores_invalid: self.shows_effects,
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
        checked.is_stored = checked.allowed || self.shows_effects && checked.gap.is_some();
        if checked.is_stored && custom.is_some() {
            if let Some(nad) = &checked.nad {
                self.state.replace_definition(&object, nad);
            }
            self.state.insert(&object);
        }
        checked
    }
}

/// Returns whether the webhooks review objects of this kind, or whether it is a misspelled kind of
/// the operator.
pub(crate) fn is_reviewed(object: &Value) -> bool {
    let kind = object.kind();
    ResourceKind::parse(kind).is_some()
        || (object["apiVersion"] == "v1" && kind == "Pod")
        || (object["apiVersion"] == api::API_VERSION && kind != "SriovNetworkNodeState")
}

fn print_warnings(document: &Document) {
    for warning in &document.warnings {
        print_warning(format_args!("{}: {warning}", document.source));
    }
}
