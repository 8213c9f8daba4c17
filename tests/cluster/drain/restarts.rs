//! Drains of twenty nodes while the operator is killed and replaced.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::json;

use super::configured::{apply_spec, change_policy, configured, has_spec, report};
use super::daemons::Daemons;
use super::*;
use crate::support::gateway::Trouble;
use crate::support::kinds::{CONFIG, LEASE, POOL};
use crate::support::wait::Wait;
use crate::support::world;

const NODES: usize = 20;
/// A quarter of the nodes.
const LIMIT: usize = 5;
/// The time in which a busy machine starts the operator a few times, and a drain makes a step.
const LONG: Duration = Duration::from_secs(180);
/// A node that an administrator has cordoned.
const CORDONED: &str = "node-07";
/// A node that is deleted during the test.
const VANISHING: &str = "node-00";

/// Creates the nodes with their pods. A quarter of the nodes may drain at the same time. The pod of
/// the first node does not end by itself.
async fn fleet(admin: &User) -> Result<Vec<String>> {
    let most =
        json!({ "maxUnavailable": "25%", "nodeSelector": { "matchLabels": { "role": "bm" } } });
    admin.create(&world::custom(POOL, "bm", &most)).await?;
    let names: Vec<String> = (0..NODES).map(|index| format!("node-{index:02}")).collect();
    for name in &names {
        join(admin, name, &json!({ "role": "bm" })).await?;
        let own = format!("fast-{name}");
        admin
            .create(&if name == VANISHING {
                unkillable_pod(&own, name)
            } else {
                pod(&own, name)
            })
            .await?;
    }
    let cordon = json!({ "spec": { "unschedulable": true } });
    admin.merge(NODE, CORDONED, &cordon).await?;
    Ok(names)
}

/// Checks that nothing is left of the drains, and that only the cordon of the administrator exists.
async fn drains_left_nothing(admin: &User) -> Result<()> {
    for node in admin.list(NODE).await? {
        let name = text(&node, "/metadata/name");
        ensure!(
            (node["spec"]["unschedulable"] == true) == (name == CORDONED),
            "{node}"
        );
        ensure!(annotation(&node, CORDONED_BY).is_empty(), "{node}");
    }
    for state in admin.list(NODE_STATE).await? {
        ensure!(
            annotation(&state, CURRENT) == IDLE && annotation(&state, STARTED).is_empty(),
            "{state}"
        );
    }
    Ok(())
}

#[tokio::test]
async fn twenty_nodes_drain_while_the_operator_is_killed_repeatedly() -> Result<()> {
    let mut scene = scene().await?;
    let admin = scene.admin().clone();
    let nodes = fleet(&admin).await?;
    let mut daemons = Daemons::new(&nodes, LIMIT);
    let (mut wait, mut killed_at) = (Wait::new(LONG, "the drains"), 0);
    while !daemons.are_done() {
        wait.sees(&(daemons.answers(), daemons.left()))?;
        daemons.turn(&admin).await?;
        // The operator is killed in another step each time.
        if daemons.answers() >= killed_at + 7 {
            killed_at = daemons.answers();
            scene.operator.kill();
            scene.operator.start()?;
            if current(&admin, VANISHING)
                .await
                .is_ok_and(|now| now == DRAINING)
            {
                leave(&admin, &[VANISHING]).await?;
                daemons.forget(VANISHING);
            }
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    ensure!(daemons.most() > 1, "the nodes were drained one by one");
    drains_left_nothing(&admin).await?;
    scene.was_allowed_everything()
}

/// The operator is killed after each write. The API server has stored the write, but the operator
/// gets no response.
#[tokio::test]
async fn a_drain_continues_after_a_kill_at_any_write() -> Result<()> {
    let mut scene = Scene::empty().await?;
    scene.operator.keep_waits();
    let gateway = scene.cluster.gateway(21).await?;
    scene.operator.argument("--leader-elect=false");
    scene.operator.reach(&gateway.url())?;
    let admin = scene.admin().clone();
    let most = json!({ "maxUnavailable": 2 });
    admin.create(&world::custom(POOL, "all", &most)).await?;
    let nodes: Vec<String> = (0..3).map(|index| format!("node-{index}")).collect();
    for node in &nodes {
        join(&admin, node, &json!({})).await?;
        admin.create(&pod(&format!("fast-{node}"), node)).await?;
    }
    let mut daemons = Daemons::new(&nodes, 2);
    let (mut wait, mut lives) = (Wait::new(LONG, "the drains"), 0);
    while !daemons.are_done() {
        gateway.make(Trouble::LastWrite);
        scene.operator.start()?;
        while !gateway.is_silent() && !daemons.are_done() {
            wait.sees(&(daemons.answers(), daemons.left()))?;
            daemons.turn(&admin).await?;
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        scene.operator.kill();
        lives += 1;
    }
    // Each node has six writes: start, cordon, eviction, state, uncordon and final state.
    ensure!(
        lives >= 6 * nodes.len(),
        "the operator was started only {lives} times"
    );
    drains_left_nothing(&admin).await
}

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
async fn a_new_leader_keeps_the_condition_of_a_blocked_drain() -> Result<()> {
    let mut scene = scene().await?;
    let admin = scene.admin().clone();
    scene.configure(&json!({})).await?;
    admin
        .create(&world::custom(POOL, "all", &json!({ "maxUnavailable": 0 })))
        .await?;
    join(&admin, "one", &json!({})).await?;
    set_drain_request(&admin, "one", DRAIN).await?;
    let is_blocked = async || {
        let condition = world::condition(&admin.must_get(CONFIG, "default").await?, "Draining")?;
        ensure!(condition["reason"] == "DrainBlocked", "{condition}");
        Ok(())
    };
    eventually(PATIENCE, "the condition", is_blocked).await?;
    scene.operator.kill();
    let gateway = scene.cluster.gateway(21).await?;
    gateway.make(Trouble::SlowList("nodes", 2));
    scene.operator.reach(&gateway.url())?;
    scene.operator.start()?;
    scene.operator.ready().await?;
    throughout(A_WHILE * 3, "the condition", is_blocked).await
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
