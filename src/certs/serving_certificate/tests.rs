//! Tests which certificates the API server accepts, with certificates as different tools create
//! them.

use std::time::Duration;

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyPair,
};
use time::OffsetDateTime;

use super::*;
use crate::{
    base::time::{after, before},
    certs::key::{CertificateWithKey, PrivateKey},
    testing::certificates::{
        HOUR, LATER, ca, injector_service, now, operator_service, serving_certificate,
    },
};

/// The result of `openssl x509 -req` of OpenSSL 3.0 without `-extfile`.
const VERSION_1: &str = "-----BEGIN CERTIFICATE-----
MIIBVDCB+wIUFVEip/SSo5+6y3YCw0r+dyEEPr0wCgYIKoZIzj0EAwIwLTErMCkG
A1UEAwwib3BlcmF0b3Itd2ViaG9vay1zZXJ2aWNlLnNyaW92LnN2YzAeFw0yNjEy
MjkwNzI3MjdaFw0zNjEyMjYwNzI3MjdaMC0xKzApBgNVBAMMIm9wZXJhdG9yLXdl
Ymhvb2stc2VydmljZS5zcmlvdi5zdmMwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNC
AARpx6et8IewI4B2pLF2imlMcDje22dE/GGbMFDnvfQen9laYb+utfovkJVDRJFc
+1eVZSmnDo1IjgZsaUSwZAxnMAoGCCqGSM49BAMCA0gAMEUCIHwyNuokG2NMN1fx
D76FgoGu7REsXEQ3mNd+yuk8z9qRAiEA5mjy6r43nZfe27w7aDP6CXWF0QdGYRwh
5DubnlXocRo=
-----END CERTIFICATE-----
";

/// A certificate as another tool creates it.
fn params(name: &str) -> CertificateParams {
    let moment = |at: Timestamp| OffsetDateTime::from_unix_timestamp(at.as_second()).unwrap();
    let mut params = CertificateParams::new(vec![operator_service().server_name()]).unwrap();
    params.distinguished_name.push(DnType::CommonName, name);
    params.not_before = moment(before(now(), HOUR));
    params.not_after = moment(after(now(), HOUR));
    params
}

fn ca_params(name: &str) -> CertificateParams {
    let mut params = params(name);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params
}

fn self_signed(params: &CertificateParams) -> (String, PrivateKey, Bundle) {
    let key = KeyPair::generate().unwrap();
    let pem = params.self_signed(&key).unwrap().pem();
    let bundle = Bundle::from_pem(pem.as_bytes()).unwrap();
    (pem, PrivateKey::new(key.serialize_pem()), bundle)
}

fn check(pem: &str, key: &PrivateKey, bundle: &Bundle) -> Result<(), UnusableCertificate> {
    CertificateWithKey::load(pem.as_bytes(), key)?.verify(&operator_service(), Some(bundle), now())
}

fn bundle_of(certificate: &Certificate) -> Bundle {
    std::iter::once(certificate.clone()).collect()
}

#[test]
fn name_dates_and_bundle_are_each_checked() {
    let (ca, untrusted_ca) = (ca(), ca());
    let certificate = serving_certificate(&ca);
    let trusted = bundle_of(ca.certificate());
    let verify = |bundle: &Bundle, service, at| certificate.verify(service, Some(bundle), at);
    let service = operator_service();
    let other = injector_service();
    assert_eq!(verify(&trusted, &service, now()), Ok(()));
    assert!(matches!(
        verify(&trusted, &service, *LATER),
        Err(UnusableCertificate::Expired(_))
    ));
    let early = before(now(), 10 * HOUR);
    assert!(matches!(
        verify(&trusted, &service, early),
        Err(UnusableCertificate::NotYetValid(_))
    ));
    assert_eq!(
        verify(&trusted, &other, now()),
        Err(UnusableCertificate::WrongName(
            "network-resources-injector-service.sriov.svc".into()
        ))
    );
    assert_eq!(
        verify(&Bundle::default(), &service, now()),
        Err(UnusableCertificate::NoBundle)
    );
    assert!(matches!(
        verify(&bundle_of(untrusted_ca.certificate()), &service, now()),
        Err(UnusableCertificate::NotTrusted { .. })
    ));
    let both = [untrusted_ca.certificate().clone(), ca.certificate().clone()];
    assert_eq!(verify(&both.into_iter().collect(), &service, now()), Ok(()));
    // Before a webhook is registered, there is no bundle.
    assert_eq!(certificate.verify(&service, None, now()), Ok(()));
    assert!(certificate.verify(&service, None, *LATER).is_err());
}

#[test]
fn a_certificate_that_is_itself_in_the_bundle_is_accepted_ca_bit_or_not() {
    for params in [params("plain"), ca_params("with the CA bit")] {
        let (pem, key, bundle) = self_signed(&params);
        assert_eq!(check(&pem, &key, &bundle), Ok(()));
    }
    let (_, _, other) = self_signed(&params("other"));
    let (pem, key, _) = self_signed(&params("plain"));
    assert!(matches!(
        check(&pem, &key, &other),
        Err(UnusableCertificate::NotTrusted { .. })
    ));
}

