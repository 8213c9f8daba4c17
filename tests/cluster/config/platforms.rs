//! OpenShift with stand-ins for its kinds: TLS profile, systemd mode and Hypershift.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::support::chart;
use crate::support::kinds::{
    API_SERVER, CONFIG, DAEMON_SET, INFRASTRUCTURE, Kind, MACHINE_CONFIG, MUTATING, SERVICE, text,
};
use crate::support::manifests;
use crate::support::scene::{PATIENCE, Scene};
use crate::support::wait::eventually;
use crate::support::world;

/// The controller of pools reconciles after each change of the Infrastructure, and after no other
/// change in these tests.
const SEEN_INFRASTRUCTURES: &str =
    "controller_runtime_reconcile_total{controller=\"pools\",result=\"success\"}";
const EXPORTER: &str = "sriov-network-metrics-exporter";
const UNITS: &str = "sriov-config-service";

/// Returns an operator that is not started and has the platform OpenShift.
async fn openshift() -> Result<Scene> {
    let mut scene = Scene::installed().await?;
    let values = json!({ "operator": { "clusterType": "openshift" } });
    chart::grant_for(scene.admin(), &values).await?;
    scene.operator.set("CLUSTER_TYPE", "openshift");
    scene.operator.set_exporter_images();
    Ok(scene)
}

fn cluster(kind: Kind, content: &Value) -> Value {
    let mut object = content.clone();
    object["apiVersion"] = kind.api_version.into();
    object["kind"] = kind.name.into();
    object["metadata"] = json!({ "name": "cluster" });
    object
}

async fn proxy_arguments(scene: &Scene) -> Result<Vec<String>> {
    let object = scene.admin().must_get(DAEMON_SET, EXPORTER).await?;
    let arguments = &object["spec"]["template"]["spec"]["containers"][1]["args"];
    Ok(serde_json::from_value(arguments.clone())?)
}

