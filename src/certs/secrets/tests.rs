//! The reconciler of the Secrets on a stand-in for the API server: its writes, the Secrets of
//! others, and two replicas at once.

use std::{sync::atomic::AtomicUsize, time::Duration};

use http::{Method, Request, Response};
use kube::client::Body;
use proptest::prelude::*;
use tokio::{task::yield_now, time::sleep};

use super::*;
use crate::{
    certs::{
        SecretData,
        key::CertificateWithKey,
        rotation::RotationPhase,
        serving_certificate::{TLS_CRT, TLS_KEY},
    },
    k8s::reflectors::Reflectors,
    settings::{INJECTOR_CA_CRT, OPERATOR_CA_CRT},
    testing::{
        certificates::{at, ca, endpoints, now, operator_service, serving_certificate},
        fake_api::FakeApi,
    },
};

const SECRETS: &str = "/api/v1/namespaces/sriov/secrets";
const OPERATOR: &str = "operator-webhook-cert";
const INJECTOR: &str = "network-resources-injector-cert";
const CA: &str = CA_SECRET;

fn lifetimes() -> Lifetimes {
    let seconds = Duration::from_secs;
    Lifetimes {
        ca: seconds(60),
        certificate: seconds(20),
        settle_time: seconds(2),
    }
}

fn owner() -> OwnerReference {
    OwnerReference {
        api_version: "sriovnetwork.openshift.io/v1".into(),
        kind: "SriovOperatorConfig".into(),
        name: "default".into(),
        uid: "config-uid".into(),
        controller: Some(true),
        block_owner_deletion: None,
    }
}

/// The reconciler of a process.
fn start(client: Client) -> SecretReconciler {
    let (reflectors, run) = Reflectors::new(client.clone());
    tokio::spawn(run);
    let caches = Caches::new(reflectors, "sriov");
    SecretReconciler::new(client, &caches, [OPERATOR, INJECTOR], lifetimes())
}

/// A client of a process that dies after some writes. Before each request, it lets others run for
/// some turns.
fn interrupted(api: &FakeApi, writes: usize, pauses: &[u8]) -> Client {
    let inner = api.client();
    let pauses = Arc::<[u8]>::from(pauses);
    let writes = Arc::new(AtomicUsize::new(writes));
    let turn = Arc::new(AtomicUsize::new(0));
    let service = tower::service_fn(move |request: Request<Body>| {
        let inner = inner.clone();
        let writes = Arc::clone(&writes);
        let turn = turn.fetch_add(1, Ordering::Relaxed);
        let pause = pauses.get(turn % pauses.len().max(1)).copied();
        async move {
            for _ in 0..pause.unwrap_or_default() {
                yield_now().await;
            }
            let is_write = request.method() != Method::GET;
            let count = |left: usize| left.checked_sub(1);
            let set = Ordering::Relaxed;
            let fetch = Ordering::Relaxed;
            if is_write && writes.try_update(set, fetch, count).is_err() {
                return Err(kube::Error::Service("the process is dead".into()));
            }
            let answer: Response<Body> = inner.send(request).await?;
            Ok(answer)
        }
    });
    Client::new(service, "default")
}

fn stored(api: &FakeApi, name: &str) -> Option<Secret> {
    let secret = api.get(SECRETS, name)?;
    Some(serde_json::from_value(secret).unwrap())
}

fn existing(api: &FakeApi) -> Vec<&'static str> {
    [INJECTOR, OPERATOR, CA]
        .into_iter()
        .filter(|name| stored(api, name).is_some())
        .collect()
}

/// Another client changes or creates a Secret.
fn change(api: &FakeApi, name: &str, edit: impl FnOnce(&mut Secret)) {
    let mut secret = stored(api, name).unwrap_or_default();
    edit(&mut secret);
    secret.metadata.name = Some(name.into());
    secret.metadata.namespace = Some("sriov".into());
    api.put_as("kubectl", SECRETS, serde_json::to_value(secret).unwrap());
}

/// The number of requests, without watches.
fn count_requests(api: &FakeApi) -> usize {
    api.requests("")
        .into_iter()
        .filter(|line| !line.contains("watch=true"))
        .count()
}

fn count_writes(api: &FakeApi) -> usize {
    api.requests("")
        .into_iter()
        .filter(|line| !line.starts_with("GET"))
        .count()
}

