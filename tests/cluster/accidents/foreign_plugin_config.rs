//! Another program has a ConfigMap with a name that the device plugins need.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::{configure_nodes, nodes_offer_vfs, policy};
use crate::support::config_daemons::ConfigDaemons;
use crate::support::kinds::{CONFIG, CONFIG_MAP, NODE_STATE};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::wait::eventually;
use crate::support::{NAMESPACE, cli};

const FIRST: &str = "device-plugin-config";

async fn create_foreign(scene: &Scene, name: &str) -> Result<Value> {
    let map = json!({
        "apiVersion": "v1", "kind": "ConfigMap", "metadata": { "name": name, "namespace": NAMESPACE },
        "data": { "gpu": "version: v1" },
    });
    scene.admin().create(&map).await?;
    scene.admin().must_get(CONFIG_MAP, name).await
}

async fn is_reported(scene: &Scene, name: &str) -> Result<()> {
    let said = format!("{name} exists and is not managed by this operator: delete or rename it");
    scene
        .is_not_ready("OperatorConfigSyncFailed", &[&said])
        .await?;
    Ok(())
}

#[tokio::test]
async fn a_foreign_config_map_stays_until_its_owner_deletes_it() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let admin = &scene.admin().clone();
    let foreign = create_foreign(&scene, FIRST).await?;
    admin.create(&policy()).await?;
    scene.configure(&json!({})).await?;
    scene.operator.start()?;
    is_reported(&scene, FIRST).await?;
    let plan = ["plan", "--fail-on", "warning"];
    let plan = cli::run(&scene.cluster.admin_kubeconfig(), &plan).await?;
    let said = format!("{}{}", plan.out, plan.err);
    ensure!(said.contains("belongs to another"), "{said}");
    let mut daemons = ConfigDaemons::default();
    eventually(PATIENCE, "the reason of the node", async || {
        daemons.turn(admin).await?;
        let state = admin.must_get(NODE_STATE, "worker-0").await?;
        ensure!(
            state["status"].to_string().contains("not managed"),
            "{state}"
        );
        ensure!(state["spec"]["interfaces"].is_null(), "{state}");
        Ok(())
    })
    .await?;
    admin.delete(CONFIG, "default").await?;
    scene.is_deleted(CONFIG, "default").await?;
    let kubeconfig = scene.cluster.admin_kubeconfig();
    cli::run(&kubeconfig, &["cleanup"]).await?.succeeded()?;
    scene.configure(&json!({})).await?;
    is_reported(&scene, FIRST).await?;
    ensure!(admin.must_get(CONFIG_MAP, FIRST).await? == foreign);

    admin.delete(CONFIG_MAP, FIRST).await?;
    scene.is_ready().await?;
    eventually(PATIENCE, "the VFs", async || {
        daemons.turn(admin).await?;
        ensure!(daemons.reported() == [4, 4], "{:?}", daemons.reported());
        Ok(())
    })
    .await?;
    nodes_offer_vfs(admin).await
}

#[tokio::test]
async fn a_further_foreign_config_map_matters_only_in_a_large_cluster() -> Result<()> {
    const FURTHER: &str = "device-plugin-config-1";
    let mut scene = Scene::installed().await?;
    let admin = &scene.admin().clone();
    let foreign = create_foreign(&scene, FURTHER).await?;
    configure_nodes(&mut scene, &json!({})).await?;
    let mark = "sriovnetwork.openshift.io/device-plugin-config-extended";
    let mark = json!({ "metadata": { "annotations": { mark: "true" } } });
    admin.merge(CONFIG_MAP, FIRST, &mark).await?;
    is_reported(&scene, FURTHER).await?;
    scene.settled_writes().await?;
    scene.operator.stop().await?;
    let kubeconfig = scene.cluster.admin_kubeconfig();
    cli::run(&kubeconfig, &["cleanup"]).await?.succeeded()?;
    ensure!(admin.get(CONFIG_MAP, FIRST).await?.is_none());
    ensure!(admin.must_get(CONFIG_MAP, FURTHER).await? == foreign);
    Ok(())
}
