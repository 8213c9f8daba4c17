//! Private keys. Every private key of the process is in one of these types, so that no log line,
//! error or debug output contains it.

use std::{fmt, sync::Arc};

use jiff::Timestamp;
use k8s_openapi::ByteString;
use rustls::{
    crypto::aws_lc_rs,
    pki_types::{PrivateKeyDer, pem::PemObject},
    sign::CertifiedKey,
};

use super::{
    SecretData,
    bundle::Bundle,
    certificate::Certificate,
    names::ServiceName,
    serving_certificate::{CA_CRT, CertificateChain, TLS_CRT, TLS_KEY, UnusableCertificate},
};

/// The PEM text of a private key. `Debug` prints `[redacted]`, and there is no `Display` and no
/// `Serialize`.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct PrivateKey(Vec<u8>);

impl PrivateKey {
    /// Wraps the bytes without checking them.
    pub(crate) fn new(pem: impl Into<Vec<u8>>) -> Self {
        Self(pem.into())
    }

    /// The PEM text, to sign with it or to store it in a Secret. Never use it in a message.
    pub(crate) fn expose(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Debug for PrivateKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[redacted]")
    }
}

/// A certificate with its private key, and the intermediate certificates that a server sends with
/// it.
#[derive(Clone)]
pub(crate) struct CertificateWithKey {
    chain: CertificateChain,
    key: PrivateKey,
    certified: Arc<CertifiedKey>,
}

impl CertificateWithKey {
    /// Reads a certificate chain and its private key, both PEM.
    pub(crate) fn load(certificate: &[u8], key: &PrivateKey) -> Result<Self, UnusableCertificate> {
        Self::parse(TLS_CRT, TLS_KEY, certificate, key)
    }

    /// Reads the serving certificate in a Secret.
    pub(crate) fn from_secret(data: Option<&SecretData>) -> Result<Self, UnusableCertificate> {
        let data = data.ok_or(UnusableCertificate::NoSecret)?;
        Self::read(data, [TLS_CRT, TLS_KEY])
    }

