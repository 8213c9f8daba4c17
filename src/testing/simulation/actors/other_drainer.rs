//! The people and programs that drain and reboot nodes. They know nothing of the operator.

use std::{rc::Rc, time::Duration};

use serde_json::json;
use tokio::time::{sleep, timeout};

use super::{
    administrator::act,
    kubelet::key,
    server::{Membership, Server},
};
use crate::testing::simulation::{
    checks::{deadlocks, settled},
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
    /// Adds the taint of a cordon without a time, drains the node, and keeps it for a long time.
    Medik8s,
    /// Drains the node, and hands its cordon over for the pending change.
    Technician,
}

/// Begins a rollout beside one of the programs that a pinned seed does not know.
pub(crate) async fn disturb_with_maintenance(world: &World) {
    let reserved = |it: &&Rc<Server>| it.truth().membership == Membership::Reserved;
    match (world.servers.iter().find(reserved), world.random.index(3)) {
        (Some(new), _) => {
            if world.random.percent(60) {
                edit(world, 0, true).await;
                settled::wait(world).await;
            }
            surge(world, &world.some_server(), new).await;
        }
        (None, 0) => {
            let has_reboot = world.random.percent(30);
            tokio::join!(edit(world, 1, has_reboot), cordon_all(world));
        }
        (None, 1) => disturb_with(world, Drainer::Medik8s).await,
        (None, _) => disturb_with(world, Drainer::Technician).await,
    }
}

/// An upgrade that adds a server before it drains one. The other nodes have no room, so the budget
/// of an application keeps its last pod until the new server offers VFs.
pub(crate) async fn surge(world: &World, old: &Server, new: &Server) {
    world.journal.count("phase: an upgrade adds a node first");
    new.change(|truth| truth.membership = Membership::Member);
    world.stay_active_for(new.pace.boot);
    new.wait_until(|| world.node(new).is("Ready")).await;
    cordon(world, old);
    let has_vfs = new.wait_until(|| !new.truth().offered.is_empty());
    tokio::select! {
        biased;
        _ = timeout(PATIENCE, has_vfs) => {}
        () = deadlocks::check_awaited(world, new) => {}
    }
    drain(world, old).await;
    uncordon(world, old);
}

/// A person who cordons all nodes before a migration, and leaves their pods.
async fn cordon_all(world: &World) {
    world.journal.count("phase: a person cordons all nodes");
    world.members().for_each(|it| cordon(world, it));
    sleep(world.random.seconds(300..=3000)).await;
    world.members().for_each(|it| uncordon(world, it));
}

/// Changes all policies after a moment. With a Mellanox NIC, more VFs change the firmware.
async fn edit(world: &World, more_vfs: u64, toggles_vfio: bool) {
    sleep(world.random.seconds(0..=40)).await;
    act(world, "change all policies", |_, intent| {
        for policy in intent.policies.values_mut() {
            policy.settings.num_vfs += more_vfs;
            policy.settings.is_vfio ^= toggles_vfio;
        }
    });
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
    disturb_with(world, drainer).await;
}

async fn disturb_with(world: &World, drainer: Drainer) {
    let random = &world.random;
    let edit = edit(world, 1, random.percent(30));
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

pub(crate) fn cordon(world: &World, server: &Server) {
    let patch = json!({ "spec": { "unschedulable": true } });
    let writer = world.api.writer("other-drainer");
    writer.merge(NODES, &server.name, &patch);
}

/// Sends the two writes of Medik8s.
pub(crate) fn cordon_without_time(world: &World, server: &Server) {
    let taint = json!({ "key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule" });
    let patch = json!({ "spec": { "taints": [taint] } });
    let writer = world.api.writer("other-drainer");
    writer.merge(NODES, &server.name, &patch);
    cordon(world, server);
}

/// Cordons a node, and waits until its pods are gone. Returns true if it was cordoned before.
pub(crate) async fn drain(world: &World, server: &Server) -> bool {
    let name = &server.name;
    let writer = world.api.writer("other-drainer");
    world
        .journal
        .step("other drainer", format_args!("drains {name}"));
    let was_cordoned = world.node(server).is_cordoned();
    cordon(world, server);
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
        let is_free = !world.node(server).is_cordoned();
        if self == Self::Medik8s && is_free {
            cordon_without_time(world, server);
            if world.random.percent(30) {
                world.operator.stop();
            }
        }
        let was_cordoned = drain(world, server).await;
        if self == Self::Technician {
            sleep(world.random.seconds(0..=300)).await;
            if is_free {
                world.journal.count("phase: a person hands a cordon over");
                hand_over(world, server);
            }
            let is_taken = || world.node(server).has_annotation(CORDONED_BY);
            timeout(PATIENCE, server.wait_until(|| !is_taken()))
                .await
                .ok();
            if is_taken() {
                return;
            }
        } else if matches!(self, Self::Administrator | Self::Medik8s) {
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
