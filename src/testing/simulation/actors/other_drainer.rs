//! The people and programs that drain and reboot nodes. They know nothing of the operator.

use std::time::Duration;

use serde_json::json;
use tokio::time::{sleep, timeout};

use super::{administrator::act, kubelet::key, server::Server};
use crate::testing::simulation::{
    objects::{CORDONED_BY, NODES, ObjectFields, PODS, annotation_patch, is_workload},
    world::World,
};

/// The longest time for which a program waits for the cluster.
const PATIENCE: Duration = Duration::from_mins(25);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Drainer {
    /// Runs `kubectl drain`, works on the node for a long time, and reboots nothing.
    Administrator,
    /// Reboots the node, and leaves a cordon that it has found.
    Kured,
    /// Waits until no node is cordoned, reboots the node, and always uncordons it.
    Upgrade,
    /// Reboots the node, and waits for its VFs before the uncordon. If a condition asks for it, a
    /// person hands the cordon over.
    Script,
}

/// Begins a rollout, and lets another program take the nodes in turn meanwhile.
pub(crate) async fn disturb_rollout(world: &World) {
    let random = &world.random;
    let drainer = random.pick(&[
        Drainer::Administrator,
        Drainer::Kured,
        Drainer::Upgrade,
        Drainer::Script,
    ]);
    let toggles_vfio = random.percent(30);
    let edit = async {
        sleep(random.seconds(0..=40)).await;
        // With a Mellanox NIC, this changes the firmware.
        act(world, "request one more VF", |_, intent| {
            for policy in intent.policies.values_mut() {
                policy.settings.num_vfs += 1;
                policy.settings.is_vfio ^= toggles_vfio;
            }
        });
    };
    let drains = async {
        let mut left: Vec<_> = world.members().collect();
        while !left.is_empty() {
            sleep(random.seconds(0..=40)).await;
            drainer
                .take(world, left.swap_remove(random.index(left.len())))
                .await;
        }
    };
    tokio::join!(edit, drains);
}

/// Cordons a node, and waits until its pods are gone. Returns true if it was cordoned before.
pub(crate) async fn drain(world: &World, server: &Server) -> bool {
    let name = &server.name;
    let writer = world.api.writer("other-drainer");
    world
        .journal
        .step("other drainer", format_args!("drains {name}"));
    let was_cordoned = world.node(server).is_cordoned();
    writer.merge(NODES, name, &json!({ "spec": { "unschedulable": true } }));
    let mut pods = world.pods_on(name);
    pods.retain(|it| is_workload(it));
    for pod in &pods {
        writer.delete(PODS, &key(pod), None);
    }
    let is_gone = |pod: &_| world.api.read(PODS, &key(pod)).is_none();
    server
        .wait_until(|| pods.iter().all(|it| is_gone(it)))
        .await;
    was_cordoned
}

pub(crate) fn uncordon(world: &World, server: &Server) {
    let patch = json!({ "spec": { "unschedulable": null } });
    world
        .api
        .writer("other-drainer")
        .merge(NODES, &server.name, &patch);
    world.stay_active_for(Duration::ZERO);
}

pub(crate) fn hand_over(world: &World, server: &Server) {
    let patch = annotation_patch(CORDONED_BY, "sriov-operator");
    world
        .api
        .writer("kubectl")
        .merge(NODES, &server.name, &patch);
    world.stay_active_for(Duration::ZERO);
}

impl Drainer {
    /// Does the work of this program on one node.
    pub(crate) async fn take(self, world: &World, server: &Server) {
        let is_up = || !server.truth().is_down() && world.node(server).is("Ready");
        if self == Self::Upgrade {
            let is_calm = async {
                while world.members().any(|it| world.node(it).is_cordoned()) {
                    sleep(Duration::from_secs(5)).await;
                }
            };
            timeout(PATIENCE, is_calm).await.ok();
        }
        server.wait_until(is_up).await;
        world
            .journal
            .count(format!("phase: {self:?} drains a node"));
        let had_vfs = !server.truth().offered.is_empty();
        let was_cordoned = drain(world, server).await;
        if self == Self::Administrator {
            sleep(world.random.seconds(60..=2400)).await;
        } else {
            server.wait_until(is_up).await;
            world
                .journal
                .step("other drainer", format_args!("reboots {}", server.name));
            server.cut_power();
            server.wait_until(is_up).await;
            sleep(Duration::from_secs(20)).await;
        }
        if self == Self::Script && had_vfs && Self::hands_over(world, server).await {
            return;
        }
        if !was_cordoned || self != Self::Kured {
            uncordon(world, server);
        }
    }

    /// Waits for the VFs. Returns true if only a hand-over could end that wait.
    async fn hands_over(world: &World, server: &Server) -> bool {
        let has_vfs = || !server.truth().offered.is_empty();
        timeout(PATIENCE, server.wait_until(has_vfs)).await.ok();
        let state = world.state(server);
        let message = state.condition("DrainProgressing")["message"].text();
        let is_asked = !has_vfs() && message.contains(CORDONED_BY);
        if is_asked {
            world.journal.count("phase: a person hands a cordon over");
            hand_over(world, server);
        }
        is_asked
    }
}
