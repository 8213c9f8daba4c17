//! A serving certificate with its chain. Only [`CertificateChain::verify`] decides if the API
//! server accepts a certificate. The API server uses the verifier of Go. It accepts a path to a CA
//! of the `caBundle`, or a serving certificate that is itself in the bundle, with or without the CA
//! bit. rustls is stricter, so this module adds the missing cases.

use jiff::Timestamp;
use rustls::{
    RootCertStore,
    client::{verify_server_cert_signed_by_trust_anchor, verify_server_name},
    crypto::aws_lc_rs,
    pki_types::{CertificateDer, ServerName, UnixTime},
    server::ParsedCertificate,
};

use super::{bundle::Bundle, certificate::Certificate, names::ServiceName};
use crate::base::{text::quote, time::span};

/// The key with the certificate in a Secret of type `kubernetes.io/tls`.
pub(crate) const TLS_CRT: &str = "tls.crt";
/// The key with the private key.
pub(crate) const TLS_KEY: &str = "tls.key";
/// The key with the CA bundle.
pub(crate) const CA_CRT: &str = "ca.crt";

/// The largest number of intermediate certificates. The search for a path is exponential, and
/// anybody may write the Secret.
const MAX_INTERMEDIATES: usize = 8;
/// The largest number of intermediate certificates in one path.
const MAX_PATH: usize = 4;

/// A serving certificate and the intermediate certificates that a server sends with it.
#[derive(Clone, Debug)]
pub(crate) struct CertificateChain {
    certificate: Certificate,
    intermediates: Vec<Certificate>,
}

