//! Scripts in which a program replaces a paused config by one without the pause.

use std::rc::Rc;

use tokio::time::sleep;

use super::{
    incidents::{edit, run},
    script::{is_rolled_out, minutes, wait_for},
};
use crate::testing::simulation::{
    actors::{accidents::replace_config, administrator::act, operator::WriteFault},
    objects::CONFIGS,
    world::World,
};

/// Replaces the config while its pause holds a change. `disturb` runs while no config exists.
async fn replace_during_pause(world: &Rc<World>, disturb: impl FnOnce()) {
    act(world, "pause", |_, it| it.holds.is_paused = true);
    sleep(minutes(1)).await;
    edit(world, |it| it.num_vfs = 8);
    sleep(minutes(5)).await;
    assert!(replace_config(world, false));
    let is_deleted = || world.api.read(CONFIGS, "default").is_none();
    wait_for(world, "the deletion", is_deleted).await;
    disturb();
    sleep(minutes(15)).await;
    for server in &world.servers {
        assert_eq!(
            server.truth().nics[0].num_vfs(),
            4,
            "{:#?}",
            world.journal.take().failures
        );
    }
    act(world, "resume", |_, it| it.holds.is_paused = false);
    wait_for(world, "the rollout", || is_rolled_out(world)).await;
}

#[test]
fn a_pause_outlasts_its_config() {
    run(
        |_| {},
        async |world, _| replace_during_pause(world, || {}).await,
    );
}

#[test]
#[ignore = "slow: make test-all"]
fn no_failed_write_ends_a_kept_pause() {
    use WriteFault::{Fails, LosesAnswer, StopsLeader};
    for fault in [Fails, LosesAnswer, StopsLeader] {
        for writes in 0..3 {
            run(
                |_| {},
                async |world, _| {
                    replace_during_pause(world, || world.operator.plan_fault(writes, fault)).await;
                },
            );
        }
    }
}
