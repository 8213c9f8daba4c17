//! OpenShift: the operator pauses the MachineConfigPool of a node during a drain, and resumes only
//! pools that it has paused.

use anyhow::{Result, ensure};
use serde_json::json;

use super::{machine_pools::*, *};
use crate::support::chart::grant_for;
use crate::support::kinds::{INFRASTRUCTURE, MACHINE_CONFIG, MACHINE_CONFIG_POOL};
use crate::support::rights::has_right;
use crate::support::{SERVICE_ACCOUNT, cli, manifests};

/// Creates an operator for OpenShift that is not started, and two workers with their current
/// configuration.
pub(crate) async fn installed() -> Result<Scene> {
    let mut scene = Scene::empty().await?;
    let admin = scene.admin();
    let kinds = [INFRASTRUCTURE, MACHINE_CONFIG, MACHINE_CONFIG_POOL];
    manifests::create_openshift_crds(admin, &kinds).await?;
    grant_for(
        admin,
        &json!({ "operator": { "clusterType": "openshift" } }),
    )
    .await?;
    has_right(admin, SERVICE_ACCOUNT, "patch", MACHINE_CONFIG_POOL).await?;
    scene.operator.set("CLUSTER_TYPE", "openshift");
    scene.operator.argument("--leader-elect=false");
    Ok(scene)
}

#[tokio::test]
async fn the_pool_of_a_node_is_paused_during_its_drain() -> Result<()> {
    let mut scene = installed().await?;
    let admin = scene.admin().clone();
    workers(&admin).await?;
    // An update of the pool must end first.
    admin
        .merge(
            MACHINE_CONFIG_POOL,
            "workers",
            &json!({ "spec": { "configuration": { "name": "rendered-2" } } }),
        )
        .await?;
    scene.operator.start()?;
    set_drain_request(&admin, "one", DRAIN).await?;
    wait_for_drain_state(&admin, "one", DRAINING, SCHEDULABLE).await?;
    has_event(&admin, "one", "Normal", "DrainWaiting", "rendered-2").await?;
    pool_is(&admin, "", false).await?;
    reached(&admin, "workers", "rendered-2").await?;
    wait_for_drain_state(&admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    pool_is(&admin, "Paused", true).await?;

    // The last node resumes the pool, even if the node is deleted.
    set_drain_request(&admin, "two", DRAIN).await?;
    wait_for_drain_state(&admin, "two", COMPLETE, UNSCHEDULABLE).await?;
    scene.operator.kill();
    scene.operator.start()?;
    set_drain_request(&admin, "one", IDLE).await?;
    wait_for_drain_state(&admin, "one", IDLE, SCHEDULABLE).await?;
    pool_is(&admin, "Paused", true).await?;
    leave(&admin, &["two"]).await?;
    eventually(PATIENCE, "the pool to be resumed", async || {
        pool_is(&admin, IDLE, false).await
    })
    .await?;

    // If an administrator has paused the pool, nodes drain and the pool stays paused.
    let pause = |paused: bool| json!({ "spec": { "paused": paused } });
    admin
        .merge(MACHINE_CONFIG_POOL, "workers", &pause(true))
        .await?;
    set_drain_request(&admin, "one", DRAIN).await?;
    wait_for_drain_state(&admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    pool_is(&admin, IDLE, true).await?;
    set_drain_request(&admin, "one", IDLE).await?;
    wait_for_drain_state(&admin, "one", IDLE, SCHEDULABLE).await?;
    pool_is(&admin, IDLE, true).await?;

    // The update of a paused pool never ends, so the administrator has to resume the pool.
    let update = json!({ "spec": { "configuration": { "name": "rendered-3" } } });
    admin.merge(MACHINE_CONFIG_POOL, "workers", &update).await?;
    set_drain_request(&admin, "one", DRAIN).await?;
    has_event(&admin, "one", "Warning", "DrainBlocked", "spec.paused").await?;
    reached(&admin, "workers", "rendered-3").await?;
    wait_for_drain_state(&admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    set_drain_request(&admin, "one", IDLE).await?;
    wait_for_drain_state(&admin, "one", IDLE, SCHEDULABLE).await?;

    // A hosted control plane has no MachineConfigPools.
    admin
        .merge(MACHINE_CONFIG_POOL, "workers", &pause(false))
        .await?;
    let hosted = json!({
        "apiVersion": INFRASTRUCTURE.api_version, "kind": INFRASTRUCTURE.name,
        "metadata": { "name": "cluster" }, "status": { "controlPlaneTopology": "External" },
    });
    admin.create(&hosted).await?;
    scene.operator.kill();
    scene.operator.start()?;
    set_drain_request(&admin, "one", DRAIN).await?;
    wait_for_drain_state(&admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    pool_is(&admin, IDLE, false).await?;
    scene.was_allowed_everything()
}

/// Without an operator, nothing would resume the pool, and the cluster could not be upgraded.
#[tokio::test]
async fn the_cleanup_ends_a_drain() -> Result<()> {
    let mut scene = installed().await?;
    let admin = scene.admin().clone();
    workers(&admin).await?;
    scene.operator.start()?;
    set_drain_request(&admin, "one", DRAIN).await?;
    wait_for_drain_state(&admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    pool_is(&admin, "Paused", true).await?;
    scene.operator.kill();
    let kubeconfig = scene.cluster.admin_kubeconfig();
    let output = cli::run(&kubeconfig, &["cleanup"]).await?.succeeded()?;
    for line in [
        "remove pause of MachineConfigPool workers\n",
        "remove cordon of Node one\n",
    ] {
        ensure!(output.contains(line), "{line} is not in: {output}");
    }
    pool_is(&admin, IDLE, false).await?;
    let node = admin.must_get(NODE, "one").await?;
    ensure!(node["spec"]["unschedulable"] != true, "{node}");
    Ok(())
}
