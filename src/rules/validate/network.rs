//! Rules of `SriovNetwork`, `SriovIBNetwork` and `OVSNetwork`. A network is denied if the operator
//! could not create its NetworkAttachmentDefinition, or if its CNI plugin would reject the
//! configuration.

use serde::de::DeserializeOwned;

use super::{
    network_devices::ResourceDevices,
    subject::{ValidationSettings, ValidationSubject},
    validation::{Validation, WarningKind},
};
use crate::{
    api::node_policy::DEFAULT_POLICY_NAME,
    base::{names::check_dns_label, text::quote},
    rules::{
        model::ClusterView,
        network::{NetworkKind, NetworkRef, NetworkSpec, check_spec},
    },
};

/// The description of the required field.
const RESOURCE_NAME: (&str, &str) = (
    "resourceName",
    "the name of the resource that provides the virtual functions",
);

pub(crate) fn validate<S: NetworkSpec + DeserializeOwned>(
    kind: NetworkKind,
    subject: &ValidationSubject<'_>,
    view: ClusterView<'_>,
    settings: &ValidationSettings,
    validation: &mut Validation,
) {
    if !view.cluster.installation().networks_in_all_namespaces {
        subject.warn_outside_operator_namespace("networks", settings, validation);
    }
    // The CRDs do not require a spec, and a missing spec contains no error.
    if subject.spec.is_null() {
        return;
    }
    let Some(spec) = subject.decode::<S>(&[RESOURCE_NAME], validation) else {
        return;
    };
    if !subject.name.is_empty() && check_dns_label(subject.name).is_err() {
        validation.add_warning(format!(
            "metadata.name: pods can select {} only in the JSON form of the networks annotation, \
             because Multus accepts no dots and at most 63 characters in the short form",
            quote(subject.name)
        ));
    }
    if spec.common().resource_name.is_empty() {
        validation.add_warning(
            "spec.resourceName is empty: pods get no virtual function with this network",
        );
    }
    let network = NetworkRef {
        kind,
        namespace: subject.namespace.to_owned(),
        name: subject.name.to_owned(),
    };
    let result = check_spec(&network, &spec, &settings.namespace);
    validation.add_errors(result.err().into_iter().flatten());
    if validation.is_allowed() {
        warn_about_missing_resource(spec.common().resource_name, view, validation);
        for warning in spec.warnings() {
            validation.add_warning(warning);
        }
        let devices = ResourceDevices::find(spec.common().resource_name, view);
        for warning in devices.warnings(kind, subject.spec) {
            validation.add_warning_of(WarningKind::Devices, warning);
        }
    }
}

/// Warns if no policy creates the resource. A cluster without nodes is one that the caller does not
/// know.
fn warn_about_missing_resource(name: &str, view: ClusterView<'_>, validation: &mut Validation) {
    let mut policies = view.policies_except(DEFAULT_POLICY_NAME);
    let is_created = policies.any(|policy| policy.spec().resource_name == name);
    if !is_created && !name.is_empty() && !view.cluster.nodes().is_empty() {
        validation.add_warning_of(
            WarningKind::MissingResource,
            format!(
                "spec.resourceName: no policy creates the resource {}, so that the pods of this \
             network stay Pending until one does",
                quote(name)
            ),
        );
    }
}
