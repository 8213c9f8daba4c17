//! Scripts in which a person or another program cordons or uncordons a node during a rollout.

use std::{rc::Rc, time::Duration};

use serde_json::json;
use tokio::time::{Instant, sleep};

use super::{
    incidents::{edit, run, wait_for_request},
    maintenance::offered,
    script::{
        POOL, PROGRESS_TIMEOUT, annotate, assert_no_harm, assert_stays, commands,
        finish_first_rollout, is_drained, is_idle, is_rolled_out, minutes, new_cluster,
        ready_cluster_on, wait_exactly, wait_for, wait_for_event,
    },
};
use crate::testing::simulation::{
    actors::{
        administrator::act,
        faults::disturb,
        machine_pool,
        operator::Platform,
        other_drainer::{Drainer, drain, hand_over, uncordon},
        server::{Server, ServerFault, ServerPace},
    },
    objects::{CANARY_SINCE, CONFIGS, CORDONED_BY, CURRENT_STATE, NODES, ObjectFields, POOLS},
    seeds::cluster::{self, in_virtual_time},
    world::World,
};

pub(super) fn waits_for_uncordon(world: &World, server: &Server) -> bool {
    let state = world.state(server);
    state.condition("Causes")["message"]
        .text()
        .contains("ForeignCordon")
}

/// Keeps the next change of a server from ending until the repair.
pub(super) fn hang(world: &Rc<World>, server: &Rc<Server>) {
    disturb(world, server, None, |truth, is_on| {
        truth.fault = is_on.then_some(ServerFault::Hangs);
    });
}

/// Asserts that each command prints these texts.
async fn assert_shown(world: &World, waiting: &Server, parts: &[&str]) {
    sleep(minutes(1)).await;
    let commands = commands(world);
    for report in [
        commands.status().await["warnings"].take(),
        commands.explain_node(&waiting.name).await,
        commands.rollout_status().await,
        commands.plan(&[], Vec::new()).await.unwrap()["notes"].take(),
    ] {
        for part in parts {
            assert!(report.to_string().contains(part), "{part}: {report:#}");
        }
    }
}

#[test]
fn a_drain_without_pods_proceeds_under_a_cordon_and_the_others_wait_two_minutes_beyond_it() {
    run(
        |_| {},
        async |world, server| {
            let other = &world.servers[1];
            drain(world, server).await;
            edit(world, |it| it.num_vfs = 8);
            wait_for(world, "the VFs", || offered(server) == 8).await;
            assert_shown(world, other, &["the cordon of n0", "after the uncordon"]).await;
            assert!(world.node(server).is_cordoned() && is_idle(world, other));
            uncordon(world, server);
            let begins = || world.state(other).is_in_drain();
            wait_exactly(world, (Instant::now(), minutes(2)), "the drain", begins).await;
        },
    );
}

#[test]
fn a_reboot_waits_for_an_old_cordon_that_delays_no_other_node_and_each_way_out_ends_the_wait() {
    let ways_out: [fn(&World, &Server); 2] = [uncordon, hand_over];
    for way_out in ways_out {
        run(
            |_| {},
            async |world, server| {
                let other = &world.servers[1];
                let cordoned = Instant::now();
                drain(world, server).await;
                edit(world, |it| it.is_vfio = true);
                wait_for(world, "the wait", || waits_for_uncordon(world, server)).await;
                let ways = ["kubectl uncordon n0", "cordoned-by=sriov-operator"];
                assert_shown(world, server, &ways).await;
                world.operator.stop();
                let begins = || world.state(other).is_in_drain();
                wait_exactly(world, (cordoned, PROGRESS_TIMEOUT), "the drain", begins).await;
                assert_stays(world, "the wait", || !world.state(server).is_in_drain()).await;
                way_out(world, server);
                wait_for(world, "the rollout", || is_rolled_out(world)).await;
                assert!(is_idle(world, server));
            },
        );
    }
}

