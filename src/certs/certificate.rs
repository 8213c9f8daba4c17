//! One X.509 certificate: its DER and the few facts that decisions here need.
//!
//! Parsing reads the facts once. [`super::serving_certificate`] decides if a certificate is
//! accepted.

use std::fmt;

use jiff::Timestamp;
use pem::{EncodeConfig, LineEnding, Pem};
use rustls::pki_types::CertificateDer;
use x509_parser::{
    certificate::X509Certificate,
    parse_x509_certificate,
    x509::{X509Name, X509Version},
};

use super::lifetimes::Validity;

/// A parsed certificate. Two certificates are equal if their DER is equal.
#[derive(Clone)]
pub struct Certificate {
    der: CertificateDer<'static>,
    validity: Validity,
    subject: String,
    issuer: String,
    is_ca: bool,
    can_sign: bool,
    can_serve_tls: bool,
}

/// The input is not a certificate.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("not a certificate: {0}")]
pub struct CertificateError(String);

impl Certificate {
    /// Reads a certificate.
    pub fn parse(der: CertificateDer<'static>) -> Result<Self, CertificateError> {
        let (rest, x509) =
            parse_x509_certificate(&der).map_err(|error| CertificateError(error.to_string()))?;
        if !rest.is_empty() {
            return Err(CertificateError("bytes follow the certificate".into()));
        }
        let moment = |seconds| {
            Timestamp::from_second(seconds).map_err(|error| CertificateError(error.to_string()))
        };
        let validity = Validity {
            not_before: moment(x509.validity().not_before.timestamp())?,
            not_after: moment(x509.validity().not_after.timestamp())?,
        };
        let subject = common_name(x509.subject());
        let issuer = common_name(x509.issuer());
        let is_ca = x509.is_ca();
        let can_sign = can_sign(&x509);
        let can_serve_tls = can_serve_tls(&x509);
        Ok(Self {
            der,
            validity,
            subject,
            issuer,
            is_ca,
            can_sign,
            can_serve_tls,
        })
    }

    pub fn der(&self) -> &CertificateDer<'static> {
        &self.der
    }

    pub(crate) fn validity(&self) -> Validity {
        self.validity
    }

    /// The common name of the subject. Empty if there is none.
    pub(crate) fn common_name(&self) -> &str {
        &self.subject
    }

    /// The common name of the issuer. Empty if there is none.
    pub(crate) fn issuer_common_name(&self) -> &str {
        &self.issuer
    }

    /// Returns whether the certificate has the CA bit.
    pub fn is_ca(&self) -> bool {
        self.is_ca
    }

    /// Returns whether the API server accepts certificates that this one signed. It needs the CA
    /// bit (version 1 certificates have none), and a key usage that allows signing.
    pub(crate) fn can_sign(&self) -> bool {
        self.can_sign
    }

    /// Returns whether the extended key usage allows TLS servers. A certificate without this
    /// extension allows them.
    pub(crate) fn can_serve_tls(&self) -> bool {
        self.can_serve_tls
    }

    /// Returns whether the certificate has a version without extensions.
    pub(crate) fn is_before_version_3(&self) -> bool {
        parse_x509_certificate(&self.der).is_ok_and(|(_, x509)| x509.version() != X509Version::V3)
    }

    /// Returns whether `signer` is the issuer and its key verifies the signature. Does not check
    /// the dates.
    pub(crate) fn is_signed_by(&self, signer: &Self) -> bool {
        let (Ok((_, child)), Ok((_, parent))) = (
            parse_x509_certificate(&self.der),
            parse_x509_certificate(&signer.der),
        ) else {
            return false;
        };
        child.issuer().as_raw() == parent.subject().as_raw()
            && child.verify_signature(Some(parent.public_key())).is_ok()
    }

    /// One PEM block with a newline at the end.
    pub fn to_pem(&self) -> String {
        let block = Pem::new("CERTIFICATE", &*self.der);
        pem::encode_config(&block, EncodeConfig::new().set_line_ending(LineEnding::LF))
    }
}

impl PartialEq for Certificate {
    fn eq(&self, other: &Self) -> bool {
        self.der == other.der
    }
}

impl Eq for Certificate {}

impl fmt::Debug for Certificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "Certificate({:?}, from {} to {})",
            self.subject, self.validity.not_before, self.validity.not_after
        )
    }
}

fn common_name(name: &X509Name<'_>) -> String {
    name.iter_common_name()
        .find_map(|attribute| attribute.as_str().ok())
        .unwrap_or_default()
        .to_owned()
}

fn can_sign(x509: &X509Certificate<'_>) -> bool {
    let usage_allows = x509
        .key_usage()
        .is_ok_and(|usage| usage.is_none_or(|usage| usage.value.key_cert_sign()));
    (x509.is_ca() || x509.version() == X509Version::V1) && usage_allows
}

fn can_serve_tls(x509: &X509Certificate<'_>) -> bool {
    x509.extended_key_usage()
        .is_ok_and(|usage| usage.is_none_or(|usage| usage.value.any || usage.value.server_auth))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::certificates::{LATER, ca, now, serving_certificate};

    #[test]
    fn facts_are_read_from_the_certificate() {
        let ca = ca();
        let issued = serving_certificate(&ca);
        let issued = issued.certificate();
        assert!(ca.certificate().can_sign() && ca.certificate().is_ca());
        assert!(!issued.can_sign() && issued.can_serve_tls());
        assert_eq!(issued.issuer_common_name(), "sriov-operator-ca");
        assert!(issued.validity().is_valid_at(now()) && !issued.validity().is_valid_at(*LATER));
    }

    #[test]
    fn a_signature_identifies_one_of_several_cas_with_the_same_name() {
        let one = ca();
        let other = ca();
        let issued = serving_certificate(&one);
        assert!(issued.certificate().is_signed_by(one.certificate()));
        assert!(!issued.certificate().is_signed_by(other.certificate()));
        assert!(one.certificate().is_signed_by(one.certificate()));
    }

    #[test]
    fn an_invalid_certificate_is_rejected_with_a_reason() {
        for bytes in [&b""[..], b"garbage", &[0x30, 0x82, 0xff, 0xff, 0]] {
            let error = Certificate::parse(CertificateDer::from(bytes.to_vec())).unwrap_err();
            assert!(error.to_string().starts_with("not a certificate: "));
        }
        let mut trailing = ca().certificate().der().to_vec();
        trailing.push(0);
        assert!(Certificate::parse(CertificateDer::from(trailing)).is_err());
    }
}
