//! The certificate of one Service: chooses between the certificate in use and the one in the
//! Secret.
//!
//! Pure: the caller passes the data of the Secret, the live bundle and the time.

use std::time::Duration;

use jiff::Timestamp;

use crate::{
    base::time::span,
    certs::{
        SecretData,
        bundle::Bundle,
        certificate::Certificate,
        key::{CertificateWithKey, cas_of_secret},
        lifetimes::Validity,
        names::TlsEndpoint,
        serving_certificate::UnusableCertificate,
    },
};

/// The time for which a certificate must be unusable before this counts as an error. cert-manager
/// writes a Secret shortly before the `caBundle` that verifies it.
pub(crate) const UNUSABLE_GRACE: Duration = Duration::from_secs(3);

/// The certificate of one Service, for conditions and metrics.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ServingStatus {
    /// The Service and its Secret.
    pub endpoint: TlsEndpoint,
    /// The validity period of the certificate in use, or of the CA that ends its chain earlier.
    pub(crate) validity: Option<Validity>,
    /// The reason why the Secret's certificate is not used. An error that ends within some seconds
    /// does not count.
    pub(crate) unusable: Option<UnusableCertificate>,
    /// The number of new certificates since the start.
    pub(crate) reloads: ReloadCounts,
}

/// Counts the certificates that a Secret has contained.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ReloadCounts {
    /// Certificates that are or were in use.
    pub(crate) taken: u64,
    /// Certificates that could not be used.
    pub failed: u64,
}

/// A Service with the certificate in use and the content of its Secret.
#[derive(Debug)]
pub(crate) struct CertificateSlot {
    endpoint: TlsEndpoint,
    /// The bundles of the entries that call the Service.
    live: Vec<Bundle>,
    /// `ca.crt` of the Secret.
    of_secret: Bundle,
    /// The time of the last choice.
    checked: Timestamp,
    /// The content of the Secret. `None` before the Secret was read.
    offered: Option<Result<CertificateWithKey, UnusableCertificate>>,
    current: Option<CertificateWithKey>,
    unusable: Option<UnusableSecret>,
    reloads: ReloadCounts,
}

/// The reason why the certificate in the Secret is not used, and since when.
#[derive(Clone, Debug)]
struct UnusableSecret {
    error: UnusableCertificate,
    since: Timestamp,
    /// True if the error has lasted for [`UNUSABLE_GRACE`].
    is_error: bool,
}

impl CertificateSlot {
    /// Creates a slot without a certificate.
    pub(crate) fn new(endpoint: TlsEndpoint) -> Self {
        Self {
            endpoint,
            live: Vec::new(),
            of_secret: Bundle::default(),
            checked: Timestamp::MIN,
            offered: None,
            current: None,
            unusable: None,
            reloads: ReloadCounts::default(),
        }
    }

    /// The Service and its Secret.
    pub(crate) fn endpoint(&self) -> &TlsEndpoint {
        &self.endpoint
    }

    /// The certificate in use. It may have expired if there is no better one.
    pub(crate) fn current(&self) -> Option<&CertificateWithKey> {
        self.current.as_ref()
    }

    /// Returns whether the Secret was read.
    pub(crate) fn is_filled(&self) -> bool {
        self.offered.is_some()
    }

    /// The certificate in use, and why the Secret's certificate is not in use.
    pub(crate) fn status(&self) -> ServingStatus {
        let last = self.current.as_ref().map(|current| {
            let chain = current.chain();
            chain.end(&self.live, &self.of_secret, self.checked)
        });
        ServingStatus {
            endpoint: self.endpoint.clone(),
            validity: last.map(Certificate::validity),
            unusable: self.unusable().cloned(),
            reloads: self.reloads,
        }
    }

    /// Sets the data of the Secret. `None` means that there is no Secret.
    pub(crate) fn set_secret(&mut self, data: Option<&SecretData>) {
        self.offered = Some(CertificateWithKey::from_secret(data));
        self.of_secret = cas_of_secret(data);
    }

    /// Sets the bundles that must each verify the certificate. An empty one does not count.
    pub(crate) fn set_live_bundles(&mut self, mut live: Vec<Bundle>) {
        live.retain(|bundle| !bundle.is_empty());
        self.live = live;
    }

    /// Returns true if there is no certificate, or if that of the Secret has stayed unusable.
    pub(super) fn is_broken(&self) -> bool {
        self.is_filled() && (self.current.is_none() || self.unusable().is_some())
    }

    /// Chooses the certificate again. Returns true if the certificate in use or the error has
    /// changed.
    pub(crate) fn choose_again(&mut self, now: Timestamp) -> bool {
        self.checked = now;
        let Some(offered) = &self.offered else {
            return false;
        };
        match self.choose(offered, now) {
            Ok(chosen) => {
                let is_new = !self.is_current(&chosen);
                if is_new {
                    self.current = Some(chosen);
                    self.reloads.taken += 1;
                }
                let was_error = self.unusable().is_some();
                self.unusable = None;
                is_new || was_error
            }
            Err(error) => {
                let before = self.unusable().cloned();
                let known = self.unusable.take().filter(|known| known.error == error);
                let mut unusable = known.unwrap_or(UnusableSecret {
                    error,
                    since: now,
                    is_error: false,
                });
                // Nobody has issued a certificate yet. If a webhook needs one, the condition
                // `Ready` says so.
                let is_awaited =
                    self.current.is_none() && unusable.error == UnusableCertificate::NoSecret;
                if !(unusable.is_error || is_awaited) && span(unusable.since, now) >= UNUSABLE_GRACE
                {
                    unusable.is_error = true;
                    self.reloads.failed += 1;
                }
                self.unusable = Some(unusable);
                self.unusable() != before.as_ref()
            }
        }
    }

    /// Returns the Secret's certificate if it is to be served.
    fn choose(
        &self,
        offered: &Result<CertificateWithKey, UnusableCertificate>,
        now: Timestamp,
    ) -> Result<CertificateWithKey, UnusableCertificate> {
        let offered = offered.clone()?;
        let verify = |certificate: &CertificateWithKey, bundles| {
            let service = &self.endpoint.service;
            certificate.chain().verify_with_each(service, bundles, now)
        };
        let verified = verify(&offered, &self.live);
        // A path to a live bundle that verifies the certificate has not ended.
        if self.is_current(&offered) && (verified.is_err() || self.live.is_empty()) {
            let chain = offered.chain();
            chain.check_end(&self.live, &self.of_secret, now)?;
        }
        if let Err(error) = verified {
            let is_better = |current| verify(current, &self.live).is_ok();
            if self.is_current(&offered) || self.current.as_ref().is_some_and(is_better) {
                return Err(error);
            }
            // No certificate works now, but this one works as soon as the bundles contain its CA.
            verify(&offered, &[])?;
        }
        Ok(offered)
    }

    fn is_current(&self, other: &CertificateWithKey) -> bool {
        self.current.as_ref() == Some(other)
    }

    fn unusable(&self) -> Option<&UnusableCertificate> {
        let unusable = self.unusable.as_ref()?;
        unusable.is_error.then_some(&unusable.error)
    }
}
