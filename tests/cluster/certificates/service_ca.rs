//! OpenShift's service CA, and Secrets that are in its way.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::json;

use super::modes::{Mode, both_answer, says};
use crate::support::issuer::{
    ENDPOINTS, EXPORTER, FAILURE_COUNTERS, Issuer, ORIGINATING_SERVICE, ORIGINATING_UID, Role,
    StandIn, asks_service_ca, secret, set_failures,
};
use crate::support::kinds::{SECRET, SERVICE};
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::wait::{eventually, throughout};

async fn with_exporter_images() -> Result<Scene> {
    let mut scene = Scene::installed().await?;
    for variable in [
        "METRICS_EXPORTER_IMAGE",
        "METRICS_EXPORTER_KUBE_RBAC_PROXY_IMAGE",
    ] {
        scene.operator.set(variable, "example.com/exporter:1");
    }
    Ok(scene)
}

async fn start_on_openshift(scene: &mut Scene) -> Result<()> {
    Mode::ServiceCa.grant(scene).await?;
    Mode::ServiceCa.set(&mut scene.operator, "");
    scene.operator.start()
}

/// Waits for the Secret of the service CA, and checks that no attempt has failed.
async fn is_issued(scene: &Scene, (service, name): (&str, &str)) -> Result<()> {
    eventually(PATIENCE, &format!("a new Secret {name}"), async || {
        let service = scene.admin().must_get(SERVICE, service).await?;
        let live = scene.admin().must_get(SECRET, name).await?;
        let metadata = &live["metadata"];
        let origin = &metadata["annotations"][ORIGINATING_UID];
        ensure!(
            *origin == service["metadata"]["uid"],
            "it is the Secret {}",
            metadata["uid"]
        );
        Ok(())
    })
    .await?;
    let live = scene.admin().must_get(SERVICE, service).await?;
    let annotations = &live["metadata"]["annotations"];
    ensure!(annotations[FAILURE_COUNTERS[0]].is_null(), "{annotations}");
    Ok(())
}

#[tokio::test]
async fn a_new_installation_asks_for_no_certificate_while_an_older_secret_has_the_name()
-> Result<()> {
    let mut scene = with_exporter_images().await?;
    let admin = &scene.admin().clone();
    let [operator, injector] = ENDPOINTS;
    let former = Issuer::new("former")?;
    for (service, name) in [operator, injector, EXPORTER] {
        let mut older = secret(name, "Opaque", &former.issue(service)?, &former.bundle());
        older["metadata"]["annotations"] =
            json!({ ORIGINATING_SERVICE: "other", ORIGINATING_UID: "former" });
        admin.create(&older).await?;
    }
    let _stand_in = StandIn::start(admin, Role::ServiceCa, Issuer::new("service-ca")?);
    start_on_openshift(&mut scene).await?;
    let gates = json!({ "metricsExporter": true });
    let spec = json!({ "enableOperatorWebhook": true, "featureGates": gates });
    scene.configure(&spec).await?;
    eventually(PATIENCE, "the exporter", async || {
        admin.must_get(SERVICE, EXPORTER.0).await
    })
    .await?;
    throughout(Duration::from_secs(2), "no request", async || {
        for (service, name) in [operator, EXPORTER] {
            let live = admin.get(SERVICE, service).await?.unwrap_or_default();
            ensure!(!asks_service_ca(&live, name), "{service} asks");
        }
        Ok(())
    })
    .await?;
    says(&scene, "Ready", &["False", operator.1, "delete it"]).await?;
    says(&scene, "Degraded", &[EXPORTER.1, "delete it"]).await?;
    for endpoint in [operator, EXPORTER] {
        admin.delete(SECRET, endpoint.1).await?;
        is_issued(&scene, endpoint).await?;
    }
    // The Secret of a disabled webhook is in nobody's way.
    scene.is_ready().await?;
    admin.delete(SECRET, injector.1).await?;
    scene.reconfigure(&both_webhooks()).await?;
    both_answer(&scene).await?;

    // A registered webhook keeps working, but withdraws its request.
    let foreign = json!({ "metadata": { "annotations": null } });
    admin.merge(SECRET, operator.1, &foreign).await?;
    says(&scene, "Degraded", &[operator.1, "delete it"]).await?;
    let asks = async |expected: bool| {
        eventually(PATIENCE, "the request", async || {
            let live = admin.must_get(SERVICE, operator.0).await?;
            ensure!(asks_service_ca(&live, operator.1) == expected);
            Ok(())
        })
        .await
    };
    asks(false).await?;
    scene.is_quiet("a Secret of others").await?;
    both_answer(&scene).await?;
    admin.delete(SECRET, operator.1).await?;
    asks(true).await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn the_operator_deletes_the_restored_secrets_of_the_service_ca() -> Result<()> {
    let mut scene = with_exporter_images().await?;
    let admin = &scene.admin().clone();
    let former = Issuer::new("former")?;
    for (service, name) in ENDPOINTS {
        let mut restored = secret(name, "Opaque", &former.issue(service)?, &former.bundle());
        restored["metadata"]["annotations"] =
            json!({ ORIGINATING_SERVICE: service, ORIGINATING_UID: "former" });
        admin.create(&restored).await?;
    }
    let _stand_in = StandIn::start(admin, Role::ServiceCa, Issuer::new("service-ca")?);
    start_on_openshift(&mut scene).await?;
    scene.configure(&both_webhooks()).await?;
    scene.is_ready().await?;
    both_answer(&scene).await?;
    scene.is_quiet("the new Secrets").await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn the_exporter_gets_a_certificate_after_a_change_of_the_mode_and_after_ten_failures()
-> Result<()> {
    let mut scene = with_exporter_images().await?;
    let admin = &scene.admin().clone();
    let (service, name) = EXPORTER;
    scene.operator.start()?;
    let spec = json!({ "featureGates": { "metricsExporter": true } });
    scene.configure(&spec).await?;
    scene.is_ready().await?;
    admin.must_get(SECRET, name).await?;
    scene.operator.stop().await?;
    let _stand_in = StandIn::start(admin, Role::ServiceCa, Issuer::new("service-ca")?);
    start_on_openshift(&mut scene).await?;
    is_issued(&scene, EXPORTER).await?;

    let [beta, alpha] = FAILURE_COUNTERS;
    let repair = format!("annotate service {service} {beta}- {alpha}-");
    // Only the counter changes here. A reconcile for another cause could explain one report.
    for (failures, ready) in [
        (Some(10), ["False", &repair]),
        (None, ["True", "deployed"]),
        (Some(10), ["False", &repair]),
    ] {
        set_failures(admin, service, failures).await?;
        says(&scene, "Ready", &ready).await?;
    }
    let foreign = json!({ "metadata": { "annotations": null } });
    admin.merge(SECRET, name, &foreign).await?;
    says(&scene, "Degraded", &[name, "delete it"]).await?;
    says(&scene, "Ready", &["False", &repair]).await?;
    admin.delete(SECRET, name).await?;
    says(&scene, "Degraded", &["False"]).await?;
    says(&scene, "Ready", &["False", &repair]).await?;
    set_failures(admin, service, None).await?;
    is_issued(&scene, EXPORTER).await?;
    scene.is_ready().await?;
    scene.was_allowed_everything()
}
