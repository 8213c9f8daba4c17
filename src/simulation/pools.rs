//! Scripted tests of pools and budgets that change during a drain.

use tokio::time::sleep;

use super::{
    administrator::act,
    cluster::in_virtual_time,
    intent::{Intent, Pool},
    machine_pool,
    objects::{CORDONED_BY, ObjectFields},
    operator::Platform,
    script::{POOL, add_pool, minutes, ready_cluster_on, wait_for},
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
            let platform = Platform {
                is_openshift: true,
                ..Platform::default()
            };
            let world = ready_cluster_on(platform, 2, |intent| add_pool(intent, 2)).await;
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
