//! The rotation of certificates with short lifetimes: no call fails, and the operator resumes after a kill in any phase.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::Method;
use serde_json::{Value, json};

use crate::support::issuer::{CONFIGURATIONS, live_bundle};
use crate::support::kinds::{SECRET, text};
use crate::support::load::Load;
use crate::support::operator::Operator;
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::wait::eventually;
use crate::support::{NAMESPACE, SERVICE_ACCOUNT, is_long};

const CA_SECRET: &str = "sriov-operator-ca";

/// The lifetime of the certificates and the duration of the load in seconds.
struct Pace {
    ca: u64,
    certificate: u64,
    lasts: u64,
    /// The lowest number of CAs.
    cas: usize,
}

/// `LONG=1` (`make long`) takes three minutes, with a CA lifetime of one minute.
fn pace() -> Pace {
    if is_long() {
        return Pace {
            ca: 60,
            certificate: 20,
            lasts: 180,
            cas: 4,
        };
    }
    Pace {
        ca: 30,
        certificate: 15,
        lasts: 75,
        cas: 3,
    }
}

fn arguments(operator: &mut Operator, pace: &Pace) {
    operator.argument(&format!("--ca-lifetime={}s", pace.ca));
    operator.argument(&format!("--certificate-lifetime={}s", pace.certificate));
    operator.argument("--rotation-settle-time=2s");
}

async fn ca_data(scene: &Scene) -> Result<Value> {
    let secret = scene.admin().must_get(SECRET, CA_SECRET).await?;
    Ok(secret["data"].clone())
}

/// Returns the certificates of a bundle. A duplicate is an error.
fn certificates(bundle: &str) -> Result<BTreeSet<String>> {
    let blocks: Vec<String> = bundle
        .split_inclusive("-----END CERTIFICATE-----\n")
        .map(str::to_owned)
        .collect();
    let unique: BTreeSet<String> = blocks.iter().cloned().collect();
    ensure!(unique.len() == blocks.len(), "the bundle has a CA twice");
    Ok(unique)
}

/// Creates a token of the operator's ServiceAccount that is valid until its Secret is deleted.
async fn bound_token(scene: &Scene, name: &str) -> Result<String> {
    let anchor = json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": { "name": name, "namespace": NAMESPACE },
    });
    scene.admin().create(&anchor).await?;
    let path = format!("/api/v1/namespaces/{NAMESPACE}/serviceaccounts/{SERVICE_ACCOUNT}/token");
    let request = json!({
        "apiVersion": "authentication.k8s.io/v1",
        "kind": "TokenRequest",
        "spec": {
            "expirationSeconds": 3600,
            "boundObjectRef": { "apiVersion": "v1", "kind": "Secret", "name": name },
        },
    });
    let answer = scene
        .admin()
        .call(Method::POST, &path, "application/json", Some(&request))
        .await?
        .object()?;
    Ok(text(&answer, "/status/token").to_owned())
}

