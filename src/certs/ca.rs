//! The operator's own certificate authority (CA): creates one, and issues certificates with it.
//!
//! Keys are ECDSA P-256. The certificates have subject and authority key identifiers, so that a
//! verifier that knows several CAs of this name finds the right one. [`super::rotation`] decides
//! when a CA issues.

use std::time::Duration;

use jiff::Timestamp;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256,
};
use time::OffsetDateTime;

use super::{
    key::{CertificateWithKey, PrivateKey},
    lifetimes::BACKDATE,
    names::ServiceName,
    serving_certificate::UnusableCertificate,
};
use crate::base::time::{after, before};

/// Common name of every CA that the operator creates.
pub(crate) const CA_NAME: &str = "sriov-operator-ca";

/// The longest common name that X.509 allows.
const MAX_COMMON_NAME: usize = 64;

/// The reason why no certificate can be issued.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CaError {
    /// A certificate cannot contain this date.
    #[error("failed to issue a certificate: the date {0} is out of range")]
    Date(Timestamp),
    /// The key of the CA cannot sign. The message never contains its text.
    #[error("failed to issue a certificate: the key of the CA cannot sign")]
    Key,
    /// The cryptographic library failed.
    #[error("failed to issue a certificate: {0}")]
    Issue(#[from] rcgen::Error),
    /// The issued certificate cannot be used.
    #[error("failed to issue a certificate: {0}")]
    Issued(#[from] UnusableCertificate),
}

impl CertificateWithKey {
    /// Creates a CA that is valid for `lifetime` from `now`.
    pub(crate) fn new_ca(now: Timestamp, lifetime: Duration) -> Result<Self, CaError> {
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let mut params = params(CA_NAME, now, after(now, lifetime))?;
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![
            KeyUsagePurpose::KeyCertSign,
            KeyUsagePurpose::DigitalSignature,
        ];
        with_key(&params.self_signed(&key)?, &key)
    }

    /// Issues a certificate for `service` that is valid for `lifetime` from `now`, or until this CA
    /// expires.
    pub(crate) fn issue(
        &self,
        service: &ServiceName,
        now: Timestamp,
        lifetime: Duration,
    ) -> Result<Self, CaError> {
        let own_key = str::from_utf8(self.key().expose()).map_err(|_| CaError::Key)?;
        let own_key = KeyPair::from_pem(own_key).map_err(|_| CaError::Key)?;
        let issuer = Issuer::from_ca_cert_der(self.certificate().der(), own_key)?;
        let not_after = after(now, lifetime).min(self.certificate().validity().not_after);
        let called_as = service.server_name();
        // Verifiers use the alternative names, so the subject can be any short text.
        let subject = if called_as.len() <= MAX_COMMON_NAME {
            called_as.as_str()
        } else {
            "sriov-operator"
        };
        let mut params = params(subject, now, not_after)?;
        params.subject_alt_names = CertificateParams::new(service.dns_names())?.subject_alt_names;
        params.is_ca = IsCa::ExplicitNoCa;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        with_key(&params.signed_by(&key, &issuer)?, &key)
    }
}

fn with_key(
    certificate: &rcgen::Certificate,
    key: &KeyPair,
) -> Result<CertificateWithKey, CaError> {
    let key = PrivateKey::new(key.serialize_pem());
    Ok(CertificateWithKey::load(
        certificate.pem().as_bytes(),
        &key,
    )?)
}

fn params(
    common_name: &str,
    now: Timestamp,
    not_after: Timestamp,
) -> Result<CertificateParams, CaError> {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params
        .distinguished_name
        .push(DnType::CommonName, common_name);
    params.not_before = date(before(now, BACKDATE))?;
    params.not_after = date(not_after)?;
    params.use_authority_key_identifier_extension = true;
    Ok(params)
}

fn date(at: Timestamp) -> Result<OffsetDateTime, CaError> {
    // The encoder cannot write years before 0, and no correct clock shows a time before 1970.
    if at < Timestamp::UNIX_EPOCH {
        return Err(CaError::Date(at));
    }
    OffsetDateTime::from_unix_timestamp(at.as_second()).map_err(|_| CaError::Date(at))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        certs::certificate::Certificate,
        testing::certificates::{ca, now, operator_service},
    };
    use x509_parser::{extensions::ParsedExtension, parse_x509_certificate};

    fn key_ids(certificate: &Certificate) -> (Option<Vec<u8>>, Option<Vec<u8>>) {
        let (_, x509) = parse_x509_certificate(certificate.der()).unwrap();
        let mut subject = None;
        let mut authority = None;
        for extension in x509.extensions() {
            match extension.parsed_extension() {
                ParsedExtension::SubjectKeyIdentifier(id) => subject = Some(id.0.to_vec()),
                ParsedExtension::AuthorityKeyIdentifier(id) => {
                    authority = id.key_identifier.as_ref().map(|id| id.0.to_vec());
                }
                _ => {}
            }
        }
        (subject, authority)
    }

    #[test]
    fn a_certificate_is_valid_from_five_minutes_before_now() {
        let ca = CertificateWithKey::new_ca(now(), Duration::from_secs(60)).unwrap();
        let validity = ca.certificate().validity();
        assert_eq!(validity.not_before, before(now(), BACKDATE));
        assert_eq!(validity.not_after, after(now(), Duration::from_secs(60)));
    }

    /// The default of rcgen is P-384, which slows each handshake.
    #[test]
    fn each_key_is_on_the_curve_p256() {
        let ca = ca();
        let issued = ca.issue(&operator_service(), now(), BACKDATE).unwrap();
        for certificate in [ca.certificate(), issued.certificate()] {
            let (_, x509) = parse_x509_certificate(certificate.der()).unwrap();
            assert_eq!(x509.public_key().parsed().unwrap().key_size(), 256);
        }
    }

    #[test]
    fn a_serving_certificate_never_outlives_its_ca() {
        let ca = CertificateWithKey::new_ca(now(), Duration::from_secs(60)).unwrap();
        for (lifetime, wanted) in [(20, 20), (60, 60), (3600, 60)] {
            let issued = ca
                .issue(&operator_service(), now(), Duration::from_secs(lifetime))
                .unwrap();
            assert_eq!(
                issued.certificate().validity().not_after,
                after(now(), Duration::from_secs(wanted))
            );
        }
    }

    #[test]
    fn key_identifiers_name_the_issuing_ca() {
        let ca = ca();
        let issued = ca
            .issue(&operator_service(), now(), Duration::from_secs(60))
            .unwrap();
        let (ca_subject, _) = key_ids(ca.certificate());
        let (_, issuer) = key_ids(issued.certificate());
        assert!(ca_subject.is_some());
        assert_eq!(ca_subject, issuer);
    }

    #[test]
    fn a_service_with_a_long_name_gets_a_certificate() {
        let service = ServiceName::new("s".repeat(63), "n".repeat(63));
        let issued = ca()
            .issue(&service, now(), Duration::from_secs(60))
            .unwrap();
        assert_eq!(issued.certificate().common_name(), "sriov-operator");
    }

    #[test]
    fn an_impossible_date_is_an_error() {
        assert!(matches!(
            CertificateWithKey::new_ca(Timestamp::MIN, Duration::from_secs(60)),
            Err(CaError::Date(_))
        ));
        let ca = CertificateWithKey::new_ca(now(), Duration::MAX).unwrap();
        assert_eq!(
            ca.certificate().validity().not_after.as_second(),
            Timestamp::MAX.as_second()
        );
    }
}
