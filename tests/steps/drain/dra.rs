//! A pool that can move to the DRA driver.

use super::{configured::*, *};
use crate::support::kinds::{CONFIG, POOL, SLICE};
use crate::support::world::custom;

pub(crate) const MODE: &str = "sriovnetwork.openshift.io/device-allocation";
pub(crate) const STEP: &str = "sriovnetwork.openshift.io/device-allocation-move";
pub(crate) const PROBLEM: &str = "sriovnetwork.openshift.io/device-allocation-problem";
pub(crate) const LABEL: &str = "sriovnetwork.openshift.io/device-plugin";
pub(crate) const IMAGE: &str = "example.com/driver:1";
pub(crate) const NODES: [&str; 2] = ["one", "two"];

/// Starts an operator with the image of the driver. Both nodes run the device plugin, and are in
/// the pool `workers`. `install` runs while the operator is stopped.
pub(crate) async fn with_dra(install: impl AsyncFnOnce(&User) -> Result<()>) -> Result<Scene> {
    let mut scene = configured(&NODES, &[]).await?;
    let admin = &scene.admin().clone();
    stop_when_ready(&mut scene, &NODES).await?;
    install(admin).await?;
    for node in NODES {
        let labels = json!({ "metadata": { "labels": { "kubernetes.io/hostname": node } } });
        admin.merge(NODE, node, &labels).await?;
        offer(admin, node, "4").await?;
    }
    let pool =
        json!({ "maxUnavailable": 2, "nodeSelector": { "matchLabels": { "driver": "ready" } } });
    admin.create(&custom(POOL, "workers", &pool)).await?;
    scene.operator.set("SRIOV_DRA_DRIVER_IMAGE", IMAGE);
    scene.operator.start()?;
    Ok(scene)
}

pub(crate) async fn offer(admin: &User, node: &str, count: &str) -> Result<()> {
    let status = json!({ "allocatable": { RESOURCE: count } });
    admin.merge_status(NODE, node, &status).await.map(drop)
}

pub(crate) async fn publish(admin: &User, node: &str) -> Result<Value> {
    let attributes = json!({ "k8s.cni.cncf.io/resourceName": { "string": RESOURCE } });
    let devices = [0, 1, 2, 3]
        .map(|id| json!({ "name": format!("0000-18-02-{id}"), "attributes": attributes }));
    let pool = json!({ "name": node, "generation": 1, "resourceSliceCount": 1 });
    let spec = json!({ "driver": "sriovnetwork.k8snetworkplumbingwg.io", "nodeName": node, "pool": pool, "devices": devices });
    let slice = json!({ "apiVersion": SLICE.api_version, "kind": SLICE.name, "metadata": { "name": node }, "spec": spec });
    admin.create(&slice).await
}

pub(crate) async fn annotate_pool(admin: &User, annotations: &Value) -> Result<()> {
    let patch = json!({ "metadata": { "annotations": annotations } });
    admin.merge(POOL, "workers", &patch).await.map(drop)
}

pub(crate) async fn set_gate(admin: &User, is_on: bool) -> Result<()> {
    let patch = json!({ "spec": { "featureGates": { "draPools": is_on } } });
    admin.merge(CONFIG, "default", &patch).await.map(drop)
}

/// `expected` has the mode, the step and the label.
pub(crate) async fn is_at(admin: &User, node: &str, expected: [&str; 3]) -> Result<()> {
    let node = admin.must_get(NODE, node).await?;
    let label = node["metadata"]["labels"][LABEL]
        .as_str()
        .unwrap_or_default();
    let found = [annotation(&node, MODE), annotation(&node, STEP), label];
    ensure!(
        found == expected,
        "it is at {found:?}: {}",
        annotation(&node, PROBLEM)
    );
    Ok(())
}

pub(crate) async fn reaches(admin: &User, node: &str, expected: [&str; 3]) -> Result<()> {
    eventually(
        PATIENCE,
        &format!("{node} to be at {expected:?}"),
        async || is_at(admin, node, expected).await,
    )
    .await
}

pub(crate) async fn stays_at(admin: &User, node: &str, expected: [&str; 3]) -> Result<()> {
    reaches(admin, node, expected).await?;
    throughout(
        A_WHILE,
        &format!("{node} to stay at {expected:?}"),
        async || is_at(admin, node, expected).await,
    )
    .await
}

/// Takes the node `one` to the last step of its move.
pub(crate) async fn start_driver(admin: &User) -> Result<()> {
    set_gate(admin, true).await?;
    annotate_pool(admin, &json!({ MODE: "dra" })).await?;
    offer(admin, "one", "0").await?;
    reaches(admin, "one", ["dra", "Start", "DRA"]).await
}
