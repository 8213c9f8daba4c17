//! Scripted tests of reverts and of new starts: only a drain with a cause evicts pods.

use std::{rc::Rc, time::Duration};

use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::script::{
    ADMIN, POOL, PROGRESS_TIMEOUT, add_pool, assert_stays, find_pod, has_message, is_drained,
    is_idle, is_rolled_out, minutes, policy, ready_cluster, ready_cluster_on, wait_exactly,
    wait_for, wait_for_event, wanted_vfs,
};
use crate::testing::simulation::{
    actors::{
        administrator::act,
        installation,
        nic::NicGlitch,
        operator::{DaemonVersion, Platform, WriteFault},
        server::Server,
    },
    intent::{Intent, NodeChoice},
    objects::{
        CONFIG_DAEMON, CURRENT_STATE, DRAIN_COMPLETE, DRAIN_REQUIRED, NODE_REQUEST, NODES,
        ObjectFields, PODS, STATES, annotation_patch, is_workload,
    },
    seeds::cluster::in_virtual_time,
    world::World,
};

type Mistake = fn(&World, &mut Intent);

const WRONG_SELECTOR: Mistake = |_, intent| {
    intent.policies.get_mut(&0).unwrap().nodes = NodeChoice::Zone("b");
};
const MORE_VFS: Mistake = |_, intent| intent.policies.get_mut(&0).unwrap().settings.num_vfs = 8;
const VFIO: Mistake = |_, intent| intent.policies.get_mut(&0).unwrap().settings.is_vfio = true;

/// Returns the names of the pods of users, and the boot ID.
fn workload(world: &World, server: &Server) -> (Vec<String>, Value) {
    let pods = world.pods_on(&server.name);
    let running = pods
        .iter()
        .filter(|pod| is_workload(pod) && pod["metadata"]["deletionTimestamp"].is_null());
    let names = running.map(|pod| pod.name().to_owned()).collect();
    (names, world.node(server)["status"]["nodeInfo"].clone())
}

fn daemons(world: &World) -> Vec<Option<String>> {
    let servers = world.servers.iter();
    servers
        .map(|it| find_pod(world, it, CONFIG_DAEMON))
        .collect()
}

fn set_limit(world: &World, max_unavailable: usize) {
    act(world, "set maxUnavailable", |_, intent| {
        intent.pools.get_mut(POOL).unwrap().max_unavailable = Some(max_unavailable);
    });
}

/// Makes a mistake while no node may drain, and reverts it after the request. The operator has not
/// seen the revert yet.
async fn revert_before_drain(world: &World, mistake: Mistake) {
    let right = world.intent();
    act(world, "make a mistake", mistake);
    let server = &world.servers[0];
    let waits = || world.state(server).reason("Phase") == "WaitingForDrain";
    wait_for(world, "the request", waits).await;
    act(world, "revert", |_, it| {
        it.policies.clone_from(&right.policies);
    });
}

async fn wait_until_settled(world: &World) {
    let is_settled = || is_rolled_out(world) && world.servers.iter().all(|it| is_idle(world, it));
    wait_for(world, "the end of the rollout", is_settled).await;
    sleep(minutes(2)).await;
    assert!(is_settled());
}

#[test]
#[ignore = "slow: make test-all"]
fn a_revert_costs_only_the_node_whose_drain_has_begun() {
    for mistake in [WRONG_SELECTOR, MORE_VFS, VFIO] {
        in_virtual_time(async {
            let world = ready_cluster(4, |intent| add_pool(intent, 1)).await;
            let right = world.intent();
            let before: Vec<_> = world
                .servers
                .iter()
                .map(|it| workload(&world, it))
                .collect();
            act(&world, "make a mistake", mistake);
            let drains = || world.servers.iter().any(|it| world.node(it).is_cordoned());
            wait_for(&world, "the first drain", drains).await;
            sleep(Duration::from_secs(10)).await;
            act(&world, "revert", |_, it| {
                it.policies.clone_from(&right.policies);
            });
            sleep(minutes(1)).await;
            wait_until_settled(&world).await;
            let servers = world.servers.iter().zip(before);
            let harmed = servers.filter(|(it, before)| workload(&world, it) != *before);
            assert_eq!(harmed.count(), 1);
        });
    }
}

