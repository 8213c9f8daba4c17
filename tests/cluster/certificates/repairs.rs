//! A broken webhook blocks neither its toggle, nor its repair, nor the other webhook.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::json;

use super::installation::{Installation, provide};
use super::modes::{Mode, answers, both_answer, says};
use crate::offline::docs::pages::commands;
use crate::support::NAMESPACE;
use crate::support::helm::Helm;
use crate::support::issuer::{ENDPOINTS, secret};
use crate::support::kinds::{CONFIG, SECRET};
use crate::support::load::create_pod;
use crate::support::scene::{INJECTOR_WEBHOOK, PATIENCE, Scene};
use crate::support::shell::Shell;
use crate::support::user::DeniedBy;
use crate::support::wait::{eventually, throughout};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    MissingSecret,
    ExpiredCertificate,
    UnreachableService,
}

#[tokio::test]
async fn each_fault_of_each_mode_leaves_the_toggle_and_the_repair_of_the_page() -> Result<()> {
    for (mode, repair) in [
        (Mode::SelfSigned, "e2e:renew-certificates"),
        (Mode::CertManager, "e2e:renew-certificates"),
        (Mode::ServiceCa, "e2e:renew-certificates"),
        (Mode::Provided, "e2e:provide-certificates"),
    ] {
        let mut installation = Installation::working(mode).await?;
        for fault in [
            Fault::MissingSecret,
            Fault::ExpiredCertificate,
            Fault::UnreachableService,
        ] {
            break_and_repair(&mut installation, mode, fault, repair)
                .await
                .with_context(|| format!("{mode:?} with {fault:?}"))?;
        }
    }
    Ok(())
}

async fn break_and_repair(
    installation: &mut Installation,
    mode: Mode,
    fault: Fault,
    repair: &str,
) -> Result<()> {
    cause(installation, fault).await?;
    let scene = &installation.scene;
    // The operator replaces its own Secret at once.
    if (mode, fault) != (Mode::SelfSigned, Fault::MissingSecret) {
        let change = scene.reconfigure(&json!({ "logLevel": 1 })).await;
        let error = format!("{:#}", change.err().context("the webhook has answered")?);
        ensure!(error.contains("failed calling webhook"), "{error}");
    }

    let shell = Shell::new(&scene.cluster, Helm::Four)?;
    let turn_off = commands("e2e:turn-off-operator-webhook")?;
    shell.run(&turn_off).await?;
    scene.has_webhooks(INJECTOR_WEBHOOK).await?;
    if fault == Fault::UnreachableService {
        scene.add(scene.operator.pod());
    }
    eventually(PATIENCE, "the injector", async || {
        create_pod(scene.admin()).await
    })
    .await?;

    if fault != Fault::UnreachableService {
        write_certificates(installation, &shell)?;
        let repair = format!("NAMESPACE={NAMESPACE}\n{}", commands(repair)?);
        shell.run(&repair).await?;
    }
    installation.start_issuer();
    shell.run(&turn_off.replace("false", "true")).await?;
    installation.is_working().await
}

/// Breaks the operator webhook. The restart removes the certificate from the memory of the replica,
/// and ends the connections of the API server.
async fn cause(installation: &mut Installation, fault: Fault) -> Result<()> {
    installation.stand_in = None;
    let Installation { scene, issuer, .. } = installation;
    scene.operator.stop().await?;
    let (service, name) = ENDPOINTS[0];
    if fault == Fault::UnreachableService {
        scene.remove(&scene.operator.pod());
        scene.has_no_endpoint().await?;
    } else {
        scene.admin().delete(SECRET, name).await?;
    }
    if fault == Fault::ExpiredCertificate {
        let expired = issuer.issue_expired(service)?;
        let expired = secret(name, "kubernetes.io/tls", &expired, &issuer.bundle());
        scene.admin().create(&expired).await?;
    }
    scene.operator.start()
}

/// Writes the files that a user with provided certificates has.
fn write_certificates(installation: &Installation, shell: &Shell) -> Result<()> {
    let issuer = &installation.issuer;
    std::fs::write(shell.home().join("ca.crt"), issuer.bundle())?;
    for (service, _) in ENDPOINTS {
        let issued = issuer.issue(service)?;
        let file = shell.home().join(service.trim_end_matches("-service"));
        std::fs::write(file.with_extension("crt"), issued.certificate)?;
        std::fs::write(file.with_extension("key"), issued.key)?;
    }
    Ok(())
}

#[tokio::test]
async fn a_webhook_that_answers_reviews_the_update_that_turns_it_off() -> Result<()> {
    let mut scene = Scene::registered().await?;
    let config = scene.admin().must_get(CONFIG, "default").await?;
    let update = |spec| {
        let mut config = config.clone();
        json_patch::merge(&mut config["spec"], &spec);
        config
    };
    for off in [json!(false), json!(null)] {
        let selector = json!({ "no label!": "a" });
        let invalid =
            update(json!({ "enableOperatorWebhook": off, "configDaemonNodeSelector": selector }));
        let answer = scene.admin().ask_update(&invalid).await?;
        ensure!(answer.denied_by() == Some(DeniedBy::Webhook), "{answer:?}");
    }

    scene.operator.stop().await?;
    for (spec, is_allowed) in [
        (json!({ "enableOperatorWebhook": false }), true),
        (
            json!({ "enableOperatorWebhook": null, "enableInjector": false }),
            true,
        ),
        (json!(null), true),
        (json!({ "enableInjector": false }), false),
    ] {
        let answer = scene.admin().ask_update(&update(spec.clone())).await?;
        ensure!(answer.allowed() == is_allowed, "{spec}: {answer:?}");
    }
    ensure!(answers(&scene).await.is_err(), "a policy has no review");
    Ok(())
}

#[tokio::test]
async fn a_webhook_without_its_secret_does_not_stop_the_other() -> Result<()> {
    let Installation {
        mut scene, issuer, ..
    } = Installation::prepared(Mode::Provided).await?;
    scene
        .reconfigure(&json!({ "enableInjector": false }))
        .await?;
    provide(&scene, &issuer, &ENDPOINTS[..1]).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    scene.is_validating().await?;

    scene
        .reconfigure(&json!({ "enableInjector": true }))
        .await?;
    says(&scene, "Ready", &["False", ENDPOINTS[1].1]).await?;
    throughout(Duration::from_secs(2), "the operator webhook", async || {
        scene.operator.health().ready().await?;
        answers(&scene).await
    })
    .await?;
    // No replica has served the injector, so a new one replaces nothing.
    scene.operator.stop().await?;
    scene.operator.start()?;
    scene.operator.ready().await?;
    provide(&scene, &issuer, &ENDPOINTS[1..]).await?;
    scene.is_ready().await?;
    both_answer(&scene).await
}
