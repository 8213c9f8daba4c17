//! Dedicated serving: separate workloads serve the webhooks, with only the rights that they need.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::json;

use crate::support::chart;
use crate::support::issuer::{Issuer, Role, StandIn, trust_only};
use crate::support::kinds::{CONFIG, DAEMON_SET, EVENT, MUTATING, NODE, POLICY, SERVICE, text};
use crate::support::load::Load;
use crate::support::scene::{INJECTOR_WEBHOOK, OPERATOR_WEBHOOKS, PATIENCE, Scene, both_webhooks};
use crate::support::wait::{eventually, throughout};
use crate::support::{NAMESPACE, world};

/// Starts an operator with dedicated serving, and without a config.
async fn start_dedicated() -> Result<Scene> {
    let mut scene = Scene::installed().await?;
    chart::grant(scene.admin(), "dedicated").await?;
    scene.operator.set("ADMISSION_SERVING", "dedicated");
    scene.operator.start()?;
    Ok(scene)
}

#[tokio::test]
async fn separate_workloads_serve_the_webhooks() -> Result<()> {
    let mut scene = start_dedicated().await?;
    scene.configure(&both_webhooks()).await?;

    // The operator registers a webhook only after its server responds.
    let operator_webhook = scene.run_pod_of("operator-webhook", 11).await?;
    scene.has_webhooks(OPERATOR_WEBHOOKS).await?;
    throughout(Duration::from_secs(1), "an injector alone", async || {
        let missing = scene
            .admin()
            .get(MUTATING, "network-resources-injector-config")
            .await?;
        ensure!(missing.is_none(), "the injector is registered");
        Ok(())
    })
    .await?;
    let injector = scene.run_pod_of("network-resources-injector", 12).await?;
    scene.is_ready().await?;
    scene
        .has_webhooks(&[OPERATOR_WEBHOOKS, INJECTOR_WEBHOOK].concat())
        .await?;

    // The webhooks work without the operator.
    scene.operator.stop().await?;
    let spec = |vfs: u16| {
        json!({
            "resourceName": "fast_nics",
            "nodeSelector": { "node-role.kubernetes.io/worker": "" },
            "numVfs": vfs,
            "nicSelector": { "pfNames": ["ens1f0"] },
        })
    };
    let defaulted = scene
        .admin()
        .ask_create(&world::custom(POLICY, "nics", &spec(8)))
        .await?
        .object()?;
    ensure!(defaulted["spec"]["priority"] == 99, "{defaulted}");
    let denied = scene
        .admin()
        .ask_create(&world::custom(POLICY, "nics", &spec(500)))
        .await?;
    ensure!(
        denied.message().contains("spec.numVfs"),
        "the answer is {denied:?}"
    );
    let pod = scene
        .admin()
        .ask_create(&world::pod("app", &format!("{NAMESPACE}/nowhere")))
        .await?;
    ensure!(pod.message().contains("nowhere"), "the answer is {pod:?}");

    // Each webhook server follows the log level, and requests only what its role allows.
    let level = json!({ "spec": { "logLevel": 0 } });
    scene.admin().merge(CONFIG, "default", &level).await?;
    eventually(Duration::from_secs(10), "both to be ready", async || {
        operator_webhook.pod().probe.ready().await?;
        injector.pod().probe.ready().await
    })
    .await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn after_a_change_to_in_process_the_workloads_are_deleted() -> Result<()> {
    let mut scene = start_dedicated().await?;
    scene
        .configure(&json!({ "enableOperatorWebhook": true, "enableInjector": false }))
        .await?;
    let _pod = scene.run_pod_of("operator-webhook", 11).await?;
    scene.is_ready().await?;
    scene.operator.stop().await?;
    chart::grant(scene.admin(), "in-process").await?;
    scene.operator.set("ADMISSION_SERVING", "in-process");
    scene.operator.start()?;
    eventually(PATIENCE, "the workload to be deleted", async || {
        let left: Vec<String> = scene
            .objects()
            .await?
            .into_keys()
            .filter(|name| {
                let of_webhook = name.contains(" operator-webhook");
                of_webhook && !name.contains("-service") && !name.contains("-cert")
            })
            .collect();
        ensure!(left.is_empty(), "these objects still exist: {left:?}");
        Ok(())
    })
    .await?;
    let service = scene
        .admin()
        .must_get(SERVICE, "operator-webhook-service")
        .await?;
    let selected = text(&service, "/spec/selector/app.kubernetes.io~1name");
    ensure!(selected == "sriov-operator", "{service}");
    scene.is_ready().await
}

/// Restarts the operator with cert-manager and another backend. The Certificates come after the
/// restart, so only the annotations of the webhook configurations can bring their CA.
async fn change_mode_and_backend(mut scene: Scene, serving: &str) -> Result<()> {
    let admin = &scene.admin().clone();
    scene.operator.stop().await?;
    chart::grant(admin, serving).await?;
    scene.operator.keep_waits();
    scene.operator.set("ADMISSION_SERVING", serving);
    let cert_manager = "ADMISSION_CONTROLLERS_CERTIFICATES_CERT_MANAGER_ENABLED";
    scene.operator.set(cert_manager, "true");
    scene.operator.argument("--rotation-settle-time=1s");
    scene.operator.start()?;
    scene.operator.ready().await?;
    let load = Load::start(admin, 10).await?;
    scene
        .is_not_ready("OperatorConfigSyncFailed", &["new backend"])
        .await?;

    let issuer = Issuer::new("cert-manager")?;
    let ca = issuer.bundle();
    let _stand_in = StandIn::start(admin, Role::CertManager, issuer);
    let mut pods = Vec::new();
    if serving == "dedicated" {
        pods.push(scene.run_pod_of("operator-webhook", 11).await?);
        pods.push(scene.run_pod_of("network-resources-injector", 12).await?);
    }
    trust_only(admin, &ca, 2 * PATIENCE).await?;
    scene.is_ready().await?;
    let service = admin.must_get(SERVICE, "operator-webhook-service").await?;
    let selected = text(&service, "/spec/selector/app.kubernetes.io~1name");
    let is_in_process = selected == "sriov-operator";
    ensure!(is_in_process == pods.is_empty(), "{service}");
    load.stop().await.has_no_failures(1)
}

#[tokio::test]
async fn one_upgrade_changes_to_cert_manager_and_to_dedicated_serving() -> Result<()> {
    change_mode_and_backend(Scene::registered().await?, "dedicated").await
}

#[tokio::test]
async fn one_upgrade_changes_to_cert_manager_and_to_in_process_serving() -> Result<()> {
    let mut scene = start_dedicated().await?;
    scene.configure(&both_webhooks()).await?;
    let _operator_webhook = scene.run_pod_of("operator-webhook", 11).await?;
    let _injector = scene.run_pod_of("network-resources-injector", 12).await?;
    scene.is_ready().await?;
    change_mode_and_backend(scene, "in-process").await
}

#[tokio::test]
async fn the_keys_stay_on_the_control_plane_if_it_has_nodes() -> Result<()> {
    let scene = start_dedicated().await?;
    scene.configure(&both_webhooks()).await?;
    for label in [None, Some(""), None] {
        let labels = json!({ "node-role.kubernetes.io/control-plane": label });
        let patch = json!({ "metadata": { "labels": labels } });
        scene.admin().merge(NODE, "worker-0", &patch).await?;
        eventually(PATIENCE, "the affinity", async || {
            for name in ["operator-webhook", "network-resources-injector"] {
                let live = scene.admin().must_get(DAEMON_SET, name).await?;
                let nodes = &live["spec"]["template"]["spec"]["affinity"]["nodeAffinity"];
                let required = &nodes["requiredDuringSchedulingIgnoredDuringExecution"];
                ensure!(required.is_null() == label.is_none(), "{name}: {nodes}");
            }
            Ok(())
        })
        .await?;
    }
    Ok(())
}

#[tokio::test]
async fn the_condition_names_a_workload_without_a_node() -> Result<()> {
    let scene = start_dedicated().await?;
    scene.configure(&both_webhooks()).await?;
    let status = json!({ "observedGeneration": 1, "desiredNumberScheduled": 0 });
    eventually(PATIENCE, "the condition", async || {
        let admin = scene.admin();
        admin
            .merge_status(DAEMON_SET, "operator-webhook", &status)
            .await?;
        let status = admin.must_get(CONFIG, "default").await?["status"].to_string();
        ensure!(status.contains("a node for its DaemonSet"), "{status}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn the_condition_names_the_reason_why_a_server_gets_no_successor() -> Result<()> {
    let mut scene = start_dedicated().await?;
    let admin = scene.admin().clone();
    let name = "operator-webhook";
    let spec = json!({ "enableOperatorWebhook": true, "enableInjector": false });
    scene.configure(&spec).await?;
    // The status has no updated pod, as at the beginning of an update.
    let _server = scene.run_pod_of(name, 11).await?;
    scene.is_ready().await?;
    let live = admin.must_get(DAEMON_SET, name).await?;
    let update = &live["spec"]["updateStrategy"]["rollingUpdate"];
    ensure!(*update == json!({ "maxUnavailable": 0, "maxSurge": "33%" }));

    let pod = |suffix: &str| {
        let metadata = json!({ "name": format!("{name}-{suffix}"), "namespace": NAMESPACE, "labels": { "app": name } });
        json!({ "apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": live["spec"]["template"]["spec"] })
    };
    let event = json!({
        "apiVersion": EVENT.api_version, "kind": EVENT.name,
        "metadata": { "name": "denied", "namespace": NAMESPACE },
        "involvedObject": { "kind": "DaemonSet", "name": name, "namespace": NAMESPACE },
        "type": "Warning", "reason": "FailedCreate", "message": "exceeded quota", "lastTimestamp": "2026-01-01T00:00:00Z",
    });
    admin.create(&event).await?;
    admin.create(&pod("old")).await?;
    let said = "has no pods to replace 1 of its old ones: exceeded quota";
    scene
        .is_not_ready("OperatorConfigSyncFailed", &[said])
        .await?;
    admin.create(&pod("new")).await?;
    scene.is_ready().await
}