#[test]
fn a_node_with_a_newer_spec_does_not_count_as_drained_without_its_cordon() {
    in_virtual_time(async {
        let world = ready_cluster(1, |_| {}).await;
        let server = &world.servers[0];
        let right = world.intent();
        act(&world, "make a mistake", MORE_VFS);
        wait_for(&world, "the drain", || is_drained(&world, server)).await;
        act(&world, "revert", |_, it| {
            it.policies.clone_from(&right.policies);
        });
        wait_for(&world, "the uncordon", || !world.node(server).is_cordoned()).await;
        assert_eq!(wanted_vfs(&world, server), 4);
        assert_ne!(
            world.state(server).annotation(CURRENT_STATE),
            DRAIN_COMPLETE
        );
        wait_until_settled(&world).await;
    });
}

/// The writes are the spec, the start of the cancellation, the deletion of the pod, the two resets
/// and some Events.
#[test]
#[ignore = "slow: make test-all"]
fn a_cancellation_survives_each_fault_of_each_write() {
    use WriteFault::{Fails, LosesAnswer, StopsLeader};
    for daemons in [DaemonVersion::V1_6, DaemonVersion::V1_7] {
        in_virtual_time(async {
            let platform = Platform {
                daemons,
                ..Platform::default()
            };
            let world = ready_cluster_on(platform, 1, |intent| add_pool(intent, 1)).await;
            let server = &world.servers[0];
            let before = workload(&world, server);
            for write in 0.. {
                for (fault, mistake) in
                    [(Fails, VFIO), (LosesAnswer, MORE_VFS), (StopsLeader, VFIO)]
                {
                    set_limit(&world, 0);
                    revert_before_drain(&world, mistake).await;
                    world.operator.plan_fault(write, fault);
                    set_limit(&world, 1);
                    wait_until_settled(&world).await;
                    assert_eq!(workload(&world, server), before, "{fault:?} {write}");
                    if world.operator.has_planned_fault() {
                        assert!(write >= 5, "a cancellation has only {write} writes");
                        return;
                    }
                }
            }
        });
    }
}

#[test]
fn a_pause_does_not_delay_a_cancellation() {
    in_virtual_time(async {
        let world = ready_cluster(1, |intent| add_pool(intent, 0)).await;
        let server = &world.servers[0];
        revert_before_drain(&world, WRONG_SELECTOR).await;
        act(&world, "pause", |_, intent| intent.holds.is_paused = true);
        wait_for_event(&world, server, ("Normal", "DrainCanceled"), "reset").await;
        wait_until_settled(&world).await;
        assert_eq!(server.truth().offered.values().sum::<u64>(), 4);
    });
}

#[test]
fn a_rollout_to_settled_nodes_restarts_no_config_daemon_although_the_leader_stops() {
    in_virtual_time(async {
        let world = ready_cluster(3, |intent| add_pool(intent, 1)).await;
        let before = daemons(&world);
        // The report confirms only the first of these requests.
        for change in [MORE_VFS, VFIO, WRONG_SELECTOR] {
            act(&world, "change the policy", change);
            world.operator.stop_after_writes(2);
            sleep(minutes(20)).await;
            assert_eq!(daemons(&world), before);
        }
        for server in &world.servers {
            let truth = server.truth();
            assert!(truth.has_iommu && truth.nics[0].num_vfs() == 0);
        }
    });
}

#[test]
fn a_canceled_request_that_the_config_daemon_repeats_gets_its_reboot() {
    in_virtual_time(async {
        let world = ready_cluster(2, |intent| add_pool(intent, 0)).await;
        let server = &world.servers[0];
        let old = daemons(&world);
        for change in [MORE_VFS, VFIO] {
            act(&world, "change the policy", change);
            sleep(minutes(3)).await;
        }
        let new = daemons(&world);
        assert_ne!(new[0], old[0]);
        set_limit(&world, 1);
        wait_until_settled(&world).await;
        assert!(server.truth().has_iommu);
        assert_eq!(
            daemons(&world),
            new,
            "the second request is no longer doubtful"
        );
    });
}

