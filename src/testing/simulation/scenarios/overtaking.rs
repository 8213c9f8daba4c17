//! Scripts in which a late watch could let a change overtake a hold, or a resume overtake a revert.

use std::{rc::Rc, time::Duration};

use http::StatusCode;
use serde_json::json;
use tokio::time::sleep;

use super::{
    incidents::{edit, set_limit, wait_for_request},
    script::{
        ADMIN, POLICY, POOL, add_pool, assert_stays, is_idle, is_rolled_out, minutes,
        ready_cluster, ready_cluster_on, wait_for, wanted_vfs,
    },
};
use crate::testing::simulation::{
    actors::{
        administrator::act,
        machine_pool,
        operator::{ListFault, Platform},
    },
    intent::{Intent, Pool, Window},
    objects::{ALLOCATION_MOVE, CORDONED_BY, ObjectFields, POLICIES, now_text},
    seeds::{cluster::in_virtual_time, late_watches::LIST_FAULTS},
    world::World,
};

const LATE: Duration = Duration::from_secs(20);
const CONFIG_WATCH: &str = "operatorconfigs";
const POOL_WATCH: &str = "poolconfigs";

type Edit = fn(&mut Intent);

fn perform(world: &World, change: Edit) {
    assert!(act(world, "change an object", |_, it| change(it)));
}

fn pause(intent: &mut Intent) {
    intent.holds.is_paused = true;
}

fn pool(intent: &mut Intent) -> &mut Pool {
    intent.pools.entry(POOL).or_default()
}

fn changed_nodes(world: &World) -> usize {
    world
        .members()
        .filter(|it| wanted_vfs(world, it) != 4)
        .count()
}

/// Returns the number of lists of a kind so far.
fn lists(world: &World, plural: &str) -> usize {
    let requests = world.api.requests(&format!("{plural}?"));
    requests.iter().filter(|it| !it.contains("watch=")).count()
}

#[test]
#[ignore = "slow: make test-all"]
fn no_edit_overtakes_a_hold() {
    let holds: [(&str, Edit, usize); 5] = [
        (CONFIG_WATCH, pause, 0),
        (
            CONFIG_WATCH,
            |it| it.holds.window = Some(Window::just_closed(false)),
            0,
        ),
        (CONFIG_WATCH, |it| it.holds.canaries = Some((1, "2h")), 1),
        (POOL_WATCH, |it| pool(it).holds.is_paused = true, 0),
        (
            POOL_WATCH,
            |it| pool(it).holds.canaries = Some((1, "2h")),
            1,
        ),
    ];
    for (watch, hold, allowed) in holds {
        for fault in LIST_FAULTS {
            in_virtual_time(async {
                let world = ready_cluster(2, |_| {}).await;
                world.operator.disturb_reads(watch, LATE, fault);
                perform(&world, hold);
                edit(&world, |it| it.num_vfs = 8);
                sleep(minutes(2)).await;
                assert_eq!(changed_nodes(&world), allowed, "{watch} {fault:?}");
            });
        }
    }
}

#[test]
fn neither_a_deletion_nor_a_move_overtakes_a_pause() {
    let changes: [Edit; 2] = [|it| it.policies.clear(), |it| pool(it).uses_dra = true];
    for change in changes {
        in_virtual_time(async {
            let platform = Platform {
                has_dra: true,
                ..Platform::default()
            };
            let world = ready_cluster_on(platform, 1, |it| add_pool(it, 1)).await;
            world.operator.delay_watches(CONFIG_WATCH, LATE);
            perform(&world, pause);
            perform(&world, change);
            let moves = || {
                world
                    .node(&world.servers[0])
                    .has_annotation(ALLOCATION_MOVE)
            };
            assert_stays(&world, "the node", || {
                changed_nodes(&world) == 0 && !moves()
            })
            .await;
        });
    }
}

/// Returns a cluster whose node has a new spec, and may not drain.
async fn cluster_with_request() -> Rc<World> {
    let world = ready_cluster(1, |it| add_pool(it, 0)).await;
    edit(&world, |it| it.num_vfs = 8);
    wait_for_request(&world, &world.servers[0]).await;
    sleep(minutes(1)).await;
    world
}

#[test]
fn no_drain_overtakes_a_pause_or_a_revert() {
    let revert: Edit = |it| it.policies.get_mut(&0).unwrap().settings.num_vfs = 4;
    for (watch, change) in [(CONFIG_WATCH, pause as Edit), ("policies", revert)] {
        in_virtual_time(async {
            let world = cluster_with_request().await;
            world.operator.delay_watches(watch, LATE);
            perform(&world, change);
            perform(&world, |it| set_limit(it, 1));
            assert_stays(&world, "the idle node", || {
                is_idle(&world, &world.servers[0])
            })
            .await;
        });
    }
}

