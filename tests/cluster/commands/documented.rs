//! The blocks of the documentation with the mark `on-cluster` run in their order on a real API server with a running operator.

use crate::offline::docs::pages;
use crate::support::assets;
use crate::support::kinds::CONFIG;
use crate::support::manifests::root;
use crate::support::operator::binary;
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::wait::eventually;
use anyhow::{Context, Result, ensure};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

#[tokio::test]
async fn documented_commands_work_on_a_cluster() -> Result<()> {
    let mut scene = Scene::registered().await?;
    let home = tempfile::tempdir()?;
    std::fs::create_dir(home.path().join(".kube"))?;
    let kubeconfig = home.path().join(".kube/config");
    std::fs::copy(scene.cluster.admin_kubeconfig(), kubeconfig)?;
    for page in pages::all()? {
        for block in page.blocks()? {
            if block.marks().any(|mark| mark == "on-cluster") {
                run(&block.text, home.path()).await.with_context(|| {
                    format!("{}, line {}", page.path.display(), block.lines.start + 1)
                })?;
                // The next block needs a config that is ready. A busy API server can call deleted webhooks for a moment.
                eventually(PATIENCE, "a config for the next block", async || {
                    if scene.admin().get(CONFIG, "default").await?.is_none() {
                        scene.configure(&both_webhooks()).await?;
                    }
                    Ok(())
                })
                .await?;
                scene.is_ready().await?;
            }
        }
    }
    Ok(())
}

/// Runs a script as a user in the repository, whose home directory contains a kubeconfig. There are no other variables.
async fn run(script: &str, home: &Path) -> Result<()> {
    let program = binary()?;
    let own = program.parent().context("the program has no directory")?;
    let kubectl = assets::binary("kubectl")?;
    let tools = kubectl.parent().context("kubectl has no directory")?;
    let path = std::env::var("PATH").unwrap_or_default();
    let shell = tokio::process::Command::new("bash")
        .args(["-euo", "pipefail", "-c", script])
        .current_dir(root())
        .env_clear()
        .env("HOME", home)
        .env(
            "PATH",
            format!("{}:{}:{path}", own.display(), tools.display()),
        )
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .output();
    let output = tokio::time::timeout(Duration::from_secs(180), shell)
        .await
        .with_context(|| format!("it does not end: {script}"))??;
    ensure!(
        output.status.success(),
        "{script}ended with {}\n{}{}",
        output.status,
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(())
}