#[test]
fn a_path_may_lead_over_intermediates_even_for_a_serving_certificate_with_the_ca_bit() {
    let root =
        CertifiedIssuer::self_signed(ca_params("root"), KeyPair::generate().unwrap()).unwrap();
    let middle =
        CertifiedIssuer::signed_by(ca_params("middle"), KeyPair::generate().unwrap(), &root)
            .unwrap();
    let bundle = Bundle::from_pem(root.pem().as_bytes()).unwrap();
    for params in [params("leaf"), ca_params("leaf with the CA bit")] {
        let key = KeyPair::generate().unwrap();
        let leaf = params.signed_by(&key, &middle).unwrap().pem();
        let key = PrivateKey::new(key.serialize_pem());
        assert_eq!(
            check(&(leaf.clone() + &middle.pem()), &key, &bundle),
            Ok(())
        );
        let alone = check(&leaf, &key, &bundle);
        assert!(matches!(alone, Err(UnusableCertificate::NotTrusted { .. })));
    }
}

#[test]
fn an_anchor_must_be_in_date_and_be_allowed_to_sign() {
    let mut old = ca_params("old");
    old.not_after = OffsetDateTime::from_unix_timestamp(now().as_second() - 1).unwrap();
    let mut plain = params("no CA bit");
    plain.is_ca = IsCa::NoCa;
    for (anchor, reason) in [
        (old, "the CA \"old\" expired at"),
        (plain, "valid now and can sign"),
    ] {
        let anchor = CertifiedIssuer::self_signed(anchor, KeyPair::generate().unwrap()).unwrap();
        let key = KeyPair::generate().unwrap();
        let leaf = params("leaf").signed_by(&key, &anchor).unwrap().pem();
        let bundle = Bundle::from_pem(anchor.pem().as_bytes()).unwrap();
        let key = PrivateKey::new(key.serialize_pem());
        let error = check(&leaf, &key, &bundle).unwrap_err();
        assert!(error.to_string().contains(reason), "{error}");
    }
}

#[test]
fn a_client_certificate_does_not_serve() {
    let mut client = params("client");
    client.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
    let (pem, key, bundle) = self_signed(&client);
    assert_eq!(
        check(&pem, &key, &bundle),
        Err(UnusableCertificate::NotForServing)
    );
}

#[test]
fn keys_of_the_common_kinds_are_taken() {
    for algorithm in [
        &rcgen::PKCS_ECDSA_P256_SHA256,
        &rcgen::PKCS_ECDSA_P384_SHA384,
        &rcgen::PKCS_ED25519,
        &rcgen::PKCS_RSA_SHA256,
    ] {
        let key = KeyPair::generate_for(algorithm).unwrap();
        let pem = params("leaf").self_signed(&key).unwrap().pem();
        let bundle = Bundle::from_pem(pem.as_bytes()).unwrap();
        let key = PrivateKey::new(key.serialize_pem());
        assert_eq!(check(&pem, &key, &bundle), Ok(()));
    }
}

#[test]
fn an_incomplete_secret_is_rejected_without_any_text_of_its_key() {
    let ca = ca();
    let read = |certificate: &CertificateWithKey, key: &str| {
        let data = certificate.to_secret(&Bundle::default());
        String::from_utf8(data[key].0.clone()).unwrap()
    };
    let certificate = serving_certificate(&ca);
    let pem = read(&certificate, TLS_CRT);
    let secret = read(&certificate, TLS_KEY);
    let other = read(&serving_certificate(&ca), TLS_KEY);
    let one_line = secret.replace('\n', "");
    let encrypted = secret.replace("PRIVATE KEY", "ENCRYPTED PRIVATE KEY");
    // This is the form of `openssl rsa -traditional -aes128`.
    let headers = "KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00FF\n\n";
    let traditional = secret
        .replace("PRIVATE", "RSA PRIVATE")
        .replacen("KEY-----\n", headers, 1);
    let issuer = read(&ca, TLS_CRT);
    let [chain, reversed, after_old_root] =
        [[&*pem, &issuer], [&issuer, &pem], [VERSION_1, &pem]].map(|it| it.concat());
    let is_second = "tls.crt cannot be read: tls.key belongs to its certificate number 2";
    for (crt, key, wanted) in [
        ("", secret.as_str(), "tls.crt is missing"),
        (" \n", &secret, "tls.crt is missing"),
        (&pem, "", "tls.key is missing"),
        (&pem[..pem.len() / 2], &secret, "tls.crt cannot be read"),
        (&secret, &secret, "tls.crt cannot be read"),
        (&one_line, &secret, "tls.crt cannot be read"),
        (&pem, &secret[..secret.len() / 2], "tls.key is not"),
        (&pem, &one_line, "tls.key is not"),
        (&pem, &pem, "tls.key is not"),
        (&pem, &other, "tls.key does not match"),
        (&chain, &other, "tls.key does not match"),
        (&pem, &encrypted, "tls.key cannot be read: it is encrypted"),
        (
            &pem,
            &traditional,
            "tls.key cannot be read: it is encrypted",
        ),
        (&reversed, &secret, is_second),
        (&after_old_root, &secret, is_second),
        (
            VERSION_1,
            &secret,
            "tls.crt cannot be read: the certificate is older than X.509 version 3",
        ),
    ] {
        let error = CertificateWithKey::load(crt.as_bytes(), &PrivateKey::new(key)).unwrap_err();
        let text = format!("{error} {error:?}");
        assert!(text.starts_with(wanted), "{text}");
        for line in secret.lines().filter(|line| !line.starts_with('-')) {
            assert!(!text.contains(line), "a key leaks: {text}");
        }
    }
}

