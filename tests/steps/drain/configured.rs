//! A cluster whose nodes have the four VFs of the policy `fast`. The tests write the reports and
//! the requests of the config daemons.

use super::*;
use crate::support::kinds::{CONFIG, POLICY};
use crate::support::world::{condition, custom};

/// Starts an operator with these arguments. The config daemon runs on the nodes with the label
/// `driver: ready`.
pub(crate) async fn configured(nodes: &[&str], arguments: &[&str]) -> Result<Scene> {
    let mut scene = Scene::empty().await?;
    let labels = json!({ "driver": "ready" });
    let config = json!({ "enableInjector": false, "enableOperatorWebhook": false, "configDaemonNodeSelector": labels });
    scene.configure(&config).await?;
    let policy = json!({
        "resourceName": "fast_nics", "numVfs": 4, "nicSelector": { "pfNames": ["ens1"] }, "nodeSelector": { "kubernetes.io/os": "linux" },
    });
    scene
        .admin()
        .create(&custom(POLICY, "fast", &policy))
        .await?;
    for node in nodes {
        join(scene.admin(), node, &labels).await?;
        report(scene.admin(), node, "Succeeded", &json!({})).await?;
    }
    for argument in ["--leader-elect=false"].iter().chain(arguments) {
        scene.operator.argument(argument);
    }
    scene.operator.start()?;
    for node in nodes {
        has_spec(scene.admin(), node, "/numVfs", &json!(4)).await?;
    }
    Ok(scene)
}

/// Stops the operator, and lets the config daemons answer their specs. Otherwise, a node is ready
/// for the next leader only if the operator has stopped before it wrote the conditions of this
/// node.
pub(crate) async fn stop_when_ready(scene: &mut Scene, nodes: &[&str]) -> Result<()> {
    scene.operator.stop().await?;
    for node in nodes {
        for sync_status in ["InProgress", "Succeeded"] {
            report(scene.admin(), node, sync_status, &json!({})).await?;
        }
    }
    Ok(())
}

/// Lets the config daemon answer its spec, so that the next spec makes no request doubtful.
pub(crate) async fn apply_spec(admin: &User, node: &str) -> Result<()> {
    for sync_status in ["InProgress", "Succeeded"] {
        report(admin, node, sync_status, &json!({})).await?;
    }
    eventually(PATIENCE, "a ready node state", async || {
        let state = admin.must_get(NODE_STATE, node).await?;
        let ready = condition(&state, "Ready")?;
        let is_current = ready["observedGeneration"] == state["metadata"]["generation"];
        ensure!(ready["status"] == "True" && is_current, "{ready}");
        Ok(())
    })
    .await
}

/// Reports a PF with four VFs. `change` replaces fields of the PF.
pub(crate) async fn report(
    admin: &User,
    node: &str,
    sync_status: &str,
    change: &Value,
) -> Result<()> {
    let vfs = [0, 1, 2, 3].map(
        |id| json!({ "vfID": id, "pciAddress": format!("0000:18:02.{id}"), "driver": "iavf" }),
    );
    let mut pf = json!({
        "name": "ens1", "pciAddress": "0000:18:00.0", "vendor": "8086", "deviceID": "158b", "totalvfs": 64, "mtu": 1500,
        "linkType": "ETH", "numVfs": 4, "Vfs": vfs,
    });
    json_patch::merge(&mut pf, change);
    let status = json!({ "syncStatus": sync_status, "interfaces": [pf] });
    admin
        .merge_status(NODE_STATE, node, &status)
        .await
        .map(drop)
}

/// Returns a field of the first interface in the spec of a node state.
pub(crate) async fn spec(admin: &User, node: &str, pointer: &str) -> Result<Value> {
    let state = admin.must_get(NODE_STATE, node).await?;
    Ok(state["spec"]["interfaces"][0]
        .pointer(pointer)
        .cloned()
        .unwrap_or_default())
}

pub(crate) async fn has_spec(
    admin: &User,
    node: &str,
    pointer: &str,
    expected: &Value,
) -> Result<()> {
    eventually(
        PATIENCE,
        &format!("{pointer} of {node} to be {expected}"),
        async || {
            let found = spec(admin, node, pointer).await?;
            ensure!(found == *expected, "it is {found}");
            Ok(())
        },
    )
    .await
}

pub(crate) async fn change_policy(admin: &User, spec: &Value) -> Result<()> {
    admin
        .merge(POLICY, "fast", &json!({ "spec": spec }))
        .await
        .map(drop)
}

/// Sets an annotation of the config. `name` has no prefix.
pub(crate) async fn annotate_config(admin: &User, name: &str, value: &str) -> Result<()> {
    let key = format!("sriovnetwork.openshift.io/{name}");
    let patch = json!({ "metadata": { "annotations": { key: value } } });
    admin.merge(CONFIG, "default", &patch).await.map(drop)
}

/// Changes the label that decides if the config daemon runs on a node, and waits until the operator
/// has noticed it.
pub(crate) async fn set_driver(admin: &User, node: &str, value: &str) -> Result<()> {
    let patch = json!({ "metadata": { "labels": { "driver": value } } });
    admin.merge(NODE, node, &patch).await?;
    eventually(PATIENCE, "the node state to follow the label", async || {
        let state = admin.must_get(NODE_STATE, node).await?;
        let until = annotation(&state, "sriovnetwork.openshift.io/keep-state-until");
        ensure!(
            until.is_empty() == (value == "ready"),
            "it is kept until {until:?}"
        );
        Ok(())
    })
    .await
}

/// Returns a pod of a DaemonSet of the operator.
pub(crate) fn component_pod(name: &str, node: &str, app: &str) -> Value {
    let mut pod = plain_pod(name, node);
    pod["metadata"] = json!({ "name": name, "namespace": NAMESPACE, "labels": { "app": app } });
    pod
}
