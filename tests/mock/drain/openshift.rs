//! OpenShift: the operator pauses the MachineConfigPool of a node during a drain, and resumes only
//! pools that it has paused.

use super::{machine_pools::*, pods::guarded_pod, *};
use crate::steps::drain::time_limits::annotations;
use crate::support::kinds::{DISRUPTION_BUDGET, MACHINE_CONFIG_POOL, POOL};

/// Creates an operator for OpenShift that is not started.
async fn installed() -> Result<Scene> {
    let mut scene = Scene::empty().await?;
    scene.operator.set("CLUSTER_TYPE", "openshift");
    Ok(scene)
}

#[tokio::test(start_paused = true)]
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

#[tokio::test(start_paused = true)]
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

#[tokio::test(start_paused = true)]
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
#[tokio::test(start_paused = true)]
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

#[tokio::test(start_paused = true)]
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

#[tokio::test(start_paused = true)]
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

#[tokio::test(start_paused = true)]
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
