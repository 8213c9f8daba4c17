//! Scripted tests of the restarts of the pods that no drain removes.

use std::{rc::Rc, time::Duration};

use tokio::time::sleep;

use super::script::{
    ADMIN, add_pool, assert_no_harm, commands, find_pod, finish_first_rollout, is_drained, is_idle,
    is_rolled_out, minutes, new_cluster, wait_for,
};
use crate::testing::simulation::{
    actors::{
        accidents::replace_config,
        administrator::act,
        agents::{AGENTS, ASKING, SILENT, has_vf},
        operator::{Platform, WriteFault},
        server::{Server, ServerPace},
    },
    checks::{
        impairments::{check_reports, lost_pods},
        restarts::RestartChecks,
    },
    intent::NicSettings,
    objects::{DESIRED_STATE, IDLE, ObjectFields, PODS},
    seeds::cluster::{self, in_virtual_time},
    world::World,
};

/// The agents of two nodes that restart if their VFs go.
const AFTER_A_LOSS: [&str; 4] = [ASKING, SILENT, ASKING, SILENT];

async fn cluster_with_agents() -> Rc<World> {
    let platform = Platform {
        has_agents: true,
        ..Platform::default()
    };
    let world = new_cluster(platform, ServerPace::RECORDED, 2, |it| add_pool(it, 1));
    let mut checks = RestartChecks::default();
    cluster::start(&world, move |world, activity, change| {
        checks.check_write(world, activity, change);
    });
    finish_first_rollout(&world).await;
    world
}

fn edit_policy(world: &World, edit: impl FnOnce(&mut NicSettings)) {
    act(world, "change the policy", |_, intent| {
        edit(&mut intent.policies.get_mut(&0).unwrap().settings);
    });
}

/// Returns the label `app` and the name of each pod of an agent.
fn agent_pods(world: &World) -> Vec<(&'static str, String)> {
    let servers = world.servers.iter();
    servers
        .flat_map(|server| AGENTS.map(|app| (app, find_pod(world, server, app).unwrap())))
        .collect()
}

