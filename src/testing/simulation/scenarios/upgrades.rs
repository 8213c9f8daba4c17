//! Scripts in which an upgrade or a maintenance meets a rollout.

use std::rc::Rc;

use serde_json::json;
use tokio::time::{Instant, sleep};

use super::{
    foreign_cordons::{hang, waits_for_uncordon},
    incidents::{edit, run},
    maintenance::offered,
    script::{
        PROGRESS_TIMEOUT, add_pool, assert_no_harm, assert_stays, commands, finish_first_rollout,
        has_message, is_drained, is_rolled_out, minutes, new_cluster, ready_cluster_on,
        wait_exactly, wait_for,
    },
};
use crate::testing::simulation::{
    actors::{
        machine_pool,
        operator::Platform,
        other_drainer::{cordon, cordon_without_time, drain, hand_over, surge, uncordon},
        server::{Membership, ServerPace},
    },
    objects::{CONFIGS, CORDONED_BY, NODES, ObjectFields},
    seeds::{cluster::in_virtual_time, seed::start_with_checks},
    world::World,
};

/// Starts a node with VFs for `vfio-pci`. The second server has not joined, and lacks the IOMMU.
async fn cluster_before_surge() -> Rc<World> {
    let world = new_cluster(Platform::default(), ServerPace::RECORDED, 2, |intent| {
        intent.policies.get_mut(&0).unwrap().settings.is_vfio = true;
    });
    world.servers[1].leave(Membership::Reserved);
    start_with_checks(&world);
    sleep(minutes(40)).await;
    assert_eq!(offered(&world.servers[0]), 4);
    world
}

#[test]
fn a_new_node_reboots_beside_the_cordon_of_an_upgrade_that_needs_its_vfs() {
    in_virtual_time(async {
        let world = &cluster_before_surge().await;
        let began = Instant::now();
        surge(world, &world.servers[0], &world.servers[1]).await;
        assert_no_harm(world);
        assert!(world.servers[1].truth().has_iommu && offered(&world.servers[1]) == 4);
        assert!(began.elapsed() < minutes(10));
    });
}

#[test]
fn a_new_node_of_the_control_plane_does_not_reboot_beside_the_cordon_of_another_one() {
    in_virtual_time(async {
        let world = &cluster_before_surge().await;
        let [old, new] = [&world.servers[0], &world.servers[1]];
        new.change(|truth| truth.membership = Membership::Member);
        new.wait_until(|| world.node(new).is("Ready")).await;
        let role =
            json!({ "metadata": { "labels": { "node-role.kubernetes.io/control-plane": "" } } });
        for server in [old, new] {
            world
                .api
                .writer("kubectl")
                .merge(NODES, &server.name, &role);
        }
        cordon(world, old);
        let begins = || world.state(new).is_in_drain();
        wait_exactly(
            world,
            (Instant::now(), PROGRESS_TIMEOUT),
            "the drain",
            begins,
        )
        .await;
    });
}

#[test]
fn no_node_reboots_under_a_cordon_whose_taint_has_no_time() {
    for has_new_leader in [false, true] {
        run(
            |_| {},
            async |world, server| {
                cordon_without_time(world, server);
                drain(world, server).await;
                if has_new_leader {
                    world.operator.stop();
                }
                edit(world, |it| it.is_vfio = true);
                wait_for(world, "the wait", || waits_for_uncordon(world, server)).await;
                sleep(minutes(20)).await;
                assert!(!world.servers[1].truth().has_iommu, "the cordon counts");
                assert_stays(world, "the wait", || !world.state(server).is_in_drain()).await;
                uncordon(world, server);
            },
        );
    }
}

#[test]
fn a_leader_that_comes_late_lets_a_node_reboot_that_has_joined_with_such_a_cordon() {
    in_virtual_time(async {
        let world = &cluster_before_surge().await;
        let new = &world.servers[1];
        new.change(|truth| (truth.membership, truth.is_excluded) = (Membership::Member, true));
        new.wait_until(|| !world.node(new).is_null()).await;
        cordon_without_time(world, new);
        sleep(minutes(10)).await;
        world.operator.stop();
        sleep(minutes(1)).await;
        new.change(|truth| truth.is_excluded = false);
        wait_for(world, "the VFs", || offered(new) == 4).await;
        assert!(world.node(new).is_cordoned());
    });
}

#[test]
fn cordoned_nodes_whose_daemon_sets_have_vfs_change_in_turn() {
    in_virtual_time(async {
        let platform = Platform {
            has_agents: true,
            ..Platform::default()
        };
        let world = &new_cluster(platform, ServerPace::RECORDED, 3, |it| add_pool(it, 1));
        start_with_checks(world);
        finish_first_rollout(world).await;
        for server in world.members() {
            drain(world, server).await;
        }
        let began = Instant::now();
        edit(world, |it| it.num_vfs = 8);
        wait_for(world, "the rollout", || {
            let drained = world.members().filter(|it| world.state(it).is_in_drain());
            assert!(drained.count() <= 1, "the nodes change together");
            is_rolled_out(world)
        })
        .await;
        assert!(
            began.elapsed() < minutes(15),
            "the cordons delay each other"
        );
        assert_no_harm(world);
    });
}

#[test]
fn a_pause_that_holds_the_update_of_a_machine_config_pool_is_reported_until_the_repair() {
    in_virtual_time(async {
        let world = &ready_cluster_on(Platform::openshift(), 1, |_| {}).await;
        let server = &world.servers[0];
        hang(world, server);
        edit(world, |it| it.num_vfs = 8);
        wait_for(world, "the drain", || is_drained(world, server)).await;
        machine_pool::render(world);
        let config = || world.api.read(CONFIGS, "default").unwrap();
        let is_reported = || config().is("HoldingUpdate");
        wait_exactly(
            world,
            (Instant::now(), PROGRESS_TIMEOUT),
            "the report",
            is_reported,
        )
        .await;
        assert!(has_message(&config(), "HoldingUpdate", "explain node/n0"));
        let problems = commands(world).status().await["problems"].to_string();
        assert!(
            problems.contains("MachineConfigPool worker cannot update"),
            "{problems}"
        );
        world.operator.stop();
        assert_stays(world, "the report", is_reported).await;
        world.repair.cancel();
        wait_for(world, "the end of the report", || !is_reported()).await;
    });
}

#[test]
fn a_drain_that_waits_for_an_update_does_not_take_the_cordon_of_that_update_over() {
    in_virtual_time(async {
        let world = &ready_cluster_on(Platform::openshift(), 1, |_| {}).await;
        let server = &world.servers[0];
        machine_pool::set_paused(world, true);
        machine_pool::render(world);
        edit(world, |it| it.num_vfs = 8);
        wait_for(world, "the drain", || world.state(server).is_in_drain()).await;
        cordon(world, server);
        sleep(minutes(1)).await;
        hand_over(world, server);
        sleep(minutes(5)).await;
        let node = world.node(server);
        assert!(node.is_cordoned() && !node.has_annotation(CORDONED_BY) && offered(server) == 4);
    });
}
