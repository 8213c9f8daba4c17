//! The operator registers a webhook after the API server can call it.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::json;
use tokio::{sync::watch, time::Instant};

use crate::support::kinds::{CONFIG, POLICY};
use crate::support::scene::{BOTH_WEBHOOKS, OPERATOR_WEBHOOKS, Scene, both_webhooks};
use crate::support::user::User;
use crate::support::wait::{eventually, throughout};
use crate::support::world;

/// Longer than the operator tries to call a webhook.
const CALL_LIMIT: Duration = Duration::from_secs(45);

/// The smallest number of policies that show if requests fail.
const POLICIES: usize = 30;

/// Creates a valid policy repeatedly, at least [`POLICIES`] times. Fails at the first error.
async fn create_policies(admin: User, until: watch::Receiver<bool>) -> Result<()> {
    let spec = json!({
        "resourceName": "fast_nics",
        "nodeSelector": { "node-role.kubernetes.io/worker": "" },
        "numVfs": 8,
        "nicSelector": { "pfNames": ["ens1f0"] },
    });
    let policy = world::custom(POLICY, "nics", &spec);
    let mut created = 0;
    while created < POLICIES || !*until.borrow() {
        admin.ask_create(&policy).await?.object()?;
        created += 1;
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    Ok(())
}

#[tokio::test]
async fn no_request_fails_during_an_installation() -> Result<()> {
    let mut scene = Scene::installed().await?;
    // The process is ready, but no node has the endpoints of the Services yet.
    let pod = scene.operator.pod();
    scene.remove(&pod);
    let (stop, until) = watch::channel(false);
    let policies = tokio::spawn(create_policies(scene.admin().clone(), until));
    scene.configure(&both_webhooks()).await?;
    scene.operator.start()?;
    scene.operator.ready().await?;
    scene
        .is_not_ready(
            "OperatorConfigSyncFailed",
            &["operator-webhook: waiting for an answer to a call through its Service"],
        )
        .await?;
    throughout(Duration::from_secs(2), "no webhook", async || {
        let webhooks = scene.webhooks().await?;
        ensure!(webhooks.is_empty(), "registered are {webhooks:?}");
        Ok(())
    })
    .await?;
    scene.add(pod);
    scene.has_webhooks(&BOTH_WEBHOOKS).await?;
    scene.is_ready().await?;
    tokio::time::sleep(Duration::from_secs(1)).await;
    stop.send_replace(true);
    policies.await??;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_webhook_that_only_the_operator_cannot_reach_is_registered_after_30_seconds() -> Result<()>
{
    let mut scene = Scene::installed().await?;
    scene.remove(&scene.operator.pod());
    scene
        .configure(&json!({ "enableOperatorWebhook": true, "enableInjector": false }))
        .await?;
    let started = Instant::now();
    scene.operator.start()?;
    // The start of the operator comes before the 30 seconds, and a reconcile after them.
    eventually(2 * CALL_LIMIT, "the webhooks", async || {
        let webhooks = scene.webhooks().await?;
        ensure!(webhooks == OPERATOR_WEBHOOKS, "registered are {webhooks:?}");
        Ok(())
    })
    .await?;
    let waited = started.elapsed();
    ensure!(waited >= Duration::from_secs(30), "only {waited:?}");
    scene
        .records_events(&[("WebhookUnreachable", "operator-webhook is registered")])
        .await?;
    scene.is_ready().await
}

#[tokio::test]
async fn the_webhooks_of_a_second_config_wait_for_a_call_too() -> Result<()> {
    let mut scene = Scene::registered().await?;
    scene.admin().delete(CONFIG, "default").await?;
    scene.is_deleted(CONFIG, "default").await?;
    let pod = scene.operator.pod();
    scene.remove(&pod);
    scene.configure(&both_webhooks()).await?;
    let waiting = "operator-webhook: waiting for an answer to a call through its Service";
    scene
        .is_not_ready("OperatorConfigSyncFailed", &[waiting])
        .await?;
    scene.has_webhooks(&[]).await?;
    scene.add(pod);
    scene.has_webhooks(&BOTH_WEBHOOKS).await?;
    scene.is_ready().await
}
