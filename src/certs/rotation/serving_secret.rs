//! Decides what to do with one serving Secret.

use jiff::Timestamp;

use crate::{
    base::time::after,
    certs::{
        SecretData,
        bundle::Bundle,
        certificate::Certificate,
        key::CertificateWithKey,
        names::ServiceName,
        serving_certificate::{CA_CRT, UnusableCertificate},
    },
    settings::Lifetimes,
};

/// The content of a serving Secret, parsed once.
#[derive(Clone, Debug)]
pub(crate) struct ServingSecret {
    service: ServiceName,
    certificate: Result<CertificateWithKey, UnusableCertificate>,
    ca_crt: Vec<u8>,
}

/// The next step for a serving Secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SecretAction {
    /// The Secret does not change.
    Keep,
    /// Write the current bundle to `ca.crt`. The certificate does not change.
    UpdateBundle,
    /// Issue a new certificate.
    Issue(IssueReason),
}

/// The reason why a new certificate is issued.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum IssueReason {
    /// The Secret contains no usable certificate.
    #[error("{0}")]
    Unusable(UnusableCertificate),
    /// The certificate is in the last third of its lifetime.
    #[error("the certificate is in the last third of its lifetime")]
    Due,
    /// The CA has a successor.
    #[error("the CA was replaced")]
    NewCa,
}

/// The input that is the same for all serving Secrets.
pub(super) struct IssuingState<'a> {
    pub(super) now: Timestamp,
    pub(super) lifetimes: Lifetimes,
    /// True if a successor waits to issue.
    pub(super) rotating: bool,
    /// The CA that issues.
    pub(super) current: Option<&'a Certificate>,
    /// True if every live bundle contains the current CA.
    pub(super) is_published: bool,
    pub(super) bundle: &'a Bundle,
}

impl ServingSecret {
    /// Reads the Secret for `service`. `None` means that there is no Secret.
    pub(crate) fn new(service: ServiceName, data: Option<&SecretData>) -> Self {
        Self {
            service,
            certificate: CertificateWithKey::from_secret(data),
            ca_crt: data
                .and_then(|data| data.get(CA_CRT))
                .map_or_default(|value| value.0.clone()),
        }
    }

    /// Returns the certificate if the API server accepts it with `bundle`.
    pub(super) fn check(
        &self,
        bundle: Option<&Bundle>,
        now: Timestamp,
    ) -> Result<&Certificate, UnusableCertificate> {
        let certificate = self.certificate.as_ref().map_err(Clone::clone)?;
        certificate.verify(&self.service, bundle, now)?;
        Ok(certificate.certificate())
    }
}

impl IssuingState<'_> {
    pub(super) fn action(&self, secret: &ServingSecret) -> SecretAction {
        let reason = match (self.current, secret.check(Some(self.bundle), self.now)) {
            // The first CA is not published yet, and every webhook has a valid certificate.
            (None, _) => None,
            (Some(_), Err(error)) => Some(IssueReason::Unusable(error)),
            // A valid certificate is replaced only by one that every live bundle verifies.
            (Some(current), Ok(certificate)) if !certificate.is_signed_by(current) => {
                self.is_published.then_some(IssueReason::NewCa)
            }
            (Some(current), Ok(certificate)) => self
                .is_due(certificate, current)
                .then_some(IssueReason::Due),
        };
        match reason {
            Some(reason) => SecretAction::Issue(reason),
            None if secret.ca_crt == self.bundle.to_pem().as_bytes() => SecretAction::Keep,
            None => SecretAction::UpdateBundle,
        }
    }

    /// Returns whether a certificate is due for renewal. While a successor waits, the certificate
    /// waits too, until its last sixth. A new certificate must expire later than the old one.
    fn is_due(&self, certificate: &Certificate, current: &Certificate) -> bool {
        let validity = certificate.validity();
        let due_at = if self.rotating {
            validity.urgent_at()
        } else {
            validity.renew_at()
        };
        let new_expiry = after(self.now, self.lifetimes.certificate)
            .min(current.validity().not_after)
            .as_second();
        self.now >= due_at && new_expiry > validity.not_after.as_second()
    }
}
