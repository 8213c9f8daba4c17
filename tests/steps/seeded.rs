//! A policy for the two nodes of `tests/data/seed.yaml`.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::support::config_daemons::ConfigDaemons;
use crate::support::kinds::{CONFIG_MAP, NODE, POLICY, text};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::user::User;
use crate::support::wait::eventually;
use crate::support::{cli, world};

pub(crate) const LABEL: &str = "sriovnetwork.openshift.io/device-plugin";

pub(crate) fn policy() -> Value {
    let spec = json!({
        "resourceName": "fast_nics", "numVfs": 4,
        "nodeSelector": { "kubernetes.io/os": "linux" }, "nicSelector": { "pfNames": ["ens1f0"] },
    });
    world::custom(POLICY, "fast", &spec)
}

/// Starts the operator with this config, and waits until both nodes have the VFs of [`policy`].
pub(crate) async fn configure_nodes(scene: &mut Scene, config: &Value) -> Result<ConfigDaemons> {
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
pub(crate) async fn nodes_offer_vfs(admin: &User) -> Result<()> {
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

/// Fails unless a command has this exit code, and prints these texts.
pub(crate) async fn prints(scene: &Scene, line: &str, code: i32, said: &[&str]) -> Result<()> {
    let arguments: Vec<&str> = line.split(' ').collect();
    let outcome = cli::run(&scene.cluster.admin_kubeconfig(), &arguments).await?;
    let words = format!("{} {}", outcome.out, outcome.err);
    let words = words.split_whitespace().collect::<Vec<_>>().join(" ");
    ensure!(outcome.code == Some(code), "{line}: {outcome:?}");
    ensure!(said.iter().all(|it| words.contains(it)), "{line}: {words}");
    Ok(())
}

pub(crate) async fn configured(config: &Value) -> Result<Scene> {
    let mut scene = Scene::installed().await?;
    configure_nodes(&mut scene, config).await?;
    Ok(scene)
}
