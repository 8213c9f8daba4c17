//! Drains while the operator is killed and replaced.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::json;

use super::daemons::Daemons;
use super::{fleet::*, *};
use crate::support::gateway::Trouble;
use crate::support::kinds::{CONFIG, POOL};
use crate::support::wait::Wait;
use crate::support::world;

#[tokio::test(start_paused = true)]
#[ignore = "slow: make test-all"]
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
#[tokio::test(start_paused = true)]
#[ignore = "slow: make test-all"]
async fn a_drain_continues_after_a_kill_at_any_write() -> Result<()> {
    let mut scene = Scene::empty().await?;
    scene.operator.keep_waits();
    let gateway = scene.cluster.gateway();
    scene.operator.argument("--leader-elect=false");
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

#[tokio::test(start_paused = true)]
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
    let gateway = scene.cluster.gateway();
    gateway.make(Trouble::SlowList("nodes", 2));
    scene.operator.start()?;
    scene.operator.ready().await?;
    throughout(A_WHILE * 3, "the condition", is_blocked).await
}
