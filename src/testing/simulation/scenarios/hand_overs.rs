//! Scripts of a repair: a person drains a node, hands its cordon over, or asks if the node can
//! serve pods again.

use serde_json::Value;
use tokio::time::sleep;

use super::{
    incidents::{close_window, edit, run},
    maintenance::offered,
    script::{
        commands, is_idle, minutes, new_cluster, ready_cluster, wait_for, wait_for_event,
        wanted_vfs,
    },
};
use crate::testing::simulation::{
    actors::{
        administrator::act,
        operator::Platform,
        other_drainer::{drain, hand_over, uncordon},
        server::{Server, ServerPace},
    },
    intent::{Intent, NodeChoice},
    objects::{CORDONED_BY, ObjectFields},
    seeds::cluster::{self, in_virtual_time},
    world::World,
};

async fn plan_notes(world: &World) -> String {
    commands(world).plan(&[], Vec::new()).await.unwrap()["notes"].to_string()
}

async fn node_status(world: &World, server: &Server) -> Value {
    let target = format!("node/{}", server.name);
    commands(world).rollout_status_of(&[&target]).await
}

#[test]
fn a_hand_over_applies_the_change_of_one_node_outside_the_window_with_one_reboot() {
    for (is_vfio, has_new_leader) in [(true, false), (true, true), (false, false)] {
        run(close_window, async |world, server| {
            edit(world, |it| (it.num_vfs, it.is_vfio) = (8, is_vfio));
            drain(world, server).await;
            sleep(minutes(1)).await;
            assert_eq!(plan_notes(world).await.contains(CORDONED_BY), is_vfio);
            hand_over(world, server);
            if has_new_leader {
                world.operator.stop();
            }
            wait_for(world, "the uncordon", || !world.node(server).is_cordoned()).await;
            let truth = || server.truth();
            assert_eq!(truth().nics[0].num_vfs(), 8);
            assert_eq!((truth().has_iommu, truth().drain_requests), (is_vfio, 1));
            sleep(minutes(10)).await;
            assert!(is_idle(world, server) && wanted_vfs(world, &world.servers[1]) == 4);
        });
    }
}

#[test]
fn a_hand_over_without_a_change_uncordons_the_node() {
    run(close_window, async |world, server| {
        drain(world, server).await;
        hand_over(world, server);
        sleep(minutes(1)).await;
        assert!(is_idle(world, server));
    });
}

#[test]
fn a_pause_gives_the_cordon_back_and_the_plan_advises_no_hand_over() {
    for (has_request, has_new_leader) in
        [(false, false), (true, false), (false, true), (true, true)]
    {
        run(
            |_| {},
            async |world, server| {
                drain(world, server).await;
                if has_request {
                    edit(world, |it| it.is_vfio = true);
                    sleep(minutes(1)).await;
                }
                act(world, "pause", |_, it| it.holds.is_paused = true);
                sleep(minutes(1)).await;
                edit(world, |it| it.is_vfio = true);
                sleep(minutes(1)).await;
                let notes = plan_notes(world).await;
                assert!(notes.contains("the reboot of n0 waits"), "{notes}");
                assert!(!notes.contains(CORDONED_BY), "{notes}");
                if has_new_leader {
                    world.operator.stop();
                }
                hand_over(world, server);
                let event = ("Normal", "DrainWaiting");
                wait_for_event(world, server, event, "leaves the node cordoned").await;
                sleep(minutes(1)).await;
                let node = world.node(server);
                assert!(node.is_cordoned() && !node.has_annotation(CORDONED_BY));
                uncordon(world, server);
            },
        );
    }
}

#[test]
fn a_cordoned_node_can_serve_pods_while_its_change_waits_but_not_without_its_link() {
    run(close_window, async |world, server| {
        edit(world, |it| it.num_vfs = 8);
        sleep(minutes(1)).await;
        assert_eq!(node_status(world, server).await["state"], "Waiting");
        drain(world, server).await;
        server.cut_power();
        wait_for(world, "the boot", || offered(server) == 0).await;
        assert_eq!(node_status(world, server).await["state"], "Waiting");
        wait_for(world, "the VFs", || offered(server) == 4).await;
        sleep(minutes(1)).await;
        let report = node_status(world, server).await;
        assert_eq!(report["state"], "Complete", "{report:#}");
        assert_eq!(report["objects"][0]["reason"], "OutsideMaintenanceWindow");

        for (has_cable, state) in [(false, "Failed"), (true, "Complete")] {
            server.change_host(|truth| truth.nics[0].has_cable = has_cable);
            sleep(minutes(1)).await;
            let report = node_status(world, server).await;
            assert_eq!(report["state"], state, "{report:#}");
        }
        uncordon(world, server);
    });
}