#[tokio::test]
async fn no_call_fails_during_rotations_and_changes_of_tokens() -> Result<()> {
    let pace = pace();
    let mut scene = Scene::installed().await?;
    let mut second = scene.replica(2).await?;
    // The kubelet replaces mounted tokens in time. The operator must read the file again.
    let token = scene.cluster.directory().join("token");
    std::fs::write(&token, bound_token(&scene, "first-token").await?)?;
    for operator in [&mut scene.operator, &mut second] {
        arguments(operator, &pace);
        operator.token_file(&token)?;
    }
    scene.configure(&both_webhooks()).await?;
    // Both replicas start at the same time without a Secret. Only one CA must exist.
    scene.operator.start()?;
    second.start()?;
    scene.is_ready().await?;
    scene.operator.ready().await?;
    second.ready().await?;
    let (kind, name) = CONFIGURATIONS[0];
    let first = certificates(&live_bundle(scene.admin(), kind, name).await?)?;
    ensure!(first.len() == 1, "the bundle has {} CAs", first.len());

    let load = Load::start(scene.admin(), 100).await?;
    let start = Instant::now();
    let lasts = Duration::from_secs(pace.lasts);
    let mut seen = first;
    let mut replaced = false;
    let mut revoked = false;
    while start.elapsed() < lasts {
        for (kind, name) in CONFIGURATIONS {
            let bundle = certificates(&live_bundle(scene.admin(), kind, name).await?)?;
            ensure!(bundle.len() <= 3, "a bundle holds {} CAs", bundle.len());
            seen.extend(bundle);
        }
        if !replaced {
            std::fs::write(&token, bound_token(&scene, "second-token").await?)?;
            replaced = true;
        }
        // A client may use a token for one minute after it has read the file.
        if !revoked && start.elapsed() > Duration::from_secs(61) {
            scene.admin().delete(SECRET, "first-token").await?;
            revoked = true;
        }
        if load.failures() > 0 {
            break;
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    let tally = load.stop().await;
    println!("{} CAs were published in {lasts:?}", seen.len());
    println!("the second replica:\n{}", second.log(40));
    scene
        .records_events(&[
            ("CertificateRenewed", "issues certificates now"),
            ("CertificateRenewed", "removed the CA that expired"),
            ("CertificateRenewed", "for Secret operator-webhook-cert"),
        ])
        .await?;
    tally.has_no_failures(usize::try_from(pace.lasts)? * 10)?;
    ensure!(seen.len() >= pace.cas, "only {} CAs", seen.len());
    ensure!(revoked, "the first token was not revoked");
    // The API server would deny the old token now.
    second.ready().await?;
    scene.operator.ready().await?;
    scene.was_allowed_everything()
}

/// The phase of the rotation, according to the CA Secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The new CA exists, but not all webhook configurations contain it.
    Publishing,
    /// All webhook configurations contain the new CA.
    Settling,
    /// The new CA signs the certificates, and the bundles still contain the old CA.
    Retiring,
}

fn is_in(phase: Phase, data: &Value) -> bool {
    let there = |key: &str| data[key].is_string();
    match phase {
        Phase::Publishing => there("next.crt") && !there("next.published"),
        Phase::Settling => there("next.published"),
        Phase::Retiring => there("retired.crt") && !there("next.crt"),
    }
}

#[tokio::test]
async fn a_rotation_resumes_after_a_kill_in_any_phase() -> Result<()> {
    let pace = Pace {
        ca: 24,
        certificate: 9,
        lasts: 0,
        cas: 0,
    };
    let mut scene = Scene::installed().await?;
    arguments(&mut scene.operator, &pace);
    // No other replica exists, so that the new process only waits for the end of the old Lease.
    scene.operator.argument("--leader-elect=false");
    scene.configure(&both_webhooks()).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    let first = ca_data(&scene).await?["ca.crt"].clone();

    let mut successor = Value::Null;
    let phases = [Phase::Publishing, Phase::Settling, Phase::Retiring];
    for (index, phase) in phases.into_iter().enumerate() {
        let rotation = Duration::from_secs(pace.ca);
        let data = eventually(rotation, &format!("phase {phase:?}"), async || {
            let data = ca_data(&scene).await?;
            // The first phases are short, so that the test may only see a later one.
            let seen = phases[index..].iter().any(|phase| is_in(*phase, &data));
            ensure!(seen, "the Secret has the keys {:?}", keys(&data));
            Ok(data)
        })
        .await?;
        scene.operator.kill();
        let created = data.get("next.crt").unwrap_or(&data["ca.crt"]).clone();
        if successor.is_null() {
            successor = created.clone();
        }
        ensure!(
            created == successor,
            "a second rotation began before {phase:?}"
        );
        scene.operator.start()?;
        scene.operator.ready().await?;
    }
    // The next rotation can retire the successor before the test reads the Secret.
    let data = eventually(PATIENCE, "the removal of the first CA", async || {
        let data = ca_data(&scene).await?;
        ensure!(
            data["retired.crt"] != first,
            "the Secret still has the old CA"
        );
        Ok(data)
    })
    .await?;
    ensure!(
        data["ca.crt"] == successor || data["retired.crt"] == successor,
        "the successor is not in force"
    );
    let (kind, name) = CONFIGURATIONS[0];
    eventually(PATIENCE, "bundles without the old CA", async || {
        let bundle = live_bundle(scene.admin(), kind, name).await?;
        let first = String::from_utf8(STANDARD.decode(first.as_str().context("no CA")?)?)?;
        ensure!(
            !bundle.contains(first.trim()),
            "the bundle still has the old CA"
        );
        certificates(&bundle).map(drop)
    })
    .await?;
    scene.is_ready().await?;
    let load = Load::start(scene.admin(), 20).await?;
    tokio::time::sleep(Duration::from_secs(1)).await;
    load.stop().await.has_no_failures(5)?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn expired_certificates_are_replaced_immediately() -> Result<()> {
    let pace = Pace {
        ca: 15,
        certificate: 10,
        lasts: 0,
        cas: 0,
    };
    let mut scene = Scene::installed().await?;
    arguments(&mut scene.operator, &pace);
    scene.configure(&both_webhooks()).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    let first = ca_data(&scene).await?["ca.crt"].clone();
    scene.operator.stop().await?;
    tokio::time::sleep(Duration::from_secs(pace.ca + 1)).await;

    // The CA, the certificates and the bundles have all expired.
    scene.operator.start()?;
    scene.operator.ready().await?;
    scene.is_ready().await?;
    let now = ca_data(&scene).await?["ca.crt"].clone();
    ensure!(now != first, "the expired CA is still in force");
    let load = Load::start(scene.admin(), 20).await?;
    tokio::time::sleep(Duration::from_secs(2)).await;
    load.stop().await.has_no_failures(10)?;
    scene.was_allowed_everything()
}

fn keys(data: &Value) -> Vec<&String> {
    data.as_object()
        .map(|data| data.keys().collect())
        .unwrap_or_default()
}