#[tokio::test]
async fn missing_kinds_of_openshift_are_no_errors() -> Result<()> {
    let mut scene = openshift().await?;
    scene.operator.start()?;
    scene
        .configure(&json!({ "enableInjector": true, "logLevel": 2 }))
        .await?;
    // The service CA normally issues the certificates. It does not exist here.
    let waits = ["injector: waiting for a serving certificate"];
    scene
        .is_not_ready("OperatorConfigSyncFailed", &waits)
        .await?;
    let service = scene
        .admin()
        .must_get(SERVICE, "network-resources-injector-service")
        .await?;
    ensure!(
        service["metadata"]["annotations"]["service.alpha.openshift.io/serving-cert-secret-name"]
            == "network-resources-injector-cert",
        "{service}"
    );
    let webhook = scene
        .admin()
        .must_get(MUTATING, "network-resources-injector-config")
        .await?;
    ensure!(
        webhook["metadata"]["annotations"]["service.beta.openshift.io/inject-cabundle"] == "true",
        "{webhook}"
    );

    // Without the kind MachineConfig, the operator deploys no systemd units, and sets a warning.
    scene
        .reconfigure(&json!({ "configurationMode": "systemd" }))
        .await?;
    eventually(PATIENCE, "the warning", async || {
        let config = scene.admin().must_get(CONFIG, "default").await?;
        let degraded = world::condition(&config, "Degraded")?;
        ensure!(
            text(&degraded, "/message").contains("MachineConfig"),
            "{degraded}"
        );
        Ok(())
    })
    .await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn the_tls_profile_and_the_systemd_mode_apply() -> Result<()> {
    let mut scene = openshift().await?;
    let kinds = [INFRASTRUCTURE, API_SERVER, MACHINE_CONFIG];
    manifests::create_openshift_crds(scene.admin(), &kinds).await?;
    let topology = json!({ "status": { "controlPlaneTopology": "HighlyAvailable" } });
    scene
        .admin()
        .create(&cluster(INFRASTRUCTURE, &topology))
        .await?;
    let legacy = json!({ "spec": { "tlsAdherence": "LegacyAdheringComponentsOnly",
        "tlsSecurityProfile": { "type": "Modern", "modern": {} } } });
    scene.admin().create(&cluster(API_SERVER, &legacy)).await?;
    scene.operator.start()?;
    let selector = json!({ "example.com/sriov": "007" });
    scene
        .configure(&json!({
            "featureGates": { "metricsExporter": true },
            "configDaemonNodeSelector": selector,
            "logLevel": 2,
        }))
        .await?;
    scene.is_ready().await?;
    ensure!(
        !proxy_arguments(&scene)
            .await?
            .iter()
            .any(|argument| argument.starts_with("--tls-min")),
        "{:?}",
        proxy_arguments(&scene).await?
    );

    tls_profiles_apply(&mut scene).await?;
    systemd_units_follow_the_mode(&mut scene).await?;
    hosted_control_planes_have_no_systemd_mode(&mut scene).await?;
    scene.admin().delete(CONFIG, "default").await?;
    scene.is_deleted(CONFIG, "default").await?;
    scene.was_allowed_everything()
}

/// In systemd mode, the operator creates the units with the role label that pools select, and
/// repairs them.
async fn systemd_units_follow_the_mode(scene: &mut Scene) -> Result<()> {
    ensure!(
        scene.admin().get(MACHINE_CONFIG, UNITS).await?.is_none(),
        "the MachineConfig exists in daemon mode"
    );
    scene
        .ready_with(&json!({ "configurationMode": "systemd" }))
        .await?;
    let created = scene.admin().must_get(MACHINE_CONFIG, UNITS).await?;
    let labels = &created["metadata"]["labels"];
    ensure!(
        labels["machineconfiguration.openshift.io/role"] == "worker"
            && labels["example.com/sriov"] == "007",
        "{labels}"
    );
    ensure!(
        created["metadata"].get("ownerReferences").is_none(),
        "the MachineConfig has an owner, so its deletion can reboot nodes: {created}"
    );
    let units = &created["spec"]["config"]["systemd"]["units"];
    ensure!(
        units[0]["name"] == "sriov-config.service"
            && units[1]["name"] == "sriov-config-post-network.service",
        "{units}"
    );
    scene
        .admin()
        .merge(
            MACHINE_CONFIG,
            UNITS,
            &json!({ "spec": { "config": { "systemd": { "units": [] } } } }),
        )
        .await?;
    eventually(PATIENCE, "the units to exist again", async || {
        let now = scene.admin().must_get(MACHINE_CONFIG, UNITS).await?;
        ensure!(now["spec"] == created["spec"], "{now}");
        Ok(())
    })
    .await?;
    scene
        .ready_with(&json!({ "configDaemonNodeSelector": null }))
        .await?;
    let now = scene.admin().must_get(MACHINE_CONFIG, UNITS).await?;
    ensure!(
        now["metadata"]["labels"].get("example.com/sriov").is_none(),
        "{now}"
    );
    scene
        .ready_with(&json!({ "configurationMode": "daemon" }))
        .await?;
    scene.is_deleted(MACHINE_CONFIG, UNITS).await
}

/// A hosted control plane does not support the systemd mode. The operator records this once, and
/// deploys the other components.
async fn hosted_control_planes_have_no_systemd_mode(scene: &mut Scene) -> Result<()> {
    let hosted = json!({ "status": { "controlPlaneTopology": "External" } });
    let seen = scene.operator.metric(SEEN_INFRASTRUCTURES).await?;
    scene
        .admin()
        .merge(INFRASTRUCTURE, "cluster", &hosted)
        .await?;
    // The operator has another watch for the config, which can be faster.
    eventually(PATIENCE, "the operator to know the platform", async || {
        let now = scene.operator.metric(SEEN_INFRASTRUCTURES).await?;
        ensure!(now > seen, "the number of reconciles is {now:?}");
        Ok(())
    })
    .await?;
    scene
        .reconfigure(&json!({ "configurationMode": "systemd", "useCDI": true }))
        .await?;
    scene
        .is_not_ready(
            "UnsupportedConfiguration",
            &["spec.configurationMode", "Hypershift"],
        )
        .await?;
    let conditions = async || -> Result<Value> {
        let config = scene.admin().must_get(CONFIG, "default").await?;
        Ok(config["status"]["conditions"].clone())
    };
    let recorded = conditions().await?;
    ensure!(
        scene.admin().get(MACHINE_CONFIG, UNITS).await?.is_none(),
        "the operator created the MachineConfig"
    );
    let plugin = scene
        .admin()
        .must_get(DAEMON_SET, "sriov-device-plugin")
        .await?;
    ensure!(plugin.to_string().contains("--use-cdi"), "{plugin}");
    scene.is_quiet("on a hosted control plane").await?;
    let now = conditions().await?;
    ensure!(
        now == recorded,
        "the conditions changed from {recorded} to {now}"
    );
    // No webhook is enabled, so that the missing certificates are no problem.
    ensure!(!now.to_string().contains("Secret"), "{now}");
    scene
        .ready_with(&json!({ "configurationMode": "daemon" }))
        .await
}

/// The operator immediately follows the TLS profile. Unsupported settings cause a warning.
async fn tls_profiles_apply(scene: &mut Scene) -> Result<()> {
    let spec = |profile: &Value| json!({ "spec": { "tlsAdherence": "StrictAllComponents", "tlsSecurityProfile": profile } });
    for (profile, expected) in [
        (
            json!({ "type": "Modern" }),
            "--tls-min-version=VersionTLS13",
        ),
        (
            json!({ "type": "Custom", "custom": {
                "ciphers": ["ECDHE-RSA-AES128-GCM-SHA256", "TLS_AES_128_GCM_SHA256", "MADE-UP"],
                "minTLSVersion": "VersionTLS12",
                "groups": ["X25519", "SecP256r1MLKEM768"],
            } }),
            "--tls-cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_AES_128_GCM_SHA256",
        ),
        (json!({ "type": "Old" }), "--tls-min-version=VersionTLS12"),
    ] {
        scene
            .admin()
            .merge(API_SERVER, "cluster", &spec(&profile))
            .await?;
        eventually(PATIENCE, expected, async || {
            let arguments = proxy_arguments(scene).await?;
            ensure!(
                arguments.iter().any(|argument| argument == expected),
                "{arguments:?}"
            );
            Ok(())
        })
        .await?;
        scene.is_ready().await?;
    }
    eventually(PATIENCE, "a warning about TLS 1.0", async || {
        let config = scene.admin().must_get(CONFIG, "default").await?;
        let degraded = world::condition(&config, "Degraded")?;
        ensure!(
            text(&degraded, "/message").contains("VersionTLS10"),
            "{degraded}"
        );
        Ok(())
    })
    .await
}