#[test]
fn the_boot_of_a_script_is_enough_for_a_pending_kernel_argument() {
    run(
        |_| {},
        async |world, server| {
            drain(world, server).await;
            edit(world, |it| it.is_vfio = true);
            wait_for(world, "the wait", || waits_for_uncordon(world, server)).await;
            Drainer::Script.take(world, server).await;
            assert!(
                !world
                    .journal
                    .has_counted("phase: config daemon reboots the node")
            );
            assert_eq!(offered(server), 4);
        },
    );
}

/// Starts three nodes whose NICs need a reboot for each number of VFs.
async fn mellanox_cluster() -> Rc<World> {
    let world = new_cluster(Platform::default(), ServerPace::RECORDED, 3, |_| {});
    for server in &world.servers {
        server.change(|truth| {
            let nic = &mut truth.nics[0];
            (nic.vendor, nic.total_vfs, nic.next_total_vfs) = ("15b3", 4, 4);
        });
    }
    cluster::start(&world, |_, _, _| {});
    finish_first_rollout(&world).await;
    world
}

#[test]
fn an_upgrade_during_a_change_of_firmware_leaves_at_most_one_node_without_vfs() {
    for drainer in [Drainer::Upgrade, Drainer::Script] {
        in_virtual_time(async {
            let world = &mellanox_cluster().await;
            let upgrade = async {
                for server in &world.servers {
                    drainer.take(world, server).await;
                    // A node without VFs reboots as soon as its cordon has ended.
                    wait_for(world, "the VFs", || offered(server) == 6).await;
                }
            };
            let change = async {
                sleep(Duration::from_secs(1)).await;
                edit(world, |it| it.num_vfs = 6);
                let has_outage = || world.members().filter(|it| offered(it) == 0).count() > 1;
                assert_stays(world, "two nodes with VFs", || !has_outage()).await;
            };
            tokio::join!(upgrade, change);
            let has_handed_over = world
                .journal
                .has_counted("phase: a person hands a cordon over");
            assert_eq!(has_handed_over, drainer == Drainer::Script);
            wait_for(world, "the rollout", || is_rolled_out(world)).await;
            assert_no_harm(world);
        });
    }
}

#[test]
fn an_uncordoned_node_drains_again_unless_a_pause_holds_it() {
    run(
        |_| {},
        async |world, server| {
            hang(world, server);
            edit(world, |it| it.num_vfs = 8);
            wait_for(world, "the drain", || is_drained(world, server)).await;
            sleep(minutes(1)).await;
            uncordon(world, server);
            let at_once = (Instant::now(), Duration::ZERO);
            wait_exactly(world, at_once, "the cordon", || is_drained(world, server)).await;
            wait_for_event(world, server, ("Normal", "DrainStarted"), "rollout pause").await;

            act(world, "pause", |_, it| it.holds.is_paused = true);
            sleep(minutes(1)).await;
            uncordon(world, server);
            sleep(minutes(1)).await;
            let node = world.node(server);
            assert!(!node.is_cordoned() && !node.has_annotation(CORDONED_BY));
            assert_eq!(world.state(server).annotation(CURRENT_STATE), "Draining");
            assert_eq!(world.state(server).wait(), "Paused");
            act(world, "resume", |_, it| it.holds.is_paused = false);
            wait_for(world, "the drain", || is_drained(world, server)).await;
            assert!(is_idle(world, &world.servers[1]));
        },
    );
}

#[test]
fn the_time_limit_of_a_drain_does_not_run_while_a_pause_leaves_its_node_uncordoned() {
    run(
        |_| {},
        async |world, server| {
            annotate(world, (POOLS, POOL), "drain-timeout", "10m").await;
            annotate(world, (POOLS, POOL), "drain-timeout-action", "give-up").await;
            hang(world, server);
            edit(world, |it| it.num_vfs = 8);
            wait_for(world, "the drain", || is_drained(world, server)).await;
            let pause =
                async |value| annotate(world, (CONFIGS, "default"), "rollout-paused", value).await;
            pause("true").await;
            uncordon(world, server);
            sleep(minutes(20)).await;
            assert_eq!(
                world
                    .state(server)
                    .annotation("sriovnetwork.openshift.io/drain-started"),
                ""
            );
            pause("false").await;
            wait_for(world, "the drain", || is_drained(world, server)).await;
        },
    );
}

