//! The drain protocol: requests, responses and the number of concurrent drains.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::*;
use crate::support::gateway::Trouble;
use crate::support::kinds::POOL;
use crate::support::world;

fn pool(name: &str, role: Option<&str>, most: Option<u8>) -> Value {
    let mut spec = json!({});
    if let Some(role) = role {
        spec["nodeSelector"] = json!({ "matchLabels": { "role": role } });
    }
    if let Some(most) = most {
        spec["maxUnavailable"] = most.into();
    }
    world::custom(POOL, name, &spec)
}

#[tokio::test(start_paused = true)]
async fn pools_limit_the_number_of_concurrent_drains() -> Result<()> {
    let scene = scene().await?;
    let admin = scene.admin();
    let nodes = ["one", "two", "three"];
    for node in nodes {
        join(admin, node, &json!({ "role": "bm" })).await?;
    }
    // Pools in other namespaces have no effect.
    let unmanaged = json!({
        "apiVersion": POOL.api_version, "kind": POOL.name,
        "metadata": { "name": "unmanaged", "namespace": "default" }, "spec": { "maxUnavailable": 3 },
    });
    admin.create(&unmanaged).await?;
    admin.create(&pool("bm", Some("bm"), Some(2))).await?;
    for node in ["one", "two"] {
        set_drain_request(admin, node, DRAIN).await?;
    }
    settles(admin, &nodes, COMPLETE, 2).await?;
    set_drain_request(admin, "three", DRAIN).await?;
    settles(admin, &nodes, COMPLETE, 2).await?;
    let unlimited = json!({ "spec": { "maxUnavailable": "100%" } });
    admin.merge(POOL, "bm", &unlimited).await?;
    settles(admin, &nodes, COMPLETE, 3).await?;

    // With 0, drains end and none begins. An Event explains this. The operator has different
    // watches for pools and nodes, so that it would not know about the 0 if the next request came
    // immediately.
    admin
        .merge(POOL, "bm", &json!({ "spec": { "maxUnavailable": 0 } }))
        .await?;
    finish_drain(admin, &nodes).await?;
    set_drain_request(admin, "one", DRAIN).await?;
    has_event(
        admin,
        "one",
        "Warning",
        "DrainBlocked",
        "spec.maxUnavailable of pool bm is 0",
    )
    .await?;
    settles(admin, &nodes, IDLE, 3).await?;
    admin
        .merge(POOL, "bm", &json!({ "spec": { "maxUnavailable": "1%" } }))
        .await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    finish_drain(admin, &["one"]).await?;

    // A blocked node in one pool does not affect another pool.
    admin
        .merge(
            NODE,
            "one",
            &json!({ "metadata": { "labels": { "role": "vm" } } }),
        )
        .await?;
    for node in ["two", "three"] {
        admin
            .create(&unkillable_pod(&format!("on-{node}"), node))
            .await?;
    }
    set_drain_request(admin, "two", REBOOT).await?;
    wait_for_drain_state(admin, "two", DRAINING, UNSCHEDULABLE).await?;
    set_drain_request(admin, "one", DRAIN).await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    has_drain_state(admin, "two", DRAINING, UNSCHEDULABLE).await?;
    finish_drain(admin, &["one"]).await?;
    // If the config daemon cancels a drain, the operator uncordons the node.
    finish_drain(admin, &["two"]).await?;

    // With one pool for all nodes, two blocked nodes drain at the same time.
    admin.delete(POOL, "bm").await?;
    admin.create(&pool("all", None, Some(10))).await?;
    for node in ["two", "three"] {
        set_drain_request(admin, node, REBOOT).await?;
    }
    settles(admin, &["two", "three"], DRAINING, 2).await?;
    for node in ["two", "three"] {
        let_go(admin, &format!("on-{node}")).await?;
        wait_for_drain_state(admin, node, COMPLETE, UNSCHEDULABLE).await?;
    }
    finish_drain(admin, &["two", "three"]).await?;
    scene.was_allowed_everything()
}

#[tokio::test(start_paused = true)]
async fn only_the_cordon_of_the_operator_is_removed() -> Result<()> {
    let mut scene = scene().await?;
    let admin = &scene.admin().clone();
    for node in ["unmanaged", "managed", "reference", "deselected"] {
        join(admin, node, &json!({})).await?;
    }
    admin.create(&pool("all", None, Some(10))).await?;
    let cordon = |cordoned: bool| json!({ "spec": { "unschedulable": cordoned } });
    admin.merge(NODE, "unmanaged", &cordon(true)).await?;
    for node in ["unmanaged", "managed", "deselected"] {
        set_drain_request(admin, node, DRAIN).await?;
        wait_for_drain_state(admin, node, COMPLETE, UNSCHEDULABLE).await?;
    }
    // A drained node gets its cordon back, and that cordon is the operator's.
    admin.merge(NODE, "managed", &cordon(false)).await?;
    has_event(admin, "managed", "Normal", "DrainStarted", "uncordoned").await?;
    wait_for_drain_state(admin, "managed", COMPLETE, UNSCHEDULABLE).await?;
    for (node, cordoned) in [("unmanaged", UNSCHEDULABLE), ("managed", SCHEDULABLE)] {
        set_drain_request(admin, node, IDLE).await?;
        wait_for_drain_state(admin, node, IDLE, cordoned).await?;
    }
    // If a node state is deleted, the operator removes its cordon.
    admin.delete(NODE_STATE, "deselected").await?;
    eventually(PATIENCE, "the node to be schedulable", async || {
        ensure!(!is_cordoned(admin, "deselected").await?);
        Ok(())
    })
    .await?;
    // A drain of the upstream operator has no record of the cordon. It ends as with the upstream
    // operator.
    scene.operator.kill();
    admin.merge(NODE, "reference", &cordon(true)).await?;
    admin
        .merge(
            NODE,
            "reference",
            &json!({ "metadata": { "annotations": { STATE: DRAIN } } }),
        )
        .await?;
    let complete = json!({ "metadata": { "annotations": { CURRENT: COMPLETE, DESIRED: DRAIN } } });
    admin.merge(NODE_STATE, "reference", &complete).await?;
    scene.operator.start()?;
    throughout(A_WHILE, "waiting for the daemon", async || {
        has_drain_state(admin, "reference", COMPLETE, UNSCHEDULABLE).await
    })
    .await?;
    finish_drain(admin, &["reference"]).await?;
    // Invalid states: one counts as Idle, and the other causes an Event.
    let odd = json!({ "metadata": { "annotations": { CURRENT: "Unheard" } } });
    admin.merge(NODE_STATE, "reference", &odd).await?;
    wait_for_drain_state(admin, "reference", IDLE, SCHEDULABLE).await?;
    set_drain_request(admin, "reference", "Unheard_Of").await?;
    has_event(admin, "reference", "Warning", "DrainBlocked", "Unheard_Of").await?;
    scene.was_allowed_everything()
}

