//! The programs that manage the servers of a cluster: an autoscaler, a health check that deletes
//! failed Nodes, and a reboot daemon. Each step returns false if it is not possible now.

use std::rc::Rc;

use super::{
    faults::{Fault, break_server},
    kubelet::key,
    machine_pool,
    server::{Membership, Server, ServerFault},
};
use crate::testing::simulation::{
    objects::{DESIRED_STATE, IDLE, NODES, ObjectFields, PODS, is_workload},
    world::World,
};

/// The events, each with its usual weight.
pub(crate) const FLEET_EVENTS: [(&str, u64, Fault); 4] = [
    ("nodes join", 3, add_nodes),
    ("a failed Node is deleted", 6, delete_failed_node),
    (
        "kured restarts a node that waits for its drain",
        4,
        reboot_waiting_node,
    ),
    ("the next device plugin finds no VFs", 2, |world, server| {
        break_server(world, server, ServerFault::OffersNothing)
    }),
];

fn add_nodes(world: &Rc<World>, _: &Rc<Server>) -> bool {
    let mut has_added = false;
    for server in &world.servers {
        if server.truth().membership == Membership::Spare {
            server.change(|truth| truth.membership = Membership::Member);
            has_added = true;
        }
    }
    has_added
}

fn delete_failed_node(world: &Rc<World>, server: &Rc<Server>) -> bool {
    let is_possible = server.truth().is_failing
        && world.members().count() > 2
        && !machine_pool::has_pending_update(world);
    if is_possible {
        server.leave(Membership::Removed);
        world
            .api
            .writer("kubectl")
            .delete(NODES, &server.name, None);
    }
    is_possible
}

/// Removes the pods of a node, and reboots it.
fn reboot_waiting_node(world: &Rc<World>, server: &Rc<Server>) -> bool {
    let state = world.state(server);
    let has_request = !["", IDLE].contains(&state.annotation(DESIRED_STATE));
    if !has_request || state.is_in_drain() || server.truth().is_down() {
        return false;
    }
    server.cut_power();
    for pod in world.pods_on(&server.name) {
        if is_workload(&pod) {
            world.api.writer("kured").delete(PODS, &key(&pod), Some(0));
        }
    }
    true
}
