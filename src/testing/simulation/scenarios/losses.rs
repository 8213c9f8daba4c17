//! Scripted tests of losses: a node that offers fewer VFs than it did stays `Degraded`.

use std::{rc::Rc, time::Duration};

use tokio::time::{Instant, sleep};

use super::script::{
    ADMIN, LONG, POLICY, PROGRESS_TIMEOUT, assert_stays, commands, has_message, is_degraded_by,
    is_rolled_out, minutes, policy, ready_cluster, wait_exactly, wait_for, wanted_vfs,
};
use crate::testing::simulation::{
    actors::{
        administrator::act,
        installation,
        nic::NicGlitch,
        server::{Server, ServerFault},
    },
    intent::{Intent, NodeChoice},
    objects::{CANARY_SINCE, FEATURE_LABEL, NODES, ObjectFields, POLICIES, STATES},
    seeds::cluster::in_virtual_time,
    world::World,
};

/// Puts a card of another model into the first slot, unless `name` is that of the first card.
fn rename_nic(server: &Server, name: &str) {
    server.cut_power();
    server.change(|truth| {
        name.clone_into(&mut truth.nics[0].name);
        truth.nics[0].is_other_model = name != "ens1";
    });
}

fn has_loss(world: &World, server: &Server) -> bool {
    let state = world.state(server);
    state.reason("Degraded") == "ResourceNotOffered" && state.reason("Phase") == "OfferLost"
}

/// Starts two nodes. The first host gets another card, whose name the policy lacks.
async fn lose_nic() -> Rc<World> {
    let world = ready_cluster(2, |_| {}).await;
    let server = &world.servers[0];
    rename_nic(server, "ens1np0");
    let has_followed = || wanted_vfs(&world, server) == 0;
    wait_for(&world, "a spec without the NIC", has_followed).await;
    wait_for(&world, "the loss", || has_loss(&world, server)).await;
    wait_for(&world, "the policy", || is_degraded_by(&world, server)).await;
    world
}