#[test]
fn a_cordoned_node_can_serve_pods_while_its_reboot_waits_unless_it_has_lost_its_vfs() {
    run(
        |_| {},
        async |world, server| {
            drain(world, server).await;
            edit(world, |it| it.is_vfio = true);
            sleep(minutes(2)).await;
            let report = node_status(world, server).await;
            assert_eq!(report["state"], "Complete", "{report:#}");
            assert_eq!(report["objects"][0]["reason"], "ForeignCordon");
            server.cut_power();
            wait_for(world, "the boot", || offered(server) == 0).await;
            assert_eq!(node_status(world, server).await["state"], "Waiting");
            uncordon(world, server);
        },
    );
}

#[test]
fn a_cordoned_node_without_a_policy_can_serve_pods_only_without_settings() {
    run(
        |_| {},
        async |world, server| {
            drain(world, server).await;
            act(world, "pause", |_, it| it.holds.is_paused = true);
            sleep(minutes(1)).await;
            act(world, "select other nodes", |_, intent| {
                intent.policies.get_mut(&0).unwrap().nodes = NodeChoice::Zone("b");
            });
            sleep(minutes(1)).await;
            assert_eq!(node_status(world, server).await["state"], "Waiting");
            act(world, "resume", |_, it| it.holds.is_paused = false);
            sleep(minutes(10)).await;
            let report = node_status(world, server).await;
            assert_eq!(report["objects"][0]["reason"], "NoSettings", "{report:#}");
            assert_eq!(report["state"], "Complete");
            uncordon(world, server);
        },
    );
}

#[test]
fn a_repaired_node_without_one_of_its_cards_cannot_serve_pods() {
    in_virtual_time(async {
        let both_nics = |it: &mut Intent| it.policies.get_mut(&0).unwrap().nic = None;
        let world = &ready_cluster(1, both_nics).await;
        let server = &world.servers[0];
        drain(world, server).await;
        server.cut_power();
        server.change(|truth| drop(truth.nics.pop()));
        sleep(minutes(15)).await;
        let report = node_status(world, server).await;
        assert_eq!(
            (offered(server), report["state"].text()),
            (4, "Waiting"),
            "{report:#}"
        );
    });
}

#[test]
fn a_new_node_cannot_serve_pods_while_a_pause_holds_its_first_vfs() {
    in_virtual_time(async {
        let pause = |it: &mut Intent| it.holds.is_paused = true;
        let world = &new_cluster(Platform::default(), ServerPace::RECORDED, 1, pause);
        cluster::start(world, |_, _, _| {});
        let server = &world.servers[0];
        drain(world, server).await;
        for (time, state) in [(10, "Waiting"), (30, "Complete")] {
            sleep(minutes(time)).await;
            let report = node_status(world, server).await;
            assert_eq!(
                (offered(server), report["state"].text()),
                (0, state),
                "{report:#}"
            );
        }
    });
}

#[test]
fn a_hand_over_applies_the_change_that_repairs_a_failed_node() {
    in_virtual_time(async {
        let world = &ready_cluster(1, |it| {
            close_window(it);
            it.policies.get_mut(&0).unwrap().nic = None;
        })
        .await;
        let server = &world.servers[0];
        drain(world, server).await;
        server.cut_power();
        server.change(|truth| drop(truth.nics.pop()));
        wait_for(world, "the failure", || world.state(server).is("Degraded")).await;
        edit(world, |it| it.num_vfs = 8);
        sleep(minutes(1)).await;
        assert!(world.state(server).is("Degraded") && wanted_vfs(world, server) == 4);
        hand_over(world, server);
        wait_for(world, "the repair", || {
            offered(server) == 8 && is_idle(world, server)
        })
        .await;
    });
}
