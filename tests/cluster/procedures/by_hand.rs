//! A contributor starts the operator outside of the cluster: `CONTRIBUTING.md`.

use anyhow::{Context, Result, ensure};
use serde_json::json;

use crate::offline::docs::pages::commands;
use crate::support::cluster::Cluster;
use crate::support::helm::Helm;
use crate::support::kinds::{DAEMON_SET, text};
use crate::support::manifests;
use crate::support::scene::Scene;
use crate::support::shell::Shell;
use crate::support::wait::{PATIENCE, eventually};

const IMAGES: [&str; 4] = [
    "SRIOV_NETWORK_CONFIG_DAEMON_IMAGE",
    "SRIOV_CNI_IMAGE",
    "SRIOV_INFINIBAND_CNI_IMAGE",
    "SRIOV_DEVICE_PLUGIN_IMAGE",
];

#[tokio::test]
async fn the_recipe_starts_an_operator_but_only_with_a_named_kubeconfig() -> Result<()> {
    let cluster = Cluster::boot().await?;
    let shell = Shell::new(&cluster, Helm::Four)?;
    let recipe = commands("test:run-by-hand")?;
    let error = shell.run(&recipe).await.err().context("it has run")?;
    ensure!(
        error.to_string().contains("not take ~/.kube/config"),
        "{error}"
    );

    let script = format!(
        "export KUBECONFIG=~/.kube/config
        {} &
        trap 'kill $!' EXIT
        kubectl -n sriov-network-operator wait sriovoperatorconfig default \
          --for=condition=Ready --timeout=2m",
        recipe.trim_end()
    );
    shell.run(&script).await?;
    for name in ["sriov-network-config-daemon", "sriov-device-plugin"] {
        cluster.admin().must_get(DAEMON_SET, name).await?;
    }
    Ok(())
}

#[tokio::test]
async fn one_start_names_all_missing_crds_and_images() -> Result<()> {
    let cluster = Cluster::boot().await?;
    let (crds, others): (Vec<_>, Vec<_>) = manifests::shipped()?
        .into_iter()
        .partition(|object| object["kind"] == "CustomResourceDefinition");
    manifests::apply(cluster.admin(), &others).await?;
    let mut scene = Scene::beside(cluster).await?;
    for variable in IMAGES {
        scene.operator.set(variable, "");
    }
    scene.operator.start()?;
    eventually(PATIENCE, "the names in the log", async || {
        let names = crds.iter().map(|crd| text(crd, "/metadata/name"));
        for name in names.chain(IMAGES).chain(["no default images"]) {
            ensure!(scene.operator.said(name)? > 0, "{name} is missing");
        }
        Ok(())
    })
    .await?;
    ensure!(scene.operator.said("page not found")? == 0);

    manifests::apply(scene.admin(), &crds).await?;
    scene.configure(&json!({})).await?;
    scene
        .is_not_ready("OperatorConfigSyncFailed", &IMAGES)
        .await
        .map(drop)
}
