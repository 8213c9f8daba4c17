//! Rules of `SriovNetwork`, `SriovIBNetwork` and `OVSNetwork`. A network is denied if the operator could not create its
//! NetworkAttachmentDefinition.

use serde::de::DeserializeOwned;

use super::{
    subject::{ValidationSettings, ValidationSubject},
    validation::Validation,
};
use crate::{
    base::{names::check_dns_label, text::quote},
    rules::network::{NetworkKind, NetworkRef, NetworkSpec, check_spec},
};

/// The description of the required field.
const RESOURCE_NAME: (&str, &str) = (
    "resourceName",
    "the name of the resource that provides the virtual functions",
);

pub(crate) fn validate<S: NetworkSpec + DeserializeOwned>(
    kind: NetworkKind,
    subject: &ValidationSubject<'_>,
    settings: &ValidationSettings,
    validation: &mut Validation,
) {
    // The CRDs do not require a spec, and a missing spec contains no error.
    if subject.spec.is_null() {
        return;
    }
    let Some(spec) = subject.decode::<S>(&[RESOURCE_NAME], validation) else {
        return;
    };
    if !subject.name.is_empty() && check_dns_label(subject.name).is_err() {
        validation.add_warning(format!(
            "metadata.name: pods can select {} only in the JSON form of the networks annotation, because Multus accepts no dots and at most 63 characters in the short form",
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
}