#[test]
fn a_config_daemon_that_does_not_stop_blocks_no_other_node_and_is_named() {
    in_virtual_time(async {
        let world = ready_cluster(2, |intent| add_pool(intent, 0)).await;
        let (stuck, other) = (&world.servers[0], &world.servers[1]);
        let pod = format!("sriov/{}", find_pod(&world, stuck, CONFIG_DAEMON).unwrap());
        let finalizers = |names| json!({ "metadata": { "finalizers": names } });
        let admin = world.api.writer(ADMIN);
        admin.merge(PODS, &pod, &finalizers(json!(["example.com/stuck"])));
        revert_before_drain(&world, MORE_VFS).await;
        let restarts = || has_message(&policy(&world), "Ready", "restarts the config daemon");
        let began = wait_for(&world, "the cancellation", restarts).await;
        set_limit(&world, 1);
        wait_for(&world, "the other node", || world.state(other).is("Ready")).await;
        other.change_host(|truth| truth.nics[0].is_up = false);
        wait_for(&world, "its drain", || world.node(other).is_cordoned()).await;
        let is_named = || has_message(&world.state(stuck), "Degraded", "does not stop");
        wait_exactly(&world, (began, PROGRESS_TIMEOUT), "the failure", is_named).await;
        assert!(is_idle(&world, stuck));
    });
}

#[test]
fn no_drain_begins_for_a_request_that_the_node_state_lacks() {
    in_virtual_time(async {
        let world = ready_cluster(1, |_| {}).await;
        let server = &world.servers[0];
        let request = annotation_patch(NODE_REQUEST, DRAIN_REQUIRED);
        world.api.writer(ADMIN).merge(NODES, &server.name, &request);
        assert_stays(&world, "the node without a drain", || {
            is_idle(&world, server)
        })
        .await;
        assert!(world.state(server).is("Degraded"));
    });
}

#[test]
fn a_doubt_ends_when_the_config_daemon_has_applied_the_spec() {
    in_virtual_time(async {
        // The first spec with VFs comes while the config daemon works on the empty one.
        let world = ready_cluster(1, |_| {}).await;
        let state = world.state(&world.servers[0]);
        assert!(!state.has_annotation("sriovnetwork.openshift.io/drain-doubt"));
    });
}

#[test]
fn a_node_state_that_is_deleted_without_a_leader_costs_no_pod() {
    in_virtual_time(async {
        let world = ready_cluster(1, |_| {}).await;
        let server = &world.servers[0];
        let before = workload(&world, server);
        world.operator.stop();
        world.api.delete(STATES, &server.name);
        sleep(minutes(1)).await;
        wait_until_settled(&world).await;
        assert_eq!(workload(&world, server), before);
    });
}

#[test]
fn a_node_state_that_is_deleted_twice_becomes_ready_without_a_restart() {
    in_virtual_time(async {
        let world = ready_cluster(1, |_| {}).await;
        let server = &world.servers[0];
        let before = (workload(&world, server), daemons(&world));
        for _ in 0..2 {
            world.api.delete(STATES, &server.name);
            sleep(minutes(2)).await;
            assert!(world.state(server).is("Ready") && is_rolled_out(&world));
        }
        assert_eq!(world.state(server)["status"]["syncStatus"], "");
        assert_eq!((workload(&world, server), daemons(&world)), before);
    });
}

/// Uninstalls the operator, deletes the policy, and installs the operator again.
async fn reinstall_without_policy() -> Rc<World> {
    let world = ready_cluster(1, |_| {}).await;
    installation::delete_config(&world).await;
    installation::delete_pools_and_policies(&world);
    act(&world, "install again", |_, intent| intent.policies.clear());
    world
}

