//! OpenShift: the operator pauses the MachineConfigPool of a node during a drain, and resumes only
//! pools that it has paused.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::time_limits::{annotations, guarded_pod};
use super::*;
use crate::support::chart::grant_for;
use crate::support::kinds::{
    DISRUPTION_BUDGET, INFRASTRUCTURE, MACHINE_CONFIG, MACHINE_CONFIG_POOL, POOL,
};
use crate::support::rights::has_right;
use crate::support::{SERVICE_ACCOUNT, cli, manifests, world};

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

pub(crate) async fn machine_pool(admin: &User, name: &str) -> Result<()> {
    let object = json!({
        "apiVersion": MACHINE_CONFIG_POOL.api_version,
        "kind": MACHINE_CONFIG_POOL.name,
        "metadata": { "name": name },
        "spec": {
            "paused": false,
            "configuration": { "name": "rendered-1" },
            "nodeSelector": { "matchLabels": { "role": name } },
        },
    });
    admin.create(&object).await?;
    reached(admin, name, "rendered-1").await
}

/// Sets the configuration that all nodes of the pool have.
async fn reached(admin: &User, name: &str, config: &str) -> Result<()> {
    let status = json!({ "status": { "configuration": { "name": config } } });
    admin
        .merge(MACHINE_CONFIG_POOL, name, &status)
        .await
        .map(drop)
}

async fn workers(admin: &User) -> Result<()> {
    machine_pool(admin, "workers").await?;
    let pool = admin.must_get(MACHINE_CONFIG_POOL, "workers").await?;
    let rendered = json!({
        "apiVersion": MACHINE_CONFIG.api_version,
        "kind": MACHINE_CONFIG.name,
        "metadata": { "name": "rendered-1", "ownerReferences": [{
            "apiVersion": MACHINE_CONFIG_POOL.api_version, "kind": MACHINE_CONFIG_POOL.name,
            "name": "workers", "uid": pool["metadata"]["uid"], "controller": true,
        }] },
    });
    admin.create(&rendered).await?;
    for node in ["one", "two"] {
        join(admin, node, &json!({ "role": "workers" })).await?;
        let desired = json!({ "metadata": { "annotations": {
            "machineconfiguration.openshift.io/desiredConfig": "rendered-1",
        } } });
        admin.merge(NODE, node, &desired).await?;
    }
    admin
        .create(&world::custom(POOL, "all", &json!({ "maxUnavailable": 2 })))
        .await
        .map(drop)
}

