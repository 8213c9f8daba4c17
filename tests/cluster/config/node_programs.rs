//! The pods of the config daemon and the device plugin in the surroundings of a vendor.

use anyhow::{Result, ensure};
use serde_json::json;

use crate::support::kinds::{DAEMON_SET, NAMESPACES, POD};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::wait::eventually;
use crate::support::{NAMESPACE, cli};

const PLUGIN: &str = "sriov-device-plugin";

async fn deployed() -> Result<Scene> {
    let mut scene = Scene::running().await?;
    scene.configure(&json!({})).await?;
    scene.is_ready().await?;
    Ok(scene)
}

#[tokio::test]
async fn the_config_and_the_status_name_the_gate_if_the_init_container_fails() -> Result<()> {
    let scene = deployed().await?;
    let admin = scene.admin();
    let mut pod = admin.must_get(DAEMON_SET, PLUGIN).await?["spec"]["template"].take();
    (pod["apiVersion"], pod["kind"]) = (POD.api_version.into(), POD.name.into());
    pod["metadata"]["name"] = PLUGIN.into();
    admin.create(&pod).await?;
    let init = &pod["spec"]["initContainers"][0];
    let status = json!({
        "conditions": [{ "type": "Ready", "status": "False", "reason": "ContainersNotReady" }],
        "initContainerStatuses": [{
            "name": init["name"], "image": init["image"], "imageID": "", "ready": false, "restartCount": 3,
            "state": { "waiting": { "reason": "CrashLoopBackOff", "message": "back-off 40s restarting failed container" } },
            "lastState": { "terminated": { "exitCode": 1, "reason": "Error" } },
        }],
    });
    admin.merge_status(POD, PLUGIN, &status).await?;
    let gate = "blockDevicePluginUntilConfigured";
    scene
        .is_not_ready("OperatorConfigSyncFailed", &["device-plugin", gate])
        .await?;
    let outcome = cli::run(&scene.cluster.admin_kubeconfig(), &["status"]).await?;
    let words: Vec<&str> = outcome.out.split_whitespace().collect();
    ensure!(
        words
            .join(" ")
            .contains(&format!("turn off the feature gate {gate}")),
        "{}",
        outcome.out
    );
    Ok(())
}

#[tokio::test]
async fn the_pods_ask_for_reserved_cpus_while_the_namespace_allows_them() -> Result<()> {
    let scene = deployed().await?;
    let admin = scene.admin();
    for allowed in [None, Some("management"), None] {
        let patch =
            json!({ "metadata": { "annotations": { "workload.openshift.io/allowed": allowed } } });
        admin.merge(NAMESPACES, NAMESPACE, &patch).await?;
        eventually(PATIENCE, "the annotation", async || {
            for name in [PLUGIN, "sriov-network-config-daemon"] {
                let daemon_set = admin.must_get(DAEMON_SET, name).await?;
                let annotations = &daemon_set["spec"]["template"]["metadata"]["annotations"];
                let asks = annotations["target.workload.openshift.io/management"].is_string();
                ensure!(asks == allowed.is_some(), "{name}: {annotations}");
            }
            Ok(())
        })
        .await?;
    }
    Ok(())
}
