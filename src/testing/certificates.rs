//! A fixed time, names and certificates for the tests of this module.

use std::{sync::LazyLock, time::Duration};

use jiff::Timestamp;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use time::OffsetDateTime;

use crate::{
    base::time::after,
    certs::{
        bundle::Bundle,
        key::{CertificateWithKey, PrivateKey},
        names::{ServiceName, TlsEndpoint},
    },
};

pub(crate) const HOUR: Duration = Duration::from_secs(3600);

/// A time when every certificate of these tests has expired.
pub(crate) static LATER: LazyLock<Timestamp> = LazyLock::new(|| after(now(), 1000 * HOUR));

/// The time at which the tests start.
pub(crate) fn now() -> Timestamp {
    Timestamp::from_second(1_800_000_000).unwrap()
}

/// `seconds` after [`now`].
pub(crate) fn at(seconds: f64) -> Timestamp {
    after(now(), Duration::from_secs_f64(seconds))
}

/// A CA that is valid for 100 hours.
pub(crate) fn ca() -> CertificateWithKey {
    CertificateWithKey::new_ca(now(), 100 * HOUR).unwrap()
}

/// A certificate for [`operator_service`] that is valid for 30 hours.
pub(crate) fn serving_certificate(ca: &CertificateWithKey) -> CertificateWithKey {
    ca.issue(&operator_service(), now(), 30 * HOUR).unwrap()
}

/// A CA that is valid for 10 hours, and a certificate of it for [`operator_service`] that is valid
/// for 30 hours. cert-manager issues such certificates.
pub(crate) fn outlasting_certificate() -> (Bundle, CertificateWithKey) {
    let params = |name: &str, hours: i64| {
        let mut params = CertificateParams::new([operator_service().server_name()]).unwrap();
        params.distinguished_name.push(DnType::CommonName, name);
        params.not_before = OffsetDateTime::from_unix_timestamp(now().as_second()).unwrap();
        params.not_after = params.not_before + time::Duration::hours(hours);
        params
    };
    let mut ca = params("short-lived", 10);
    ca.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let ca = CertifiedIssuer::self_signed(ca, KeyPair::generate().unwrap()).unwrap();
    let key = KeyPair::generate().unwrap();
    let pem = params("webhook", 30).signed_by(&key, &ca).unwrap().pem();
    let key = PrivateKey::new(key.serialize_pem());
    let certificate = CertificateWithKey::load(pem.as_bytes(), &key).unwrap();
    (Bundle::from_live(ca.pem().as_bytes()), certificate)
}

pub(crate) fn operator_service() -> ServiceName {
    ServiceName::new("operator-webhook-service", "sriov")
}

pub(crate) fn injector_service() -> ServiceName {
    ServiceName::new("network-resources-injector-service", "sriov")
}

pub(crate) fn endpoints() -> Vec<TlsEndpoint> {
    vec![
        TlsEndpoint::new(operator_service(), "operator-webhook-cert"),
        TlsEndpoint::new(injector_service(), "network-resources-injector-cert"),
    ]
}