#[test]
fn a_renamed_nic_stays_visible_through_accidents_and_edits_that_the_node_does_not_get() {
    in_virtual_time(async {
        let world = lose_nic().await;
        let server = &world.servers[0];
        for part in [
            "0 of its former 4 VFs of fast",
            "NIC ens1 ",
            "accept fewer VFs",
        ] {
            assert!(
                has_message(&world.state(server), "Degraded", part),
                "{part}"
            );
        }
        assert!(has_message(&policy(&world), "Ready", "1 of 2 nodes"));

        world.operator.stop();
        sleep(minutes(1)).await;
        server.change(|truth| truth.lost_labels = &[FEATURE_LABEL]);
        sleep(minutes(1)).await;
        server.change(|truth| truth.lost_labels = &[]);
        world.api.writer(ADMIN).delete(POLICIES, POLICY, None);
        sleep(Duration::from_secs(3)).await;
        installation::write_pools_and_policies(&world, &world.intent());
        act(&world, "request more VFs", |_, intent| {
            intent.policies.get_mut(&0).unwrap().settings.num_vfs = 6;
        });
        assert_stays(&world, "the loss", || has_loss(&world, server)).await;
        assert!(is_degraded_by(&world, server));
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn each_way_out_ends_a_loss() {
    let ways_out: [fn(&World, &Server); 5] = [
        |_, server| rename_nic(server, "ens1"),
        |world, server| world.api.delete(STATES, &server.name),
        |world, _| {
            act(world, "select the NICs by vendor", |_, intent| {
                intent.policies.get_mut(&0).unwrap().nic = None;
            });
        },
        |world, _| {
            act(world, "select only the other node", |_, intent| {
                intent.policies.get_mut(&0).unwrap().nodes = NodeChoice::Node("n1".to_owned());
            });
        },
        |world, server| {
            server.cut_power();
            world.api.delete(NODES, &server.name);
        },
    ];
    for (index, way_out) in ways_out.into_iter().enumerate() {
        in_virtual_time(async {
            let world = lose_nic().await;
            let server = &world.servers[0];
            way_out(&world, server);
            sleep(LONG).await;
            assert!(world.state(server).is("Ready"), "{index}");
            assert!(policy(&world).is("Ready"), "{index}");
        });
    }
}

/// Gives the second NIC its own policy and resource, and sets one canary.
fn add_second_policy(intent: &mut Intent) {
    let mut second = intent.policies[&0].clone();
    second.nic = Some("ens2");
    "other".clone_into(&mut second.settings.resource);
    intent.policies.insert(1, second);
    intent.holds.canaries = Some((1, "2m"));
}

#[test]
fn a_renamed_nic_blocks_the_other_nic_for_five_minutes_and_the_messages_have_both_names() {
    in_virtual_time(async {
        let world = ready_cluster(1, add_second_policy).await;
        let server = &world.servers[0];
        let assert_names = async || {
            // While the config daemon keeps trying, it owns `Ready`.
            let state = world.state(server);
            let is_in_progress = state["status"]["syncStatus"] == "InProgress";
            let own = if is_in_progress { "Degraded" } else { "Ready" };
            assert!(has_message(&state, own, "ens1 is now ens1np0"));
            let report = commands(&world).explain_node("n0").await.to_string();
            assert!(report.contains("pfNames of the policy p0"), "{report}");
            assert!(!report.contains("supported-nic-ids"), "{report}");
        };
        server.change(|truth| truth.fault = Some(ServerFault::FailsForOldName));
        rename_nic(server, "ens1np0");
        let is_failing = || world.state(server).reason("Phase") == "Failing";
        let began = wait_for(&world, "the failure", is_failing).await;
        assert_names().await;
        let has_followed = || world.state(server)["spec"]["interfaces"].items().len() == 1;
        wait_exactly(
            &world,
            (began, minutes(5)),
            "the smaller spec",
            has_followed,
        )
        .await;
        sleep(minutes(2)).await;
        assert_eq!(server.truth().offered.values().sum::<u64>(), 4);
        assert_names().await;
        world.operator.stop();
        wait_for(&world, "the loss", || has_loss(&world, server)).await;
        assert_names().await;
    });
}

#[test]
fn fewer_offered_vfs_are_a_loss_after_30_minutes_until_the_resource_changes() {
    in_virtual_time(async {
        let world = ready_cluster(1, |_| {}).await;
        let server = &world.servers[0];
        server.change(|truth| truth.fault = Some(ServerFault::OffersTooFew));
        let offers_fewer = || server.truth().offered.values().sum::<u64>() == 3;
        let began = wait_for(&world, "the smaller offer", offers_fewer).await;
        sleep(PROGRESS_TIMEOUT / 2).await;
        assert!(has_message(&policy(&world), "Ready", "fewer VFs"));
        world.operator.stop();
        let limit = (began, PROGRESS_TIMEOUT);
        wait_exactly(&world, limit, "the loss", || has_loss(&world, server)).await;

        // With the new settings, the node has always offered one VF less.
        act(&world, "request more VFs", |_, intent| {
            intent.policies.get_mut(&0).unwrap().settings.num_vfs = 6;
        });
        wait_for(&world, "the rollout", || is_rolled_out(&world)).await;
        assert_stays(&world, "a ready policy", || is_rolled_out(&world)).await;
    });
}

#[test]
fn an_older_loss_neither_fails_nor_delays_a_trial() {
    in_virtual_time(async {
        let world = ready_cluster(2, add_second_policy).await;
        for server in &world.servers {
            rename_nic(server, "ens1np0");
        }
        sleep(LONG + LONG).await;
        assert!(world.servers.iter().all(|it| has_loss(&world, it)));
        let second = || world.api.read(POLICIES, "p1").unwrap();
        assert!(second().is("Ready") && policy(&world).is("Degraded"));

        let began = Instant::now();
        act(&world, "change the other policy", |_, intent| {
            intent.policies.get_mut(&1).unwrap().settings.num_vfs = 6;
        });
        let has_canary = || world.state(&world.servers[0]).has_annotation(CANARY_SINCE);
        wait_for(&world, "the trial", has_canary).await;
        let is_released = || wanted_vfs(&world, &world.servers[1]) == 6;
        wait_for(&world, "the other node", is_released).await;
        assert!(began.elapsed() < minutes(6));
        sleep(minutes(5)).await;
        assert!(second().is("Ready") && world.servers.iter().all(|it| has_loss(&world, it)));
    });
}

#[test]
fn a_canary_that_loses_vfs_of_another_resource_fails() {
    in_virtual_time(async {
        let world = ready_cluster(2, add_second_policy).await;
        sleep(minutes(10)).await;
        let (canary, other) = (&world.servers[0], &world.servers[1]);
        act(&world, "change the first policy", |_, intent| {
            intent.policies.get_mut(&0).unwrap().settings.num_vfs = 6;
        });
        wait_for(&world, "the drain", || world.node(canary).is_cordoned()).await;
        canary.change(|truth| truth.fault = Some(ServerFault::OffersTooFew));
        let has_failed = || world.state(other).wait() == "CanaryFailed";
        wait_for(&world, "the failed trial", has_failed).await;
        assert_eq!(wanted_vfs(&world, other), 4);
    });
}

#[test]
fn a_server_that_is_switched_off_does_not_stop_the_trials_of_its_pool() {
    in_virtual_time(async {
        let world = ready_cluster(2, |intent| {
            add_second_policy(intent);
            intent.policies.get_mut(&1).unwrap().nodes = NodeChoice::Node("n1".to_owned());
        })
        .await;
        let (healthy, off) = (&world.servers[0], &world.servers[1]);
        sleep(minutes(10)).await;
        off.cut_power();
        off.change(|truth| truth.is_unplugged = true);
        for number in [1, 0] {
            sleep(minutes(2)).await;
            act(&world, "request more VFs", |_, intent| {
                intent.policies.get_mut(&number).unwrap().settings.num_vfs = 6;
            });
        }
        let has_changed = || healthy.truth().nics[0].num_vfs() == 6;
        wait_for(&world, "the healthy node", has_changed).await;
        assert!(has_message(
            &world.state(off),
            "Progressing",
            "the node is down"
        ));
        off.change(|truth| truth.is_unplugged = false);
        wait_for(&world, "the other node", || {
            off.truth().nics[1].num_vfs() == 6
        })
        .await;
    });
}

#[test]
fn the_death_of_all_cards_is_a_loss_that_a_user_can_accept() {
    let set_cards = |server: &Server, glitch| {
        server.cut_power();
        server.change(|truth| truth.nics.iter_mut().for_each(|nic| nic.glitch = glitch));
    };
    for is_repaired in [true, false] {
        in_virtual_time(async {
            let world = ready_cluster(2, |_| {}).await;
            let server = &world.servers[0];
            set_cards(server, Some(NicGlitch::Missing));
            wait_for(&world, "a failure", || world.state(server).is("Degraded")).await;
            for part in [
                "0 of its former 4 VFs of fast",
                "NIC ens1 ",
                "accept fewer VFs",
            ] {
                assert!(
                    has_message(&world.state(server), "Degraded", part),
                    "{part}"
                );
            }
            world.operator.stop();
            assert_stays(&world, "the loss", || has_loss(&world, server)).await;
            if is_repaired {
                set_cards(server, None);
            } else {
                world.api.delete(STATES, &server.name);
            }
            sleep(LONG).await;
            assert!(world.state(server).is("Ready") && policy(&world).is("Ready"));
        });
    }
}

#[test]
fn an_edit_of_the_mtu_does_not_hide_a_dead_card() {
    in_virtual_time(async {
        let world = ready_cluster(1, |it| it.policies.get_mut(&0).unwrap().nic = None).await;
        let server = &world.servers[0];
        server.cut_power();
        server.change(|truth| truth.nics[1].glitch = Some(NicGlitch::Missing));
        wait_for(&world, "the loss", || has_loss(&world, server)).await;
        act(&world, "raise the MTU", |_, intent| {
            intent.policies.get_mut(&0).unwrap().settings.mtu = Some(9000);
        });
        sleep(minutes(10)).await;
        assert_eq!(server.truth().nics[0].mtu, 9000);
        assert!(has_loss(&world, server) && is_degraded_by(&world, server));
    });
}
