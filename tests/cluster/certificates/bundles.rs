//! The operator fills an empty `caBundle` for another issuer.

use std::sync::Arc;

use anyhow::{Result, ensure};
use futures::TryStreamExt as _;
use http::Method;
use k8s_openapi::api::admissionregistration::v1::ValidatingWebhookConfiguration;
use kube::api::{Api, WatchEvent, WatchParams};
use serde_json::json;

use super::installation::Installation;
use super::modes::{Mode, both_answer};
use crate::support::issuer::{CONFIGURATIONS, Role, StandIn, trust_only};
use crate::support::kinds::text;
use crate::support::scene::PATIENCE;
use crate::support::wait::eventually;

#[tokio::test]
async fn the_webhooks_do_not_wait_for_the_ca_injector_and_do_not_fight_it() -> Result<()> {
    let mut installation = Installation::prepared(Mode::CertManager).await?;
    let Installation { scene, issuer, .. } = &mut installation;
    let role = Role::CertManagerWithoutInjector;
    let _cert_manager = StandIn::start(scene.admin(), role, Arc::clone(issuer));
    scene.operator.argument("--require-injector=true");
    scene.operator.start()?;
    scene.is_ready().await?;
    both_answer(scene).await?;
    trust_only(scene.admin(), &issuer.bundle(), PATIENCE).await?;
    eventually(PATIENCE, "the usual failure policies", async || {
        for ((kind, name), entry) in CONFIGURATIONS.into_iter().zip([0, 0, 2]) {
            let live = scene.admin().must_get(kind, name).await?;
            ensure!(live["webhooks"][entry]["failurePolicy"] == "Fail", "{live}");
            ensure!(live["metadata"]["annotations"]["cert-manager.io/inject-ca-from"].is_string());
            let mut managers = live["metadata"]["managedFields"]
                .as_array()
                .into_iter()
                .flatten();
            let is_own = managers
                .any(|it| it["operation"] == "Apply" && it.to_string().contains("caBundle"));
            ensure!(!is_own, "the operator has applied the bundle of {name}");
        }
        Ok(())
    })
    .await?;

    installation.start_issuer();
    installation
        .scene
        .is_quiet("beside the CA injector")
        .await?;
    installation.scene.was_allowed_everything()
}

#[tokio::test]
async fn a_new_entry_gets_the_bundle_of_the_main_entry_and_changes_no_other() -> Result<()> {
    let Installation {
        mut scene,
        issuer,
        stand_in,
        ..
    } = Installation::working(Mode::ServiceCa).await?;
    drop(stand_in);
    let (kind, name) = CONFIGURATIONS[1];
    // An earlier release lacks the last entry.
    scene.operator.stop().await?;
    let path = format!("{}/{name}", kind.collection(None));
    let removal = json!([{ "op": "remove", "path": "/webhooks/3" }]);
    let content_type = "application/json-patch+json";
    let old = scene
        .admin()
        .call(Method::PATCH, &path, content_type, Some(&removal));
    let old = old.await?.object()?;
    let api = Api::<ValidatingWebhookConfiguration>::all(scene.admin().client());
    let version = text(&old, "/metadata/resourceVersion");
    let versions = api
        .watch(&WatchParams::default().timeout(120), version)
        .await?;
    let mut versions = std::pin::pin!(versions);

    scene.operator.start()?;
    while let Some(event) = versions.try_next().await? {
        let WatchEvent::Modified(live) = event else {
            continue;
        };
        let entries = &json!(live)["webhooks"];
        ensure!(entries[0]["failurePolicy"] == "Fail", "{entries}");
        if entries[3]["clientConfig"]["caBundle"].is_string() {
            break;
        }
    }
    let live = scene.admin().must_get(kind, name).await?;
    ensure!(
        text(&live, "/webhooks/3/name").starts_with("turn-off."),
        "{live}"
    );
    trust_only(scene.admin(), &issuer.bundle(), PATIENCE).await?;
    scene.is_ready().await
}
