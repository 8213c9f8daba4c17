//! Nodes that lose their config daemon while a policy selects them.

use anyhow::{Result, ensure};
use serde_json::json;

use crate::steps::rollout::{Rollout, WORKER};
use crate::support::cli;
use crate::support::kinds::{CONFIG, NODE, NODE_STATE, text};
use crate::support::scene::PATIENCE;
use crate::support::wait::eventually;
use crate::support::world::condition;

#[tokio::test]
async fn the_config_names_each_node_until_it_is_back_or_retired() -> Result<()> {
    let mut rollout = Rollout::with_nodes(4, &["--node-progress-timeout=5s"]).await?;
    rollout.until_ready().await?;
    let admin = &rollout.admin;
    let label = async |node: &str, key: &str, value: &str| {
        let patch = json!({ "metadata": { "labels": { key: value } } });
        admin.merge(NODE, node, &patch).await
    };
    let names = async |expected: Option<&str>| {
        eventually(PATIENCE, "the warning", async || {
            let degraded = condition(&admin.must_get(CONFIG, "default").await?, "Degraded")?;
            let named = text(&degraded, "/message")
                .split("no allocatable VFs: ")
                .nth(1);
            ensure!(
                named.and_then(|rest| rest.split('.').next()) == expected,
                "{degraded}"
            );
            Ok(())
        })
        .await
    };
    for node in ["w-0", "w-1", "w-2"] {
        label(node, "kubernetes.io/os", "other").await?;
    }
    names(Some("w-0, w-1, w-2")).await?;
    let kubeconfig = rollout.scene.cluster.admin_kubeconfig();
    let status = cli::run(&kubeconfig, &["status", "--exit-code", "--output=json"]).await?;
    ensure!(
        status.code == Some(1) && status.out.contains("have no config daemon"),
        "{status:?}"
    );

    admin.delete(NODE_STATE, "w-0").await?;
    label("w-1", WORKER, "no-longer").await?;
    names(Some("w-2")).await?;
    label("w-2", "kubernetes.io/os", "linux").await?;
    names(None).await
}
