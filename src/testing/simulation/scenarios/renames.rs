//! Scripts in which a new kernel renames a NIC, or a card moves to another slot.

use serde_json::json;
use tokio::time::{Instant, sleep};

use super::{
    incidents::edit,
    maintenance::offered,
    script::{
        ADMIN, LONG, POLICY, assert_no_harm, commands, is_rolled_out, minutes, ready_cluster,
        wait_for, wanted_vfs,
    },
};
use crate::testing::simulation::{
    actors::{
        administrator::act,
        server::{Server, ServerFault},
    },
    objects::{CONFIG_MAPS, ObjectFields, POLICIES, STATES},
    seeds::{cluster::in_virtual_time, renames::boot_with_name},
    world::World,
};

/// Moves the card to a slot in which it has this name. Returns the time of the report.
async fn move_card(world: &World, server: &Server, name: &str) -> Instant {
    server.cut_power();
    server.change(|truth| {
        truth.nics[0].move_to_other_slot();
        name.clone_into(&mut truth.nics[0].name);
    });
    let has_report = || world.state(server)["status"].to_string().contains(name);
    wait_for(world, "the report", has_report).await
}

/// Boots with a name, and asserts that the VFs are back at once, and stay.
async fn assert_follows(world: &World, server: &Server, name: Option<&str>) {
    let began = Instant::now();
    boot_with_name(server, name);
    wait_for(world, "the boot", || offered(server) == 0).await;
    wait_for(world, "the VFs", || offered(server) == 4).await;
    assert!(began.elapsed() < server.pace.boot + minutes(2));
    world.operator.stop();
    sleep(LONG).await;
    let name = name.unwrap_or("ens1");
    assert_eq!(world.state(server)["spec"]["interfaces"][0]["name"], name);
    let plugins = world.api.read(CONFIG_MAPS, "device-plugin-config").unwrap();
    let config = plugins["data"][&server.name].text();
    let by_name = format!("\"pfNames\":[\"{name}\"]");
    assert!(
        config.contains(&by_name) || !config.contains("pfNames"),
        "{config}"
    );
    assert_eq!((wanted_vfs(world, server), offered(server)), (4, 4));
    assert_eq!(server.truth().drain_requests, 0);
}

#[test]
fn a_nic_keeps_its_vfs_through_each_rename_also_while_a_change_is_held() {
    for is_held in [false, true] {
        in_virtual_time(async {
            let world = &ready_cluster(1, |_| {}).await;
            let server = &world.servers[0];
            server.change(|truth| truth.fault = Some(ServerFault::FailsForOldName));
            if is_held {
                act(world, "pause", |_, it| it.holds.is_paused = true);
                sleep(minutes(1)).await;
                edit(world, |it| it.num_vfs = 8);
            }
            for name in [Some("ens1np0"), Some("enp1s0"), None] {
                assert_follows(world, server, name).await;
            }
            assert_no_harm(world);
        });
    }
}

#[test]
fn the_commands_advise_the_new_name_until_the_policy_lists_it() {
    in_virtual_time(async {
        let world = &ready_cluster(1, |_| {}).await;
        let server = &world.servers[0];
        assert_follows(world, server, Some("ens1np0")).await;
        let status = commands(world).status().await;
        assert!(
            status["warnings"]
                .to_string()
                .contains("ens1 is now ens1np0"),
            "{status:#}"
        );
        assert_eq!(status["verdict"], "Healthy", "{status:#}");
        let explained = commands(world).explain_node("n0").await;
        assert_eq!(explained["hasProblems"], false, "{explained:#}");
        assert!(
            !explained.to_string().contains("none of its NICs"),
            "{explained:#}"
        );
        let plan = commands(world).plan(&[], Vec::new()).await.unwrap();
        assert_eq!(plan["nodes"], json!([]), "{plan:#}");

        let generation = world.state(server).generation();
        // The second edit is a revert.
        for (names, advises) in [(json!(["ens1", "ens1np0"]), false), (json!(["ens1"]), true)] {
            let patch = json!({ "spec": { "nicSelector": { "pfNames": names } } });
            world.api.writer(ADMIN).merge(POLICIES, POLICY, &patch);
            sleep(LONG).await;
            let status = commands(world).status().await;
            assert_eq!(status["warnings"].to_string().contains("ens1np0"), advises);
            assert_eq!(world.state(server).generation(), generation);
        }
    });
}

#[test]
fn the_wait_for_a_missing_nic_ends_when_the_policy_names_its_successor() {
    in_virtual_time(async {
        let world = &ready_cluster(1, |_| {}).await;
        let server = &world.servers[0];
        let reported = move_card(world, server, "ens7").await;
        act(world, "correct the policy", |_, intent| {
            intent.policies.get_mut(&0).unwrap().nic = Some("ens7");
        });
        wait_for(world, "the rollout", || is_rolled_out(world)).await;
        assert!(reported.elapsed() < minutes(2) && offered(server) == 4);
    });
}

#[test]
fn a_card_in_another_slot_ends_the_wait_once_the_policy_lists_the_name_that_explain_gives() {
    in_virtual_time(async {
        let world = &ready_cluster(1, |_| {}).await;
        let server = &world.servers[0];
        move_card(world, server, "enp9s1").await;
        sleep(minutes(2)).await;
        let explained = commands(world).explain_node("n0").await.to_string();
        let advice = "add the NIC to pfNames of the policy p0: enp9s1.";
        assert!(explained.contains(advice), "{explained}");
        assert!(
            !explained.contains("supported-nic-ids") && !explained.contains("Restart the"),
            "{explained}"
        );
        let patch = json!({ "spec": { "nicSelector": { "pfNames": ["ens1", "enp9s1"] } } });
        world.api.writer(ADMIN).merge(POLICIES, POLICY, &patch);
        let began = Instant::now();
        wait_for(world, "the rollout", || is_rolled_out(world)).await;
        assert!(began.elapsed() < minutes(2) && offered(server) == 4);
        assert_eq!(world.state(server)["spec"]["interfaces"].items().len(), 1);
    });
}

#[test]
fn exchanged_names_are_reported_until_they_return_or_a_person_acts() {
    fn exchange(_: &World, server: &Server) {
        server.cut_power();
        server.change(|truth| {
            let [first, second] = truth.nics.get_disjoint_mut([0, 1]).unwrap();
            std::mem::swap(&mut first.name, &mut second.name);
        });
    }
    let ways_out: [fn(&World, &Server); 3] = [
        exchange,
        |world, _| edit(world, |it| it.num_vfs = 8),
        |world, server| {
            world.api.writer(ADMIN).delete(STATES, &server.name, None);
        },
    ];
    for way_out in ways_out {
        in_virtual_time(async {
            let world = &ready_cluster(1, |_| {}).await;
            let server = &world.servers[0];
            exchange(world, server);
            sleep(minutes(10)).await;
            world.operator.stop();
            sleep(LONG).await;
            assert_eq!(world.state(server).reason("Impaired"), "OtherPort");
            let problems = commands(world).status().await["problems"].to_string();
            let [from, to] = [0, 1].map(|nic| server.truth().nics[nic].address());
            let fact = format!("fast has followed the name ens1 from {from} to {to}");
            assert!(
                problems.contains(&fact) && problems.contains("rootDevices"),
                "{problems}"
            );
            way_out(world, server);
            sleep(LONG).await;
            assert!(!world.state(server).is("Impaired") && is_rolled_out(world));
        });
    }
}
