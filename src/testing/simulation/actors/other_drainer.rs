//! Another program that drains and reboots nodes, as kured does. It knows nothing of the operator.

use std::time::Duration;

use serde_json::json;
use tokio::time::sleep;

use super::{administrator::act, kubelet::key, server::Server};
use crate::testing::simulation::{
    objects::{NODES, ObjectFields, PODS, is_workload},
    world::World,
};

const MANAGER: &str = "kured";

/// Begins a rollout, and reboots the nodes in turn meanwhile.
pub(crate) async fn disturb_rollout(world: &World) {
    let random = &world.random;
    let edit = async {
        sleep(random.seconds(0..=40)).await;
        act(world, "request one more VF", |_, intent| {
            for policy in intent.policies.values_mut() {
                policy.settings.num_vfs += 1;
            }
        });
    };
    let reboots = async {
        let mut left: Vec<_> = world.members().collect();
        while !left.is_empty() {
            sleep(random.seconds(0..=40)).await;
            drain_and_reboot(world, left.swap_remove(random.index(left.len()))).await;
        }
    };
    tokio::join!(edit, reboots);
}

/// Cordons a node, evicts its pods, and reboots it. A cordon that the drainer has found stays.
pub(crate) async fn drain_and_reboot(world: &World, server: &Server) {
    let name = &server.name;
    let writer = world.api.writer(MANAGER);
    let is_up = || !server.truth().is_down() && world.node(server).is("Ready");
    server.wait_until(is_up).await;
    world.journal.step(MANAGER, format_args!("drains {name}"));
    let was_cordoned = world.node(server).is_cordoned();
    writer.merge(NODES, name, &json!({ "spec": { "unschedulable": true } }));
    let pods = world.pods_on(name);
    let pods: Vec<String> = pods
        .iter()
        .filter(|it| is_workload(it))
        .map(|it| key(it))
        .collect();
    for pod in &pods {
        writer.delete(PODS, pod, None);
    }
    let are_gone = || pods.iter().all(|it| world.api.read(PODS, it).is_none());
    server.wait_until(|| are_gone() && is_up()).await;
    world.journal.step(MANAGER, format_args!("reboots {name}"));
    world.journal.count("phase: another drainer reboots a node");
    server.cut_power();
    server.wait_until(is_up).await;
    sleep(Duration::from_secs(20)).await;
    if !was_cordoned {
        writer.merge(NODES, name, &json!({ "spec": { "unschedulable": null } }));
    }
    world.stay_active_for(Duration::ZERO);
}
