//! Ordinary mistakes with the installation and its objects. None of them takes a VF from a pod.

mod denials;
mod foreign_plugin_config;
mod kept_pause;
mod new_config;
mod second_installation;
mod week_of_work;

use std::process::Output;

use anyhow::Result;
use serde_json::{Value, json};
use tokio::process::Command;

use crate::steps::seeded::{LABEL, configure_nodes, nodes_offer_vfs, policy};
use crate::support::assets;
use crate::support::kinds::NODE_STATE;
use crate::support::scene::Scene;
use crate::support::user::User;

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
