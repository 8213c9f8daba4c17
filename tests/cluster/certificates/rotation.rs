//! The rotation of certificates with short lifetimes: no call fails, and the operator resumes after
//! a kill in any phase.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::Method;
use serde_json::{Value, json};

use crate::support::issuer::{CONFIGURATIONS, live_bundle};
use crate::support::kinds::{
    ADMISSION_POLICY, ADMISSION_POLICY_BINDING, MUTATING, SECRET, VALIDATING, text,
};
use crate::support::load::Load;
use crate::support::operator::Operator;
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::user::User;
use crate::support::wait::eventually;
use crate::support::{NAMESPACE, SERVICE_ACCOUNT};

const CA_SECRET: &str = "sriov-operator-ca";
/// The admission policy of [`block_bundles`].
const BLOCK: &str = "no-new-bundles";

/// The lifetimes of the certificates in seconds.
struct Pace {
    ca: u64,
    certificate: u64,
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
#[ignore = "takes three minutes: make long"]
async fn no_call_fails_during_rotations_and_changes_of_tokens() -> Result<()> {
    let pace = Pace {
        ca: 60,
        certificate: 20,
    };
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
    let lasts = Duration::from_secs(180);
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
    tally.has_no_failures(1800)?;
    ensure!(seen.len() >= 4, "only {} CAs", seen.len());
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

/// Denies all changes of webhook configurations, so that the operator cannot publish a CA.
async fn block_bundles(admin: &User) -> Result<()> {
    let rule = json!({
        "apiGroups": [MUTATING.api_version.trim_end_matches("/v1")], "apiVersions": ["v1"], "operations": ["UPDATE"],
        "resources": [MUTATING.plural, VALIDATING.plural],
    });
    let policy = json!({ "matchConstraints": { "resourceRules": [rule] }, "validations": [{ "expression": "false" }] });
    let binding = json!({ "policyName": BLOCK, "validationActions": ["Deny"] });
    for (kind, spec) in [
        (ADMISSION_POLICY, policy),
        (ADMISSION_POLICY_BINDING, binding),
    ] {
        let object = json!({ "apiVersion": kind.api_version, "kind": kind.name, "metadata": { "name": BLOCK }, "spec": spec });
        admin.create(&object).await?;
    }
    let (kind, name) = CONFIGURATIONS[0];
    eventually(PATIENCE, "the admission policy to apply", async || {
        let answer = admin.ask_update(&admin.must_get(kind, name).await?).await?;
        ensure!(answer.message().contains(BLOCK), "{answer:?}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_rotation_resumes_after_a_kill_in_any_phase() -> Result<()> {
    // The rotation begins after 48 s, and the first CA expires 24 s later.
    let pace = Pace {
        ca: 72,
        certificate: 72,
    };
    let mut scene = Scene::installed().await?;
    arguments(&mut scene.operator, &pace);
    // The phase `Settling` lasts until the test shortens this time.
    scene.operator.argument("--rotation-settle-time=23s");
    // No other replica exists, so that the new process only waits for the end of the old Lease.
    scene.operator.argument("--leader-elect=false");
    scene.configure(&both_webhooks()).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    let first = ca_data(&scene).await?["ca.crt"].clone();

    block_bundles(scene.admin()).await?;
    let mut successor = Value::Null;
    let rotation = Duration::from_secs(pace.ca);
    for phase in [Phase::Publishing, Phase::Settling, Phase::Retiring] {
        let has_phase = async |scene: &Scene| {
            let data = ca_data(scene).await?;
            ensure!(
                is_in(phase, &data),
                "the Secret has the keys {:?}",
                keys(&data)
            );
            Ok(data)
        };
        eventually(rotation, &format!("phase {phase:?}"), async || {
            has_phase(&scene).await
        })
        .await?;
        scene.operator.kill();
        let data = has_phase(&scene)
            .await
            .with_context(|| format!("the kill missed the phase {phase:?}"))?;
        let created = data.get("next.crt").unwrap_or(&data["ca.crt"]).clone();
        if successor.is_null() {
            successor = created.clone();
        }
        ensure!(
            created == successor,
            "a second rotation began before {phase:?}"
        );
        match phase {
            Phase::Publishing => {
                scene
                    .admin()
                    .delete(ADMISSION_POLICY_BINDING, BLOCK)
                    .await?;
            }
            Phase::Settling => scene.operator.argument("--rotation-settle-time=2s"),
            Phase::Retiring => {}
        }
        scene.operator.start()?;
        scene.operator.ready().await?;
    }
    // The next rotation can retire the successor before the test reads the Secret.
    let data = eventually(rotation, "the removal of the first CA", async || {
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
        .map_or_default(|data| data.keys().collect())
}
