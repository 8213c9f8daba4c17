//! A pause that holds a node outlasts its config.

use anyhow::{Result, ensure};
use serde_json::json;

use super::{configure_nodes, spec_versions};
use crate::support::cli;
use crate::support::kinds::{CONFIG, CONFIG_MAP, NODE_STATE, POLICY, POOL};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::user::User;
use crate::support::wait::eventually;
use crate::support::world::{condition, custom};

const PAUSED: &str = "sriovnetwork.openshift.io/rollout-paused";
const TRIALS: &str = "sriov-operator-trials";

async fn run(scene: &Scene, arguments: &[&str]) -> Result<String> {
    let kubeconfig = scene.cluster.admin_kubeconfig();
    cli::run(&kubeconfig, arguments).await?.succeeded()
}

async fn nodes_progress(admin: &User, reason: &str) -> Result<()> {
    eventually(PATIENCE, reason, async || {
        for state in admin.list(NODE_STATE).await? {
            let progressing = condition(&state, "Progressing")?;
            ensure!(progressing["reason"] == reason, "{progressing}");
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn the_next_config_gets_a_pause_that_has_held_a_node() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let admin = &scene.admin().clone();
    configure_nodes(&mut scene, &json!({})).await?;
    let before = spec_versions(admin).await?;
    run(&scene, &["rollout", "pause"]).await?;
    let change = json!({ "spec": { "numVfs": 8 } });
    admin.merge(POLICY, "fast", &change).await?;
    nodes_progress(admin, "Paused").await?;
    for has_operator in [true, false] {
        if has_operator {
            admin.delete(CONFIG, "default").await?;
            scene.is_deleted(CONFIG, "default").await?;
        } else {
            scene.operator.stop().await?;
            run(&scene, &["cleanup"]).await?;
            scene.operator.start()?;
        }
        scene.configure(&json!({})).await?;
        eventually(PATIENCE, "the pause without its record", async || {
            let config = admin.must_get(CONFIG, "default").await?;
            ensure!(config["metadata"]["annotations"][PAUSED] == "true");
            let trials = admin.must_get(CONFIG_MAP, TRIALS).await?;
            ensure!(trials["data"].is_null(), "{trials}");
            Ok(())
        })
        .await?;
        scene.is_ready().await?;
        nodes_progress(admin, "Paused").await?;
        scene.settled_writes().await?;
        ensure!(spec_versions(admin).await? == before);
    }
    let event = [("PauseRestored", "rollout resume")];
    scene.records_events(&event).await?;
    run(&scene, &["rollout", "resume"]).await?;
    eventually(PATIENCE, "the new specs", async || {
        for state in admin.list(NODE_STATE).await? {
            ensure!(state["spec"]["interfaces"][0]["numVfs"] == 8, "{state}");
        }
        Ok(())
    })
    .await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn resume_ends_a_kept_pause_before_the_operator_has_started() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let admin = &scene.admin().clone();
    configure_nodes(&mut scene, &json!({})).await?;
    run(&scene, &["rollout", "pause"]).await?;
    let change = json!({ "spec": { "numVfs": 8 } });
    admin.merge(POLICY, "fast", &change).await?;
    nodes_progress(admin, "Paused").await?;
    scene.operator.stop().await?;
    run(&scene, &["cleanup"]).await?;
    scene.configure(&json!({})).await?;
    let printed = run(&scene, &["rollout", "resume"]).await?;
    ensure!(printed.contains("resumed"), "{printed}");
    scene.operator.start()?;
    eventually(PATIENCE, "the new specs", async || {
        for state in admin.list(NODE_STATE).await? {
            ensure!(state["spec"]["interfaces"][0]["numVfs"] == 8, "{state}");
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_pause_that_holds_no_node_ends_with_its_config() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let admin = &scene.admin().clone();
    let pool = json!({ "nodeSelector": {}, "maxUnavailable": 1 });
    admin.create(&custom(POOL, "all", &pool)).await?;
    let mut daemons = configure_nodes(&mut scene, &json!({})).await?;
    eventually(PATIENCE, "the end of the rollout", async || {
        daemons.turn(admin).await?;
        let ready = condition(&admin.must_get(POLICY, "fast").await?, "Ready")?;
        ensure!(ready["status"] == "True", "{ready}");
        Ok(())
    })
    .await?;
    run(&scene, &["rollout", "pause"]).await?;
    scene.settled_writes().await?;
    run(&scene, &["cleanup"]).await?;
    ensure!(admin.get(CONFIG_MAP, TRIALS).await?.is_none());
    Ok(())
}
