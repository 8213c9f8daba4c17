//! The commands tell the truth about the ordinary events of a cluster with VFs.

use anyhow::Result;
use serde_json::json;

use crate::steps::seeded::{configured, prints};
use crate::support::NAMESPACE;
use crate::support::kinds::{CONFIG, NODE, NODE_STATE};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::wait::eventually;

async fn prints_soon(scene: &Scene, line: &str, code: i32, said: &[&str]) -> Result<()> {
    eventually(PATIENCE, line, async || {
        prints(scene, line, code, said).await
    })
    .await
}

#[tokio::test(start_paused = true)]
async fn a_renamed_nic_is_named_and_needs_no_drain() -> Result<()> {
    let scene = configured(&json!({})).await?;
    let admin = scene.admin();
    let mut status = admin.must_get(NODE_STATE, "worker-0").await?["status"].take();
    status["interfaces"][0]["name"] = "ens4f0".into();
    let report = json!({ "interfaces": status["interfaces"] });
    admin.merge_status(NODE_STATE, "worker-0", &report).await?;
    let said = ["worker-0 (ens1f0 is now ens4f0)", "add the new name"];
    prints_soon(&scene, "status", 0, &said).await?;
    prints(&scene, "plan --fail-on drain", 0, &["0 drain"]).await
}

#[tokio::test(start_paused = true)]
async fn a_deleted_node_is_no_dead_end() -> Result<()> {
    let scene = configured(&json!({})).await?;
    scene.admin().delete(NODE, "worker-0").await?;
    prints_soon(&scene, "status", 0, &["node states expire: worker-0 at 20"]).await?;
    let said = ["The Node is deleted", "expires at 20"];
    prints(&scene, "explain node/worker-0", 0, &said).await
}

#[tokio::test(start_paused = true)]
async fn the_namespace_of_the_pods_gets_the_right_advice() -> Result<()> {
    let scene = configured(&json!({})).await?;
    let generate = "generate --nic ens1f0 --vfs 2 -n ran";
    prints(&scene, generate, 2, &[NAMESPACE, "use --network-namespace"]).await?;
    prints(&scene, "vfs -n ran", 2, &["the pods of all namespaces"]).await
}

#[tokio::test(start_paused = true)]
async fn preflight_fails_while_the_config_is_terminating() -> Result<()> {
    let mut scene = configured(&json!({})).await?;
    scene.operator.stop().await?;
    scene.admin().delete(CONFIG, "default").await?;
    let said = ["being deleted: SriovOperatorConfig default", "cleanup"];
    prints(&scene, "preflight", 1, &said).await
}