async fn reconcile(
    reconciler: &SecretReconciler,
    now: Timestamp,
    live: &[Bundle],
) -> Result<SecretOutcome, SecretError> {
    let owner = owner();
    let endpoints = endpoints();
    // The watches show the changes of others.
    sleep(Duration::from_millis(10)).await;
    let input = SecretInput {
        now,
        owner: &owner,
        endpoints: &endpoints,
        live,
    };
    reconciler.reconcile(input).await
}

async fn release_to_issuer(
    reconciler: &SecretReconciler,
    issuer: NewIssuer,
    live: &[Bundle],
) -> Result<bool, SecretError> {
    let owner = owner();
    let endpoints = endpoints();
    sleep(Duration::from_millis(10)).await;
    let input = SecretInput {
        now: now(),
        owner: &owner,
        endpoints: &endpoints,
        live,
    };
    reconciler.release_to_issuer(input, issuer).await
}

fn assert_all_verified(api: &FakeApi, bundle: &Bundle, now: Timestamp) {
    for endpoint in endpoints() {
        let data = stored(api, &endpoint.secret).unwrap().data.unwrap();
        let certificate = CertificateWithKey::from_secret(Some(&data)).unwrap();
        let verified = certificate.verify(&endpoint.service, Some(bundle), now);
        verified.unwrap();
        assert_eq!(data["ca.crt"].0, bundle.to_pem().as_bytes());
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_installation_gets_one_ca_and_two_certificates_and_then_sends_no_request() {
    let api = FakeApi::default();
    let reconciler = start(api.client());
    let outcome = reconcile(&reconciler, now(), &[]).await.unwrap();
    assert_eq!(existing(&api), [INJECTOR, OPERATOR, CA]);
    assert_eq!(outcome.phase, RotationPhase::Stable);
    assert_eq!(outcome.bundle.certificates().len(), 1);
    assert_all_verified(&api, &outcome.bundle, now());
    let issued = outcome
        .changes
        .iter()
        .filter(|one| matches!(one, CertificateChange::Issued { .. }));
    assert_eq!(issued.count(), 2);
    for name in [INJECTOR, OPERATOR, CA] {
        let secret = stored(&api, name).unwrap();
        assert_eq!(secret.metadata.owner_references, Some(vec![owner()]));
        let label = &secret.metadata.labels.unwrap()["app.kubernetes.io/managed-by"];
        assert_eq!(label, "sriov-operator");
        let wanted = if name == CA {
            "Opaque"
        } else {
            "kubernetes.io/tls"
        };
        assert_eq!(secret.type_.as_deref(), Some(wanted));
    }
    let requests = count_requests(&api);
    let again = reconcile(&reconciler, at(1.0), std::slice::from_ref(&outcome.bundle))
        .await
        .unwrap();
    assert_eq!(count_requests(&api), requests, "nothing has changed");
    assert_eq!(again.bundle, outcome.bundle);
    assert_eq!(again.changes, []);
    assert!(again.check_again_in <= Duration::from_secs(20 * 2 / 3));
}

#[tokio::test(start_paused = true)]
async fn a_serving_secret_of_others_does_not_change_and_the_error_names_both_solutions() {
    let api = FakeApi::default();
    change(&api, OPERATOR, |secret| {
        secret.type_ = Some("kubernetes.io/tls".into());
    });
    let before = stored(&api, OPERATOR);
    let outcome = reconcile(&start(api.client()), now(), &[]).await.unwrap();
    assert_eq!(stored(&api, OPERATOR), before);
    assert!(
        stored(&api, INJECTOR).is_some(),
        "the other certificate is issued"
    );
    let [error] = &outcome.errors[..] else {
        panic!("one error is expected: {:?}", outcome.errors);
    };
    assert!(!error.is_transient());
    let text = error.to_string();
    for part in [
        "sriov/operator-webhook-cert",
        "delete it",
        OPERATOR_CA_CRT,
        INJECTOR_CA_CRT,
    ] {
        assert!(text.contains(part), "{text}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_certificate_of_cert_manager_does_not_change_and_is_trusted() {
    // The operator created the first Secret. cert-manager has left the second one behind.
    for is_managed in [true, false] {
        let api = FakeApi::default();
        let reconciler = start(api.client());
        if is_managed {
            reconcile(&reconciler, now(), &[]).await.unwrap();
        }
        let data = certificate_of_others();
        change(&api, OPERATOR, |secret| {
            secret.type_ = Some("kubernetes.io/tls".into());
            secret.data = Some(data.clone());
            let annotations = secret.metadata.annotations.get_or_insert_default();
            annotations.insert("cert-manager.io/certificate-name".into(), OPERATOR.into());
        });
        let written = stored(&api, OPERATOR);
        let outcome = reconcile(&reconciler, at(1.0), &[]).await.unwrap();
        assert_eq!(stored(&api, OPERATOR), written);
        let cas = Bundle::from_live(&data["ca.crt"].0);
        assert!(outcome.bundle.has_all(&cas));
        assert_eq!(outcome.bundle.certificates().len(), 2);
        let text = outcome.errors[0].to_string();
        assert!(text.contains("cert-manager") && text.contains("delete it"));
        assert!(!outcome.errors[0].is_transient());

        api.delete(SECRETS, OPERATOR);
        let outcome = reconcile(&reconciler, at(2.0), &[]).await.unwrap();
        assert_all_verified(&api, &outcome.bundle, at(2.0));
    }
}

#[tokio::test(start_paused = true)]
async fn a_ca_secret_of_others_does_not_change() {
    let api = FakeApi::default();
    change(&api, CA, |secret| secret.type_ = Some("Opaque".into()));
    let writes = count_writes(&api);
    let error = reconcile(&start(api.client()), now(), &[])
        .await
        .unwrap_err();
    assert!(matches!(error, SecretError::CaOfOthers { .. }));
    assert_eq!(count_writes(&api), writes);
}

type Edit = fn(&mut Secret);

#[tokio::test(start_paused = true)]
async fn secrets_that_were_changed_by_hand_are_repaired_and_the_ca_stays() {
    let api = FakeApi::default();
    let reconciler = start(api.client());
    let first = reconcile(&reconciler, now(), &[]).await.unwrap();
    let live = [first.bundle.clone()];
    let edits: [(&str, Edit); 8] = [
        (OPERATOR, |secret| secret.data = None),
        (OPERATOR, |secret| secret.metadata.labels = None),
        (OPERATOR, |secret| secret.metadata.owner_references = None),
        (OPERATOR, |secret| secret.type_ = Some("Opaque".into())),
        (OPERATOR, |secret| secret.immutable = Some(true)),
        (INJECTOR, |secret| {
            let garbage = ByteString(b"garbage".to_vec());
            secret
                .data
                .get_or_insert_default()
                .insert("tls.key".into(), garbage);
        }),
        (CA, |secret| secret.metadata.labels = None),
        (CA, |secret| secret.immutable = Some(true)),
    ];
    for (name, edit) in edits {
        change(&api, name, edit);
        let outcome = reconcile(&reconciler, at(1.0), &live).await.unwrap();
        assert_eq!(outcome.bundle, first.bundle, "after a change of {name}");
        assert_all_verified(&api, &outcome.bundle, at(1.0));
        let writes = count_writes(&api);
        reconcile(&reconciler, at(1.0), &live).await.unwrap();
        assert_eq!(count_writes(&api), writes, "after a change of {name}");
    }
    api.delete(SECRETS, INJECTOR);
    reconcile(&reconciler, at(1.0), &live).await.unwrap();
    assert_all_verified(&api, &first.bundle, at(1.0));
}

#[tokio::test(start_paused = true)]
async fn data_that_others_have_added_stays() {
    let api = FakeApi::default();
    let reconciler = start(api.client());
    let live = [reconcile(&reconciler, now(), &[]).await.unwrap().bundle];
    for name in [OPERATOR, CA] {
        change(&api, name, |secret| {
            let note = ByteString(b"note".to_vec());
            secret
                .data
                .get_or_insert_default()
                .insert("note".into(), note);
        });
    }
    let writes = count_writes(&api);
    reconcile(&reconciler, at(1.0), &live).await.unwrap();
    assert_eq!(count_writes(&api), writes);
}

#[tokio::test(start_paused = true)]
async fn a_lost_ca_is_replaced_and_stays_trusted() {
    for delete in [true, false] {
        let api = FakeApi::default();
        let reconciler = start(api.client());
        let first = reconcile(&reconciler, now(), &[]).await.unwrap().bundle;
        if delete {
            api.delete(SECRETS, CA);
        } else {
            change(&api, CA, |secret| secret.data = None);
        }
        let repaired = reconcile(&reconciler, at(1.0), std::slice::from_ref(&first))
            .await
            .unwrap();
        assert_eq!(repaired.phase, RotationPhase::Publishing);
        assert_eq!(repaired.bundle.certificates().len(), 2);
        assert!(repaired.bundle.has_certificate(&first.certificates()[0]));
        assert_all_verified(&api, &repaired.bundle, at(1.0));
        let live = [repaired.bundle.clone()];
        reconcile(&reconciler, at(1.5), &live).await.unwrap();
        let settled = reconcile(&reconciler, at(3.5), &live).await.unwrap();
        assert_eq!(settled.phase, RotationPhase::Stable);
        assert_all_verified(&api, &settled.bundle, at(3.5));
        let kept: Bundle = [repaired.bundle.certificates()[1].clone()]
            .into_iter()
            .collect();
        let last = reconcile(&reconciler, at(61.0), &live).await.unwrap();
        assert!(last.bundle.has_all(&kept));
        let lost = &first.certificates()[0];
        assert!(!last.bundle.has_certificate(lost), "it has expired");
    }
}

#[tokio::test(start_paused = true)]
async fn after_the_death_of_a_process_the_next_one_continues() {
    for writes in 0..=3 {
        let api = FakeApi::default();
        let first = start(interrupted(&api, writes, &[0]));
        let _ = reconcile(&first, now(), &[]).await;
        let next = start(api.client());
        let outcome = reconcile(&next, at(0.1), &[]).await.unwrap();
        assert_eq!(outcome.bundle.certificates().len(), 1);
        assert_all_verified(&api, &outcome.bundle, at(0.1));
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_issuer_can_write_to_the_secrets() {
    let api = FakeApi::default();
    let reconciler = start(api.client());
    let own = reconcile(&reconciler, now(), &[]).await.unwrap().bundle;
    let is_done = release_to_issuer(
        &reconciler,
        NewIssuer::UpdatesSecrets,
        std::slice::from_ref(&own),
    )
    .await
    .unwrap();
    assert!(!is_done);
    let contents = certificate_of_others();
    for name in [OPERATOR, INJECTOR] {
        let contents = contents.clone();
        change(&api, name, |secret| {
            let wanted = object::serving_secret(name, "sriov", &owner(), contents);
            secret.data = wanted.data;
        });
    }
    release_to_issuer(&reconciler, NewIssuer::UpdatesSecrets, &[own])
        .await
        .unwrap();
    let secret = stored(&api, OPERATOR).unwrap();
    assert_eq!(secret.metadata.labels, None);
    assert_eq!(secret.metadata.owner_references, None);
    assert_eq!(secret.data.unwrap()["tls.crt"], contents["tls.crt"]);
    assert!(stored(&api, CA).is_some(), "a live bundle contains it");
    let new = Bundle::from_live(&contents["ca.crt"].0);
    assert!(
        release_to_issuer(&reconciler, NewIssuer::UpdatesSecrets, &[new])
            .await
            .unwrap()
    );
    assert_eq!(existing(&api), [INJECTOR, OPERATOR]);
    let writes = count_writes(&api);
    release_to_issuer(&reconciler, NewIssuer::UpdatesSecrets, &[])
        .await
        .unwrap();
    assert_eq!(count_writes(&api), writes);
}

/// A certificate of another issuer.
fn certificate_of_others() -> SecretData {
    let key = rcgen::KeyPair::generate().unwrap();
    let params = rcgen::CertificateParams::new(vec![operator_service().server_name()]).unwrap();
    let pem = params.self_signed(&key).unwrap().pem().into_bytes();
    [
        (CA_CRT, pem.clone()),
        (TLS_CRT, pem),
        (TLS_KEY, key.serialize_pem().into_bytes()),
    ]
    .map(|(key, value)| (key.to_owned(), ByteString(value)))
    .into()
}

#[tokio::test(start_paused = true)]
async fn the_secrets_are_deleted_for_an_issuer_that_creates_its_own() {
    let api = FakeApi::default();
    let reconciler = start(api.client());
    reconcile(&reconciler, now(), &[]).await.unwrap();
    assert!(
        release_to_issuer(&reconciler, NewIssuer::CreatesSecrets, &[])
            .await
            .unwrap()
    );
    assert_eq!(existing(&api), Vec::<String>::new());
}

#[tokio::test(start_paused = true)]
async fn the_service_ca_cannot_use_a_secret_of_others() {
    let api = FakeApi::default();
    let reconciler = start(api.client());
    let owner = owner();
    let endpoints = endpoints();
    let input = SecretInput {
        now: now(),
        owner: &owner,
        endpoints: &endpoints,
        live: &[],
    };
    let room = async || {
        sleep(Duration::from_millis(10)).await;
        reconciler
            .check_service_ca(&endpoints[0], Some("present"), input)
            .await
    };
    assert!(room().await.is_ok(), "no Secret exists");
    let annotate = |key: &str, value: &str| {
        change(&api, OPERATOR, |secret| {
            let annotations = secret.metadata.annotations.get_or_insert_default();
            annotations.insert(key.into(), value.into());
        });
    };
    annotate("note", "any");
    let error = room().await.unwrap_err();
    assert!(!error.is_transient());
    let text = error.to_string();
    assert!(
        text.contains(OPERATOR) && text.contains("delete it"),
        "{text}"
    );
    annotate("service.beta.openshift.io/originating-service-name", "any");
    for stage in ["alpha", "beta"] {
        let key = format!("service.{stage}.openshift.io/originating-service-uid");
        annotate(&key, "present");
        assert!(room().await.is_ok(), "the service CA has created it");
        let without_service = reconciler.check_service_ca(&endpoints[0], None, input);
        assert!(without_service.await.is_err());
        annotate(&key, "former");
        assert!(room().await.is_err(), "it was restored");
    }
    annotate(
        "service.beta.openshift.io/originating-service-uid",
        "present",
    );
    annotate("cert-manager.io/certificate-name", "any");
    assert!(room().await.is_err(), "cert-manager has written to it");
}

#[tokio::test(start_paused = true)]
async fn removal_keeps_the_secrets_of_others() {
    let api = FakeApi::default();
    change(&api, OPERATOR, |secret| {
        secret.type_ = Some("Opaque".into());
    });
    let reconciler = start(api.client());
    reconcile(&reconciler, now(), &[]).await.unwrap();
    reconciler.remove(&owner()).await.unwrap();
    assert_eq!(existing(&api), [OPERATOR]);
}

#[tokio::test(start_paused = true)]
async fn no_error_and_no_event_contains_a_key() {
    let api = FakeApi::default();
    let reconciler = start(api.client());
    reconcile(&reconciler, now(), &[]).await.unwrap();
    let key = serving_certificate(&ca()).to_secret(&Bundle::default())[TLS_KEY].clone();
    change(&api, CA, |secret| {
        let data = secret.data.get_or_insert_default();
        data.insert("ca.crt".into(), key.clone());
    });
    let outcome = reconcile(&reconciler, at(1.0), &[]).await.unwrap();
    let text = format!("{outcome:?}");
    let key = String::from_utf8(key.0).unwrap();
    for line in key.lines() {
        assert!(!text.contains(line), "{text}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn two_replicas_that_start_at_once_agree_on_one_ca(
        one in proptest::collection::vec(0u8..4, 1..12),
        other in proptest::collection::vec(0u8..4, 1..12),
        dies_after in proptest::option::of(0usize..4),
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .build()
            .unwrap();
        runtime.block_on(async {
            let api = FakeApi::default();
            let writes = dies_after.unwrap_or(usize::MAX);
            let first = start(interrupted(&api, usize::MAX, &one));
            let second = start(interrupted(&api, writes, &other));
            let (first, second) =
                tokio::join!(reconcile(&first, now(), &[]), reconcile(&second, now(), &[]));
            let outcome = first.unwrap();
            if let Ok(second) = second {
                assert_eq!(outcome.bundle, second.bundle);
            }
            assert_eq!(outcome.bundle.certificates().len(), 1);
            let last = reconcile(&start(api.client()), now(), &[]).await.unwrap();
            assert_eq!(last.bundle, outcome.bundle);
            assert_all_verified(&api, &last.bundle, now());
        });
    }
}

#[tokio::test(start_paused = true)]
async fn a_secret_of_others_does_not_shorten_the_replacement_of_a_lost_ca() {
    let api = FakeApi::default();
    change(&api, INJECTOR, |_| {});
    let reconciler = start(api.client());
    let first = reconcile(&reconciler, now(), &[]).await.unwrap().bundle;
    api.delete(SECRETS, CA);
    let repaired = reconcile(&reconciler, at(1.0), &[first]).await.unwrap();
    assert_eq!(repaired.phase, RotationPhase::Publishing);
}
