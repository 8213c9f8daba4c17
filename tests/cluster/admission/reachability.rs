//! The operator and `status` test with dry runs if the API server reaches the webhooks.

use std::path::Path;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::support::account::Account;
use crate::support::issuer::{Issuer, Role, StandIn};
use crate::support::kinds::{CLUSTER_ROLE, CONFIG, MUTATING, text};
use crate::support::rights::has_right;
use crate::support::scene::{BOTH_WEBHOOKS, PATIENCE, Scene};
use crate::support::wait::eventually;
use crate::support::{cli, manifests, world};

/// Waits until `WebhookUnreachable` has a reason and a text, and returns the condition `Degraded`.
async fn stores(scene: &Scene, reason: &str, said: &str) -> Result<Value> {
    eventually(PATIENCE * 3, "the result of the dry runs", async || {
        let config = scene.admin().must_get(CONFIG, "default").await?;
        let stored = world::condition(&config, "WebhookUnreachable")?;
        ensure!(stored["reason"] == reason, "{stored}");
        ensure!(text(&stored, "/message").contains(said), "{stored}");
        world::condition(&config, "Degraded")
    })
    .await
}

async fn status(kubeconfig: &Path) -> Result<Value> {
    let output = cli::run(kubeconfig, &["status", "-o=json"]).await?;
    Ok(serde_json::from_str(&output.succeeded()?)?)
}

#[tokio::test]
async fn unreachable_webhooks_show_until_they_are_repaired() -> Result<()> {
    let mut scene = Scene::registered().await?;
    let role = scene
        .admin()
        .must_get(CLUSTER_ROLE, "sriov-operator-reader")
        .await?;
    let account = Account::create(&scene.cluster, "reader").await?;
    account.grant("reader", &role["rules"], None).await?;
    has_right(scene.admin(), "reader", "list", CONFIG).await?;
    let reader = account.write_kubeconfig().await?;
    let admin = scene.cluster.admin_kubeconfig();
    stores(&scene, "AsExpected", "reaches").await?;

    // Only a user who may send the dry runs sees a failure before the operator does.
    scene.operator.stop().await?;
    scene.remove(&scene.operator.pod());
    let tested = status(&admin).await?;
    ensure!(tested["webhookTest"]["result"] == "failed", "{tested}");
    ensure!(
        tested["problems"].to_string().contains("NO_PROXY"),
        "{tested}"
    );
    let stored = status(&reader).await?["webhookTest"].take();
    ensure!(
        stored["result"] == "passed" && stored["storedSince"].is_string(),
        "{stored}"
    );

    scene.operator.start()?;
    for configuration in BOTH_WEBHOOKS {
        let said = format!("the API server cannot call {configuration}: failed to call webhook");
        let degraded = stores(&scene, "CallFailed", &said).await?;
        ensure!(text(&degraded, "/message").contains(&said), "{degraded}");
    }
    let screen = cli::run(&reader, &["status", "-o=wide"]).await?.out;
    ensure!(
        screen.contains(" ago: the API server cannot call"),
        "{screen}"
    );
    // A test entry blocks no real write.
    let label =
        json!({"metadata": {"labels": {"sriovnetwork.openshift.io/webhook-test": "injector"}}});
    scene.admin().merge(CONFIG, "default", &label).await?;
    scene
        .admin()
        .merge(CONFIG, "default", &json!({"metadata": {"labels": null}}))
        .await?;

    scene.add(scene.operator.pod());
    let degraded = stores(&scene, "AsExpected", "reaches").await?;
    ensure!(degraded["status"] == "False", "{degraded}");
    let tested = status(&admin).await?["webhookTest"].take();
    ensure!(
        tested["result"] == "passed" && tested["storedSince"].is_null(),
        "{tested}"
    );
    let config = scene.admin().must_get(CONFIG, "default").await?;
    ensure!(config["metadata"]["labels"].is_null(), "{config}");
    scene.is_quiet("after the repair").await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn the_webhooks_of_copied_templates_are_not_tested() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let copy = manifests::root().join("tests/data/templates/0.1.0");
    scene
        .operator
        .set("TEMPLATES_DIR", &copy.display().to_string());
    let scene = scene.register().await?;
    let degraded = stores(&scene, "NotTested", "has no test entry").await?;
    ensure!(degraded["status"] == "False", "{degraded}");
    let report = status(&scene.cluster.admin_kubeconfig()).await?;
    ensure!(report["webhookTest"]["result"] == "notTested", "{report}");
    Ok(())
}

/// With `PREVIOUS_OPERATOR`, the test is an upgrade and the way back.
#[tokio::test]
async fn entries_come_and_go_although_cert_manager_owns_their_bundles() -> Result<()> {
    let cert_manager = "ADMISSION_CONTROLLERS_CERTIFICATES_CERT_MANAGER_ENABLED";
    let mut scene = Scene::installed().await?;
    scene.operator.set(cert_manager, "true");
    let _stand_in = StandIn::start(scene.admin(), Role::CertManager, Issuer::new("issuer")?);
    let mut scene = scene.register().await?;
    let admin = scene.admin().clone();
    let entries = async || -> Result<Value> {
        Ok(admin
            .must_get(MUTATING, "network-resources-injector-config")
            .await?["webhooks"]
            .take())
    };
    let before = entries().await?;

    scene.operator.stop().await?;
    scene.operator.set("REQUIRE_INJECTOR", "true");
    scene.operator.start()?;
    eventually(PATIENCE, "the entry for pods with networks", async || {
        let now = entries().await?;
        ensure!(
            now[0] == before[0] && now[2]["failurePolicy"] == "Fail",
            "{now}"
        );
        ensure!(now[2]["clientConfig"] == now[0]["clientConfig"], "{now}");
        Ok(())
    })
    .await?;
    stores(&scene, "AsExpected", "reaches").await?;

    scene.operator.stop().await?;
    let mut successor = scene.replica(2).await?;
    successor.set(cert_manager, "true");
    successor.start()?;
    eventually(PATIENCE, "the former entries", async || {
        let now = entries().await?;
        ensure!(now == before, "{now}");
        Ok(())
    })
    .await?;
    scene.is_ready().await?;
    scene.is_called().await
}
