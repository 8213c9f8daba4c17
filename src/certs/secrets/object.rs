//! The Secrets as the operator writes them, and how to tell them from the Secrets of others. Pure.

use std::collections::BTreeMap;

use jiff::Timestamp;
use k8s_openapi::{
    api::core::v1::Secret,
    apimachinery::pkg::apis::meta::v1::{ObjectMeta, OwnerReference},
};
use kube::ResourceExt as _;
use serde_json::{Value, json};

use crate::{
    api::{CA_SECRET, MANAGED_BY, MANAGED_BY_LABEL, annotations::CERT_MANAGER_CERTIFICATE},
    base::object::Cached,
    certs::{
        SecretData,
        bundle::Bundle,
        ca::CA_NAME,
        key::{CertificateWithKey, cas_of_secret},
        names::ServiceName,
        rotation::state::ALL_KEYS,
        serving_certificate::{CA_CRT, TLS_CRT, TLS_KEY},
    },
    k8s::apply::{is_controlled_by, is_created},
};

/// The keys of a serving Secret that the operator owns.
pub(super) const SERVING_KEYS: [&str; 3] = [TLS_CRT, TLS_KEY, CA_CRT];

const TLS: &str = "kubernetes.io/tls";
const OPAQUE: &str = "Opaque";

/// The annotations in which OpenShift's service CA records the Service of a Secret, in new and in
/// old versions.
const ORIGINATING_SERVICE_UID: [&str; 2] = [
    "service.beta.openshift.io/originating-service-uid",
    "service.alpha.openshift.io/originating-service-uid",
];

/// Returns whether the operator manages a Secret: it has the label, `owner` is its controller, or
/// the operator wrote its data last. One of them is enough, so that the operator still finds its
/// Secret if somebody removes the label.
pub(super) fn is_owned_by(secret: &Secret, owner: &OwnerReference) -> bool {
    let metadata = &secret.metadata;
    is_created(metadata) || is_controlled_by(metadata, &owner.uid)
}

/// Returns whether a Secret names an earlier config, as after a restore. An apply cannot replace
/// this reference.
pub(super) fn has_former_owner(secret: &Secret, owner: &OwnerReference) -> bool {
    secret
        .metadata
        .owner_references
        .iter()
        .flatten()
        .any(|one| one.kind == owner.kind && one.name == owner.name && one.uid != owner.uid)
}

/// Returns whether a serving Secret contains a complete certificate of another issuer.
pub(super) fn has_certificate_of_others(secret: &Secret) -> bool {
    CertificateWithKey::from_secret(secret.data.as_ref())
        .is_ok_and(|serving| serving.certificate().issuer_common_name() != CA_NAME)
}

/// Returns whether cert-manager has issued the certificate of a serving Secret. The operator does
/// not write such a Secret, even if it created the Secret, because both would keep overwriting the
/// certificate.
pub(super) fn is_of_cert_manager(secret: &Secret) -> bool {
    is_annotated_by_cert_manager(secret) && has_certificate_of_others(secret)
}

/// Returns `ca.crt` of a Secret of cert-manager, if it verifies the certificate for this Service.
pub(super) fn cas_of_cert_manager(
    secret: &Secret,
    service: &ServiceName,
    now: Timestamp,
) -> Bundle {
    let data = secret.data.as_ref();
    let cas = cas_of_secret(data);
    let is_usable = is_of_cert_manager(secret)
        && CertificateWithKey::from_secret(data)
            .is_ok_and(|certificate| certificate.verify(service, Some(&cas), now).is_ok());
    if is_usable { cas } else { Bundle::default() }
}

/// Returns whether cert-manager has written a Secret.
pub(super) fn is_annotated_by_cert_manager(secret: &Secret) -> bool {
    secret.annotations().contains_key(CERT_MANAGER_CERTIFICATE)
}

/// Returns whether OpenShift's service CA has created a Secret for the Service with this UID, and
/// cert-manager has not written to it since. A Service that does not exist yet gets a new UID.
pub(super) fn is_of_service_ca(secret: &Secret, service_uid: Option<&str>) -> bool {
    let mut origins = ORIGINATING_SERVICE_UID
        .iter()
        .filter_map(|key| secret.annotations().get(*key));
    origins.any(|uid| Some(uid.as_str()) == service_uid) && !is_annotated_by_cert_manager(secret)
}

/// Returns whether OpenShift's service CA has created a Secret for an earlier Service of this name,
/// as after the restoration of a backup.
pub(super) fn is_of_earlier_service(secret: &Secret, service: &str, uid: Option<&str>) -> bool {
    let names_service = ["beta", "alpha"].iter().any(|stage| {
        let key = format!("service.{stage}.openshift.io/originating-service-name");
        secret
            .annotations()
            .get(&key)
            .is_some_and(|it| it == service)
    });
    names_service && !is_annotated_by_cert_manager(secret) && !is_of_service_ca(secret, uid)
}