async fn pool_is(admin: &User, record: &str, paused: bool) -> Result<()> {
    let pool: Value = admin.must_get(MACHINE_CONFIG_POOL, "workers").await?;
    ensure!(annotation(&pool, STATE) == record, "{pool}");
    ensure!((pool["spec"]["paused"] == true) == paused, "{pool}");
    Ok(())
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

#[tokio::test]
async fn a_node_without_the_config_daemon_does_not_keep_the_pool_paused() -> Result<()> {
    let mut scene = installed().await?;
    let admin = scene.admin().clone();
    workers(&admin).await?;
    scene.operator.start()?;
    set_drain_request(&admin, "one", DRAIN).await?;
    wait_for_drain_state(&admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    let stale = json!({ "sriovnetwork.openshift.io/keep-state-until": "2999-01-01T00:00:00Z" });
    admin
        .merge(
            NODE_STATE,
            "one",
            &json!({ "metadata": { "annotations": stale } }),
        )
        .await?;
    wait_for_drain_state(&admin, "one", IDLE, SCHEDULABLE).await?;
    pool_is(&admin, IDLE, false).await
}

#[tokio::test]
async fn a_held_drain_does_not_keep_the_pool_paused() -> Result<()> {
    let mut scene = installed().await?;
    let admin = scene.admin().clone();
    workers(&admin).await?;
    admin
        .merge(POOL, "all", &json!({ "spec": { "maxUnavailable": 1 } }))
        .await?;
    scene.operator.start()?;
    set_drain_request(&admin, "one", DRAIN).await?;
    wait_for_drain_state(&admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    set_drain_request(&admin, "two", DRAIN).await?;
    let pause = |value| json!({ "metadata": { "annotations": { "sriovnetwork.openshift.io/rollout-paused": value } } });
    admin.merge(POOL, "all", &pause("true")).await?;
    has_event(
        &admin,
        "two",
        "Normal",
        "DrainWaiting",
        "pauses the rollout",
    )
    .await?;
    pool_is(&admin, "Paused", true).await?;
    set_drain_request(&admin, "one", IDLE).await?;
    eventually(PATIENCE, "the pool to be resumed", async || {
        pool_is(&admin, IDLE, false).await
    })
    .await?;

    admin.merge(POOL, "all", &pause("false")).await?;
    wait_for_drain_state(&admin, "two", COMPLETE, UNSCHEDULABLE).await?;
    pool_is(&admin, "Paused", true).await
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

#[tokio::test]
async fn the_time_limit_of_a_cordoned_node_begins_after_the_update_of_its_pool() -> Result<()> {
    let mut scene = installed().await?;
    let admin = &scene.admin().clone();
    workers(admin).await?;
    guarded_pod(admin, "one").await?;
    admin
        .merge(POOL, "all", &annotations("1h", Some("delete-pods")))
        .await?;
    let update = json!({ "spec": { "configuration": { "name": "rendered-2" } } });
    admin.merge(MACHINE_CONFIG_POOL, "workers", &update).await?;
    let cordon = json!({ "spec": { "unschedulable": true } });
    admin.merge(NODE, "one", &cordon).await?;
    set_drain_request(admin, "one", DRAIN).await?;
    let long_ago = json!({ CURRENT: DRAINING, STARTED: "2020-01-01T00:00:00Z" });
    let long_ago = json!({ "metadata": { "annotations": long_ago } });
    admin.merge(NODE_STATE, "one", &long_ago).await?;
    scene.operator.start()?;
    has_event(admin, "one", "Normal", "DrainWaiting", "rendered-2").await?;
    reached(admin, "workers", "rendered-2").await?;
    let denied = "pod default/guarded is not evicted";
    has_event(admin, "one", "Warning", "DrainBlocked", denied).await?;
    ensure!(!is_deleted(admin, "guarded").await?, "the pod was deleted");
    Ok(())
}

/// OpenShift ends no update of a pool while one of its nodes is cordoned.
#[tokio::test]
async fn a_node_with_our_cordon_does_not_wait_for_an_update_of_its_pool() -> Result<()> {
    let mut scene = installed().await?;
    let admin = &scene.admin().clone();
    workers(admin).await?;
    guarded_pod(admin, "one").await?;
    let pause = json!({ "spec": { "paused": true } });
    admin.merge(MACHINE_CONFIG_POOL, "workers", &pause).await?;
    scene.operator.start()?;
    set_drain_request(admin, "one", DRAIN).await?;
    wait_for_drain_state(admin, "one", DRAINING, UNSCHEDULABLE).await?;

    let update = json!({ "spec": { "paused": false, "configuration": { "name": "rendered-2" } } });
    admin.merge(MACHINE_CONFIG_POOL, "workers", &update).await?;
    admin.delete(DISRUPTION_BUDGET, "default/guard").await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await
}

#[tokio::test]
async fn a_node_pauses_only_its_own_pool_and_only_with_a_drain() -> Result<()> {
    let mut scene = installed().await?;
    let admin = scene.admin().clone();
    workers(&admin).await?;
    let role = |role: &str| json!({ "metadata": { "labels": { "role": role } } });
    admin.merge(NODE, "one", &role("other")).await?;
    let external = json!({ "metadata": { "annotations": { EXTERNAL: "true" } } });
    admin.merge(NODE_STATE, "two", &external).await?;
    scene.operator.start()?;
    set_drain_request(&admin, "two", DRAIN).await?;
    set_drain_request(&admin, "one", DRAIN).await?;
    has_event(
        &admin,
        "one",
        "Warning",
        "DrainBlocked",
        "does not select the node",
    )
    .await?;
    pool_is(&admin, "", false).await?;

    admin.merge(NODE, "one", &role("workers")).await?;
    wait_for_drain_state(&admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    set_drain_request(&admin, "one", IDLE).await?;
    wait_for_drain_state(&admin, "one", IDLE, SCHEDULABLE).await?;
    pool_is(&admin, IDLE, false).await
}

#[tokio::test]
async fn a_node_that_may_not_drain_does_not_keep_its_pool_paused() -> Result<()> {
    let mut scene = installed().await?;
    let admin = scene.admin().clone();
    workers(&admin).await?;
    scene.operator.start()?;
    let limit = |nodes: u8| json!({ "spec": { "maxUnavailable": nodes } });
    admin.merge(POOL, "all", &limit(1)).await?;
    set_drain_request(&admin, "one", DRAIN).await?;
    wait_for_drain_state(&admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    admin.merge(POOL, "all", &limit(0)).await?;
    set_drain_request(&admin, "two", DRAIN).await?;
    has_event(&admin, "two", "Warning", "DrainBlocked", "maxUnavailable").await?;
    set_drain_request(&admin, "one", IDLE).await?;
    wait_for_drain_state(&admin, "one", IDLE, SCHEDULABLE).await?;
    pool_is(&admin, IDLE, false).await
}

#[tokio::test]
async fn a_pause_holds_a_drain_that_has_waited_for_its_pool() -> Result<()> {
    let mut scene = installed().await?;
    let admin = &scene.admin().clone();
    workers(admin).await?;
    admin.create(&pod("app", "one")).await?;
    reached(admin, "workers", "rendered-0").await?;
    scene.operator.start()?;
    set_drain_request(admin, "one", DRAIN).await?;
    has_event(admin, "one", "Normal", "DrainWaiting", "rendered-0").await?;
    let pause = |value| json!({ "metadata": { "annotations": { "sriovnetwork.openshift.io/rollout-paused": value } } });
    admin.merge(POOL, "all", &pause("true")).await?;
    wait_for_drain_state(admin, "one", IDLE, SCHEDULABLE).await?;
    reached(admin, "workers", "rendered-1").await?;
    throughout(A_WHILE, "the hold", async || {
        has_drain_state(admin, "one", IDLE, SCHEDULABLE).await
    })
    .await?;
    ensure!(!is_deleted(admin, "app").await?);
    admin.merge(POOL, "all", &pause("false")).await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await
}
