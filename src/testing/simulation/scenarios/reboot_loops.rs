//! Scripts in which a host cannot get a kernel argument.

use std::rc::Rc;

use serde_json::Value;
use tokio::time::sleep;

use super::{
    incidents::{edit, run},
    script::{
        LONG, has_message, is_drained, is_idle, is_rolled_out, minutes, ready_cluster, wait_for,
    },
};
use crate::testing::simulation::{
    actors::{
        faults::disturb,
        server::{Server, ServerFault},
    },
    objects::{CORDONED_BY, NODES, STATES, annotation_patch},
    seeds::cluster::in_virtual_time,
    world::World,
};

async fn assert_stops_after(world: &World, server: &Server, reboots: u32) {
    sleep(LONG).await;
    assert_eq!(server.truth().work.own_boots, reboots);
    assert!(has_message(
        &world.state(server),
        "Degraded",
        "has stopped the reboots"
    ));
    assert!(!is_idle(world, server) && is_idle(world, &world.servers[1]));
}

async fn begin_loop(world: &Rc<World>, server: &Rc<Server>) {
    disturb(world, server, None, |truth, is_on| {
        truth.fault = is_on.then_some(ServerFault::IgnoresBootSettings);
    });
    edit(world, |it| it.is_vfio = true);
    assert_stops_after(world, server, 3).await;
}

#[test]
fn a_node_stops_after_three_reboots_and_each_boot_by_a_person_grants_one_more() {
    run(
        |_| {},
        async |world, server| {
            begin_loop(world, server).await;
            world.operator.stop();
            assert_stops_after(world, server, 3).await;
            server.cut_power();
            assert_stops_after(world, server, 1).await;
        },
    );
}

#[test]
fn the_cordon_of_an_adopted_drain_ends_after_a_stop_and_a_revert() {
    in_virtual_time(async {
        let world = &ready_cluster(2, |_| {}).await;
        let server = &world.servers[0];
        server.change(|truth| truth.fault = Some(ServerFault::IgnoresBootSettings));
        edit(world, |it| it.is_vfio = true);
        wait_for(world, "the drain", || is_drained(world, server)).await;
        // The upstream operator writes neither annotation.
        let upstream = world.api.writer("upstream");
        let started = "sriovnetwork.openshift.io/drain-started";
        upstream.merge(
            STATES,
            &server.name,
            &annotation_patch(started, Value::Null),
        );
        sleep(minutes(1)).await;
        upstream.merge(
            NODES,
            &server.name,
            &annotation_patch(CORDONED_BY, Value::Null),
        );
        assert_stops_after(world, server, 3).await;
        edit(world, |it| it.is_vfio = false);
        wait_for(world, "the uncordon", || is_idle(world, server)).await;
    });
}

#[test]
fn a_stopped_node_works_again_after_a_revert() {
    run(
        |_| {},
        async |world, server| {
            begin_loop(world, server).await;
            edit(world, |it| it.is_vfio = false);
            sleep(minutes(1)).await;
            wait_for(world, "the rollout", || is_rolled_out(world)).await;
            assert!(server.truth().work.own_boots <= 1 && is_idle(world, server));
        },
    );
}

#[test]
fn a_repaired_host_works_after_the_reboot_that_the_condition_advises() {
    run(
        |_| {},
        async |world, server| {
            begin_loop(world, server).await;
            server.change(|truth| truth.fault = None);
            server.cut_power();
            sleep(LONG).await;
            assert!(has_message(
                &world.state(server),
                "Degraded",
                "reboot the node once more"
            ));
            server.cut_power();
            wait_for(world, "the rollout", || is_rolled_out(world)).await;
        },
    );
}
