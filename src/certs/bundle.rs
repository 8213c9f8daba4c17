//! A bundle of CA certificates. Reads a bundle, removes duplicates, and writes it in one normal
//! form.
//!
//! The API server accepts any bytes as a `caBundle`. But every webhook call fails if, for example,
//! no newline separates two blocks. The operator therefore publishes only text that this module has
//! written.

use jiff::Timestamp;
use memchr::memmem;
use rustls::pki_types::{
    CertificateDer,
    pem::{PemObject, SectionKind},
};

use super::certificate::{Certificate, CertificateError};

/// Certificates without duplicates, in the order of their first occurrence.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Bundle(Vec<Certificate>);

/// The reason why a text is not a bundle of certificates.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum BundleError {
    /// The text contains no PEM block.
    #[error("the text contains no certificate")]
    Empty,
    /// A block is not valid PEM. The message does not contain its text, because it may be a
    /// misplaced key.
    #[error("block {position} is not well-formed PEM")]
    Malformed {
        /// The first block is 1.
        position: usize,
    },
    /// A block is not a certificate, but for example a private key.
    #[error("block {position} is a {kind}, and only certificates belong in a CA bundle")]
    NotCertificate {
        /// The first block is 1.
        position: usize,
        /// The kind of the block.
        kind: &'static str,
    },
    /// A block has the label of a certificate, but contains none.
    #[error("block {position} is {source}")]
    Unreadable {
        /// The first block is 1.
        position: usize,
        source: CertificateError,
    },
}

impl Bundle {
    /// Reads PEM. Every block must be a certificate.
    ///
    /// # Errors
    /// Names the position of the first block that is not a certificate.
    pub(crate) fn from_pem(pem: &[u8]) -> Result<Self, BundleError> {
        let mut bundle = Self::default();
        for (index, section) in sections(&separate_blocks(pem)).enumerate() {
            let position = index + 1;
            let (kind, der) = section.ok_or(BundleError::Malformed { position })?;
            if kind != SectionKind::Certificate {
                return Err(BundleError::NotCertificate {
                    position,
                    kind: label(kind),
                });
            }
            let certificate = Certificate::parse(CertificateDer::from(der))
                .map_err(|source| BundleError::Unreadable { position, source })?;
            bundle.insert(certificate);
        }
        if bundle.is_empty() {
            return Err(BundleError::Empty);
        }
        Ok(bundle)
    }

    /// Reads the `caBundle` of a live webhook configuration, or a `ca.crt`, as the API server does.
    /// It ignores other blocks.
    pub fn from_live(pem: &[u8]) -> Self {
        if memmem::find(pem, JOINED).is_some() {
            return Self::default();
        }
        sections(pem)
            .flatten()
            .filter(|(kind, _)| *kind == SectionKind::Certificate)
            .filter_map(|(_, der)| Certificate::parse(CertificateDer::from(der)).ok())
            .collect()
    }

    /// Adds a certificate, unless the bundle contains it.
    pub fn insert(&mut self, certificate: Certificate) {
        if !self.has_certificate(&certificate) {
            self.0.push(certificate);
        }
    }

    pub(crate) fn has_certificate(&self, certificate: &Certificate) -> bool {
        self.0.contains(certificate)
    }

    /// The certificates that both bundles contain.
    #[cfg(test)]
    pub(crate) fn intersection(&self, other: &Self) -> Self {
        let common = self.0.iter().filter(|one| other.has_certificate(one));
        Self(common.cloned().collect())
    }

    /// The certificates that `other` does not contain.
    #[must_use]
    pub fn without(&self, other: &Self) -> Self {
        let rest = self.0.iter().filter(|one| !other.has_certificate(one));
        Self(rest.cloned().collect())
    }

    /// The certificates that have not expired at `now`.
    #[must_use]
    pub fn unexpired(&self, now: Timestamp) -> Self {
        let valid = self.0.iter().filter(|one| now <= one.validity().not_after);
        Self(valid.cloned().collect())
    }

    /// Returns whether the bundle contains every certificate of `other`.
    pub(crate) fn has_all(&self, other: &Self) -> bool {
        other
            .0
            .iter()
            .all(|certificate| self.has_certificate(certificate))
    }

