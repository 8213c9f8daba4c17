//! The objects that the operator deploys for a config: each field in both directions, any text, and
//! components that cannot be deployed.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::support::kinds::{
    CLUSTER_ROLE_BINDING, CONFIG, CONFIG_MAP, DAEMON_SET, MUTATING, ROLE_BINDING, SERVICE, text,
};
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::wait::{Delays, eventually};
use crate::support::world;

const CONFIG_DAEMON: &str = "sriov-network-config-daemon";
const DEVICE_PLUGIN: &str = "sriov-device-plugin";
const EXPORTER: &str = "sriov-network-metrics-exporter";
const CONTROL_SWITCHES: &str = "nri-control-switches";
/// A text that YAML, JSON, shells and label selectors interpret in different ways.
const NASTY: [&str; 9] = [
    "true",
    "007",
    "a: b",
    "say \"hi\"",
    "back\\slash",
    "two\nlines\n",
    "{{ braces }} %d $(X)",
    " blanks ",
    "- dash # é ☃ \u{1f600}",
];

impl Scene {
    /// Returns the pod spec of a DaemonSet.
    async fn pod_spec(&self, name: &str) -> Result<Value> {
        let object = self.admin().must_get(DAEMON_SET, name).await?;
        Ok(object["spec"]["template"]["spec"].clone())
    }
}

fn arguments(pod: &Value) -> Vec<&str> {
    let list = pod["containers"][0]["args"].as_array();
    list.into_iter()
        .flatten()
        .filter_map(Value::as_str)
        .collect()
}

fn names(list: &Value) -> Vec<&str> {
    list.as_array()
        .into_iter()
        .flatten()
        .map(|item| text(item, "/name"))
        .collect()
}

#[tokio::test]
async fn every_field_of_a_config_can_be_set_and_removed() -> Result<()> {
    let mut scene = Scene::installed().await?;
    scene.operator.set_exporter_images();
    scene.operator.start()?;
    scene.configure(&both_webhooks()).await?;
    scene.is_ready().await?;
    let before = [
        scene.pod_spec(CONFIG_DAEMON).await?,
        scene.pod_spec(DEVICE_PLUGIN).await?,
    ];

    all_fields_apply(&mut scene).await?;
    one_selector_key_is_removed(&mut scene).await?;
    scene
        .ready_with(&json!({
            "useCDI": false,
            "configDaemonNodeSelector": { "sriov": null },
            "configurationMode": "daemon",
            "disablePlugins": null,
            "configDaemonEnvVars": null,
            "featureGates": null,
        }))
        .await?;
    let after = [
        scene.pod_spec(CONFIG_DAEMON).await?,
        scene.pod_spec(DEVICE_PLUGIN).await?,
    ];
    ensure!(
        after == before,
        "the pods differ from those before: {after:?}"
    );
    for (kind, name) in [
        (DAEMON_SET, EXPORTER),
        (SERVICE, "sriov-network-metrics-exporter-service"),
        (CLUSTER_ROLE_BINDING, "sriov-operator-metrics-exporter"),
    ] {
        scene.is_deleted(kind, name).await?;
    }
    scene
        .records_events(&[
            ("ComponentEnabled", "metrics-exporter is deployed"),
            ("ComponentDisabled", "metrics-exporter is deleted"),
            ("ReadyChanged", "Ready is True"),
            ("CertificateRenewed", "for Secret operator-webhook-cert"),
        ])
        .await?;

    toggle_a_field(&scene).await?;
    scene.was_allowed_everything()
}

async fn all_fields_apply(scene: &mut Scene) -> Result<()> {
    let selector = json!({ "rack": "007", "sriov": "true" });
    scene
        .ready_with(&json!({
            "useCDI": true,
            "configDaemonNodeSelector": selector,
            "configurationMode": "systemd",
            "disablePlugins": ["mellanox"],
            "configDaemonEnvVars": { "LEVEL": "007" },
            "featureGates": {
                "parallelNicConfig": true,
                "manageSoftwareBridges": true,
                "blockDevicePluginUntilConfigured": false,
                "metricsExporter": true,
            },
        }))
        .await?;
    let daemon = scene.pod_spec(CONFIG_DAEMON).await?;
    ensure!(daemon["nodeSelector"] == selector, "{daemon}");
    ensure!(
        arguments(&daemon)
            == [
                "start",
                "--use-systemd-service",
                "--disable-plugins=mellanox",
                "--parallel-nic-config",
                "--manage-software-bridges"
            ],
        "{daemon}"
    );
    ensure!(
        names(&daemon["initContainers"]).contains(&"sriov-service-copy"),
        "{daemon}"
    );
    let plugin = scene.pod_spec(DEVICE_PLUGIN).await?;
    ensure!(arguments(&plugin).contains(&"--use-cdi"), "{plugin}");
    ensure!(
        names(&plugin["volumes"]).contains(&"dynamic-cdi"),
        "{plugin}"
    );
    ensure!(plugin.get("initContainers").is_none(), "{plugin}");
    ensure!(
        plugin["nodeSelector"]["sriovnetwork.openshift.io/device-plugin"] == "Enabled",
        "{plugin}"
    );
    scene
        .is_deleted(ROLE_BINDING, "sriov-operator-device-plugin")
        .await?;
    let exporter = scene.pod_spec(EXPORTER).await?;
    ensure!(exporter["nodeSelector"] == selector, "{exporter}");
    Ok(())
}

