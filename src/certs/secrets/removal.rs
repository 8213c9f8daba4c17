//! Deletes the Secrets with the CA and the serving certificates. The controller and
//! `sriov-operator cleanup` use the same functions.

use k8s_openapi::{api::core::v1::Secret, apimachinery::pkg::apis::meta::v1::OwnerReference};
use kube::{Api, api::ObjectMeta};

use super::object::{self, is_owned_by};
use crate::{
    api::CA_SECRET,
    k8s::call::{CallError, call, found, with_uid},
};

/// The metadata of each Secret that exists, and the error of each failed request.
pub(crate) type SecretResults = Vec<Result<ObjectMeta, CallError>>;

/// Returns the CA Secret and these serving Secrets, if the operator manages them.
pub(crate) async fn find_managed(
    api: &Api<Secret>,
    serving: &[String],
    owner: &OwnerReference,
) -> SecretResults {
    let names = [serving, &[CA_SECRET.to_owned()]].concat();
    find(api, &names, |secret| is_owned_by(secret, owner)).await
}

/// Deletes the Secrets that [`find_managed`] returns. Continues after an error.
pub(crate) async fn delete_managed(
    api: &Api<Secret>,
    serving: &[String],
    owner: &OwnerReference,
) -> SecretResults {
    delete(api, find_managed(api, serving, owner).await).await
}

/// Deletes those of the Secrets that cert-manager has written, because it keeps the Secrets of
/// deleted Certificates.
pub(crate) async fn delete_of_cert_manager(api: &Api<Secret>, names: &[String]) -> SecretResults {
    delete(
        api,
        find(api, names, object::is_annotated_by_cert_manager).await,
    )
    .await
}

async fn find(
    api: &Api<Secret>,
    names: &[String],
    is_wanted: impl Fn(&Secret) -> bool,
) -> SecretResults {
    let mut results = Vec::new();
    for name in names {
        match found(call("read", format!("Secret {name}"), api.get(name)).await) {
            Ok(secret) => {
                results.extend(secret.filter(&is_wanted).map(|secret| Ok(secret.metadata)));
            }
            Err(error) => results.push(Err(error)),
        }
    }
    results
}

async fn delete(api: &Api<Secret>, mut secrets: SecretResults) -> SecretResults {
    for secret in &mut secrets {
        let Ok(metadata) = secret else { continue };
        if let Err(error) = delete_one(api, metadata).await {
            *secret = Err(error);
        }
    }
    secrets
}

/// Deletes the Secret with this name and uid, if it still exists.
pub(super) async fn delete_one(api: &Api<Secret>, metadata: &ObjectMeta) -> Result<(), CallError> {
    let name = metadata.name.as_deref().unwrap_or_default();
    let uid = with_uid(metadata.uid.as_deref().unwrap_or_default());
    found(call("delete", format!("Secret {name}"), api.delete(name, &uid)).await)?;
    Ok(())
}
