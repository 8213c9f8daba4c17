//! Scripted tests of reboots: all pods leave before one.

use std::time::Duration;

use tokio::time::sleep;

use super::script::{
    ADMIN, POOL, add_pool, assert_no_harm, is_rolled_out, minutes, ready_cluster_with, wait_for,
};
use crate::testing::simulation::{
    actors::{
        administrator::act,
        kubelet::{key, requested_resource},
        operator::{DaemonVersion, Platform},
        server::ServerPace,
    },
    objects::PODS,
    seeds::{cluster::in_virtual_time, mistakes::edit_twice},
    world::World,
};

const SLOW_TOOLS: ServerPace = ServerPace {
    has_slow_tools: true,
    ..ServerPace::RECORDED
};

/// Makes a drain that is not for a reboot end at once.
fn delete_pods_with_vfs(world: &World) {
    for pod in world.api.list(PODS) {
        if requested_resource(&pod).is_some() {
            world.api.writer(ADMIN).delete(PODS, &key(&pod), Some(0));
        }
    }
}

#[test]
#[ignore = "slow: make test-all"]
fn two_quick_edits_reboot_no_node_with_pods_although_its_host_tools_are_slow() {
    for daemons in [
        DaemonVersion::V1_6,
        DaemonVersion::Commit249e200,
        DaemonVersion::V1_7,
    ] {
        in_virtual_time(async {
            let platform = Platform {
                daemons,
                ..Platform::default()
            };
            let world = ready_cluster_with(platform, SLOW_TOOLS, 3, |it| add_pool(it, 3)).await;
            delete_pods_with_vfs(&world);
            edit_twice(&world).await;
            sleep(minutes(1)).await;
            wait_for(&world, "the rollout", || is_rolled_out(&world)).await;
            assert!(world.servers.iter().all(|it| it.truth().has_iommu));
            assert_no_harm(&world);
        });
    }
}

#[test]
fn the_drain_of_a_move_evicts_all_pods_if_a_slow_config_daemon_may_reboot() {
    in_virtual_time(async {
        let platform = Platform {
            has_dra: true,
            ..Platform::default()
        };
        let world = ready_cluster_with(platform, SLOW_TOOLS, 3, |it| add_pool(it, 0)).await;
        act(&world, "move to DRA", |_, intent| {
            intent.pools.get_mut(POOL).unwrap().uses_dra = true;
        });
        sleep(minutes(1)).await;
        act(&world, "request vfio-pci", |_, intent| {
            intent.policies.get_mut(&0).unwrap().settings.is_vfio = true;
        });
        sleep(Duration::from_secs(15)).await;
        delete_pods_with_vfs(&world);
        act(&world, "allow drains", |_, intent| {
            intent.pools.get_mut(POOL).unwrap().max_unavailable = Some(3);
        });
        let has_moved = || world.servers.iter().all(|it| it.truth().runs_dra);
        wait_for(&world, "the rollout", || {
            has_moved() && is_rolled_out(&world)
        })
        .await;
        assert_no_harm(&world);
    });
}
