//! Gives the Secrets to the issuer of another certificate mode.

use super::{
    SecretError, SecretInput, SecretReconciler,
    object::{self, is_owned_by},
};
use crate::{
    api::CA_SECRET,
    certs::{bundle::Bundle, ca::CA_NAME, names::TlsEndpoint},
};

/// The way in which the issuer of another mode writes its certificates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NewIssuer {
    /// It writes to existing Secrets: cert-manager, or an administrator.
    UpdatesSecrets,
    /// It only writes to Secrets that it has created: OpenShift's service CA.
    CreatesSecrets,
}

impl SecretReconciler {
    /// Releases the Secrets to which the new issuer has written, and deletes those that block it.
    /// Deletes the CA Secret when no `caBundle` contains the CA any more. Returns whether nothing
    /// is left to do.
    ///
    /// # Errors
    /// If a request fails. The next call continues.
    pub(crate) async fn release_to_issuer(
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

    /// Returns true if the Secret of `endpoint` exists, and OpenShift's service CA cannot write it.
    pub(crate) fn is_taken_from_service_ca(
        &self,
        endpoint: &TlsEndpoint,
        service_uid: Option<&str>,
    ) -> bool {
        let secret = self.secret(&endpoint.secret);
        secret.is_some_and(|secret| !object::is_of_service_ca(&secret, service_uid))
    }

    /// Deletes the Secret of `endpoint` if OpenShift's service CA has created it for an earlier
    /// Service of the same name. The service CA would never replace it.
    ///
    /// # Errors
    /// If a request fails.
    pub(crate) async fn delete_restored(
        &self,
        endpoint: &TlsEndpoint,
        service_uid: Option<&str>,
    ) -> Result<(), SecretError> {
        self.refresh().await?;
        if let Some(secret) = self.secret(&endpoint.secret)
            && object::is_of_earlier_service(&secret, &endpoint.service.name, service_uid)
        {
            self.delete(&secret).await?;
        }
        Ok(())
    }

    /// Checks that OpenShift's service CA can create the Secret of `endpoint`.
    ///
    /// # Errors
    /// If another client has created the Secret, if it was created for another Service, or if a
    /// request fails.
    pub(crate) async fn check_service_ca(
        &self,
        endpoint: &TlsEndpoint,
        service_uid: Option<&str>,
        input: SecretInput<'_>,
    ) -> Result<(), SecretError> {
        self.refresh().await?;
        match self.secret(&endpoint.secret) {
            Some(secret)
                if !is_owned_by(&secret, input.owner)
                    && !object::is_of_service_ca(&secret, service_uid) =>
            {
                Err(SecretError::NotOfServiceCa {
                    namespace: self.namespace.clone(),
                    name: endpoint.secret.clone(),
                })
            }
            _ => Ok(()),
        }
    }
}
