//! The move back: the upstream operator adopts the objects of this operator, as
//! `docs/install/migrate-back.md` describes.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::json;

use super::{
    SERVICE_NAME, Workloads, bundle, count_denials, create_upstream_objects, to_workloads,
    upstream_webhook_denies,
};
use crate::support::NAMESPACE;
use crate::support::chart;
use crate::support::kinds::{
    CONFIG, DAEMON_SET, Kind, LEASE, MUTATING, SECRET, SERVICE, VALIDATING, text,
};
use crate::support::old_webhook::OldWebhook;
use crate::support::scene::{BOTH_WEBHOOKS, PATIENCE, Scene};
use crate::support::wait::eventually;

#[tokio::test]
async fn the_upstream_operator_adopts_the_objects_without_a_failed_call() -> Result<()> {
    let mut scene = Scene::installed().await?;
    scene.operator.keep_waits();
    let mut scene = scene.register().await?;
    chart::grant(scene.admin(), "dedicated").await?;
    let (stop, until) = tokio::sync::watch::channel(false);
    let denials = tokio::spawn(count_denials(scene.admin().clone(), until));

    // Dedicated workloads serve the webhooks, so that they continue without the operator.
    let Workloads {
        operator: mut dedicated,
        injector,
        webhook,
    } = to_workloads(&mut scene).await?;
    eventually(PATIENCE, "the new selector of the Service", async || {
        let service = scene.admin().must_get(SERVICE, SERVICE_NAME).await?;
        let selector = &service["spec"]["selector"];
        ensure!(
            *selector == json!({ "app": "operator-webhook" }),
            "{selector}"
        );
        Ok(())
    })
    .await?;
    // The proxy needs a moment to find the new pods.
    tokio::time::sleep(Duration::from_secs(2)).await;
    let config = scene.admin().must_get(CONFIG, "default").await?;
    dedicated.stop().await?;

    // The upstream operator starts with a bundle of both CAs, and its pods replace the old ones.
    let service = format!("{SERVICE_NAME}.{NAMESPACE}.svc");
    let old = OldWebhook::start(scene.cluster.address(20), "operator-webhook", &service).await?;
    let managed = bundle(
        &scene
            .admin()
            .must_get(VALIDATING, "sriov-operator-webhook-config")
            .await?,
    )?;
    let written = create_upstream_objects(scene.admin(), &config, &(managed + &old.ca)).await?;
    scene.add(old.pod());
    eventually(PATIENCE, "the old webhook to answer", async || {
        old.pod().probe.ready().await
    })
    .await?;
    webhook.stop().await?;
    injector.stop().await?;
    // The API server keeps its connections while the old pods run.
    upstream_webhook_denies(&scene).await?;
    stop.send_replace(true);
    let (by_old, by_new) = denials.await??;
    ensure!(
        by_old > 0 && by_new > 0,
        "the webhooks denied {by_old} and {by_new} policies"
    );

    // The objects have the specs of the upstream operator, without fields of this operator. Only
    // the upstream operator writes them.
    for object in &written {
        let kind = Kind::of(object)?;
        let now = scene
            .admin()
            .must_get(kind, text(object, "/metadata/name"))
            .await?;
        ensure!(now["spec"] == object["spec"], "{now}");
        ensure!(now["webhooks"] == object["webhooks"], "{now}");
    }
    scene.has_webhooks(&BOTH_WEBHOOKS).await?;

    // The upstream operator removes the finalizer of its config after it has deleted the webhook
    // configurations. Nothing of this operator blocks this.
    scene.admin().delete(CONFIG, "default").await?;
    for (kind, name) in [
        (MUTATING, "network-resources-injector-config"),
        (MUTATING, "sriov-operator-webhook-config"),
        (VALIDATING, "sriov-operator-webhook-config"),
    ] {
        scene.admin().delete(kind, name).await?;
    }
    let mut marked = scene.admin().must_get(CONFIG, "default").await?;
    marked["metadata"]["finalizers"] = json!([]);
    scene.admin().replace(&marked).await?;
    scene.is_deleted(CONFIG, "default").await?;
    // The garbage collector deletes the owned objects. Only the Lease remains, as the documentation
    // says.
    let uid = &config["metadata"]["uid"];
    for kind in [DAEMON_SET, SERVICE, SECRET] {
        for object in scene.admin().list(kind).await? {
            let owner = &object["metadata"]["ownerReferences"][0]["uid"];
            ensure!(
                owner == uid || object["metadata"]["namespace"] != NAMESPACE,
                "{object}"
            );
        }
    }
    scene.admin().must_get(LEASE, "sriov-operator").await?;
    Ok(())
}