/// The reason why a certificate cannot be used. No message contains a part of a key.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum UnusableCertificate {
    /// There is no Secret.
    #[error("the Secret does not exist")]
    NoSecret,
    /// A key of the Secret is missing or empty.
    #[error("{0} is missing or empty")]
    Missing(&'static str),
    /// The certificate is invalid.
    #[error("{name} cannot be read: {reason}")]
    Invalid {
        /// The key of the Secret.
        name: &'static str,
        reason: String,
    },
    /// The private key is invalid, or TLS cannot use this kind of key.
    #[error("{0} is not a PEM private key (RSA, ECDSA or Ed25519)")]
    InvalidKey(&'static str),
    /// Key and certificate do not belong together.
    #[error("{key} does not match {crt}")]
    Mismatch {
        /// The key of the Secret with the private key.
        key: &'static str,
        /// The key of the Secret with the certificate.
        crt: &'static str,
    },
    /// The certificate is for another name.
    #[error("the certificate does not cover {0} (subject alternative names)")]
    WrongName(String),
    /// The certificate is not valid yet.
    #[error("the certificate is not valid before {0}")]
    NotYetValid(Timestamp),
    /// The certificate has expired.
    #[error("the certificate expired at {0}")]
    Expired(Timestamp),
    /// The extended key usage does not allow servers.
    #[error("the certificate's extended key usage does not include server authentication")]
    NotForServing,
    /// The bundle is empty.
    #[error("there is no CA bundle to verify the certificate with")]
    NoBundle,
    /// The bundle does not verify the certificate.
    #[error("the CA bundle does not verify the certificate, whose issuer is {}: {reason}", quote(.issuer))]
    NotTrusted {
        /// Common name of the certificate's issuer.
        issuer: String,
        /// The error of the verifier.
        reason: String,
    },
}

impl CertificateChain {
    /// Reads the certificates that a server sends, its own first.
    pub(crate) fn new(
        certificates: impl IntoIterator<Item = Certificate>,
    ) -> Result<Self, UnusableCertificate> {
        let mut certificates = certificates.into_iter();
        Ok(Self {
            certificate: certificates
                .next()
                .ok_or(UnusableCertificate::Missing(TLS_CRT))?,
            intermediates: certificates.take(MAX_INTERMEDIATES).collect(),
        })
    }

    /// Returns the serving certificate, without the intermediate certificates.
    pub(crate) fn certificate(&self) -> &Certificate {
        &self.certificate
    }

    /// Returns the serving certificate, and then the intermediate certificates.
    pub(crate) fn certificates(&self) -> impl Iterator<Item = &Certificate> {
        [&self.certificate].into_iter().chain(&self.intermediates)
    }

    /// Checks if the API server accepts the certificate at `now` when it calls `service` with
    /// `bundle` as the `caBundle`. Without a bundle, this checks only the name and the dates.
    pub(crate) fn verify(
        &self,
        service: &ServiceName,
        bundle: Option<&Bundle>,
        now: Timestamp,
    ) -> Result<(), UnusableCertificate> {
        self.check_name(&service.server_name())?;
        let validity = self.certificate.validity();
        if now < validity.not_before {
            return Err(UnusableCertificate::NotYetValid(validity.not_before));
        }
        if now > validity.not_after {
            return Err(UnusableCertificate::Expired(validity.not_after));
        }
        if !self.certificate.can_serve_tls() {
            return Err(UnusableCertificate::NotForServing);
        }
        let Some(bundle) = bundle else {
            return Ok(());
        };
        self.check_trust(bundle, now).map_err(|error| {
            // The verifier reports an expired CA like an unknown one.
            let expired = self.check_end(&[], bundle, now);
            expired.err().unwrap_or(error)
        })
    }

    /// Checks the certificate with each of these bundles. Without a bundle, this checks only the
    /// name and the dates.
    pub(crate) fn verify_with_each(
        &self,
        service: &ServiceName,
        bundles: &[Bundle],
        now: Timestamp,
    ) -> Result<(), UnusableCertificate> {
        if bundles.is_empty() {
            return self.verify(service, None, now);
        }
        let mut bundles = bundles.iter();
        bundles.try_for_each(|bundle| self.verify(service, Some(bundle), now))
    }

    /// Fails if a CA has ended the chain. See [`Self::end`].
    pub(crate) fn check_end(
        &self,
        bundles: &[Bundle],
        fallback: &Bundle,
        now: Timestamp,
    ) -> Result<(), UnusableCertificate> {
        let last = self.end(bundles, fallback, now);
        let end = last.validity().not_after;
        if now <= end || *last == self.certificate {
            return Ok(());
        }
        let name = quote(last.common_name());
        Err(self.not_trusted(&format!("the CA {name} expired at {end}")))
    }

    /// Returns the certificate whose expiry ends the chain: the serving certificate, an
    /// intermediate one or a CA. Each bundle must verify the certificate, so the earliest end
    /// counts.
    ///
    /// If no bundle has a path to the certificate, `fallback` decides. The CA injector removes an
    /// expired CA from the bundles, which must not make the certificate last longer.
    pub(crate) fn end<'a>(
        &'a self,
        bundles: &'a [Bundle],
        fallback: &'a Bundle,
        now: Timestamp,
    ) -> &'a Certificate {
        let end = |bundle| self.end_above(&self.certificate, bundle, now, MAX_PATH);
        let earliest = bundles.iter().filter_map(end).reduce(first_to_expire);
        earliest
            .or_else(|| end(fallback))
            .unwrap_or(&self.certificate)
    }

    /// Returns the certificate that ends the longest-lasting path from `from` to the bundle.
    fn end_above<'a>(
        &'a self,
        from: &'a Certificate,
        bundle: &'a Bundle,
        now: Timestamp,
        steps: usize,
    ) -> Option<&'a Certificate> {
        if bundle.has_certificate(from) {
            return Some(from);
        }
        let is_issuer = |ca: &&Certificate| {
            ca.can_sign() && ca.validity().not_before <= now && *ca != from && from.is_signed_by(ca)
        };
        let roots = bundle.certificates().iter().filter(is_issuer);
        let intermediates = self.intermediates.iter().filter(is_issuer);
        let above = intermediates
            .filter_map(|next| self.end_above(next, bundle, now, steps.checked_sub(1)?));
        let longest = roots
            .chain(above)
            .max_by_key(|ca| ca.validity().not_after)?;
        Some(first_to_expire(from, longest))
    }

    fn check_name(&self, name: &str) -> Result<(), UnusableCertificate> {
        let wrong = || UnusableCertificate::WrongName(name.to_owned());
        let wanted = ServerName::try_from(name).map_err(|_| wrong())?;
        verify_server_name(&self.parsed()?, &wanted).map_err(|_| wrong())
    }

    fn check_trust(&self, bundle: &Bundle, now: Timestamp) -> Result<(), UnusableCertificate> {
        if bundle.is_empty() {
            return Err(UnusableCertificate::NoBundle);
        }
        if bundle.has_certificate(&self.certificate) {
            return Ok(());
        }
        // Unlike rustls, Go checks the dates and the CA bit of a root certificate.
        let roots: Vec<&Certificate> = bundle
            .certificates()
            .iter()
            .filter(|root| root.can_sign() && root.validity().is_valid_at(now))
            .collect();
        if roots.is_empty() {
            return Err(self.not_trusted("the bundle has no CA that is valid now and can sign"));
        }
        if !self.certificate.is_ca() {
            return self.check_path(&roots, now);
        }
        // Go accepts a serving certificate with the CA bit, and rustls does not.
        // `openssl req -x509` sets the bit by default.
        if self.has_path(&self.certificate, &roots, now, MAX_PATH) {
            Ok(())
        } else {
            Err(self.not_trusted("no CA in the bundle signed the certificate"))
        }
    }

    fn check_path(
        &self,
        roots: &[&Certificate],
        now: Timestamp,
    ) -> Result<(), UnusableCertificate> {
        let mut store = RootCertStore::empty();
        store.add_parsable_certificates(roots.iter().map(|root| root.der().clone()));
        let intermediates: Vec<CertificateDer<'static>> = self
            .intermediates
            .iter()
            .map(|one| one.der().clone())
            .collect();
        let time = UnixTime::since_unix_epoch(span(Timestamp::UNIX_EPOCH, now));
        verify_server_cert_signed_by_trust_anchor(
            &self.parsed()?,
            &store,
            &intermediates,
            time,
            aws_lc_rs::default_provider()
                .signature_verification_algorithms
                .all,
        )
        .map_err(|error| self.not_trusted(&error.to_string()))
    }

    fn has_path(
        &self,
        from: &Certificate,
        roots: &[&Certificate],
        now: Timestamp,
        steps: usize,
    ) -> bool {
        if roots.iter().any(|root| from.is_signed_by(root)) {
            return true;
        }
        steps > 0
            && self.intermediates.iter().any(|next| {
                next.can_sign()
                    && next.validity().is_valid_at(now)
                    && from.is_signed_by(next)
                    && self.has_path(next, roots, now, steps - 1)
            })
    }

    fn parsed(&self) -> Result<ParsedCertificate<'_>, UnusableCertificate> {
        ParsedCertificate::try_from(self.certificate.der()).map_err(|error| {
            UnusableCertificate::Invalid {
                name: TLS_CRT,
                reason: error.to_string(),
            }
        })
    }

    fn not_trusted(&self, reason: &str) -> UnusableCertificate {
        UnusableCertificate::NotTrusted {
            issuer: self.certificate.issuer_common_name().to_owned(),
            reason: reason.to_owned(),
        }
    }
}

/// Returns `one`, unless `other` expires earlier.
fn first_to_expire<'a>(one: &'a Certificate, other: &'a Certificate) -> &'a Certificate {
    std::cmp::min_by_key(one, other, |it| it.validity().not_after)
}

#[cfg(test)]
mod tests;
