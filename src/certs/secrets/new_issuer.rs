//! Gives the Secrets to the issuer of another certificate mode, and deletes them with the config.

use k8s_openapi::api::core::v1::Secret;
use kube::{Api, Client};

use super::{
    SecretError, SecretInput, SecretReconciler,
    object::{self, CA_SECRET, is_managed},
};
use crate::{
    certs::{bundle::Bundle, ca::CA_NAME, names::Endpoint},
    k8s::call::{CallError, call, found, with_uid},
};

/// How the issuer of another mode writes its certificates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NewIssuer {
    /// It writes to existing Secrets: cert-manager, or an administrator.
    UpdatesSecrets,
    /// It only writes to Secrets that it has created: OpenShift's service CA.
    CreatesSecrets,
}

impl SecretReconciler {
    /// Gives up the Secrets to which the new issuer has written, and deletes those that are in its way. Deletes the CA Secret when
    /// no `caBundle` contains the CA any more. Returns whether nothing is left to do.
    ///
    /// # Errors
    /// If a request fails. The next call continues.
    pub async fn release_to_issuer(
        &self,
        input: SecretInput<'_>,
        issuer: NewIssuer,
    ) -> Result<bool, SecretError> {
        self.refresh().await?;
        let mut is_waiting = false;
        for endpoint in input.endpoints {
            let Some(secret) = self.managed_secret(&endpoint.secret, input.owner) else {
                continue;
            };
            if object::has_certificate_of_others(&secret) {
                self.apply(&object::release(&secret), true).await?;
            } else if issuer == NewIssuer::CreatesSecrets {
                self.delete(&secret).await?;
            } else {
                is_waiting = true;
            }
        }
        let Some(ca) = self.managed_secret(CA_SECRET, input.owner) else {
            return Ok(!is_waiting);
        };
        let mut live = input.live.iter().flat_map(Bundle::certificates);
        if is_waiting || live.any(|ca| ca.common_name() == CA_NAME) {
            return Ok(false);
        }
        self.delete(&ca).await?;
        Ok(true)
    }

    /// Checks that OpenShift's service CA can create the Secret of `endpoint`.
    ///
    /// # Errors
    /// If another client has created the Secret, or if a request fails.
    pub async fn check_service_ca(
        &self,
        endpoint: &Endpoint,
        input: SecretInput<'_>,
    ) -> Result<(), SecretError> {
        self.refresh().await?;
        match self.secret(&endpoint.secret) {
            Some(secret)
                if !is_managed(&secret, input.owner) && !object::is_of_service_ca(&secret) =>
            {
                Err(SecretError::NotOfServiceCa {
                    namespace: self.namespace.clone(),
                    name: endpoint.secret.clone(),
                })
            }
            _ => Ok(()),
        }
    }

    /// Deletes every Secret that the operator manages.
    ///
    /// # Errors
    /// The first request that fails. The other Secrets are deleted anyway.
    pub async fn remove(&self, input: SecretInput<'_>) -> Result<(), SecretError> {
        self.refresh().await?;
        let mut result = Ok(());
        let serving = input.endpoints.iter().map(|one| one.secret.as_str());
        for name in serving.chain([CA_SECRET]) {
            if let Some(secret) = self.managed_secret(name, input.owner) {
                result = result.and(self.delete(&secret).await);
            }
        }
        result
    }
}

/// Deletes those of the Secrets that cert-manager has left behind: it keeps the Secrets of deleted Certificates. Returns their
/// names.
pub async fn delete_cert_manager_secrets(
    client: &Client,
    namespace: &str,
    names: &[String],
) -> Result<Vec<String>, CallError> {
    let api: Api<Secret> = Api::namespaced(client.clone(), namespace);
    let mut deleted = Vec::new();
    for name in names {
        let object = format!("Secret {name}");
        let secret = found(call("read", &object, api.get(name)).await)?;
        let Some(secret) = secret.filter(object::is_annotated_by_cert_manager) else {
            continue;
        };
        let uid = with_uid(secret.metadata.uid.as_deref().unwrap_or_default());
        found(call("delete", &object, api.delete(name, &uid)).await)?;
        deleted.push(name.clone());
    }
    Ok(deleted)
}