#[test]
fn a_node_that_is_switched_off_under_its_cordon_stops_no_pool() {
    run(
        |_| {},
        async |world, server| {
            drain(world, server).await;
            edit(world, |it| it.num_vfs = 8);
            wait_for(world, "the drain", || is_drained(world, server)).await;
            server.cut_power();
            disturb(world, server, None, |truth, is_on| {
                (truth.is_unplugged, truth.is_failing) = (is_on, true);
            });
            wait_for(world, "the other node", || offered(&world.servers[1]) == 8).await;
            uncordon(world, server);
        },
    );
}

#[test]
fn two_nodes_that_are_handed_over_reboot_in_turn() {
    run(
        |_| {},
        async |world, _| {
            for server in world.members() {
                drain(world, server).await;
            }
            edit(world, |it| it.is_vfio = true);
            sleep(minutes(1)).await;
            for server in world.members() {
                hand_over(world, server);
            }
            sleep(minutes(12)).await;
            assert!(is_rolled_out(world));
        },
    );
}

#[test]
fn a_cordoned_node_becomes_no_canary() {
    run(
        |it| {
            let pool = it.pools.get_mut(POOL).unwrap();
            (pool.max_unavailable, pool.holds.canaries) = (Some(2), Some((1, "2m")));
        },
        async |world, server| {
            sleep(minutes(5)).await;
            drain(world, server).await;
            edit(world, |it| it.is_vfio = true);
            let other = &world.servers[1];
            wait_for(world, "the reboot", || other.truth().has_iommu).await;
            assert!(!world.state(server).has_annotation(CANARY_SINCE));
            uncordon(world, server);
        },
    );
}

#[test]
fn a_node_that_has_joined_cordoned_reboots_and_delays_no_other_node() {
    in_virtual_time(async {
        let world = &new_cluster(Platform::default(), ServerPace::RECORDED, 2, |_| {});
        cluster::start(world, |_, _, _| {});
        let joined = &world.servers[0];
        let cordon = json!({ "spec": { "unschedulable": true } });
        world
            .api
            .writer("provisioner")
            .merge(NODES, &joined.name, &cordon);
        finish_first_rollout(world).await;
        edit(world, |it| it.is_vfio = true);
        sleep(minutes(12)).await;
        assert!(is_rolled_out(world) && world.node(joined).is_cordoned());
        assert_no_harm(world);
    });
}

#[test]
fn a_wait_for_a_cordon_keeps_no_machine_config_pool_paused_and_an_update_allows_no_hand_over() {
    in_virtual_time(async {
        let world = &ready_cluster_on(Platform::openshift(), 2, |_| {}).await;
        let server = &world.servers[0];
        drain(world, server).await;
        edit(world, |it| it.num_vfs = 8);
        wait_for(world, "the VFs", || offered(server) == 8).await;
        sleep(minutes(1)).await;
        assert!(
            !machine_pool::is_paused(world),
            "the other node waits for the cordon"
        );
        edit(world, |it| it.is_vfio = true);
        wait_for_request(world, server).await;
        wait_for(world, "the other node", || {
            world.servers[1].truth().has_iommu
        })
        .await;
        sleep(minutes(5)).await;
        assert!(waits_for_uncordon(world, server) && !machine_pool::is_paused(world));

        machine_pool::render(world);
        wait_for(world, "the other wait", || {
            !waits_for_uncordon(world, server)
        })
        .await;
        hand_over(world, server);
        assert_stays(world, "the wait", || !world.state(server).is_in_drain()).await;
        assert!(!world.node(server).has_annotation(CORDONED_BY));
        machine_pool::set_paused(world, true);
        wait_for(world, "the block", || {
            world.state(server).is("DrainDegraded")
        })
        .await;
        machine_pool::set_paused(world, false);
        uncordon(world, server);
        wait_for(world, "the rollout", || is_rolled_out(world)).await;
        assert_no_harm(world);
    });
}