#[tokio::test(start_paused = true)]
async fn a_node_gets_no_annotation_while_the_owner_of_its_state_is_deleted() -> Result<()> {
    let scene = scene().await?;
    let admin = scene.admin();
    let mut state = world::custom(NODE_STATE, "one", &json!({}));
    state["metadata"]["ownerReferences"] = json!([{
        "apiVersion": NODE_STATE.api_version, "kind": "SriovOperatorConfig", "name": "default",
        "uid": "deleted", "controller": true, "blockOwnerDeletion": true,
    }]);
    admin.create(&state).await?;
    let node = json!({ "apiVersion": "v1", "kind": "Node", "metadata": { "name": "one" } });
    admin.create(&node).await?;
    join(admin, "two", &json!({})).await?;
    let has = async |name: &str, expected: &str| {
        let node = admin.must_get(NODE, name).await?;
        ensure!(annotation(&node, STATE) == expected, "{node}");
        Ok(())
    };
    eventually(PATIENCE, "the other node", async || has("two", IDLE).await).await?;
    throughout(A_WHILE, "no annotation", async || has("one", "").await).await?;
    scene
        .configure(&json!({ "configDaemonNodeSelector": { "role": "a" } }))
        .await?;
    admin
        .merge(
            NODE,
            "one",
            &json!({ "metadata": { "labels": { "role": "a" } } }),
        )
        .await?;
    eventually(PATIENCE, "the annotation", async || has("one", IDLE).await).await
}

/// A request that only the node state has can be that of an earlier Node with the same name.
#[tokio::test(start_paused = true)]
async fn the_first_request_of_a_node_outlasts_a_late_watch_of_the_nodes() -> Result<()> {
    let mut scene = Scene::empty().await?;
    let admin = &scene.admin().clone();
    // Without a node state, the operator does not annotate the Node.
    join(admin, "a", &json!({})).await?;
    let mut state = admin.must_get(NODE_STATE, "a").await?;
    admin.delete(NODE_STATE, "a").await?;
    let gateway = scene.cluster.gateway();
    scene.operator.argument("--leader-elect=false");
    scene.operator.start()?;
    // A new leader lists the Nodes again before its first drain, which would show the request.
    join(admin, "other", &json!({})).await?;
    set_drain_request(admin, "other", DRAIN).await?;
    wait_for_drain_state(admin, "other", COMPLETE, UNSCHEDULABLE).await?;
    finish_drain(admin, &["other"]).await?;

    gateway.make(Trouble::StaleWatch(&["nodes"]));
    let request = json!({ "metadata": { "annotations": { STATE: DRAIN } } });
    admin.merge(NODE, "a", &request).await?;
    let annotations = json!({ CURRENT: IDLE, DESIRED: DRAIN });
    state["metadata"] = json!({ "name": "a", "namespace": NAMESPACE, "annotations": annotations });
    admin.create(&state).await?;
    throughout(A_WHILE, "the request to stay", async || {
        let state = admin.must_get(NODE_STATE, "a").await?;
        ensure!(annotation(&state, DESIRED) == DRAIN, "the request is reset");
        Ok(())
    })
    .await?;
    gateway.make(Trouble::None);
    wait_for_drain_state(admin, "a", COMPLETE, UNSCHEDULABLE).await?;
    scene.was_allowed_everything()
}

#[tokio::test(start_paused = true)]
async fn a_new_node_does_not_inherit_the_request_in_its_node_state() -> Result<()> {
    let mut scene = Scene::empty().await?;
    let admin = &scene.admin().clone();
    join(admin, "a", &json!({})).await?;
    let request = json!({ "metadata": { "annotations": { DESIRED: DRAIN } } });
    admin.merge(NODE_STATE, "a", &request).await?;
    scene.operator.start()?;
    eventually(PATIENCE, "the reset", async || {
        ensure!(annotation(&admin.must_get(NODE, "a").await?, STATE) == IDLE);
        ensure!(annotation(&admin.must_get(NODE_STATE, "a").await?, DESIRED) == IDLE);
        has_drain_state(admin, "a", IDLE, SCHEDULABLE).await
    })
    .await?;
    scene.was_allowed_everything()
}
