//! The return to a version that never updates the conditions of the config daemon 1.7.

use anyhow::{Result, ensure};

use crate::offline::docs::pages::commands;
use crate::steps::reports::{apply_status, has, has_daemon_condition, scene};
use crate::support::helm::Helm;
use crate::support::kinds::NODE_STATE;
use crate::support::shell::Shell;
use crate::support::world;

#[tokio::test]
async fn the_last_step_of_a_rollback_removes_the_conditions_of_the_config_daemon() -> Result<()> {
    let mut scene = scene(&["w-1", "w-2"]).await?;
    let admin = &scene.admin().clone();
    has(admin, (NODE_STATE, "w-1"), ("Ready", "True"), "").await?;
    scene.operator.stop().await?;
    apply_status(admin, "w-1", "Succeeded").await?;
    ensure!(has_daemon_condition(
        &admin.must_get(NODE_STATE, "w-1").await?
    ));

    let shell = Shell::new(&scene.cluster, Helm::BOTH[0])?;
    shell
        .run(&commands("test:remove-daemon-conditions")?)
        .await?;
    let state = admin.must_get(NODE_STATE, "w-1").await?;
    ensure!(!has_daemon_condition(&state), "{state}");
    world::condition(&state, "Phase").map(drop)
}
