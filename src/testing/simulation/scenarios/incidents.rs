//! Scripts that lead to a rare or harmful situation. The checks of a seed then judge the operator,
//! until the cluster has settled and is repaired.

use std::{rc::Rc, time::Duration};

use jiff::SignedDuration;
use tokio::time::sleep;

use super::script::{
    ADMIN, POOL, add_pool, assert_no_harm, find_pod, finish_first_rollout, is_drained, minutes,
    new_cluster, wait_for, wait_for_event, wanted_vfs,
};
use crate::{
    base::time,
    testing::simulation::{
        actors::{
            accidents::{register_again, replace_config},
            administrator::act,
            faults::{break_server, disturb, glitch, replace},
            nic::{MAX_MTU, NicGlitch},
            operator::Platform,
            server::{Server, ServerFault, ServerPace},
        },
        checks::specs::is_for_other_hardware,
        intent::{Intent, NicSettings, NodeChoice, Window},
        objects::{CANARY_SINCE, DEVICE_PLUGIN, NAMESPACE, ObjectFields, PODS},
        seeds::{
            cluster::in_virtual_time,
            seed::{settle_and_repair, start_with_checks},
        },
        world::World,
    },
};

/// Runs a script on two ready nodes in one pool, of which one may drain.
pub(super) fn run(
    prepare: impl FnOnce(&mut Intent),
    script: impl AsyncFnOnce(&Rc<World>, &Rc<Server>),
) {
    in_virtual_time(async {
        let world = new_cluster(Platform::default(), ServerPace::RECORDED, 2, |intent| {
            add_pool(intent, 1);
            prepare(intent);
        });
        let activity = start_with_checks(&world);
        finish_first_rollout(&world).await;
        script(&world, &world.servers[0]).await;
        world.stay_active_for(minutes(1));
        settle_and_repair(&world, &activity).await;
        assert_no_harm(&world);
    });
}

pub(super) fn edit(world: &World, change: impl FnOnce(&mut NicSettings)) {
    act(world, "change the policy", |_, intent| {
        change(&mut intent.policies.get_mut(&0).unwrap().settings);
    });
}

pub(super) fn set_limit(intent: &mut Intent, max_unavailable: usize) {
    intent.pools.get_mut(POOL).unwrap().max_unavailable = Some(max_unavailable);
}

pub(super) fn close_window(intent: &mut Intent) {
    let closes = "2030-01-06T23:00:00Z".parse().unwrap();
    assert!(closes < time::now());
    intent.holds.window = Some(Window {
        opens: closes - SignedDuration::from_hours(1),
        closes,
        holds_all: false,
    });
}

pub(super) async fn wait_for_request(world: &World, server: &Server) {
    let waits = || world.state(server).reason("Phase") == "WaitingForDrain";
    wait_for(world, "the request", waits).await;
}

/// Gives the nodes a change, and closes a window before their drains.
async fn hold_requests(world: &World, change: impl FnOnce(&mut NicSettings)) {
    act(world, "forbid drains", |_, it| set_limit(it, 0));
    sleep(minutes(1)).await;
    edit(world, change);
    wait_for_request(world, &world.servers[0]).await;
    act(world, "close the window", |_, it| close_window(it));
    sleep(minutes(1)).await;
    act(world, "allow drains", |_, it| set_limit(it, 1));
}

#[test]
#[ignore = "slow: make test-all"]
fn a_node_reboots_while_a_window_holds_its_drain() {
    run(
        |_| {},
        async |world, server| {
            hold_requests(world, |it| it.num_vfs = 8).await;
            server.cut_power();
            let has_lost_vfs = || world.state(server).reason("Phase") == "VfsLost";
            wait_for(world, "the loss", has_lost_vfs).await;
        },
    );
}

#[test]
fn the_device_plugin_of_a_held_node_cannot_start_before_the_drain() {
    run(
        |_| {},
        async |world, server| {
            hold_requests(world, |it| it.is_vfio = true).await;
            let pod = format!(
                "{NAMESPACE}/{}",
                find_pod(world, server, DEVICE_PLUGIN).unwrap()
            );
            world.api.writer(ADMIN).delete(PODS, &pod, None);
            sleep(minutes(5)).await;
            assert!(server.truth().offered.is_empty());
        },
    );
}

#[test]
fn a_window_closes_while_a_drained_node_fails_and_another_one_reports_no_nic() {
    run(
        |_| {},
        async |world, _| {
            for server in &world.servers {
                break_server(world, server, ServerFault::Fails);
            }
            edit(world, |it| it.num_vfs = 8);
            let fails = |it: &Rc<Server>| is_drained(world, it) && it.truth().is_failing;
            wait_for(world, "the failure", || world.servers.iter().any(fails)).await;
            act(world, "close the window", |_, it| close_window(it));
            let other = world.servers.iter().find(|it| !fails(it)).unwrap();
            other.cut_power();
            disturb(world, other, Some(minutes(4)), |truth, is_on| {
                for nic in &mut truth.nics {
                    nic.glitch = is_on.then_some(NicGlitch::Missing);
                }
            });
            let is_empty = || world.state(other)["status"]["interfaces"].is_null();
            wait_for(world, "the empty report", is_empty).await;
        },
    );
}

#[test]
fn all_objects_are_restored_while_a_pool_holds_the_removal_of_the_last_vfs() {
    let pause = |_: &World, it: &mut Intent| it.pools.get_mut(POOL).unwrap().holds.is_paused = true;
    run(
        |_| {},
        async |world, server| {
            act(world, "pause", pause);
            sleep(minutes(1)).await;
            act(world, "select other nodes", |_, intent| {
                intent.policies.get_mut(&0).unwrap().nodes = NodeChoice::Zone("b");
            });
            sleep(minutes(1)).await;
            assert!(replace_config(world, true));
            world.wait_for_objects().await;
            sleep(minutes(5)).await;
            assert_eq!(wanted_vfs(world, server), 4);
        },
    );
}

