//! The status of policies, pools and node states during a rollout, with a stand-in for the config
//! daemons.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::steps::reports::{apply, has, scene, worker};
use crate::steps::rollout::policy;
use crate::support::cli;
use crate::support::config_daemons::{offer, set_ready};
use crate::support::kinds::{NODE_STATE, POLICY, POOL};
use crate::support::scene::PATIENCE;
use crate::support::wait::eventually;
use crate::support::world::{self, custom};

#[tokio::test(start_paused = true)]
async fn a_policy_is_ready_only_if_its_node_is_up_has_answered_and_offers_the_resource()
-> Result<()> {
    let scene = scene(&["w-1"]).await?;
    let (admin, fast) = (scene.admin(), (POLICY, "fast"));
    set_ready(admin, "w-1", true).await?;
    admin.create(&policy(4)).await?;
    apply(admin, "w-1", 4).await?;
    has(
        admin,
        fast,
        ("Ready", "False"),
        "w-1: the node does not offer the resource fast",
    )
    .await?;
    offer(admin, "w-1", "fast", 4).await?;
    has(admin, fast, ("Ready", "True"), "1 of 1").await?;
    set_ready(admin, "w-1", false).await?;
    has(admin, fast, ("Ready", "False"), "w-1: the node is NotReady").await?;
    set_ready(admin, "w-1", true).await?;
    has(admin, fast, ("Ready", "True"), "1 of 1").await?;

    // The NICs show no difference, and the config daemon hangs.
    offer(admin, "w-1", "other", 4).await?;
    admin
        .merge(
            POLICY,
            "fast",
            &json!({ "spec": { "resourceName": "other" } }),
        )
        .await?;
    eventually(PATIENCE, "the config daemon to be late", async || {
        let ready = world::condition(&admin.must_get(NODE_STATE, "w-1").await?, "Ready")?;
        ensure!(ready["reason"] == "SpecNotRead", "{ready}");
        Ok(())
    })
    .await?;
    has(
        admin,
        fast,
        ("Ready", "False"),
        "w-1: the config daemon has not read",
    )
    .await?;
    let explained = cli::run(&scene.cluster.admin_kubeconfig(), &["explain", "node/w-1"])
        .await?
        .out;
    ensure!(
        explained.contains("has not read the new settings"),
        "{explained}"
    );
    apply(admin, "w-1", 4).await?;
    has(admin, fast, ("Ready", "True"), "1 of 1").await?;
    scene.was_allowed_everything()
}

#[tokio::test(start_paused = true)]
async fn a_policy_is_not_ready_while_the_node_selector_of_the_config_is_invalid() -> Result<()> {
    let scene = scene(&["one"]).await?;
    let admin = scene.admin();
    let selector = |labels| json!({ "configDaemonNodeSelector": labels });
    scene.reconfigure(&selector(json!({ "a": "b c" }))).await?;
    admin.create(&policy(4)).await?;
    let field = "spec.configDaemonNodeSelector";
    has(admin, (POLICY, "fast"), ("Ready", "False"), field).await?;
    scene.reconfigure(&selector(Value::Null)).await?;
    apply(admin, "one", 4).await?;
    has(admin, (POLICY, "fast"), ("Ready", "True"), "").await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: make test-all"]
async fn each_node_gets_its_conditions_after_a_backlog() -> Result<()> {
    // From this number of nodes on, an unfinished pool pauses between its counts.
    const NODES: usize = 500;
    // A backlog lasts while more than this many nodes wait for their spec.
    const BACKLOG: usize = 100;
    let mut scene = scene(&[]).await?;
    scene.operator.ready().await?;
    scene.operator.stop().await?;
    for number in 0..NODES {
        scene
            .admin()
            .create(&worker(&format!("w-{number}")))
            .await?;
    }
    scene.operator.start()?;
    let admin = scene.admin();
    eventually(PATIENCE * 2, "the conditions of all nodes", async || {
        // Frequent lists of so many objects would slow the API server.
        tokio::time::sleep(Duration::from_secs(1)).await;
        let states = admin.list(NODE_STATE).await?;
        let done = states
            .iter()
            .filter(|state| world::condition(state, "Ready").is_ok())
            .count();
        ensure!(done == NODES, "{done} of {} node states", states.len());
        Ok(())
    })
    .await?;
    let calls = scene.cluster.calls()?;
    let specs_first = calls
        .iter()
        .filter(|call| call.is_write() && call.uri.contains("/sriovnetworknodestates"))
        .take_while(|call| !call.uri.contains("/status"))
        .count();
    ensure!(
        specs_first >= NODES - BACKLOG,
        "the first conditions were written after {specs_first} specs"
    );

    let has_nodes = async |nodes: usize| {
        eventually(PATIENCE, "the count of the pool", async || {
            let status = &admin.must_get(POOL, "all").await?["status"];
            ensure!(status["matchedNodeCount"] == nodes, "{status}");
            Ok(())
        })
        .await
    };
    let pool = custom(POOL, "all", &json!({ "maxUnavailable": 1 }));
    admin.create(&pool).await?;
    has_nodes(NODES).await?;
    admin.create(&worker("late")).await?;
    has_nodes(NODES + 1).await
}
