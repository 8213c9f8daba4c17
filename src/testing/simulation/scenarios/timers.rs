//! Scripted tests of the timers of the operator, with their default durations and exact limits.
//!
//! `tests/cluster` checks the flags and the annotations of these timers against the real API
//! server.

use std::{rc::Rc, time::Duration};

use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::script::{
    POOL, PROGRESS_TIMEOUT, add_pool, annotate, assert_stays, find_pod, has_message,
    is_degraded_by, is_drained, is_idle, is_rolled_out, minutes, policy, ready_cluster,
    request_eight_vfs, wait_exactly, wait_for, wait_for_event, wanted_vfs,
};
use crate::testing::simulation::{
    actors::{
        installation::BUDGETS,
        nic::{Nic, NicGlitch},
        server::{Server, ServerFault},
    },
    objects::{
        CANARY_READY_SINCE, CANARY_SINCE, CONFIG_DAEMON, CONFIGS, KEEP_UNTIL, NODES, ObjectFields,
        POOLS, STATES,
    },
    seeds::cluster::in_virtual_time,
    world::World,
};

const SETTLE_TIME: Duration = minutes(5);
const CANARY_READY_FOR: Duration = minutes(10);
const AWAY_TIME: Duration = minutes(30);
const CLEANUP_DELAY: Duration = minutes(30);
/// A pool has no default, so [`give_up_drains`] sets this value.
const DRAIN_TIMEOUT: Duration = minutes(10);

/// Writes a report for a config daemon that idles or hangs. `change` makes the first NIC differ
/// from the truth.
fn report(world: &World, server: &Server, sync_status: &str, change: impl FnOnce(&mut Nic)) {
    let mut nics: Vec<Nic> = server.truth().found_nics().cloned().collect();
    change(&mut nics[0]);
    let nics: Vec<Value> = nics.iter().map(Nic::report).collect();
    let status = json!({ "syncStatus": sync_status, "interfaces": nics });
    let writer = world.api.writer("config-daemon");
    writer.merge_status(STATES, &server.name, status);
}

/// Starts a pool that drains one node at a time, and gives up after [`DRAIN_TIMEOUT`]. Budgets
/// protect the pods of the first nodes.
async fn give_up_drains(nodes: u64, protected: usize) -> Rc<World> {
    let world = ready_cluster(nodes, |intent| {
        add_pool(intent, 1);
        intent.protected = intent.zones.keys().take(protected).cloned().collect();
    })
    .await;
    annotate(&world, (POOLS, POOL), "drain-timeout", "10m").await;
    annotate(&world, (POOLS, POOL), "drain-timeout-action", "give-up").await;
    world
}

/// Takes a NIC down, so that the config daemon requests a drain within 30 seconds.
fn cause_drain(server: &Server) {
    server.change_host(|truth| truth.nics[0].is_up = false);
}

#[test]
fn a_drain_that_is_given_up_lets_another_node_drain_and_begins_again() {
    in_virtual_time(async {
        let world = give_up_drains(2, 1).await;
        let blocked = &world.servers[0];
        let other = &world.servers[1];
        let pod = find_pod(&world, blocked, &blocked.name).unwrap();
        let drains = || world.state(blocked).is_in_drain();
        cause_drain(blocked);
        let began = wait_for(&world, "the drain", drains).await;
        wait_for(&world, "the cordon", || world.node(blocked).is_cordoned()).await;
        cause_drain(other);
        let limit = (began, DRAIN_TIMEOUT);
        let given_up = wait_exactly(&world, limit, "the end of the drain", || !drains()).await;

        // Only one node drains at a time, so the second one needs the place of the first one.
        assert!(is_idle(&world, other));
        wait_for(&world, "the other drain", || is_drained(&world, other)).await;
        assert!(is_idle(&world, blocked));
        let cause = format!("pod apps/{pod}");
        wait_for_event(&world, blocked, ("Warning", "DrainGivenUp"), &cause).await;
        let cause = "the operator gave up the drain of the node at";
        let names_cause = || has_message(&world.state(blocked), "DrainDegraded", cause);
        wait_for(&world, "the cause of the wait", names_cause).await;
        assert_eq!(find_pod(&world, blocked, &blocked.name), Some(pod));

        wait_for(&world, "a free place", || is_idle(&world, other)).await;
        world.api.delete(BUDGETS, &blocked.name);
        let limit = (given_up, DRAIN_TIMEOUT);
        wait_exactly(&world, limit, "the next attempt", drains).await;
        wait_for(&world, "the evictions", || is_drained(&world, blocked)).await;
        wait_for(&world, "the uncordon", || is_idle(&world, blocked)).await;
    });
}

