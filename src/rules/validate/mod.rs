//! Sets the defaults of custom resources and validates them, as pure functions of the object, its
//! stored version and the cluster.
//!
//! ```text
//! ValidationSubject -> limit the sizes -> decode the spec -> operator_config | node_policy | pool_config | network -> Validation
//! ```
//!
//! [`validate`] ignores objects that are being deleted. If the spec did not change, it checks only
//! the annotations. A deletion gets only warnings.

pub(crate) mod affected_nodes;
mod annotation_keys;
mod decode;
mod defaults;
pub(crate) mod firmware_risks;
mod known_annotations;
mod mtu;
mod network;
pub(crate) mod network_devices;
mod node_groups;
pub(crate) mod node_policy;
mod operating_systems;
mod operator_config;
mod pool_config;
mod preview_facts;
pub(crate) mod protection_gap;
pub(crate) mod protections;
mod rollout;
mod rollout_annotations;
mod size;
mod subject;
mod undrained;
pub(crate) mod validation;

pub(crate) use self::{
    annotation_keys::{ineffective_annotations, ineffective_labels, stored_annotation_gaps},
    node_policy::NicClaim,
    preview_facts::PreviewFacts,
    rollout_annotations::invalid_holds,
    validation::{StatusCause, WarningKind},
};
pub use self::{
    defaults::default_node_policy,
    node_policy::claims,
    subject::{ResourceKind, ValidationSettings, ValidationSubject},
    validation::Validation,
};
use crate::{
    api::{DEFAULT_CONFIG_NAME, OVSNetworkSpec, SriovIBNetworkSpec, SriovNetworkSpec},
    rules::{
        model::{ClusterView, daemon_settings::DaemonSettings},
        network::NetworkKind,
    },
};

/// Returns the warnings of the condition `Degraded` about the annotations of a stored object.
pub(crate) fn annotation_warnings(
    kind: ResourceKind,
    name: &str,
    annotations: &serde_json::Value,
    spec: &serde_json::Value,
) -> Vec<String> {
    let invalid = invalid_holds(kind, name, annotations);
    let invalid = invalid.iter().map(ToString::to_string);
    invalid
        .chain(ineffective_annotations(kind, annotations, spec))
        .map(|warning| format!("{} {name}: {warning}", kind.as_str()))
        .collect()
}

/// Validates an object.
pub fn validate(
    subject: &ValidationSubject<'_>,
    view: ClusterView<'_>,
    settings: &ValidationSettings,
) -> Validation {
    validate_in_preview(subject, view, None, settings)
}

/// Validates one of several objects that change together. `view` has all their changes.
pub(crate) fn validate_in_preview(
    subject: &ValidationSubject<'_>,
    view: ClusterView<'_>,
    preview: Option<PreviewFacts<'_>>,
    settings: &ValidationSettings,
) -> Validation {
    let mut validation = Validation::default();
    if subject.is_being_deleted {
        return validation;
    }
    if let Err(error) = size::check_annotations(subject.annotations) {
        validation.add_error(error);
        return validation;
    }
    let is_unchanged = subject.is_unchanged();
    if !is_unchanged || subject.has_new_annotations() {
        validation.add_errors(known_annotations::value_errors(
            subject.kind,
            subject.annotations,
        ));
        for warning in ineffective_annotations(subject.kind, subject.annotations, subject.spec) {
            validation.add_warning(warning);
        }
    }
    if is_unchanged {
        return validation;
    }
    let subject = &match size::limit(subject) {
        Ok(subject) => subject,
        Err(error) => {
            validation.add_error(error);
            return validation;
        }
    };
    let former = preview.map(|it| it.former);
    let result = &mut validation;
    mtu::check(subject, result);
    match subject.kind {
        ResourceKind::OperatorConfig => {
            operator_config::validate(subject, view, former, settings, result);
        }
        ResourceKind::NodePolicy => node_policy::validate(subject, view, preview, settings, result),
        ResourceKind::PoolConfig => pool_config::validate(subject, view, former, settings, result),
        ResourceKind::Network => {
            network::validate::<SriovNetworkSpec>(
                NetworkKind::Sriov,
                subject,
                view,
                settings,
                result,
            );
        }
        ResourceKind::IbNetwork => {
            network::validate::<SriovIBNetworkSpec>(
                NetworkKind::Ib,
                subject,
                view,
                settings,
                result,
            );
        }
        ResourceKind::OvsNetwork => {
            network::validate::<OVSNetworkSpec>(NetworkKind::Ovs, subject, view, settings, result);
        }
    }
    validation
}

/// Returns the warnings about the effects of a deletion. The subject has the stored spec and
/// annotations, and no new spec.
pub(crate) fn deletion_warnings(
    subject: &ValidationSubject<'_>,
    view: ClusterView<'_>,
    settings: &ValidationSettings,
) -> Vec<String> {
    let mut validation = Validation::default();
    let has_effect = subject.namespace == settings.namespace;
    if has_effect && let Ok(subject) = size::limit(subject) {
        match subject.kind {
            ResourceKind::NodePolicy => {
                node_policy::warn_about_deletion(&subject, view, &mut validation);
            }
            ResourceKind::PoolConfig => {
                pool_config::warn_about_restarts(&subject, None, view, None, &mut validation);
            }
            ResourceKind::OperatorConfig if subject.name == DEFAULT_CONFIG_NAME => {
                return config_deletion_warnings(&subject, view.cluster.daemon_settings());
            }
            _ => return Vec::new(),
        }
        rollout_annotations::warn_about_deletion(&subject, &mut validation);
    }
    validation.warnings()
}

/// Returns the warnings about the deletion of the config.
pub(crate) fn config_deletion_warnings(
    subject: &ValidationSubject<'_>,
    settings: DaemonSettings,
) -> Vec<String> {
    let mut validation = Validation::default();
    operator_config::warn_about_deletion(settings, &mut validation);
    rollout_annotations::warn_about_deletion(subject, &mut validation);
    validation.warnings()
}

#[cfg(test)]
mod tests;