#[test]
fn a_failing_node_waits_for_a_drain_while_a_nic_has_another_name() {
    run(
        |it| set_limit(it, 0),
        async |world, server| {
            break_server(world, server, ServerFault::LosesSetting);
            wait_for_request(world, server).await;
            assert!(server.truth().is_failing && glitch(world, server, NicGlitch::OtherName, true));
            let is_renamed = || world.state(server)["status"]["interfaces"][0]["name"] == "eth1";
            wait_for(world, "the other name", is_renamed).await;
        },
    );
}

#[test]
fn a_canary_gets_other_hardware() {
    let add_canary =
        |it: &mut Intent| it.pools.get_mut(POOL).unwrap().holds.canaries = Some((1, "2m"));
    run(add_canary, async |world, server| {
        sleep(minutes(5)).await;
        edit(world, |it| it.num_vfs = 8);
        wait_for(world, "the drain", || is_drained(world, server)).await;
        assert!(world.state(server).has_annotation(CANARY_SINCE) && replace(world, server));
        assert!(is_for_other_hardware(server, &world.state(server)["spec"]));
    });
}

#[test]
fn the_first_report_of_a_node_comes_outside_its_window() {
    run(close_window, async |world, server| {
        assert!(world.intent().is_held(&server.name, true, time::now()));
        assert_eq!(server.truth().nics[0].num_vfs(), 4);
    });
}

#[test]
fn a_vf_loses_its_driver_during_a_change_without_a_drain() {
    run(
        |_| {},
        async |world, server| {
            let set_glitch = |glitch| {
                server.change_host(|truth| {
                    truth.record_trouble();
                    truth.nics[0].glitch = glitch;
                });
            };
            let status = || world.state(server)["status"].clone();
            edit(world, |it| "other".clone_into(&mut it.resource));
            wait_for(world, "the change", || {
                status()["syncStatus"] == "InProgress"
            })
            .await;
            set_glitch(Some(NicGlitch::VfWithoutDriver));
            wait_for(world, "the success", || {
                status()["syncStatus"] == "Succeeded"
            })
            .await;
            set_glitch(None);
            sleep(minutes(5)).await;
            assert!(status()["interfaces"][0]["Vfs"][0]["driver"].is_null());
        },
    );
}

#[test]
fn the_event_of_a_drain_names_its_cause() {
    run(
        |it| it.policies.get_mut(&0).unwrap().settings.mtu = Some(9000),
        async |world, server| {
            let started = ("Normal", "DrainStarted");
            // A CNI plugin does not restore the MTU of a VF after its pod.
            server.change_host(|truth| {
                truth.record_trouble();
                truth.nics[0].vfs[1].mtu = 1400;
            });
            wait_for_event(world, server, started, "ens1 mtu of VFs 1-1: 1400 -> 9000").await;
            sleep(minutes(5)).await;
            act(world, "delete the policy", |_, it| it.policies.clear());
            wait_for_event(world, server, started, "the spec lacks the 4 VFs of ens1").await;
        },
    );
}

#[test]
fn a_window_does_not_hold_the_removal_of_first_settings_that_never_applied() {
    in_virtual_time(async {
        let world = new_cluster(Platform::default(), ServerPace::RECORDED, 1, |intent| {
            add_pool(intent, 0);
            intent.policies.get_mut(&0).unwrap().settings.is_vfio = true;
        });
        start_with_checks(&world);
        let server = &world.servers[0];
        sleep(minutes(5)).await;
        wait_for_request(&world, server).await;
        act(&world, "close the window", |_, it| close_window(it));
        sleep(minutes(1)).await;
        act(&world, "delete the policy", |_, it| it.policies.clear());
        wait_for(&world, "the empty spec", || wanted_vfs(&world, server) == 0).await;
        assert_no_harm(&world);
    });
}

#[test]
fn a_pause_does_not_hold_the_return_to_a_spec_that_the_node_finished_late() {
    run(
        |_| {},
        async |world, server| {
            edit(world, |it| it.num_vfs = 8);
            wait_for(world, "the drain", || is_drained(world, server)).await;
            sleep(Duration::from_secs(5)).await;
            edit(world, |it| it.num_vfs = 6);
            wait_for(world, "the spec", || wanted_vfs(world, server) == 6).await;
            act(world, "pause", |_, it| it.holds.is_paused = true);
            sleep(minutes(5)).await;
            assert_eq!(server.truth().nics[0].num_vfs(), 8);
            edit(world, |it| it.num_vfs = 8);
            wait_for(world, "the return", || wanted_vfs(world, server) == 8).await;
        },
    );
}

#[test]
#[ignore = "slow: make test-all"]
fn a_held_node_registers_again_after_a_failed_change_has_removed_its_vfs() {
    run(
        |_| {},
        async |world, server| {
            edit(world, |it| it.mtu = Some(MAX_MTU + 1));
            let has_no_vfs = || server.truth().nics[0].num_vfs() == 0;
            wait_for(world, "the failure", has_no_vfs).await;
            act(world, "forbid drains", |_, it| set_limit(it, 0));
            sleep(minutes(1)).await;
            assert!(register_again(world, server));
            sleep(minutes(5)).await;
            edit(world, |it| it.is_vfio = true);
            wait_for_request(world, server).await;
            act(world, "close the window", |_, it| close_window(it));
            let is_degraded = || world.state(server).reason("Degraded") == "ResourceNotOffered";
            wait_for(world, "the loss", is_degraded).await;
        },
    );
}
