//! Tests which certificate is served when Secrets and bundles change.

use super::{slot::ReloadCounts, *};
use crate::{
    base::time::{self, after},
    certs::serving_certificate::{TLS_CRT, TLS_KEY, UnusableCertificate},
    testing::certificates::{
        HOUR, LATER, at, ca, endpoints, injector_service, now, operator_service,
        outlasting_certificate, serving_certificate,
    },
};
use slot::UNUSABLE_GRACE;

fn data(certificate: &CertificateWithKey) -> SecretData {
    certificate.to_secret(&Bundle::default())
}

fn bundle_of<'a>(cas: impl IntoIterator<Item = &'a CertificateWithKey>) -> Bundle {
    cas.into_iter().map(|ca| ca.certificate().clone()).collect()
}

fn store() -> ServingStore {
    ServingStore::new(endpoints())
}

fn publish(store: &ServingStore, cas: &[&CertificateWithKey]) {
    let bundle = bundle_of(cas.iter().copied());
    store.update_live_bundles(&operator_service(), &[bundle], now());
}

const OPERATOR: &str = "operator-webhook-cert";
const INJECTOR: &str = "network-resources-injector-cert";

fn is_serving(store: &ServingStore, certificate: &CertificateWithKey) -> bool {
    store
        .certificate(&operator_service())
        .is_some_and(|served| served.certificate() == certificate.certificate())
}

#[test]
fn a_certificate_is_selected_by_any_form_of_the_service_name() {
    let ca = ca();
    let operator = serving_certificate(&ca);
    let injector = ca.issue(&injector_service(), now(), HOUR).unwrap();
    let store = store();
    assert!(store.pick(None).is_none());
    store.update_secret(INJECTOR, Some(&data(&injector)), now());
    let end_entity = |name: Option<&str>| store.pick(name).map(|key| key.cert[0].clone());
    assert_eq!(
        end_entity(None).as_ref(),
        Some(injector.certificate().der())
    );
    assert_eq!(end_entity(Some(&operator_service().server_name())), None);
    store.update_secret(OPERATOR, Some(&data(&operator)), now());
    for name in injector_service().dns_names() {
        for name in [name.clone(), name.to_uppercase()] {
            assert_eq!(
                end_entity(Some(&name)).as_ref(),
                Some(injector.certificate().der())
            );
        }
    }
    for name in [
        None,
        Some("localhost"),
        Some("operator-webhook-service.sriov.svc"),
    ] {
        assert_eq!(
            end_entity(name).as_ref(),
            Some(operator.certificate().der())
        );
    }
}

#[test]
fn an_unusable_certificate_leaves_the_old_one_in_use() {
    let ca = ca();
    let old = serving_certificate(&ca);
    let new = serving_certificate(&ca);
    let mut torn = data(&new);
    torn.insert(TLS_KEY.into(), data(&old)[TLS_KEY].clone());
    let mut empty = data(&new);
    empty.remove(TLS_CRT);
    let untrusted = data(&serving_certificate(&self::ca()));
    let elsewhere = data(&ca.issue(&injector_service(), now(), HOUR).unwrap());

    let store = store();
    publish(&store, &[&ca]);
    store.update_secret(OPERATOR, Some(&data(&old)), now());
    for bad in [
        Some(&torn),
        Some(&empty),
        Some(&untrusted),
        Some(&elsewhere),
        None,
    ] {
        store.update_secret(OPERATOR, bad, now());
        assert_eq!(store.status()[0].unusable, None, "it may be half written");
        store.recheck(after(now(), UNUSABLE_GRACE));
        assert!(is_serving(&store, &old));
        let status = store.status().remove(0);
        assert!(status.unusable.is_some());
        assert_eq!(status.validity, Some(old.certificate().validity()));
    }
    assert_eq!(
        store.status()[0].reloads,
        ReloadCounts {
            taken: 1,
            failed: 5
        }
    );
    store.update_secret(OPERATOR, Some(&data(&old)), now());
    assert_eq!(store.status()[0].unusable, None);
    store.update_secret(OPERATOR, Some(&data(&new)), now());
    assert!(is_serving(&store, &new));
    assert_eq!(store.status()[0].reloads.taken, 2);
}

#[test]
fn a_new_certificate_waits_for_the_live_bundle_and_this_is_no_error() {
    let first = ca();
    let second = ca();
    let old = serving_certificate(&first);
    let new = serving_certificate(&second);
    let store = store();
    store.update_secret(OPERATOR, Some(&data(&old)), now());
    publish(&store, &[&first]);
    store.update_secret(OPERATOR, Some(&data(&new)), now());
    store.recheck(at(1.0));
    assert!(is_serving(&store, &old));
    publish(&store, &[&first, &second]);
    assert!(is_serving(&store, &new));
    let status = store.status().remove(0);
    assert_eq!((status.unusable, status.reloads.failed), (None, 0));
}

#[test]
fn if_no_certificate_works_the_new_one_does_not_wait_for_the_live_bundle() {
    let first = ca();
    let second = ca();
    let new = serving_certificate(&second);
    let store = store();
    publish(&store, &[&first]);
    store.update_secret(OPERATOR, Some(&data(&new)), now());
    assert!(is_serving(&store, &new));
    store.recheck(at(1.0));
    store.recheck(at(9.0));
    assert!(matches!(
        store.status()[0].unusable,
        Some(UnusableCertificate::NotTrusted { .. })
    ));
}

