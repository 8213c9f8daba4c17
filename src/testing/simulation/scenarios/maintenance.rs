//! Scripts in which another program or a person reboots a node, or switches it off, during a
//! rollout.

use std::rc::Rc;

use tokio::time::sleep;

use super::{
    incidents::{edit, run, set_limit, wait_for_request},
    script::{assert_stays, find_pod, is_idle, is_rolled_out, minutes, wait_for, wait_for_event},
};
use crate::testing::{
    commands::Commands,
    simulation::{
        actors::{
            administrator::act,
            faults::disturb,
            installation::prepare_for_commands,
            other_drainer::Drainer,
            server::{Server, ServerFault},
        },
        intent::{Intent, NicSettings},
        objects::{CONFIG_DAEMON, NAMESPACE, ObjectFields},
        world::World,
    },
};

fn protect_all(intent: &mut Intent) {
    intent.protected = intent.zones.keys().cloned().collect();
}

/// Begins a rollout whose first drain a budget blocks. Returns the node that waits for its turn.
async fn block_pool(world: &World, change: impl FnOnce(&mut NicSettings)) -> &Rc<Server> {
    edit(world, change);
    sleep(minutes(3)).await;
    let idle: Vec<_> = world.members().filter(|it| is_idle(world, it)).collect();
    assert_eq!(idle.len(), 1);
    idle[0]
}

pub(super) fn offered(server: &Server) -> u64 {
    server.truth().offered.values().sum()
}

/// Asserts that `status` and `explain node` both print a text.
async fn assert_shown(world: &World, server: &Server, text: &str) {
    prepare_for_commands(world);
    let commands = Commands::new(world.api.client(), NAMESPACE);
    let problems = commands.status().await["problems"].take();
    for report in [problems, commands.explain_node(&server.name).await] {
        assert!(report.to_string().contains(text), "{report:#}");
    }
}

#[test]
fn a_rebooted_node_gets_the_vfs_for_which_the_drain_of_another_node_waits() {
    run(protect_all, async |world, _| {
        let waiting = block_pool(world, |it| it.num_vfs = 8).await;
        Drainer::Kured.take(world, waiting).await;
        wait_for(world, "the VFs", || offered(waiting) == 8).await;
        act(world, "the evicted replica runs again", |_, it| {
            it.protected.clear();
        });
        wait_for(world, "the rollout", || is_rolled_out(world)).await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn a_boot_allows_another_cancellation_for_the_same_spec() {
    for has_new_leader in [false, true] {
        run(protect_all, async |world, _| {
            let waiting = block_pool(world, |it| it.num_vfs = 6).await;
            edit(world, |it| it.num_vfs = 8);
            wait_for_event(world, waiting, ("Normal", "DrainCanceled"), "").await;
            sleep(minutes(3)).await;
            if has_new_leader {
                world.operator.stop();
            }
            Drainer::Kured.take(world, waiting).await;
            wait_for(world, "the VFs", || offered(waiting) == 8).await;
        });
    }
}

#[test]
#[ignore = "slow: make test-all"]
fn a_pause_and_a_limit_of_zero_hold_a_node_that_has_lost_its_vfs() {
    let holds: [fn(&mut Intent); 2] = [|it| it.holds.is_paused = true, |it| set_limit(it, 0)];
    for hold in holds {
        run(protect_all, async |world, _| {
            let waiting = block_pool(world, |it| it.num_vfs = 8).await;
            act(world, "hold the rollout", |_, it| hold(it));
            Drainer::Kured.take(world, waiting).await;
            assert_stays(world, "the hold", || offered(waiting) == 0).await;
        });
    }
}

#[test]
fn the_commands_advise_a_higher_limit_if_a_node_without_vfs_needs_its_reboot() {
    run(protect_all, async |world, _| {
        // Otherwise, the boot of the other program would be enough.
        for server in world.members() {
            disturb(world, server, None, |truth, is_on| {
                truth.fault = is_on.then_some(ServerFault::IgnoresBootSettings);
            });
        }
        let waiting = block_pool(world, |it| it.is_vfio = true).await;
        Drainer::Kured.take(world, waiting).await;
        sleep(minutes(3)).await;
        assert_shown(world, waiting, "raise spec.maxUnavailable").await;
    });
}

#[test]
fn a_rollout_without_another_drainer_restarts_no_config_daemon() {
    run(
        |_| {},
        async |world, _| {
            let daemons = || {
                world
                    .members()
                    .map(|it| find_pod(world, it, CONFIG_DAEMON))
                    .collect::<Vec<_>>()
            };
            let before = daemons();
            edit(world, |it| it.num_vfs = 8);
            wait_for(world, "the rollout", || is_rolled_out(world)).await;
            assert_eq!(daemons(), before);
        },
    );
}

#[test]
fn a_server_that_is_off_lets_the_other_nodes_drain() {
    run(
        |it| set_limit(it, 0),
        async |world, off| {
            edit(world, |it| it.num_vfs = 8);
            wait_for_request(world, off).await;
            off.cut_power();
            disturb(world, off, None, |truth, is_on| truth.is_unplugged = is_on);
            sleep(minutes(2)).await;
            act(world, "allow drains", |_, it| set_limit(it, 1));
            wait_for(world, "the other node", || offered(&world.servers[1]) == 8).await;
            assert_stays(world, "the wait", || !world.state(off).is_in_drain()).await;
            assert_shown(world, off, "the drain begins when the node is back").await;
        },
    );
}