/// Waits for the end of the rollout, and returns the label `app` of each replaced pod.
async fn replaced_agents(world: &World, before: &[(&'static str, String)]) -> Vec<&'static str> {
    wait_for(world, "the rollout", || is_rolled_out(world)).await;
    sleep(minutes(2)).await;
    assert_no_harm(world);
    let mut pods = agent_pods(world);
    pods.retain(|pod| !before.contains(pod));
    pods.into_iter().map(|(app, _)| app).collect()
}

#[test]
fn a_drain_restarts_only_the_pods_that_allow_it_and_a_reboot_restarts_none() {
    in_virtual_time(async {
        let world = cluster_with_agents().await;
        let before = agent_pods(&world);
        edit_policy(&world, |settings| settings.num_vfs = 8);
        assert_eq!(replaced_agents(&world, &before).await, AFTER_A_LOSS);

        let before = agent_pods(&world);
        edit_policy(&world, |settings| settings.is_vfio = true);
        assert_eq!(replaced_agents(&world, &before).await, [""; 0]);
    });
}

#[test]
fn failed_uncordons_do_not_restart_the_successor_of_a_pod() {
    in_virtual_time(async {
        let world = cluster_with_agents().await;
        let before = agent_pods(&world);
        edit_policy(&world, |settings| settings.num_vfs = 8);
        let drained = || world.servers.iter().find(|it| is_drained(&world, it));
        wait_for(&world, "a drain", || drained().is_some()).await;
        let server = drained().unwrap();
        let has_ended = || world.state(server).annotation(DESIRED_STATE) == IDLE;
        wait_for(&world, "the end of the request", has_ended).await;

        // The first write is the deletion of the pod that asks for it.
        world.operator.plan_fault(1, WriteFault::Fails);
        while world.operator.has_planned_fault() {
            sleep(Duration::from_millis(1)).await;
        }
        world.operator.fail_writes(u64::MAX);
        let has_successor = || {
            world.pods_on(&server.name).iter().any(|pod| {
                let is_new = before.iter().all(|(_, name)| name != pod.name());
                pod.label("app") == ASKING && pod.is("Ready") && is_new
            })
        };
        wait_for(&world, "the successor", has_successor).await;
        assert!(!is_idle(&world, server));
        world.operator.cancel_faults();
        assert_eq!(replaced_agents(&world, &before).await, AFTER_A_LOSS);
    });
}

/// Changes the number of VFs, and returns the first server when its drain has just ended.
async fn end_first_drain(world: &World) -> &Rc<Server> {
    edit_policy(world, |settings| settings.num_vfs = 8);
    let drained = || world.servers.iter().find(|it| is_drained(world, it));
    wait_for(world, "a drain", || drained().is_some()).await;
    let server = drained().unwrap();
    // The next leader needs the resource also if it starts only after the change.
    let state = world.state(server);
    let duty = state.annotation("sriovnetwork.openshift.io/restart-due");
    assert!(duty.ends_with(" fast"), "{duty}");
    wait_for(world, "the uncordon", || is_idle(world, server)).await;
    assert_eq!(world.state(server)["status"]["syncStatus"], "InProgress");
    server
}

/// Asserts that each agent which allows it has a new VF, and that no duty is left.
fn assert_restarted(world: &World) {
    for server in &world.servers {
        assert!(lost_pods(world, server).is_empty(), "{}", server.name);
        let state = world.state(server);
        assert!(!state.has_annotation("sriovnetwork.openshift.io/restart-due"));
        assert!(!state.is("Impaired"));
    }
}

#[test]
fn a_new_leader_restarts_a_pod_after_the_uncordon() {
    in_virtual_time(async {
        let world = cluster_with_agents().await;
        let before = agent_pods(&world);
        end_first_drain(&world).await;
        world.operator.stop();
        assert_eq!(replaced_agents(&world, &before).await, AFTER_A_LOSS);
        assert_restarted(&world);
    });
}

#[test]
fn a_new_config_restarts_a_pod_whose_vf_a_change_has_destroyed() {
    for is_after_uncordon in [false, true] {
        in_virtual_time(async {
            let world = cluster_with_agents().await;
            if is_after_uncordon {
                end_first_drain(&world).await;
            } else {
                edit_policy(&world, |settings| settings.num_vfs = 8);
                let has_loss = |it: &Rc<Server>| !lost_pods(&world, it).is_empty();
                while !world.servers.iter().any(has_loss) {
                    sleep(Duration::from_millis(100)).await;
                }
            }
            assert!(replace_config(&world, false));
            sleep(minutes(20)).await;
            assert!(is_rolled_out(&world));
            assert_restarted(&world);
        });
    }
}

#[test]
fn after_a_reset_the_operator_reports_a_pod_and_deletes_none() {
    for is_unwatched in [false, true] {
        in_virtual_time(async {
            let world = cluster_with_agents().await;
            let (before, server) = (agent_pods(&world), &world.servers[0]);
            // The conditions are then older than the report.
            world
                .operator
                .fail_writes(if is_unwatched { u64::MAX } else { 0 });
            server.change_host(|truth| truth.nics[0].reset());
            sleep(minutes(3)).await;
            world.operator.cancel_faults();
            world.operator.stop();
            sleep(minutes(2)).await;
            let lost = lost_pods(&world, server);
            assert_eq!(lost.len(), 1);
            check_reports(&world, server);
            assert_eq!(replaced_agents(&world, &before).await, [""; 0]);
            let pod = lost.first().unwrap();
            let command = format!("kubectl -n {}", pod.replace('/', " delete pod "));
            let status = commands(&world).status().await;
            assert_eq!(status["problems"][0]["remedy"], command, "{status}");
            let explained = commands(&world).explain_node(&server.name).await;
            assert_eq!(explained["explanations"][0]["next"], command, "{explained}");

            world.api.writer(ADMIN).delete(PODS, pod, None);
            sleep(Duration::from_secs(12)).await;
            assert!(!world.state(server).is("Impaired"));
        });
    }
}

/// Returns a cluster in which one agent of each node has its VF open through `vfio-pci`.
async fn cluster_with_open_vfs() -> Rc<World> {
    let world = cluster_with_agents().await;
    edit_policy(&world, |settings| settings.is_vfio = true);
    replaced_agents(&world, &[]).await;
    world
}

#[test]
fn a_pod_with_an_open_vf_restarts_once_and_does_not_block_its_node() {
    in_virtual_time(async {
        let world = cluster_with_open_vfs().await;
        let changes: [fn(&mut NicSettings); 2] = [|it| it.num_vfs = 8, |it| it.is_vfio = false];
        for change in changes {
            let before = agent_pods(&world);
            edit_policy(&world, change);
            assert_eq!(replaced_agents(&world, &before).await, AFTER_A_LOSS);
        }
    });
}

#[test]
fn a_failed_deletion_of_a_pod_with_an_open_vf_is_repeated() {
    in_virtual_time(async {
        let world = cluster_with_open_vfs().await;
        let before = agent_pods(&world);
        edit_policy(&world, |settings| settings.num_vfs = 8);
        let is_any_drained = || world.servers.iter().any(|it| is_drained(&world, it));
        wait_for(&world, "a drain", is_any_drained).await;
        world.operator.fail_writes(u64::MAX);
        sleep(minutes(2)).await;
        assert!(is_any_drained());
        assert_eq!(agent_pods(&world), before);
        world.operator.cancel_faults();
        assert_eq!(replaced_agents(&world, &before).await, AFTER_A_LOSS);
    });
}

#[test]
fn an_mtu_restarts_a_pod_without_the_annotation_only_if_its_vf_returns_to_the_host() {
    for (is_vfio, restarted) in [(false, &AFTER_A_LOSS[..]), (true, &[ASKING; 2])] {
        in_virtual_time(async {
            let world = cluster_with_agents().await;
            edit_policy(&world, |settings| settings.is_vfio = is_vfio);
            replaced_agents(&world, &[]).await;
            let before = agent_pods(&world);
            edit_policy(&world, |settings| settings.mtu = Some(9000));
            assert_eq!(replaced_agents(&world, &before).await, restarted);
        });
    }
}

#[test]
fn one_pod_of_a_pair_works_at_each_moment() {
    let more_vfs: fn(&mut NicSettings) = |it| it.num_vfs = 8;
    let reboot: fn(&mut NicSettings) = |it| it.is_vfio = true;
    for (is_vfio, change) in [(false, more_vfs), (true, more_vfs), (false, reboot)] {
        in_virtual_time(async {
            let world = cluster_with_agents().await;
            edit_policy(&world, |settings| settings.is_vfio = is_vfio);
            replaced_agents(&world, &[]).await;
            let count_working = || {
                let works = |server: &&Rc<Server>| {
                    world.pods_on(&server.name).iter().any(|pod| {
                        let stops = pod["metadata"]["deletionTimestamp"].is_string();
                        pod.label("app") == SILENT && !stops && has_vf(server, pod)
                    })
                };
                world.servers.iter().filter(works).count()
            };
            edit_policy(&world, change);
            let mut fewest = count_working();
            for _ in 0..minutes(20).as_secs() {
                sleep(Duration::from_secs(1)).await;
                fewest = fewest.min(count_working());
            }
            assert!(is_rolled_out(&world));
            assert_eq!((fewest, count_working()), (1, 2), "{is_vfio}");
        });
    }
}

#[test]
fn a_pod_restarts_before_the_uncordon_if_a_change_ends_in_a_reopened_drain() {
    in_virtual_time(async {
        let world = cluster_with_agents().await;
        edit_policy(&world, |settings| settings.num_vfs = 8);
        let drained = || world.servers.iter().find(|it| is_drained(&world, it));
        wait_for(&world, "a drain", || drained().is_some()).await;
        let server = drained().unwrap();
        let before = find_pod(&world, server, ASKING);
        sleep(Duration::from_secs(5)).await;
        edit_policy(&world, |settings| settings.is_vfio = true);
        wait_for(&world, "the larger drain", || !is_drained(&world, server)).await;
        assert!(world.state(server).is_in_drain());
        wait_for(&world, "the uncordon", || !world.node(server).is_cordoned()).await;
        assert_ne!(find_pod(&world, server, ASKING), before);
        wait_for(&world, "the rollout", || is_rolled_out(&world)).await;
        assert_no_harm(&world);
    });
}