#[test]
fn the_dates_are_checked_again_without_an_event() {
    let ca = ca();
    let early = ca.issue(&operator_service(), at(3600.0), HOUR).unwrap();
    let store = store();
    store.update_secret(OPERATOR, Some(&data(&early)), now());
    store.recheck(at(9.0));
    assert!(matches!(
        store.status()[0].unusable,
        Some(UnusableCertificate::NotYetValid(_))
    ));
    store.recheck(at(3600.0));
    assert!(is_serving(&store, &early));
    store.recheck(*LATER);
    store.recheck(after(*LATER, UNUSABLE_GRACE));
    assert!(matches!(
        store.status()[0].unusable,
        Some(UnusableCertificate::Expired(_))
    ));
    assert!(is_serving(&store, &early));
}

#[test]
fn only_a_change_triggers_a_reconcile() {
    let good = data(&serving_certificate(&ca()));
    let store = store();
    let changes = store.changes();
    assert!(!store.is_filled());
    store.update_secret(OPERATOR, Some(&good), now());
    assert_eq!(*changes.borrow(), 1);
    store.update_secret(OPERATOR, Some(&good), now());
    store.recheck(now());
    assert_eq!(*changes.borrow(), 1);
    store.update_secret(INJECTOR, None, now());
    assert!(store.is_filled());
    assert_eq!(*changes.borrow(), 2);
    store.recheck(after(now(), UNUSABLE_GRACE));
    let status = store.status().remove(1);
    assert_eq!((status.unusable, status.reloads.failed), (None, 0));
    assert_eq!(
        *changes.borrow(),
        2,
        "a Secret that never existed is no error"
    );
    store.update_secret(OPERATOR, None, now());
    store.recheck(after(now(), UNUSABLE_GRACE));
    assert_eq!(*changes.borrow(), 3);
}

/// Connects like the API server, in memory: trusts `bundle` and asks for `name`.
fn handshake(
    store: &Arc<ServingStore>,
    bundle: &Bundle,
    name: String,
) -> Result<(), Box<dyn std::error::Error>> {
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let mut roots = rustls::RootCertStore::empty();
    roots.add_parsable_certificates(bundle.certificates().iter().map(|one| one.der().clone()));
    let client = rustls::ClientConfig::builder_with_provider(Arc::clone(&provider))
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth();
    let resolver: Arc<dyn ResolvesServerCert> = Arc::<ServingStore>::clone(store);
    let server = rustls::ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_cert_resolver(resolver);
    let mut client = rustls::ClientConnection::new(Arc::new(client), name.try_into()?)?;
    let mut server = rustls::ServerConnection::new(Arc::new(server))?;
    while client.is_handshaking() || server.is_handshaking() {
        let mut wire = Vec::new();
        client.write_tls(&mut wire)?;
        server.read_tls(&mut wire.as_slice())?;
        server.process_new_packets()?;
        let mut wire = Vec::new();
        server.write_tls(&mut wire)?;
        client.read_tls(&mut wire.as_slice())?;
        client.process_new_packets()?;
    }
    Ok(())
}

#[test]
fn a_tls_client_gets_the_certificate_of_the_service_that_it_calls() {
    // rustls uses the real clock.
    let now = time::now();
    let ca = CertificateWithKey::new_ca(now, HOUR).unwrap();
    let bundle = bundle_of([&ca]);
    let store = Arc::new(store());
    let call = |service: &ServiceName, bundle| handshake(&store, bundle, service.server_name());
    assert!(
        call(&operator_service(), &bundle).is_err(),
        "nothing to serve yet"
    );
    for (secret, service) in [
        (OPERATOR, operator_service()),
        (INJECTOR, injector_service()),
    ] {
        let certificate = ca.issue(&service, now, HOUR).unwrap();
        store.update_secret(secret, Some(&data(&certificate)), now);
        call(&service, &bundle).unwrap();
    }
    call(&operator_service(), &bundle).unwrap();
    let untrusted_ca = bundle_of([&CertificateWithKey::new_ca(now, HOUR).unwrap()]);
    assert!(call(&operator_service(), &untrusted_ca).is_err());
}

#[test]
fn another_chain_of_the_same_certificate_is_served() {
    let ca = ca();
    let store = store();
    let mut secret = data(&serving_certificate(&ca));
    store.update_secret(OPERATOR, Some(&secret), now());
    let chain = &mut secret.get_mut(TLS_CRT).unwrap().0;
    chain.extend(ca.certificate().to_pem().bytes());
    store.update_secret(OPERATOR, Some(&secret), now());
    assert_eq!(store.pick(None).unwrap().cert.len(), 2);
}

#[test]
fn a_certificate_that_outlasts_its_ca_ends_with_it_also_if_the_bundle_lacks_it() {
    let unrelated = bundle_of([&ca()]);
    let (ca, certificate) = outlasting_certificate();
    let end = ca.certificates()[0].validity();
    for live in [Some(&ca), None, Some(&unrelated)] {
        let store = store();
        store.update_live_bundles(&operator_service(), live.cloned().as_slice(), now());
        store.update_secret(OPERATOR, Some(&certificate.to_secret(&ca)), now());
        assert_eq!(store.status()[0].validity, Some(end));
        assert!(!store.is_broken(&operator_service()));

        let expired = after(end.not_after, HOUR);
        store.recheck(expired);
        store.recheck(after(expired, UNUSABLE_GRACE));
        let status = store.status().remove(0);
        assert_eq!(status.validity, Some(end));
        let error = status.unusable.unwrap().to_string();
        assert!(error.ends_with(&format!("expired at {}", end.not_after)));
        assert!(store.is_broken(&operator_service()));
    }
}