#[test]
fn no_cordon_overtakes_a_pause_after_the_wait_for_a_machine_config_pool() {
    in_virtual_time(async {
        let world = ready_cluster_on(Platform::openshift(), 1, |_| {}).await;
        let server = &world.servers[0];
        machine_pool::set_paused(&world, true);
        machine_pool::render(&world);
        edit(&world, |it| it.num_vfs = 8);
        sleep(minutes(1)).await;
        assert!(world.state(server).is_in_drain());
        world.operator.delay_watches(CONFIG_WATCH, LATE);
        perform(&world, pause);
        machine_pool::finish_update(&world);
        assert_stays(&world, "the node", || {
            !world.node(server).has_annotation(CORDONED_BY)
        })
        .await;
    });
}

#[test]
fn no_cordon_follows_a_pause_that_arrives_while_the_machine_config_pool_is_read() {
    in_virtual_time(async {
        let world = ready_cluster_on(Platform::openshift(), 1, |_| {}).await;
        let server = &world.servers[0];
        edit(&world, |it| it.num_vfs = 8);
        wait_for(&world, "the drain", || world.state(server).is_in_drain()).await;
        world
            .operator
            .disturb_reads("pools/worker", LATE / 4, Some(ListFault::IsLate));
        sleep(LATE / 10).await;
        perform(&world, pause);
        assert_stays(&world, "the node", || !world.node(server).is_cordoned()).await;
    });
}

#[test]
fn failed_lists_do_not_count_toward_the_time_limit_of_a_drain() {
    in_virtual_time(async {
        let world = cluster_with_request().await;
        let server = &world.servers[0];
        perform(&world, |it| set_limit(it, 1));
        wait_for(&world, "the drain", || world.state(server).is_in_drain()).await;
        // The lists expire while the cordon fails.
        world.operator.fail_writes(4);
        world
            .operator
            .disturb_reads(CONFIG_WATCH, minutes(10), Some(ListFault::Fails));
        sleep(minutes(9)).await;
        assert!(!world.node(server).is_cordoned());
        let earliest = now_text();
        wait_for(&world, "the cordon", || world.node(server).is_cordoned()).await;
        let state = world.state(server);
        assert!(state.annotation("sriovnetwork.openshift.io/drain-started") > earliest.as_str());
    });
}

#[test]
fn no_resume_overtakes_a_revert() {
    for fault in LIST_FAULTS {
        in_virtual_time(async {
            let world = ready_cluster(2, |_| {}).await;
            perform(&world, pause);
            edit(&world, |it| it.num_vfs = 8);
            sleep(minutes(1)).await;
            world.operator.disturb_reads("policies", LATE, fault);
            edit(&world, |it| it.num_vfs = 4);
            perform(&world, |it| it.holds.is_paused = false);
            assert_stays(&world, "the specs", || changed_nodes(&world) == 0).await;
            assert!(is_rolled_out(&world));
        });
    }
}

#[test]
fn a_restoration_needs_no_list() {
    in_virtual_time(async {
        let world = cluster_with_request().await;
        world
            .operator
            .disturb_reads(POOL_WATCH, minutes(10), Some(ListFault::Fails));
        edit(&world, |it| it.num_vfs = 4);
        sleep(minutes(5)).await;
        assert!(changed_nodes(&world) == 0 && is_rolled_out(&world));
    });
}

#[test]
fn a_failed_list_backs_off_and_a_settled_cluster_needs_none() {
    const LIST: &str = "poolconfigs?";
    in_virtual_time(async {
        let platform = Platform {
            has_period: true,
            ..Platform::default()
        };
        let world = ready_cluster_on(platform, 3, |_| {}).await;
        let before = lists(&world, POOL_WATCH);
        sleep(minutes(20)).await;
        assert_eq!(lists(&world, POOL_WATCH), before);

        world.api.fail(LIST, Some(StatusCode::SERVICE_UNAVAILABLE));
        edit(&world, |it| it.num_vfs = 8);
        sleep(minutes(2)).await;
        assert!(changed_nodes(&world) == 0 && !is_rolled_out(&world));
        assert!(lists(&world, POOL_WATCH) - before < 60);
        world.api.fail(LIST, None);
        wait_for(&world, "the rollout", || is_rolled_out(&world)).await;
    });
}

#[test]
fn a_missing_crd_of_pools_does_not_stop_a_rollout() {
    in_virtual_time(async {
        let world = ready_cluster(1, |_| {}).await;
        world.api.set_unknown("sriovnetworkpoolconfigs?", true);
        edit(&world, |it| it.num_vfs = 8);
        wait_for(&world, "the rollout", || is_rolled_out(&world)).await;
    });
}

#[test]
fn edits_without_end_do_not_keep_a_node_from_its_list() {
    in_virtual_time(async {
        let world = ready_cluster(1, |_| {}).await;
        for priority in 0..16 {
            let patch = json!({ "spec": { "numVfs": 8, "priority": priority } });
            world.api.writer(ADMIN).merge(POLICIES, POLICY, &patch);
            sleep(Duration::from_millis(500)).await;
        }
        assert_eq!(changed_nodes(&world), 1);
    });
}
