//! Scripted tests of pools and budgets that change during a drain.

use std::{sync::Arc, time::Duration};

use serde_json::Value;
use tokio::time::sleep;

use super::script::{POOL, add_pool, is_drained, minutes, ready_cluster_on, wait_for};
use crate::testing::simulation::{
    actors::{administrator::act, machine_pool, operator::Platform},
    intent::{Intent, Pool},
    objects::{ALLOCATION_MOVE, CONFIGS, CORDONED_BY, ObjectFields},
    seeds::cluster::in_virtual_time,
};

#[test]
fn a_drain_that_waits_for_its_machine_config_pool_follows_the_pools() {
    type Edit = fn(&mut Intent);
    let edits: [(Edit, usize); 2] = [
        (|intent| intent.pools.extend([("a", Pool::default())]), 0),
        (
            |intent| intent.pools.get_mut(POOL).unwrap().max_unavailable = Some(1),
            1,
        ),
    ];
    for (edit, allowed) in edits {
        in_virtual_time(async {
            let world =
                ready_cluster_on(Platform::openshift(), 2, |intent| add_pool(intent, 2)).await;
            let count_drains = || {
                world
                    .members()
                    .filter(|it| world.state(it).is_in_drain())
                    .count()
            };
            machine_pool::set_paused(&world, true);
            machine_pool::render(&world);
            act(&world, "request more VFs", |_, intent| {
                intent.policies.get_mut(&0).unwrap().settings.num_vfs = 8;
            });
            wait_for(&world, "both drains", || count_drains() == 2).await;
            act(&world, "change the pools", |_, intent| edit(intent));
            sleep(minutes(1)).await;
            assert_eq!(count_drains(), allowed);
            assert!(
                world
                    .members()
                    .all(|it| !world.node(it).has_annotation(CORDONED_BY))
            );
        });
    }
}

#[test]
fn a_move_is_not_blocked_after_its_evictions_although_answers_get_lost() {
    in_virtual_time(async {
        let platform = Platform {
            has_dra: true,
            ..Platform::default()
        };
        let world = ready_cluster_on(platform, 1, |intent| add_pool(intent, 1)).await;
        let server = &world.servers[0];
        let is_blocked = || {
            world
                .api
                .read(CONFIGS, "default")
                .unwrap()
                .reason("Draining")
                == "DrainBlocked"
        };
        act(&world, "move a node with a budget", |_, intent| {
            intent.protected.insert(server.name.clone());
            intent.pools.get_mut(POOL).unwrap().uses_dra = true;
        });
        sleep(minutes(3)).await;
        act(&world, "delete the budget", |_, intent| {
            intent.protected.clear();
        });
        let is_evicted = |pod: &Arc<Value>| pod["metadata"]["deletionTimestamp"].is_string();
        wait_for(&world, "the eviction", || {
            world.pods_on(&server.name).iter().any(is_evicted)
        })
        .await;
        sleep(Duration::from_millis(500)).await;
        assert!(is_blocked());
        world.operator.lose_answers(u64::MAX);
        wait_for(&world, "the drain", || is_drained(&world, server)).await;
        let stops = || world.node(server).annotation(ALLOCATION_MOVE) == "Stop";
        wait_for(&world, "the next step", stops).await;
        sleep(Duration::from_millis(2500)).await;
        assert!(!is_blocked());
    });
}