#[test]
fn debug_output_contains_no_key() {
    let ca = ca();
    let text = format!("{ca:?} {:?}", serving_certificate(&ca));
    assert!(!text.contains("PRIVATE KEY"), "{text}");
    assert!(text.contains("[redacted]"), "{text}");
}

#[test]
fn a_certificate_expires_right_after_its_last_second() {
    let certificate = serving_certificate(&ca());
    let end = certificate.certificate().validity().not_after;
    let verify = |at| certificate.verify(&operator_service(), None, at);
    assert_eq!(verify(end), Ok(()));
    let past = after(end, Duration::from_millis(1));
    assert_eq!(verify(past), Err(UnusableCertificate::Expired(end)));
}

/// Returns the parameters of a CA that is valid between these hours from now.
fn ca_between(name: &str, first: i64, last: i64) -> CertificateParams {
    let hour = |hours: i64| OffsetDateTime::from_unix_timestamp(now().as_second() + hours * 3600);
    let mut params = ca_params(name);
    params.not_before = hour(first).unwrap();
    params.not_after = hour(last).unwrap();
    params
}

#[test]
fn a_certificate_ends_with_the_chain_that_lasts_longest() {
    let root_key = KeyPair::generate().unwrap();
    // A renewed CA has the name and the key of the old one.
    let root = |first, last| ca_between("root", first, last).self_signed(&root_key);
    let bundle = |hours: &[(i64, i64)]| {
        let cas = hours.iter().map(|(first, last)| root(*first, *last));
        let pem: String = cas.map(|ca| ca.unwrap().pem()).collect();
        Bundle::from_live(pem.as_bytes())
    };
    let root_params = ca_between("root", -1, 5);
    let issuer = rcgen::Issuer::from_params(&root_params, &root_key);
    let middle_key = KeyPair::generate().unwrap();
    let chain = |middle_end, own_end| {
        let middle = ca_between("middle", -1, middle_end);
        let mut own = ca_between("own", -1, own_end);
        own.is_ca = IsCa::NoCa;
        let key = KeyPair::generate().unwrap();
        let own = own.signed_by(&key, &rcgen::Issuer::from_params(&middle, &middle_key));
        let pem = own.unwrap().pem() + &middle.signed_by(&middle_key, &issuer).unwrap().pem();
        CertificateChain::new(Bundle::from_live(pem.as_bytes()).certificates().to_vec()).unwrap()
    };
    let unrelated: Bundle = [ca().certificate().clone()].into_iter().collect();
    for (chain, bundles, name, hours) in [
        (chain(20, 10), vec![bundle(&[(-1, 5)])], "root", 5),
        (chain(3, 10), vec![bundle(&[(-1, 5)])], "middle", 3),
        (chain(20, 5), vec![bundle(&[(-1, 5)])], "own", 5),
        (chain(20, 10), vec![bundle(&[(-1, 5), (-1, 8)])], "root", 8),
        (chain(20, 10), vec![bundle(&[(-1, 50), (-1, 5)])], "own", 10),
        // This CA does not verify the certificate yet.
        (chain(20, 10), vec![bundle(&[(-1, 5), (7, 50)])], "root", 5),
        // One entry of the webhook configuration lacks the renewed CA.
        (
            chain(20, 10),
            vec![bundle(&[(-1, 50)]), bundle(&[(-1, 5)])],
            "root",
            5,
        ),
        (chain(20, 10), vec![unrelated], "own", 10),
        (chain(20, 10), Vec::new(), "own", 10),
    ] {
        let none = Bundle::default();
        let last = chain.end(&bundles, &none, now());
        let end = after(now(), hours * HOUR);
        assert_eq!((last.common_name(), last.validity().not_after), (name, end));
        if name != "own" {
            let service = operator_service();
            assert_eq!(
                chain.verify_with_each(&service, &bundles[..1], now()),
                Ok(())
            );
            let later = after(end, Duration::from_secs(1));
            let error = chain.verify_with_each(&service, &bundles, later);
            let error = error.unwrap_err().to_string();
            assert!(error.ends_with(&format!("expired at {end}")), "{error}");
        }
    }
}