/// The data of a Secret. Empty if there is no Secret, or if it has no data.
pub(super) fn data(secret: Option<&Cached<Secret>>) -> SecretData {
    let data = secret.and_then(|secret| secret.data.clone());
    data.unwrap_or_default()
}

pub(super) fn name(secret: &Secret) -> &str {
    secret.metadata.name.as_deref().unwrap_or_default()
}

pub(super) fn ca_secret(namespace: &str, owner: &OwnerReference, data: SecretData) -> Secret {
    secret(CA_SECRET, namespace, owner, OPAQUE, data)
}

pub(super) fn serving_secret(
    name: &str,
    namespace: &str,
    owner: &OwnerReference,
    data: SecretData,
) -> Secret {
    secret(name, namespace, owner, TLS, data)
}

/// The merge patch that changes the CA Secret from `live` to `wanted`. It contains only what the
/// operator owns, and fails if the Secret has changed since. An apply could not delete a key that
/// another client has written as well.
pub(super) fn ca_patch(live: &Secret, wanted: &Secret) -> Value {
    let mut values = serde_json::Map::new();
    let empty = BTreeMap::new();
    let wanted_data = wanted.data.as_ref().unwrap_or(&empty);
    for key in ALL_KEYS {
        let value = wanted_data.get(key);
        if value.is_some()
            || live
                .data
                .as_ref()
                .is_some_and(|data| data.contains_key(key))
        {
            values.insert(key.to_owned(), json!(value));
        }
    }
    json!({
        "metadata": {
            "resourceVersion": live.metadata.resource_version,
            "labels": wanted.metadata.labels,
            "ownerReferences": owners(live, wanted),
        },
        "data": values,
    })
}

/// Returns whether `live` has the type, the labels and the owners of `wanted`, and the same data
/// under `keys`. Others can add more.
pub(super) fn is_as_wanted(live: &Secret, wanted: &Secret, keys: &[&str]) -> bool {
    let have = &live.metadata;
    let want = &wanted.metadata;
    let has_labels = want.labels.iter().flatten().all(|(key, value)| {
        have.labels
            .as_ref()
            .is_some_and(|labels| labels.get(key) == Some(value))
    });
    let has_owners = want.owner_references.iter().flatten().all(|owner| {
        have.owner_references
            .iter()
            .flatten()
            .any(|one| one == owner)
    });
    let value = |secret: &Secret, key: &str| secret.data.as_ref()?.get(key).cloned();
    let has_data = keys
        .iter()
        .all(|key| value(live, key) == value(wanted, key));
    has_labels && has_owners && has_data && !must_be_recreated(live, wanted)
}

/// Returns whether Kubernetes does not allow the change from `live` to `wanted`.
pub(super) fn must_be_recreated(live: &Secret, wanted: &Secret) -> bool {
    live.type_ != wanted.type_ || live.immutable == Some(true)
}

/// The Secret without anything that the operator owns, for a Secret that another client writes from
/// now on. It contains the type, because the type cannot be removed.
pub(super) fn release(live: &Secret) -> Secret {
    Secret {
        metadata: ObjectMeta {
            name: live.metadata.name.clone(),
            namespace: live.metadata.namespace.clone(),
            resource_version: live.metadata.resource_version.clone(),
            ..ObjectMeta::default()
        },
        type_: live.type_.clone(),
        ..Secret::default()
    }
}

fn secret(
    name: &str,
    namespace: &str,
    owner: &OwnerReference,
    type_: &str,
    data: SecretData,
) -> Secret {
    Secret {
        metadata: ObjectMeta {
            name: Some(name.to_owned()),
            namespace: Some(namespace.to_owned()),
            labels: Some([(MANAGED_BY_LABEL.to_owned(), MANAGED_BY.to_owned())].into()),
            owner_references: Some(vec![owner.clone()]),
            ..ObjectMeta::default()
        },
        type_: Some(type_.to_owned()),
        data: Some(data),
        ..Secret::default()
    }
}

/// Returns the owners of `wanted`, and those that others have added. Omits an earlier config,
/// because Kubernetes would delete the Secret with that config.
fn owners(live: &Secret, wanted: &Secret) -> Vec<OwnerReference> {
    let wanted_owners = wanted.metadata.owner_references.clone().unwrap_or_default();
    let others = live
        .metadata
        .owner_references
        .iter()
        .flatten()
        .filter(|one| {
            !wanted_owners
                .iter()
                .any(|own| own.kind == one.kind && own.name == one.name)
        })
        .cloned();
    others.chain(wanted_owners.clone()).collect()
}
