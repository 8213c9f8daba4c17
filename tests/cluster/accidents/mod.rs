//! Ordinary mistakes with the installation and its objects. None of them takes a VF from a pod.

mod denials;
mod foreign_plugin_config;
mod kept_pause;
mod new_config;
mod second_installation;
mod week_of_work;

use std::process::Output;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tokio::process::Command;

use crate::support::config_daemons::ConfigDaemons;
use crate::support::kinds::{CONFIG_MAP, NODE, NODE_STATE, POLICY, text};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::user::User;
use crate::support::wait::eventually;
use crate::support::{assets, world};

const LABEL: &str = "sriovnetwork.openshift.io/device-plugin";

fn policy() -> Value {
    let spec = json!({
        "resourceName": "fast_nics", "numVfs": 4,
        "nodeSelector": { "kubernetes.io/os": "linux" }, "nicSelector": { "pfNames": ["ens1f0"] },
    });
    world::custom(POLICY, "fast", &spec)
}

/// Starts the operator with this config, and waits until both nodes have the VFs of [`policy`].
async fn configure_nodes(scene: &mut Scene, config: &Value) -> Result<ConfigDaemons> {
    scene.admin().create(&policy()).await?;
    scene.configure(config).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    let mut daemons = ConfigDaemons::default();
    eventually(PATIENCE, "the VFs", async || {
        daemons.turn(scene.admin()).await?;
        ensure!(daemons.reported() == [4, 4], "{:?}", daemons.reported());
        Ok(())
    })
    .await?;
    nodes_offer_vfs(scene.admin()).await?;
    Ok(daemons)
}

/// Waits until each node has the label and the configuration that its device plugin needs.
async fn nodes_offer_vfs(admin: &User) -> Result<()> {
    eventually(PATIENCE, "the device plugins", async || {
        let plugins = admin.must_get(CONFIG_MAP, "device-plugin-config").await?;
        for node in admin.list(NODE).await? {
            let resources = &plugins["data"][text(&node, "/metadata/name")];
            ensure!(resources.to_string().contains("fast_nics"), "{plugins}");
            ensure!(node["metadata"]["labels"][LABEL] == "Enabled", "{node}");
        }
        Ok(())
    })
    .await
}

/// Returns the uid and the generation of each node state. They show even a change that was undone.
async fn spec_versions(admin: &User) -> Result<Vec<Value>> {
    let states = admin.list(NODE_STATE).await?;
    Ok(states
        .iter()
        .map(|state| json!([state["metadata"]["uid"], state["metadata"]["generation"]]))
        .collect())
}

/// Runs the real kubectl for a file with this object.
async fn kubectl(scene: &Scene, arguments: &[&str], object: &Value) -> Result<Output> {
    let file = scene.cluster.directory().join("object.json");
    std::fs::write(&file, object.to_string())?;
    let output = Command::new(assets::binary("kubectl")?)
        .env_clear()
        .env("HOME", scene.cluster.directory())
        .env("KUBECONFIG", scene.cluster.admin_kubeconfig())
        .args(arguments)
        .args(["--timeout=2m", "-f"])
        .arg(file)
        .output();
    Ok(output.await?)
}
