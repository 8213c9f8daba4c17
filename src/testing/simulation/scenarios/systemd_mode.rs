//! Scripted tests of systemd mode, in which a config daemon ends its drain before it reports a
//! failure.

use std::{rc::Rc, time::Duration};

use tokio::time::sleep;

use super::{
    incidents::{edit, set_limit},
    script::{
        POOL, add_pool, assert_no_harm, assert_stays, commands, has_message, is_idle,
        is_rolled_out, minutes, ready_cluster, wait_for,
    },
};
use crate::testing::simulation::{
    actors::{
        administrator::act,
        nic::MAX_MTU,
        server::{Server, ServerFault},
    },
    objects::ObjectFields,
    seeds::cluster::in_virtual_time,
    world::World,
};

fn set_mode(world: &World, uses_systemd: bool) {
    act(world, "change the mode", |_, intent| {
        intent.uses_systemd = uses_systemd;
    });
}

fn without_vfs(world: &World) -> Vec<&Rc<Server>> {
    let lacks_vfs = |server: &&Rc<Server>| server.truth().nics[0].num_vfs() == 0;
    world.servers.iter().filter(lacks_vfs).collect()
}

/// Gives systemd mode to three nodes on which it cannot work.
async fn failed_pool() -> Rc<World> {
    let world = ready_cluster(3, |intent| add_pool(intent, 1)).await;
    for server in &world.servers {
        server.change(|truth| truth.fault = Some(ServerFault::LacksBootScript));
    }
    set_mode(&world, true);
    sleep(minutes(20)).await;
    assert_eq!(without_vfs(&world).len(), 1, "the nodes without VFs");
    world
}

#[test]
#[ignore = "slow: make test-all"]
fn a_failed_node_stops_its_pool_until_daemon_mode_repairs_it_without_a_drain() {
    in_virtual_time(async {
        let world = failed_pool().await;
        let failed = &without_vfs(&world)[0].name;
        let is_calm = || world.servers.iter().all(|server| is_idle(&world, server));
        world.operator.stop();
        assert_stays(&world, "the pool without a drain", is_calm).await;
        for other in world.servers.iter().filter(|other| other.name != *failed) {
            for part in [failed, "Revert", "maxUnavailable"] {
                assert!(
                    has_message(&world.state(other), "DrainDegraded", part),
                    "{part}"
                );
            }
        }
        let report = commands(&world).explain_node(failed).await.to_string();
        for way_out in ["configurationMode: daemon", "/bindata/scripts/kargs.sh"] {
            assert!(report.contains(way_out), "{report}");
        }
        set_mode(&world, false);
        assert_stays(&world, "the pool without a drain", is_calm).await;
        assert!(is_rolled_out(&world));
        assert_no_harm(&world);
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn a_higher_limit_or_the_exclusion_of_the_failed_node_lets_one_more_node_drain() {
    let ways_out: [fn(&World); 2] = [
        |world| {
            act(world, "raise the limit", |_, it| set_limit(it, 2));
        },
        |world| without_vfs(world)[0].change(|truth| truth.is_excluded = true),
    ];
    for way_out in ways_out {
        in_virtual_time(async {
            let world = failed_pool().await;
            way_out(&world);
            sleep(minutes(20)).await;
            assert_eq!(without_vfs(&world).len(), 2);
        });
    }
}

#[test]
#[ignore = "slow: make test-all"]
fn a_revert_repairs_a_pool_with_two_failed_nodes() {
    for limit in [2, 1] {
        in_virtual_time(async {
            let world = ready_cluster(3, |intent| add_pool(intent, 2)).await;
            set_mode(&world, true);
            sleep(minutes(20)).await;
            assert!(is_rolled_out(&world));
            edit(&world, |settings| settings.mtu = Some(MAX_MTU + 1));
            sleep(minutes(20)).await;
            assert_eq!(without_vfs(&world).len(), 2);

            act(&world, "set the limit", |_, it| set_limit(it, limit));
            edit(&world, |settings| settings.mtu = None);
            wait_for(&world, "the repair", || {
                let drained = world
                    .members()
                    .filter(|server| world.node(server).is_cordoned());
                assert!(drained.count() <= limit && without_vfs(&world).len() <= 2);
                is_rolled_out(&world)
            })
            .await;
            assert_no_harm(&world);
        });
    }
}

#[test]
#[ignore = "slow: make test-all"]
fn a_failed_node_gets_a_correction_without_waiting_for_the_canary_that_it_blocks() {
    in_virtual_time(async {
        let world = ready_cluster(3, |intent| add_pool(intent, 1)).await;
        set_mode(&world, true);
        sleep(minutes(20)).await;
        edit(&world, |settings| settings.mtu = Some(MAX_MTU + 1));
        sleep(minutes(20)).await;
        assert_eq!(without_vfs(&world).len(), 1);
        act(&world, "use a canary", |_, intent| {
            intent.pools.get_mut(POOL).unwrap().holds.canaries = Some((1, "2m"));
        });
        edit(&world, |settings| settings.mtu = Some(4000));
        wait_for(&world, "the correction", || is_rolled_out(&world)).await;
        assert_no_harm(&world);
    });
}

#[test]
fn rollout_status_is_not_complete_before_the_reboot_for_the_new_mode() {
    in_virtual_time(async {
        let world = ready_cluster(1, |_| {}).await;
        set_mode(&world, true);
        // The simulated DaemonSet has no outdated pods in its status, so wait for the new pod.
        sleep(Duration::from_secs(11)).await;
        while !world.servers[0].truth().is_down() {
            assert_eq!(commands(&world).rollout_status().await["state"], "Waiting");
            sleep(Duration::from_secs(2)).await;
        }
        sleep(minutes(5)).await;
        assert_eq!(commands(&world).rollout_status().await["state"], "Complete");
    });
}
