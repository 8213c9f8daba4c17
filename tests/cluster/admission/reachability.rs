//! The operator and `status` test with dry runs if the API server reaches the webhooks.

use std::path::Path;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::support::account::Account;
use crate::support::issuer::{Issuer, Role, StandIn};
use crate::support::kinds::{CLUSTER_ROLE, CONFIG, MUTATING, text};
use crate::support::operator::PORT_VARIABLE;
use crate::support::rights::has_right;
use crate::support::scene::{BOTH_WEBHOOKS, PATIENCE, Scene};
use crate::support::wait::eventually;
use crate::support::{cli, manifests, world};

const CERT_MANAGER: &str = "ADMISSION_CONTROLLERS_CERTIFICATES_CERT_MANAGER_ENABLED";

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
    // The missing pod is the cause, so advice about the network would mislead.
    let problems = tested["problems"].to_string();
    ensure!(
        problems.contains("no ready pod serves") && !problems.contains("NO_PROXY"),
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
    scene.is_quiet("after the repair").await
}

#[tokio::test]
async fn the_webhooks_of_templates_without_test_entries_are_not_tested() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let copy = tempfile::tempdir()?;
    for (component, file) in [
        ("injector", "080-mutating.yaml"),
        ("operator-webhook", "080-mutating.yaml"),
        ("operator-webhook", "090-validating.yaml"),
    ] {
        let built_in = manifests::root().join("templates").join(component);
        let template = std::fs::read_to_string(built_in.join(file))?;
        let entries = template.split("\n  - name: ");
        let kept: Vec<&str> = entries.filter(|it| !it.starts_with("dry-run.")).collect();
        let folder = copy.path().join(component);
        std::fs::create_dir_all(&folder)?;
        std::fs::write(folder.join(file), kept.join("\n  - name: "))?;
    }
    scene
        .operator
        .set("TEMPLATES_DIR", &copy.path().display().to_string());
    let scene = scene.register().await?;
    let degraded = stores(&scene, "NotTested", "has no test entry").await?;
    ensure!(degraded["status"] == "False", "{degraded}");
    let report = status(&scene.cluster.admin_kubeconfig()).await?;
    ensure!(report["webhookTest"]["result"] == "notTested", "{report}");
    Ok(())
}

async fn entries(scene: &Scene) -> Result<Value> {
    let name = "network-resources-injector-config";
    Ok(scene.admin().must_get(MUTATING, name).await?["webhooks"].take())
}

/// Runs the operator with cert-manager, and then with one more entry. Returns the stopped operator
/// and the former entries.
async fn add_entry(role: Role) -> Result<(Scene, StandIn, Value)> {
    let mut scene = Scene::installed().await?;
    scene.operator.set(CERT_MANAGER, "true");
    scene.operator.set("REQUIRE_INJECTOR", "false");
    let stand_in = StandIn::start(scene.admin(), role, Issuer::new("issuer")?);
    let mut scene = scene.register().await?;
    let before = entries(&scene).await?;

    scene.operator.stop().await?;
    scene.operator.set("REQUIRE_INJECTOR", "true");
    scene.operator.start()?;
    eventually(PATIENCE, "the entry for pods with networks", async || {
        let now = entries(&scene).await?;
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
    Ok((scene, stand_in, before))
}

#[tokio::test]
async fn an_entry_is_removed_although_cert_manager_keeps_applying_its_bundle() -> Result<()> {
    let (mut scene, _stand_in, before) = add_entry(Role::CertManager).await?;
    scene.operator.set("REQUIRE_INJECTOR", "false");
    scene.operator.start()?;
    let now = eventually(PATIENCE, "the removal", async || {
        let now = entries(&scene).await?;
        ensure!(now[2].is_null(), "{now}");
        Ok(now)
    })
    .await?;
    ensure!(now[0] == before[0], "{now}");
    scene.is_ready().await
}

/// With `PREVIOUS_OPERATOR`, the test is an upgrade and the way back.
#[tokio::test]
async fn another_replica_restores_the_former_entries() -> Result<()> {
    let (mut scene, _stand_in, before) = add_entry(Role::OldCertManager).await?;
    let mut successor = scene.replica(2).await?;
    successor.set(CERT_MANAGER, "true");
    successor.set("REQUIRE_INJECTOR", "false");
    successor.start()?;
    eventually(PATIENCE, "the former entries", async || {
        let now = entries(&scene).await?;
        ensure!(now == before, "{now}");
        Ok(())
    })
    .await?;
    scene.is_ready().await?;
    scene.is_called().await
}

#[tokio::test]
#[ignore = "needs root"]
async fn the_webhooks_answer_on_the_default_port_as_root() -> Result<()> {
    let mut scene = Scene::installed().await?;
    scene.operator.set(PORT_VARIABLE, "");
    let scene = scene.register().await?;
    let service = &entries(&scene).await?[0]["clientConfig"]["service"];
    ensure!(service["port"] == 443, "{service}");
    stores(&scene, "AsExpected", "reaches").await.map(drop)
}