#[test]
fn a_later_node_drains_after_one_attempt_of_each_blocked_node() {
    in_virtual_time(async {
        let world = give_up_drains(4, 3).await;
        let first = &world.servers[0];
        let free = &world.servers[3];
        cause_drain(first);
        wait_for(&world, "the drain", || world.state(first).is_in_drain()).await;
        for server in &world.servers[1..3] {
            cause_drain(server);
        }
        wait_for_event(&world, first, ("Warning", "DrainGivenUp"), "pod apps/").await;
        cause_drain(free);
        let limit = (Instant::now(), DRAIN_TIMEOUT * 2);
        let drains = || world.state(free).is_in_drain();
        wait_exactly(&world, limit, "the turn of the later node", drains).await;
        wait_for(&world, "the evictions", || is_drained(&world, free)).await;
    });
}

#[test]
fn a_config_daemon_that_keeps_a_needless_drain_is_restarted_once_after_5_minutes() {
    in_virtual_time(async {
        let world = ready_cluster(1, |_| {}).await;
        let server = &world.servers[0];
        let daemon = || find_pod(&world, server, CONFIG_DAEMON);
        let keeps = |pod: &str| daemon().as_deref() == Some(pod) && is_drained(&world, server);
        let report_eight_vfs = || {
            report(&world, server, "InProgress", |nic| {
                assert!(nic.configure(&json!({ "numVfs": 8 })));
            });
        };
        let old = daemon().unwrap();
        server.change(|truth| truth.fault = Some(ServerFault::Hangs));
        request_eight_vfs(&world);
        wait_for(&world, "the drain", || is_drained(&world, server)).await;
        assert_stays(&world, "a config daemon with work", || keeps(&old)).await;

        // The operator compares the node every 5 minutes, and a new report must begin this time
        // again.
        sleep(minutes(2)).await;
        report_eight_vfs();
        let limit = (Instant::now(), SETTLE_TIME);
        wait_exactly(&world, limit, "the restart", || daemon().is_none()).await;
        let note = format!("its pod {old}");
        wait_for_event(&world, server, ("Normal", "ConfigDaemonRestarted"), &note).await;

        let has_reported = || world.state(server)["status"]["interfaces"][0]["numVfs"] == 4;
        wait_for(&world, "the new config daemon", has_reported).await;
        let new = daemon().unwrap();
        report_eight_vfs();
        assert_stays(&world, "the new config daemon", || keeps(&new)).await;
    });
}

#[test]
fn a_node_that_hangs_blocks_only_its_own_slot_and_is_degraded_after_30_minutes() {
    in_virtual_time(async {
        let world = ready_cluster(4, |intent| add_pool(intent, 2)).await;
        let find_draining = || {
            world
                .servers
                .iter()
                .find(|it| world.state(it).is_in_drain())
        };
        request_eight_vfs(&world);
        wait_for(&world, "a drain", || find_draining().is_some()).await;
        let server = find_draining().unwrap();
        server.change(|truth| truth.fault = Some(ServerFault::Hangs));
        let drained = wait_for(&world, "the evictions", || is_drained(&world, server)).await;
        let are_others_ready = || has_message(&policy(&world), "Ready", "3 of 4");
        wait_for(&world, "the other nodes", are_others_ready).await;
        for other in &world.servers {
            let expected = if other.name == server.name { 4 } else { 8 };
            assert_eq!(other.truth().nics[0].num_vfs(), expected);
        }

        let limit = (drained, PROGRESS_TIMEOUT);
        let is_degraded = || world.state(server).is("Degraded");
        wait_exactly(&world, limit, "a degraded node", is_degraded).await;
        let names_node = || is_degraded_by(&world, server);
        wait_exactly(&world, limit, "a degraded policy", names_node).await;
        let advice = format!("explain node/{}", server.name);
        assert!(has_message(&world.state(server), "Degraded", &advice));

        // The conditions do not count as progress of the config daemon.
        let is_stalled =
            || is_degraded() && has_message(&world.state(server), "Degraded", "no progress");
        assert_stays(&world, "the condition Degraded", is_stalled).await;
        server.change(|truth| truth.fault = None);
        wait_for(&world, "the end of the rollout", || is_rolled_out(&world)).await;
    });
}

#[test]
fn a_success_without_the_settings_is_degraded_after_30_minutes() {
    in_virtual_time(async {
        let world = ready_cluster(1, |_| {}).await;
        let server = &world.servers[0];
        report(&world, server, "Succeeded", Nic::reset);
        let limit = (Instant::now(), PROGRESS_TIMEOUT);
        let is_degraded = || world.state(server).is("Degraded");
        wait_exactly(&world, limit, "a degraded node", is_degraded).await;
        assert!(has_message(
            &world.state(server),
            "Degraded",
            "numVfs: 0 -> 4"
        ));
        let names_node = || is_degraded_by(&world, server);
        wait_exactly(&world, limit, "a degraded policy", names_node).await;
    });
}