#[test]
fn the_deletion_of_a_kept_node_state_ends_the_wait_for_a_policy() {
    in_virtual_time(async {
        let world = reinstall_without_policy().await;
        let server = &world.servers[0];
        let advice = "delete its SriovNetworkNodeState, which drains a node with VFs";
        let waits = || world.state(server).waits_with(advice);
        wait_for(&world, "the wait for a policy", waits).await;
        assert_stays(&world, "the settings", || wanted_vfs(&world, server) == 4).await;
        world.api.delete(STATES, &server.name);
        let limit = (Instant::now(), Duration::ZERO);
        let exists = || !world.state(server).is_null();
        wait_exactly(&world, limit, "an empty node state", exists).await;
        assert_eq!(wanted_vfs(&world, server), 0);
        let is_reported = || world.state(server)["status"]["interfaces"].is_array();
        wait_for(&world, "the report for the next policy", is_reported).await;
    });
}

fn set_unbound(server: &Server, is_unbound: bool) {
    let glitch = is_unbound.then_some(NicGlitch::VfWithoutDriver);
    server.change_host(|truth| truth.nics[0].glitch = glitch);
}

#[test]
fn a_vf_that_has_its_driver_again_costs_no_pod_however_often_that_happens() {
    in_virtual_time(async {
        let world = ready_cluster(1, |intent| add_pool(intent, 1)).await;
        let server = &world.servers[0];
        let before = workload(&world, server);
        for _ in 0..2 {
            let daemon = daemons(&world);
            set_limit(&world, 0);
            set_unbound(server, true);
            let waits = || world.state(server).reason("Phase") == "WaitingForDrain";
            wait_for(&world, "the request", waits).await;
            sleep(minutes(2)).await;
            assert_eq!(daemons(&world), daemon, "the drain could not begin yet");
            set_unbound(server, false);
            set_limit(&world, 1);
            wait_until_settled(&world).await;
            assert_eq!(workload(&world, server), before);
        }
    });
}

/// A new resource name needs no drain, so the VF is the only cause although the spec is new.
#[test]
fn a_vf_that_has_its_driver_again_costs_no_pod_before_the_node_has_applied_its_spec() {
    in_virtual_time(async {
        let world = ready_cluster(1, |intent| add_pool(intent, 0)).await;
        let server = &world.servers[0];
        let generation = world.state(server).generation();
        act(&world, "rename the resource", |_, intent| {
            "other".clone_into(&mut intent.policies.get_mut(&0).unwrap().settings.resource);
        });
        let has_spec = || world.state(server).generation() > generation;
        wait_for(&world, "the spec", has_spec).await;
        set_unbound(server, true);
        let daemon = daemons(&world);
        let waits = || world.state(server).reason("Phase") == "WaitingForDrain";
        wait_for(&world, "the request", waits).await;
        sleep(minutes(2)).await;
        assert_eq!(daemons(&world), daemon, "the spec casts no doubt");
        assert_ne!(server.truth().applied_spec, world.state(server)["spec"]);
        set_unbound(server, false);
        set_limit(&world, 1);
        assert_stays(&world, "the schedulable node", || is_idle(&world, server)).await;
        assert!(is_rolled_out(&world));
    });
}

#[test]
fn a_vf_that_stays_without_a_driver_gets_its_drain_after_one_restart() {
    in_virtual_time(async {
        let world = ready_cluster(1, |_| {}).await;
        let server = &world.servers[0];
        let old = daemons(&world);
        set_unbound(server, true);
        wait_for(&world, "the drain", || is_drained(&world, server)).await;
        let new = daemons(&world);
        assert_ne!(new, old);

        // The config daemon reports success, but the VF loses its driver again each time.
        for _ in 0..3 {
            wait_for(&world, "the change", || {
                server.truth().nics[0].glitch.is_none()
            })
            .await;
            set_unbound(server, true);
            wait_for(&world, "the uncordon", || is_idle(&world, server)).await;
            wait_for(&world, "the next drain", || is_drained(&world, server)).await;
            assert_eq!(daemons(&world), new);
        }
    });
}
