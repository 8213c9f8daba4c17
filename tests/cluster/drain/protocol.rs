//! The drain protocol: requests, responses and the number of concurrent drains.

use anyhow::{Result, ensure};
use serde_json::json;

use super::*;

#[tokio::test]
async fn without_pools_nodes_drain_one_at_a_time() -> Result<()> {
    let scene = scene().await?;
    let admin = scene.admin();

    // The operator adds missing annotations, even for a node with an external drainer. After that,
    // it ignores that node.
    join(admin, "one", &json!({})).await?;
    let external = json!({ "metadata": { "annotations": { EXTERNAL: "true", CURRENT: null } } });
    admin.merge(NODE_STATE, "one", &external).await?;
    eventually(PATIENCE, "the annotations", async || {
        let state = admin.must_get(NODE_STATE, "one").await?;
        ensure!(
            annotation(&state, CURRENT) == IDLE && annotation(&state, DESIRED) == IDLE,
            "{state}"
        );
        let node = admin.must_get(NODE, "one").await?;
        ensure!(annotation(&node, STATE) == IDLE, "{node}");
        Ok(())
    })
    .await?;
    set_drain_request(admin, "one", DRAIN).await?;
    throughout(A_WHILE, "no change of the node", async || {
        has_drain_state(admin, "one", IDLE, SCHEDULABLE).await
    })
    .await?;
    set_drain_request(admin, "one", IDLE).await?;
    let managed = json!({ "metadata": { "annotations": { EXTERNAL: null } } });
    admin.merge(NODE_STATE, "one", &managed).await?;

    // The operator cordons the only node of a cluster for a drain, but not for a reboot.
    set_drain_request(admin, "one", DRAIN).await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    finish_drain(admin, &["one"]).await?;
    admin.create(&plain_pod("stays", "one")).await?;
    set_drain_request(admin, "one", REBOOT).await?;
    wait_for_drain_state(admin, "one", COMPLETE, SCHEDULABLE).await?;
    ensure!(
        !is_deleted(admin, "stays").await?,
        "the only node is not emptied"
    );
    finish_drain(admin, &["one"]).await?;

    // With two nodes, the operator cordons and drains the one that needs a reboot.
    join(admin, "two", &json!({})).await?;
    set_drain_request(admin, "one", REBOOT).await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    ensure!(is_deleted(admin, "stays").await?, "the pod is still there");
    finish_drain(admin, &["one"]).await?;

    // Two of three nodes request a drain. They drain one after the other.
    join(admin, "three", &json!({})).await?;
    for node in ["one", "two"] {
        set_drain_request(admin, node, DRAIN).await?;
    }
    settles(admin, &["one", "two"], COMPLETE, 1).await?;
    let (first, second) = if current(admin, "one").await? == COMPLETE {
        ("one", "two")
    } else {
        ("two", "one")
    };
    has_event(admin, second, "Normal", "DrainWaiting", "draining now").await?;
    finish_drain(admin, &[first]).await?;
    wait_for_drain_state(admin, second, COMPLETE, UNSCHEDULABLE).await?;
    // A deleted node no longer counts as a drain.
    set_drain_request(admin, "three", DRAIN).await?;
    settles(admin, &["three"], IDLE, 1).await?;
    leave(admin, &[second]).await?;
    wait_for_drain_state(admin, "three", COMPLETE, UNSCHEDULABLE).await?;
    finish_drain(admin, &["three"]).await?;
    scene.was_allowed_everything()
}
