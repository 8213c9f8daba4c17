//! Scripts in which the last policy of a resource is deleted under its pods.

use std::time::Duration;

use http::StatusCode;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::{
    incidents::run,
    script::{
        ADMIN, POLICY, assert_stays, commands, find_pod, is_rolled_out, minutes, wait_exactly,
        wait_for, wanted_vfs,
    },
};
use crate::testing::simulation::{
    actors::{administrator::act, kubelet::key, server::Server},
    objects::{FEATURE_LABEL, NETWORK_RESOURCE, NETWORKS, ObjectFields, PODS, RESOURCE_PREFIX},
    world::World,
};

fn create_network(world: &World) {
    let annotations = json!({NETWORK_RESOURCE: format!("{RESOURCE_PREFIX}/fast")});
    let metadata = json!({"namespace": "apps", "name": "net", "annotations": annotations});
    world.api.put(NETWORKS, json!({ "metadata": metadata }));
}

/// Deletes the policy, and waits until each node shows the wait.
async fn delete_policy(world: &World) {
    act(world, "delete the policy", |_, it| it.policies.clear());
    sleep(minutes(1)).await;
    for server in world.members() {
        assert_eq!(world.state(server).wait(), "ResourceInUse");
    }
}

async fn delete_network(world: &World, server: &Server) {
    world.api.delete(NETWORKS, "apps/net");
    let wait = (Instant::now(), Duration::from_secs(5));
    wait_exactly(world, wait, "the empty spec", || {
        wanted_vfs(world, server) == 0
    })
    .await;
}

/// Deletes the pods with VFs, and keeps their successors away.
fn scale_down(world: &World, server: &Server) {
    act(world, "cordon a node", |_, it| {
        it.cordoned.insert(server.name.clone());
    });
    for pod in world.pods_on(&server.name) {
        if pod["spec"].to_string().contains(RESOURCE_PREFIX) {
            world.api.writer(ADMIN).delete(PODS, &key(&pod), Some(0));
        }
    }
}

#[test]
fn the_commands_show_the_wait_and_the_deletion_of_the_network_ends_it() {
    run(
        |_| {},
        async |world, server| {
            create_network(world);
            let pod = find_pod(world, server, &server.name).unwrap();
            let plan = commands(world)
                .plan(&["--delete", POLICY], Vec::new())
                .await
                .unwrap();
            // Each node waits, and its drain follows.
            assert_eq!(plan["summary"]["drain"], 2, "{plan:#}");
            let held = plan["held"].as_array().unwrap().iter();
            let held: Vec<_> = held
                .flat_map(|it| it["nodes"].as_array().unwrap())
                .collect();
            assert_eq!(held, ["n0", "n1"], "{plan:#}");
            delete_policy(world).await;
            let commands = commands(world);
            for report in [
                plan["held"].clone(),
                commands.plan(&[], Vec::new()).await.unwrap()["held"].take(),
                commands.status().await["heldNodes"].take(),
                commands.explain_node(&server.name).await,
            ] {
                let text = report.to_string();
                for part in [
                    "ResourceInUse",
                    "network apps/net",
                    "scale the workload down",
                ] {
                    assert!(text.contains(part), "{part}: {report:#}");
                }
            }
            assert_eq!(commands.rollout_status().await["state"], "Waiting");
            assert_eq!(find_pod(world, server, &server.name), Some(pod));
            delete_network(world, server).await;
        },
    );
}

#[test]
fn a_new_leader_and_a_failing_list_keep_the_wait_until_the_policy_returns() {
    run(
        |_| {},
        async |world, server| {
            create_network(world);
            let before = world.intent();
            let pod = find_pod(world, server, &server.name);
            delete_policy(world).await;
            world.api.fail("/api/v1/pods", Some(StatusCode::FORBIDDEN));
            world.operator.stop();
            sleep(minutes(10)).await;
            world.api.fail("/api/v1/pods", None);
            assert_stays(world, "the VFs", || wanted_vfs(world, server) == 4).await;
            act(world, "restore the policy", |_, it| {
                it.policies.clone_from(&before.policies);
            });
            wait_for(world, "the rollout", || is_rolled_out(world)).await;
            assert_eq!(find_pod(world, server, &server.name), pod);
        },
    );
}

#[test]
fn the_gap_before_a_successor_does_not_end_the_wait() {
    run(
        |_| {},
        async |world, server| {
            create_network(world);
            delete_policy(world).await;
            scale_down(world, server);
            sleep(minutes(1)).await;
            act(world, "uncordon the node", |_, it| it.cordoned.clear());
            assert_stays(world, "the VFs", || wanted_vfs(world, server) == 4).await;
            scale_down(world, server);
            let wait = (Instant::now(), minutes(2));
            wait_exactly(world, wait, "the empty spec", || {
                wanted_vfs(world, server) == 0
            })
            .await;
            delete_network(world, &world.servers[1]).await;
        },
    );
}

#[test]
fn a_waiting_node_gets_its_vfs_back_after_a_reboot() {
    run(
        |_| {},
        async |world, server| {
            create_network(world);
            delete_policy(world).await;
            server.cut_power();
            wait_for(world, "the loss", || server.truth().offered.is_empty()).await;
            sleep(minutes(10)).await;
            assert_eq!(server.truth().offered.values().sum::<u64>(), 4);
            delete_network(world, server).await;
        },
    );
}

#[test]
fn a_node_without_its_label_keeps_the_vfs_of_its_pods_whatever_other_nodes_do() {
    run(
        |_| {},
        async |world, server| {
            create_network(world);
            for each in world.members() {
                each.change(|truth| truth.lost_labels = &[FEATURE_LABEL]);
            }
            sleep(minutes(5)).await;
            world.servers[1].change(|truth| truth.lost_labels = &[]);
            world.operator.stop();
            assert_stays(world, "the VFs", || wanted_vfs(world, server) == 4).await;
            let state = world.state(server);
            let message = state.condition("Progressing")["message"].text();
            assert!(message.contains(FEATURE_LABEL) && message.contains("drain the node"));
            server.change(|truth| truth.lost_labels = &[]);
            sleep(minutes(1)).await;
            assert!(is_rolled_out(world));
        },
    );
}

#[test]
fn without_multus_no_network_keeps_a_resource() {
    run(
        |_| {},
        async |world, server| {
            world
                .api
                .set_unknown("network-attachment-definitions", true);
            world.operator.stop();
            sleep(minutes(10)).await;
            act(world, "delete the policy", |_, it| it.policies.clear());
            let wait = (Instant::now(), Duration::from_secs(5));
            wait_exactly(world, wait, "the empty spec", || {
                wanted_vfs(world, server) == 0
            })
            .await;
        },
    );
}