    /// Reads the certificate and the private key under these keys of a Secret.
    pub(crate) fn read(
        data: &SecretData,
        names: [&'static str; 2],
    ) -> Result<Self, UnusableCertificate> {
        let [certificate, key] = names.map(|name| {
            let value = data.get(name);
            value.map_or_default(|value| value.0.as_slice())
        });
        let [certificate_name, key_name] = names;
        Self::parse(
            certificate_name,
            key_name,
            certificate,
            &PrivateKey::new(key),
        )
    }

    /// Parses both PEM texts. `crt` and `key` are their keys in the Secret, for the errors.
    fn parse(
        crt: &'static str,
        key: &'static str,
        certificate: &[u8],
        private_key: &PrivateKey,
    ) -> Result<Self, UnusableCertificate> {
        if certificate.trim_ascii().is_empty() {
            return Err(UnusableCertificate::Missing(crt));
        }
        let chain = Bundle::from_pem(certificate).map_err(|error| {
            let reason = error.to_string();
            UnusableCertificate::Invalid { name: crt, reason }
        })?;
        let chain = chain.certificates();
        if private_key.expose().trim_ascii().is_empty() {
            return Err(UnusableCertificate::Missing(key));
        }
        let invalid = || describe_invalid_key(key, private_key);
        let der = PrivateKeyDer::from_pem_slice(private_key.expose()).map_err(|_| invalid())?;
        let signer = aws_lc_rs::sign::any_supported_type(&der).map_err(|_| invalid())?;
        let certified =
            CertifiedKey::new(chain.iter().map(|one| one.der().clone()).collect(), signer);
        certified.keys_match().map_err(|error| {
            let has_key = |one: &Certificate| {
                let alone = CertifiedKey::new(vec![one.der().clone()], Arc::clone(&certified.key));
                alone.keys_match().is_ok()
            };
            if let Some(index) = chain.iter().position(has_key) {
                let reason = format!(
                    "{key} belongs to its certificate number {}. Put the serving certificate \
                     first and its issuers after it, and use the key of the first one",
                    index + 1
                );
                return UnusableCertificate::Invalid { name: crt, reason };
            }
            if matches!(error, rustls::Error::InconsistentKeys(_)) {
                return UnusableCertificate::Mismatch { key, crt };
            }
            let reason = if chain.first().is_some_and(Certificate::is_before_version_3) {
                "the certificate is older than X.509 version 3, so it has no subject alternative \
                 names. Issue it with this extension"
                    .to_owned()
            } else {
                error.to_string()
            };
            UnusableCertificate::Invalid { name: crt, reason }
        })?;
        Ok(Self {
            chain: CertificateChain::new(chain.iter().cloned())?,
            key: private_key.clone(),
            certified: Arc::new(certified),
        })
    }

    /// The data of a serving Secret with this certificate and `bundle`.
    pub(crate) fn to_secret(&self, bundle: &Bundle) -> SecretData {
        let chain: String = self.chain.certificates().map(Certificate::to_pem).collect();
        [
            (TLS_CRT, chain.into_bytes()),
            (TLS_KEY, self.key.expose().to_vec()),
            (CA_CRT, bundle.to_pem().into_bytes()),
        ]
        .map(|(key, value)| (key.to_owned(), ByteString(value)))
        .into()
    }

    /// Checks if the API server accepts the certificate. See [`CertificateChain::verify`].
    pub(crate) fn verify(
        &self,
        service: &ServiceName,
        bundle: Option<&Bundle>,
        now: Timestamp,
    ) -> Result<(), UnusableCertificate> {
        self.chain.verify(service, bundle, now)
    }

    /// Returns the certificate with its intermediate certificates.
    pub(crate) fn chain(&self) -> &CertificateChain {
        &self.chain
    }

    /// The certificate itself, without the chain.
    pub(crate) fn certificate(&self) -> &Certificate {
        self.chain.certificate()
    }

    pub(crate) fn key(&self) -> &PrivateKey {
        &self.key
    }

    /// Returns the certificate and the key in the form that rustls needs.
    pub(crate) fn certified_key(&self) -> &Arc<CertifiedKey> {
        &self.certified
    }
}

/// Returns the error for a private key that cannot be parsed. `name` is its key in the Secret.
fn describe_invalid_key(name: &'static str, key: &PrivateKey) -> UnusableCertificate {
    // PKCS #8 has its own label, and the traditional format of OpenSSL has a header.
    let has = |mark: &[u8]| key.expose().windows(mark.len()).any(|it| it == mark);
    if has(b"BEGIN ENCRYPTED PRIVATE KEY") || has(b"Proc-Type: 4,ENCRYPTED") {
        let reason =
            "it is encrypted. Remove its passphrase, for example with openssl pkey".to_owned();
        return UnusableCertificate::Invalid { name, reason };
    }
    UnusableCertificate::InvalidKey(name)
}

/// Reads `ca.crt` of a Secret.
pub(crate) fn cas_of_secret(data: Option<&SecretData>) -> Bundle {
    let pem = data.and_then(|data| data.get(CA_CRT));
    pem.map_or_default(|pem| Bundle::from_live(&pem.0))
}

impl PartialEq for CertificateWithKey {
    fn eq(&self, other: &Self) -> bool {
        self.chain.certificates().eq(other.chain.certificates()) && self.key == other.key
    }
}

impl Eq for CertificateWithKey {}

impl fmt::Debug for CertificateWithKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("CertificateWithKey")
            .field(self.certificate())
            .field(&self.key)
            .finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_never_printed() {
        let key = PrivateKey::new("-----BEGIN PRIVATE KEY-----secret");
        assert_eq!(format!("{key:?} {key:#?}"), "[redacted] [redacted]");
        assert_eq!(format!("{:?}", Some(&key)), "Some([redacted])");
    }
}
