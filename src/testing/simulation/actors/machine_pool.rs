//! The machine config operator of OpenShift, with one MachineConfigPool for all nodes and
//! `maxUnavailable: 1`.

use std::{rc::Rc, sync::Arc, time::Duration};

use futures::StreamExt as _;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::server::Server;
use crate::testing::simulation::{
    objects::{NODES, ObjectFields, annotation_patch},
    world::World,
};

const API_VERSION: &str = "machineconfiguration.openshift.io/v1";
const MACHINE_POOLS: &str = "/apis/machineconfiguration.openshift.io/v1/machineconfigpools";
const MACHINE_CONFIGS: &str = "/apis/machineconfiguration.openshift.io/v1/machineconfigs";
const DESIRED_CONFIG: &str = "machineconfiguration.openshift.io/desiredConfig";
const CURRENT_CONFIG: &str = "machineconfiguration.openshift.io/currentConfig";
const POOL: &str = "worker";
const MANAGER: &str = "machine-config";

pub(crate) fn install(world: &World) {
    let pool = json!({
        "apiVersion": API_VERSION, "kind": "MachineConfigPool", "metadata": { "name": POOL },
        "spec": { "nodeSelector": { "matchLabels": { "node-role.kubernetes.io/worker": "" } }, "paused": world.intent().pauses_machine_pool },
    });
    world.api.writer(MANAGER).create(MACHINE_POOLS, pool);
    render(world);
    finish_update(world);
}

/// Gives the pool a new configuration. A paused pool also gets it.
pub(crate) fn render(world: &World) {
    let name = world.unique_name("rendered");
    let writer = world.api.writer(MANAGER);
    let owner = json!({ "apiVersion": API_VERSION, "kind": "MachineConfigPool", "name": POOL, "uid": pool(world).uid() });
    let config = json!({ "apiVersion": API_VERSION, "kind": "MachineConfig", "metadata": { "name": name, "ownerReferences": [owner] } });
    writer.create(MACHINE_CONFIGS, config);
    writer.merge(
        MACHINE_POOLS,
        POOL,
        &json!({ "spec": { "configuration": { "name": name } } }),
    );
}

pub(crate) fn set_paused(world: &World, is_paused: bool) {
    let patch = json!({ "spec": { "paused": is_paused } });
    world
        .api
        .writer("kubectl")
        .merge(MACHINE_POOLS, POOL, &patch);
}

pub(crate) fn is_paused(world: &World) -> bool {
    pool(world)["spec"]["paused"] == true
}

pub(crate) fn has_pending_update(world: &World) -> bool {
    let pool = pool(world);
    pool["spec"]["configuration"] != pool["status"]["configuration"]
}

/// Returns the annotations of a Node that registers.
pub(crate) fn node_annotations(world: &World) -> Value {
    match pool(world)["status"]["configuration"]["name"].as_str() {
        Some(config) => json!({ DESIRED_CONFIG: config, CURRENT_CONFIG: config }),
        None => json!({}),
    }
}

/// Updates one node after the other. A node that is cordoned or not ready stops the update, and
/// keeps it from ending.
pub(crate) async fn run(world: Rc<World>) {
    let mut changes = world.api.observe();
    while let Some(change) = changes.next().await {
        let is_relevant = ["nodes", "machineconfigpools"].contains(&change.path.plural());
        if !is_relevant || !has_pending_update(&world) {
            continue;
        }
        let pool = pool(&world);
        let nodes = world.api.list(NODES);
        if nodes
            .iter()
            .any(|node| node.is_cordoned() || !node.is("Ready"))
        {
            continue;
        }
        let target = pool["spec"]["configuration"]["name"].text();
        match nodes
            .iter()
            .find(|node| node.annotation(CURRENT_CONFIG) != target)
        {
            None => finish_update(&world),
            Some(_) if is_paused(&world) => {}
            Some(node) => update(&world, world.server(node.name()).unwrap(), target).await,
        }
    }
}

async fn update(world: &World, server: &Server, target: &str) {
    world
        .journal
        .count("phase: machine config operator reboots a node");
    let name = &server.name;
    let writer = world.api.writer(MANAGER);
    let mut begin = annotation_patch(DESIRED_CONFIG, target);
    begin["spec"] = json!({ "unschedulable": true });
    writer.merge(NODES, name, &begin);
    sleep(Duration::from_secs(20)).await;
    server.cut_power();
    server.wait_until(|| !server.truth().is_down()).await;
    sleep(Duration::from_secs(20)).await;
    let mut end = annotation_patch(CURRENT_CONFIG, target);
    end["spec"] = json!({ "unschedulable": null });
    writer.merge(NODES, name, &end);
}

/// Returns true if the machine config operator has cordoned this Node.
pub(crate) fn is_updating(node: &Value) -> bool {
    node.annotation(DESIRED_CONFIG) != node.annotation(CURRENT_CONFIG)
}

pub(crate) fn finish_update(world: &World) {
    let status = json!({ "configuration": pool(world)["spec"]["configuration"] });
    world
        .api
        .writer(MANAGER)
        .merge_status(MACHINE_POOLS, POOL, status);
}

fn pool(world: &World) -> Arc<Value> {
    world.api.read(MACHINE_POOLS, POOL).unwrap_or_default()
}