#[test]
fn the_spec_follows_a_report_without_a_nic_after_5_minutes_of_an_idle_config_daemon() {
    in_virtual_time(async {
        let world = ready_cluster(1, |_| {}).await;
        let server = &world.servers[0];
        let generation = world.state(server).generation();
        let is_kept = || {
            let node = world.node(server);
            world.state(server).generation() == generation
                && node.label("sriovnetwork.openshift.io/device-plugin") == "Enabled"
        };

        // The time does not count while the node is down.
        server.change(|truth| {
            truth.is_unplugged = true;
            truth.nics[0].glitch = Some(NicGlitch::Missing);
        });
        server.reboot();
        wait_for(&world, "the outage", || !world.node(server).is("Ready")).await;
        report(&world, server, "Succeeded", |_| {});
        assert_stays(&world, "the spec of a node that is down", is_kept).await;
        server.change(|truth| truth.is_unplugged = false);
        for sync_status in ["InProgress", "Succeeded"] {
            let is_reported = || world.state(server)["status"]["syncStatus"] == sync_status;
            wait_for(&world, sync_status, is_reported).await;
        }

        // A config daemon that hangs does not look at the NICs again.
        sleep(minutes(2)).await;
        report(&world, server, "InProgress", |_| {});
        assert_stays(&world, "the spec of a stalled node", is_kept).await;
        report(&world, server, "Succeeded", |_| {});
        let limit = (Instant::now(), SETTLE_TIME);
        wait_exactly(&world, limit, "the new spec", || !is_kept()).await;
        assert!(world.state(server)["spec"]["interfaces"][0].is_null());
    });
}

#[test]
fn the_state_of_a_deleted_node_stays_for_30_minutes_although_the_leader_stops() {
    in_virtual_time(async {
        let world = ready_cluster(2, |_| {}).await;
        let server = &world.servers[1];
        world.api.delete(NODES, &server.name);
        let limit = (Instant::now(), CLEANUP_DELAY);
        sleep(CLEANUP_DELAY / 2).await;
        assert!(world.state(server).has_annotation(KEEP_UNTIL));
        world.operator.stop();
        let is_deleted = || world.state(server).is_null();
        wait_exactly(&world, limit, "the deletion", is_deleted).await;
    });
}

#[test]
fn the_others_follow_a_canary_after_10_minutes_although_the_leader_stops() {
    in_virtual_time(async {
        let world = ready_cluster(3, |intent| add_pool(intent, 1)).await;
        let canary = &world.servers[0];
        let others = &world.servers[1..];
        annotate(&world, (POOLS, POOL), "rollout-canary-nodes", "1").await;
        request_eight_vfs(&world);
        let is_ready = || world.state(canary).has_annotation(CANARY_READY_SINCE);
        let ready = wait_for(&world, "a ready canary", is_ready).await;
        assert_eq!(canary.truth().nics[0].num_vfs(), 8);

        sleep(CANARY_READY_FOR / 2).await;
        for server in others {
            let state = world.state(server);
            assert_eq!(state.wait(), "WaitingForCanary");
            assert!(state.waits_with("ready for 10m"));
            assert!(!state.has_annotation(CANARY_SINCE));
        }
        world.operator.stop();
        let limit = (ready, CANARY_READY_FOR);
        let has_one = || others.iter().any(|it| wanted_vfs(&world, it) != 4);
        wait_exactly(&world, limit, "the first release", has_one).await;
        let have_all = || others.iter().all(|it| wanted_vfs(&world, it) == 8);
        wait_exactly(&world, limit, "the last release", have_all).await;
        wait_for(&world, "the end of the rollout", || is_rolled_out(&world)).await;
        for server in &world.servers {
            assert!(!world.state(server).has_annotation(CANARY_SINCE));
        }
    });
}

/// Starts a rollout on two nodes without a pool. The first one is the canary, and has just lost the
/// label of the config daemon.
async fn lose_canary() -> Rc<World> {
    let world = ready_cluster(2, |_| {}).await;
    annotate(&world, (CONFIGS, "default"), "rollout-canary-nodes", "1").await;
    request_eight_vfs(&world);
    let canary = &world.servers[0];
    wait_for(&world, "the canary", || wanted_vfs(&world, canary) == 8).await;
    canary.change(|truth| truth.is_excluded = true);
    world
}

#[test]
fn a_canary_whose_config_daemon_is_away_for_30_minutes_has_failed() {
    in_virtual_time(async {
        let world = lose_canary().await;
        let other = &world.servers[1];
        let limit = (Instant::now(), AWAY_TIME);
        let has_failed = || world.state(other).wait() == "CanaryFailed";
        wait_exactly(&world, limit, "the failed trial", has_failed).await;
        assert_eq!(wanted_vfs(&world, other), 4);
    });
}

#[test]
fn the_deletion_of_its_node_state_ends_the_wait_for_a_canary_that_is_away() {
    in_virtual_time(async {
        let world = lose_canary().await;
        sleep(AWAY_TIME / 2).await;
        assert_eq!(wanted_vfs(&world, &world.servers[1]), 4);
        world.api.delete(STATES, &world.servers[0].name);
        let limit = (Instant::now(), Duration::ZERO);
        let is_released = || wanted_vfs(&world, &world.servers[1]) == 8;
        wait_exactly(&world, limit, "the next canary", is_released).await;
    });
}
