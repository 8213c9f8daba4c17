//! The network and the quota of a team: `docs/networks/teams.md`.

use anyhow::{Result, ensure};

use crate::offline::docs::pages::commands;
use crate::support::helm::Helm;
use crate::support::scene::{PATIENCE, Scene};
use crate::support::shell::Shell;
use crate::support::wait::eventually;

/// Waits for the quota controller, because the API server enforces only the status of a quota.
const WAIT_FOR_QUOTA: &str =
    "kubectl -n team-a wait resourcequota/vfs --for=jsonpath='{.status.hard.*}'=2 --timeout=2m";

#[tokio::test]
async fn only_a_quota_with_the_prefix_requests_limits_the_vfs() -> Result<()> {
    let mut scene = Scene::registered().await?;
    let controllers = "resourcequota-controller,serviceaccount-controller";
    scene.cluster.start_controllers(controllers)?;
    let shell = Shell::new(&scene.cluster, Helm::Four)?;
    shell.run(&commands("test:create-team-network")?).await?;
    let quota = commands("test:create-team-quota")? + WAIT_FOR_QUOTA;
    let three_vfs = commands("test:exceed-team-quota")?;

    shell.run(&quota.replace("requests.", "")).await?;
    eventually(PATIENCE, "an allowed pod", async || {
        shell.run(&three_vfs).await
    })
    .await?;

    shell.run("kubectl -n team-a delete quota vfs").await?;
    shell.run(&quota).await?;
    eventually(PATIENCE, "a denied pod", async || {
        let answer = format!("{:?}", shell.run(&three_vfs).await);
        ensure!(answer.contains("exceeded quota"), "{answer}");
        Ok(())
    })
    .await?;
    let two_vfs = three_vfs.replacen("team-a,", "", 1);
    shell.run(&two_vfs).await
}