async fn one_selector_key_is_removed(scene: &mut Scene) -> Result<()> {
    scene
        .ready_with(&json!({ "configDaemonNodeSelector": { "rack": null } }))
        .await?;
    for name in [CONFIG_DAEMON, DEVICE_PLUGIN, EXPORTER] {
        let pod = scene.pod_spec(name).await?;
        ensure!(
            pod["nodeSelector"].get("rack").is_none() && pod["nodeSelector"]["sriov"] == "true",
            "{name} {pod}"
        );
    }
    Ok(())
}

/// Turns a field of the config on and off, and waits until each change is deployed.
pub(crate) async fn toggle_a_field(scene: &Scene) -> Result<Delays> {
    let mut delays = Delays::default();
    for wanted in [true, false, true, false] {
        scene.reconfigure(&json!({ "useCDI": wanted })).await?;
        let is_deployed = async || {
            let pod = scene.pod_spec(DEVICE_PLUGIN).await?;
            ensure!(arguments(&pod).contains(&"--use-cdi") == wanted);
            Ok(())
        };
        delays.measure("the change to apply", is_deployed).await?;
    }
    Ok(delays)
}

#[tokio::test]
async fn feature_gates_and_control_switches_of_the_injector_can_be_set_and_removed() -> Result<()> {
    let mut scene = Scene::registered().await?;
    let name = "network-resources-injector-config";
    let webhook = async |scene: &Scene| -> Result<Value> {
        Ok(scene.admin().must_get(MUTATING, name).await?["webhooks"][0].clone())
    };
    ensure!(webhook(&scene).await?["failurePolicy"] == "Ignore");
    scene
        .ready_with(&json!({ "featureGates": { "resourceInjectorMatchCondition": true } }))
        .await?;
    let gated = webhook(&scene).await?;
    ensure!(gated["failurePolicy"] == "Fail", "{gated}");
    ensure!(!gated["matchConditions"][0].is_null(), "{gated}");

    // The match condition contains the labels of the injections.
    let config = |content: &Value| json!({ "data": { "config.json": content.to_string() } });
    let injection = json!({ "user-defined-injections": { "net.io/inject":
        { "op": "add", "path": "/metadata/annotations", "value": { "a": "b" } } } });
    let mut control_switches = config(&injection);
    control_switches["metadata"] =
        json!({ "annotations": { "team": "net" }, "labels": { "mine": "yes" } });
    control_switches["data"]["notes"] = "kept".into();
    scene
        .admin()
        .merge(CONFIG_MAP, CONTROL_SWITCHES, &control_switches)
        .await?;
    eventually(PATIENCE, "the label in the condition", async || {
        let condition = webhook(&scene).await?["matchConditions"][0].clone();
        ensure!(
            text(&condition, "/expression").contains("net.io/inject"),
            "{condition}"
        );
        Ok(())
    })
    .await?;

    scene
        .ready_with(&json!({ "featureGates": { "resourceInjectorMatchCondition": false } }))
        .await?;
    let ungated = webhook(&scene).await?;
    ensure!(
        ungated["failurePolicy"] == "Ignore" && ungated.get("matchConditions").is_none(),
        "{ungated}"
    );

    // The changes of users stay, also while the injector is disabled.
    scene
        .ready_with(&json!({ "enableInjector": false }))
        .await?;
    scene.is_deleted(MUTATING, name).await?;
    let kept = scene.admin().must_get(CONFIG_MAP, CONTROL_SWITCHES).await?;
    ensure!(kept["data"] == control_switches["data"], "{kept}");
    ensure!(
        kept["metadata"]["annotations"]["team"] == "net"
            && kept["metadata"]["labels"]["mine"] == "yes",
        "{kept}"
    );
    scene.ready_with(&json!({ "enableInjector": true })).await?;
    ensure!(
        scene.admin().must_get(CONFIG_MAP, CONTROL_SWITCHES).await?["data"]
            == control_switches["data"],
        "the operator changed the ConfigMap"
    );

    // A deleted ConfigMap gets the initial content.
    scene.admin().delete(CONFIG_MAP, CONTROL_SWITCHES).await?;
    eventually(PATIENCE, "the ConfigMap to exist again", async || {
        let new = scene.admin().must_get(CONFIG_MAP, CONTROL_SWITCHES).await?;
        ensure!(
            text(&new, "/data/config.json").contains("enableHugePageDownApi"),
            "{new}"
        );
        ensure!(new["data"].get("notes").is_none(), "{new}");
        Ok(())
    })
    .await?;

    // An unknown feature gate changes nothing. The operator records an Event, and the webhook
    // returns a warning.
    scene
        .ready_with(&json!({ "featureGates": { "metricsexporter": true } }))
        .await?;
    scene
        .records_events(&[("UnknownFeatureGate", "metricsexporter")])
        .await?;
    let config = scene.admin().must_get(CONFIG, "default").await?;
    let degraded = world::condition(&config, "Degraded")?;
    ensure!(
        text(&degraded, "/message").contains("metricsexporter"),
        "{degraded}"
    );

    scene.admin().delete(CONFIG, "default").await?;
    scene.is_deleted(CONFIG_MAP, CONTROL_SWITCHES).await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn any_text_is_deployed_without_changes() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let nasty = NASTY.concat();
    scene.operator.set("RELEASEVERSION", "v: \"007\" \\ # é");
    scene.operator.set("RESOURCE_PREFIX", "007");
    scene
        .operator
        .set("SRIOV_CNI_BIN_PATH", "/opt/c n i/\"bin\": true");
    scene
        .operator
        .set("SRIOV_NETWORK_CONFIG_DAEMON_IMAGE", "true:\"007\"\\n");
    scene
        .operator
        .set("IMAGE_PULL_SECRETS", " 007 , ,true,007,a-b ");
    scene.operator.start()?;
    let variables: serde_json::Map<String, Value> = NASTY
        .iter()
        .chain([&nasty.as_str()])
        .enumerate()
        .map(|(index, value)| (format!("NASTY_{index}"), (*value).into()))
        .collect();
    let selector = json!({ "true": "007", "example.com/on": "yes", "n": "", "null": "1e3" });
    scene
        .configure(&json!({
            "configDaemonEnvVars": variables,
            "configDaemonNodeSelector": selector,
            "logLevel": 2,
        }))
        .await?;
    scene.is_ready().await?;

    let object = scene.admin().must_get(DAEMON_SET, CONFIG_DAEMON).await?;
    ensure!(
        object["metadata"]["annotations"]["release.openshift.io/version"] == "v: \"007\" \\ # é",
        "{}",
        object["metadata"]["annotations"]
    );
    let daemon = scene.pod_spec(CONFIG_DAEMON).await?;
    let container = &daemon["containers"][0];
    for (name, value) in &variables {
        let list = container["env"].as_array().context("no env")?;
        let stored = list.iter().find(|variable| variable["name"] == **name);
        let stored = stored.with_context(|| format!("{name} is missing"))?;
        ensure!(
            stored["value"] == *value,
            "{name}: {value} is stored as {stored}"
        );
    }
    ensure!(container["image"] == "true:\"007\"\\n", "{container}");
    ensure!(daemon["nodeSelector"] == selector, "{daemon}");
    let path = daemon["volumes"]
        .as_array()
        .into_iter()
        .flatten()
        .find(|volume| volume["name"] == "cnibin");
    ensure!(
        path.is_some_and(|path| path["hostPath"]["path"] == "/opt/c n i/\"bin\": true"),
        "{path:?}"
    );
    let secrets = json!([{ "name": "007" }, { "name": "true" }, { "name": "a-b" }]);
    ensure!(daemon["imagePullSecrets"] == secrets, "{daemon}");
    let plugin = scene.pod_spec(DEVICE_PLUGIN).await?;
    ensure!(
        arguments(&plugin).contains(&"--resource-prefix=007"),
        "{plugin}"
    );

    // The operator removes old settings from the objects. A component without an image does not
    // change, and the condition names it.
    scene.operator.stop().await?;
    scene.operator.set("IMAGE_PULL_SECRETS", " , ");
    scene.operator.set("OVS_CNI_IMAGE", "");
    scene.operator.set("SRIOV_DEVICE_PLUGIN_IMAGE", "");
    scene.operator.start()?;
    let ready = scene
        .is_not_ready(
            "OperatorConfigSyncFailed",
            &["device-plugin", "SRIOV_DEVICE_PLUGIN_IMAGE"],
        )
        .await?;
    ensure!(
        !text(&ready, "/message").contains("config-daemon"),
        "{ready}"
    );
    let daemon = scene.pod_spec(CONFIG_DAEMON).await?;
    ensure!(daemon.get("imagePullSecrets").is_none(), "{daemon}");
    ensure!(
        names(&daemon["initContainers"]) == ["sriov-cni", "sriov-infiniband-cni", "rdma-cni"],
        "{daemon}"
    );
    ensure!(
        scene.pod_spec(DEVICE_PLUGIN).await? == plugin,
        "the device plugin was changed"
    );
    scene.was_allowed_everything()
}
