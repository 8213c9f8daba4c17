//! The command that replaces a published private path.

use anyhow::{Result, ensure};

use crate::offline::docs::pages::commands;
use crate::support::helm::Helm;
use crate::support::issuer::validating_path;
use crate::support::kinds::VALIDATING;
use crate::support::load::Load;
use crate::support::scene::{PATIENCE, Scene};
use crate::support::shell::Shell;
use crate::support::wait::eventually;

#[tokio::test]
async fn the_webhook_gets_a_new_path_without_a_lost_call() -> Result<()> {
    let scene = Scene::registered().await?;
    let before = validating_path(scene.admin()).await?;
    let load = Load::start(scene.admin(), 50).await?;
    let shell = Shell::new(&scene.cluster, Helm::Four)?;
    shell.run(&commands("test:new-private-path")?).await?;
    eventually(PATIENCE, "the new path in each entry", async || {
        let live = scene
            .admin()
            .must_get(VALIDATING, "sriov-operator-webhook-config")
            .await?;
        ensure!(!live.to_string().contains(&before), "{live}");
        ensure!(load.answered() >= 100, "{} calls", load.answered());
        Ok(())
    })
    .await?;
    ensure!(validating_path(scene.admin()).await?.len() == before.len());
    load.stop().await.has_no_failures(100)
}
