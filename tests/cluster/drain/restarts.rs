//! Drains while the operator is killed and replaced.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::json;

use super::configured::{apply_spec, change_policy, configured, has_spec, report};
use super::daemons::Daemons;
use super::{fleet::*, *};
use crate::support::gateway::Trouble;
use crate::support::kinds::LEASE;
use crate::support::wait::Wait;

#[tokio::test]
async fn drains_continue_with_another_leader() -> Result<()> {
    let mut scene = Scene::empty().await?;
    scene.operator.keep_waits();
    let mut second = scene.replica(2).await?;
    let admin = scene.admin().clone();
    let mut nodes = fleet(&admin).await?;
    // This pod never ends, and does not matter here.
    leave(&admin, &[VANISHING]).await?;
    nodes.retain(|node| node != VANISHING);
    nodes.truncate(12);
    let mut daemons = Daemons::new(&nodes, LIMIT);
    scene.operator.start()?;
    second.start()?;
    let (mut wait, mut first_leads) = (Wait::new(LONG, "the drains"), true);
    let mut moved_at = 0;
    while !daemons.are_done() {
        wait.sees(&(daemons.answers(), daemons.left()))?;
        daemons.turn(&admin).await?;
        if daemons.answers() >= moved_at + 9 {
            moved_at = daemons.answers();
            // After two kills, another replica is the leader.
            let leaving = if first_leads {
                &mut scene.operator
            } else {
                &mut second
            };
            leaving.stop().await?;
            leaving.start()?;
            first_leads = !first_leads;
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    drains_left_nothing(&admin).await?;
    println!("the end of the second replica's log:\n{}", second.log(20));
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_new_leader_with_a_stale_watch_keeps_the_limit() -> Result<()> {
    let mut scene = Scene::empty().await?;
    scene.operator.keep_waits();
    let gateway = scene.cluster.gateway(21).await?;
    scene.operator.reach(&gateway.url())?;
    let admin = scene.admin().clone();
    let lease = json!({ "apiVersion": LEASE.api_version, "kind": LEASE.name,
        "metadata": { "name": "sriov-operator", "namespace": NAMESPACE },
        "spec": { "holderIdentity": "previous", "leaseDurationSeconds": 3600 } });
    admin.create(&lease).await?;
    for node in ["a", "b"] {
        join(&admin, node, &json!({})).await?;
    }
    set_drain_request(&admin, "a", DRAIN).await?;
    scene.operator.start()?;
    scene.operator.ready().await?;

    // The previous leader drains the other node, and ends.
    gateway.make(Trouble::StaleWatch(&["nodes", "sriovnetworknodestates"]));
    set_drain_request(&admin, "b", DRAIN).await?;
    let cordon = json!({
        "metadata": { "annotations": { CORDONED_BY: "sriov-operator" } },
        "spec": { "unschedulable": true },
    });
    admin.merge(NODE, "b", &cordon).await?;
    let drained = json!({ "metadata": { "annotations": { CURRENT: COMPLETE } } });
    admin.merge(NODE_STATE, "b", &drained).await?;
    admin.delete(LEASE, "sriov-operator").await?;

    has_event(&admin, "a", "Normal", "DrainWaiting", "").await?;
    ensure!(current(&admin, "b").await? == COMPLETE);
    has_drain_state(&admin, "a", IDLE, SCHEDULABLE).await
}

/// With `PREVIOUS_OPERATOR`, the restart is an upgrade. One node evicts its pod, and one waits.
#[tokio::test]
async fn a_restart_during_a_drain_changes_no_spec() -> Result<()> {
    let nodes = ["one", "two"];
    let mut scene = configured(&nodes, &[]).await?;
    let admin = &scene.admin().clone();
    for node in nodes {
        apply_spec(admin, node).await?;
    }
    admin.create(&unkillable_pod("slow", "one")).await?;
    change_policy(admin, &json!({ "numVfs": 8 })).await?;
    for node in nodes {
        has_spec(admin, node, "/numVfs", &json!(8)).await?;
        report(admin, node, "InProgress", &json!({})).await?;
    }
    set_drain_request(admin, "one", DRAIN).await?;
    wait_for_drain_state(admin, "one", DRAINING, UNSCHEDULABLE).await?;
    set_drain_request(admin, "two", DRAIN).await?;
    let generations = async || -> Result<Vec<Value>> {
        let generation = |it: &Value| json!([it["metadata"]["uid"], it["metadata"]["generation"]]);
        Ok(admin
            .list(NODE_STATE)
            .await?
            .iter()
            .map(generation)
            .collect())
    };
    let before = generations().await?;

    scene.operator.kill();
    scene.operator.start()?;
    scene.operator.ready().await?;
    throughout(A_WHILE, "the drain to last", async || {
        has_drain_state(admin, "one", DRAINING, UNSCHEDULABLE).await?;
        has_drain_state(admin, "two", IDLE, SCHEDULABLE).await
    })
    .await?;
    let_go(admin, "slow").await?;
    for node in nodes {
        wait_for_drain_state(admin, node, COMPLETE, UNSCHEDULABLE).await?;
        set_drain_request(admin, node, IDLE).await?;
        wait_for_drain_state(admin, node, IDLE, SCHEDULABLE).await?;
    }
    let after = generations().await?;
    ensure!(after == before, "{before:?} became {after:?}");
    scene.was_allowed_everything()
}