    pub fn certificates(&self) -> &[Certificate] {
        &self.0
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the bundle as PEM, with a newline at the end of each block.
    pub fn to_pem(&self) -> String {
        self.0.iter().map(Certificate::to_pem).collect()
    }
}

impl FromIterator<Certificate> for Bundle {
    fn from_iter<I: IntoIterator<Item = Certificate>>(certificates: I) -> Self {
        let mut bundle = Self::default();
        bundle.extend(certificates);
        bundle
    }
}

impl Extend<Certificate> for Bundle {
    fn extend<I: IntoIterator<Item = Certificate>>(&mut self, certificates: I) {
        for certificate in certificates {
            self.insert(certificate);
        }
    }
}

/// The text between two blocks without a newline.
const JOINED: &[u8] = b"----------BEGIN ";

/// Inserts the missing newline after the five dashes that end a block.
fn separate_blocks(pem: &[u8]) -> Vec<u8> {
    let mut text = Vec::with_capacity(pem.len());
    let mut rest = pem;
    while let Some(at) = memmem::find(rest, JOINED) {
        let (head, tail) = rest.split_at(at + 5);
        text.extend_from_slice(head);
        text.push(b'\n');
        rest = tail;
    }
    text.extend_from_slice(rest);
    text
}

fn sections(pem: &[u8]) -> impl Iterator<Item = Option<(SectionKind, Vec<u8>)>> + '_ {
    <(SectionKind, Vec<u8>)>::pem_slice_iter(pem).map(Result::ok)
}

fn label(kind: SectionKind) -> &'static str {
    match kind {
        SectionKind::PrivateKey | SectionKind::RsaPrivateKey | SectionKind::EcPrivateKey => {
            "private key"
        }
        SectionKind::PublicKey => "public key",
        SectionKind::Csr => "certificate request",
        SectionKind::Crl => "revocation list",
        _ => "block of another kind",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::certificates::ca;
    use proptest::prelude::*;

    fn two() -> (String, String) {
        (ca().certificate().to_pem(), ca().certificate().to_pem())
    }

    #[test]
    fn a_bundle_is_written_in_normal_form() {
        let (one, other) = two();
        let wanted = format!("{one}{other}");
        for text in [
            format!("{one}{other}"),
            format!("# a comment\r\n{one}\n\n{other}\n{one}"),
            format!("{}{other}", one.trim_end()),
            format!("{one}{}", other.replace('\n', "\r\n")),
        ] {
            let bundle = Bundle::from_pem(text.as_bytes()).unwrap();
            assert_eq!(bundle.to_pem(), wanted);
        }
    }

    #[test]
    fn an_error_names_the_position_of_a_block_and_never_its_text() {
        let (one, _) = two();
        let key = "-----BEGIN PRIVATE KEY-----\nc2VjcmV0\n-----END PRIVATE KEY-----\n";
        for (text, wanted) in [
            (
                format!("{one}{key}"),
                "block 2 is a private key, and only certificates belong in a CA bundle",
            ),
            (
                "-----BEGIN PRIVATE KEY-----c2VjcmV0-----END PRIVATE KEY".to_owned(),
                "block 1 is not well-formed PEM",
            ),
            (
                format!("{one}-----BEGIN CERTIFICATE-----\nc2VjcmV0\n"),
                "block 2 is not well-formed PEM",
            ),
            (String::new(), "the text contains no certificate"),
        ] {
            let error = Bundle::from_pem(text.as_bytes()).unwrap_err();
            assert_eq!(error.to_string(), wanted);
        }
        let garbage = "-----BEGIN CERTIFICATE-----\nc2VjcmV0\n-----END CERTIFICATE-----\n";
        let error = Bundle::from_pem(garbage.as_bytes()).unwrap_err();
        assert!(error.to_string().starts_with("block 1 is not a cert"));
    }

    #[test]
    fn the_intersection_contains_the_common_certificates() {
        let (one, other) = two();
        let bundle = |text: &str| Bundle::from_live(text.as_bytes());
        let both = bundle(&format!("{one}{other}"));
        assert_eq!(both.intersection(&bundle(&other)), bundle(&other));
        assert!(bundle(&one).intersection(&bundle(&other)).is_empty());
    }

    #[test]
    fn a_live_bundle_contains_the_certificates_that_the_api_server_finds() {
        let (one, other) = two();
        let garbage = "-----BEGIN CERTIFICATE-----\nc2VjcmV0\n-----END CERTIFICATE-----\n";
        let live = |text: String| Bundle::from_live(text.as_bytes()).certificates().len();
        assert_eq!(live(format!("{one}{garbage}{other}")), 2);
        assert_eq!(live(format!("{}{other}", one.trim_end())), 0);
        assert_eq!(live("garbage".into()), 0);
    }

    proptest! {
        #[test]
        fn any_text_can_be_read(bytes in proptest::collection::vec(any::<u8>(), 0..300)) {
            let _ = Bundle::from_live(&bytes);
            let _ = Bundle::from_pem(&bytes);
        }
    }
}
