//! The pods that a drain treats in a special way.

use super::{configured::component_pod, *};
use crate::support::kinds::{DAEMON_SET, DISRUPTION_BUDGET};

pub(crate) const RESTART: &str = "sriovnetwork.openshift.io/restart-after-drain";
pub(crate) const WAITS: &str = "sriovnetwork.openshift.io/device-plugin-wait-config";
pub(crate) const DAEMON: &str = "sriov-network-config-daemon";

/// Creates a pod that a DaemonSet controls.
pub(crate) fn of_daemon_set(mut pod: Value, name: &str, uid: &str) -> Value {
    pod["metadata"]["ownerReferences"] = json!([{
        "apiVersion": "apps/v1", "kind": "DaemonSet", "name": name, "uid": uid, "controller": true,
    }]);
    pod
}

/// Creates the DaemonSet `agent`.
pub(crate) async fn create_daemon_set(admin: &User) -> Result<Value> {
    let labels = json!({ "app": "agent" });
    admin
        .create(&json!({
            "apiVersion": DAEMON_SET.api_version,
            "kind": DAEMON_SET.name,
            "metadata": { "name": "agent", "namespace": "default" },
            "spec": {
                "selector": { "matchLabels": labels },
                "template": {
                    "metadata": { "labels": labels },
                    "spec": { "containers": [{ "name": "app", "image": "example.com/agent:1" }] },
                },
            },
        }))
        .await
}

pub(crate) async fn remaining(admin: &User, names: &[&str]) -> Result<Vec<String>> {
    let mut remaining = Vec::new();
    for name in names {
        if !is_deleted(admin, name).await? {
            remaining.push((*name).to_owned());
        }
    }
    Ok(remaining)
}

/// Creates a running pod that a disruption budget protects.
pub(crate) async fn guarded_pod(admin: &User, node: &str) -> Result<()> {
    admin.create(&pod("guarded", node)).await?;
    let running = json!({
        "phase": "Running",
        "conditions": [{ "type": "Ready", "status": "True" }],
    });
    admin.merge_status(POD, "default/guarded", &running).await?;
    let budget = json!({
        "apiVersion": DISRUPTION_BUDGET.api_version,
        "kind": DISRUPTION_BUDGET.name,
        "metadata": { "name": "guard", "namespace": "default" },
        "spec": { "minAvailable": 1, "selector": { "matchLabels": { "app": "guarded" } } },
    });
    admin.create(&budget).await.map(drop)
}

/// Creates a pod of the device plugin that waits for the config daemon.
pub(crate) async fn new_plugin(admin: &User, name: &str) -> Result<()> {
    let mut pod = component_pod(name, "one", "sriov-device-plugin");
    pod["metadata"]["annotations"] = json!({ WAITS: "true" });
    admin.create(&pod).await.map(drop)
}

pub(crate) async fn waits(admin: &User, name: &str) -> Result<bool> {
    let pod = admin.must_get(POD, &format!("{NAMESPACE}/{name}")).await?;
    Ok(annotation(&pod, WAITS) == "true")
}

pub(crate) async fn starts(admin: &User, name: &str) -> Result<()> {
    eventually(PATIENCE, "the device plugin to start", async || {
        ensure!(!waits(admin, name).await?, "it waits");
        Ok(())
    })
    .await
}

pub(crate) async fn has_daemon(admin: &User, name: &str) -> Result<bool> {
    Ok(admin
        .get(POD, &format!("{NAMESPACE}/{name}"))
        .await?
        .is_some())
}
