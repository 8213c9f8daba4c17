//! The checks of what happens to pods and cordons. The servers call them before each harmful step.

use serde_json::Value;

use super::{
    Check,
    activity::{Activity, is_by_operator, is_eviction, node_of},
    gaps::find_gap,
    specs,
};
use crate::testing::{
    fake_api::ObjectChange,
    simulation::{
        actors::server::Server,
        journal::describe,
        objects::{DEVICE_PLUGIN, DRA_LABEL, ObjectFields, is_workload},
        world::World,
    },
};

/// Records that an accident begins. If the server has all that it should have, nothing may harm it
/// until the administrator or a fault gives a reason.
pub(crate) fn expect_none(world: &World, server: &Server) {
    let intent = world.intent();
    let truth = server.truth();
    let is_at_rest = truth.is_undisturbed()
        && !truth.work.is_open
        && !truth.nics.iter().any(|nic| nic.has_forgotten_vfs)
        && truth.work.has_firmware_plugin != intent.disables_firmware_plugin
        && truth.applied_spec == world.state(server)["spec"]
        && specs::is_wanted(world, server, &truth.applied_spec)
        && world
            .possible_intents()
            .iter()
            .all(|it| it.has_same_effect(&intent, &server.name, &truth.nics))
        && find_gap(world, server).is_none();
    drop(truth);
    if is_at_rest {
        world
            .journal
            .count("phase: an accident meets a server at rest");
        server.change(|truth| truth.has_only_accident = true);
    }
}

fn check_accident(world: &World, server: &Server, rule: &'static str) {
    if server.truth().has_only_accident {
        world.journal.fail(Check::Accidents, rule, &server.name);
    }
}

/// Checks the evictions and the uncordons of the operator.
pub(super) fn check_write(world: &World, activity: &Activity, change: &ObjectChange) {
    let Some(server) = node_of(change).and_then(|name| world.server(name)) else {
        return;
    };
    if is_eviction(change) {
        check_accident(world, server, "an accident evicts a pod");
    }
    let uncordons = change.before.is_cordoned() && !change.after.is_cordoned();
    let seen = activity.nodes.get(&server.name);
    let is_ours = seen.is_some_and(|it| it.has_our_cordon || it.is_handed_over);
    if uncordons && is_by_operator(change) && !is_ours {
        world.journal.fail(
            Check::Cordons,
            "the operator lifts the cordon of somebody else",
            describe(change),
        );
    }
}

/// Checks the moment at which the config daemon removes the VFs of a NIC.
pub(crate) fn check_nic_change(world: &World, server: &Server, nic: usize) {
    let truth = server.truth();
    if truth.nics[nic].num_vfs() == 0 {
        return;
    }
    check_accident(world, server, "an accident removes VFs");
    if truth.work.skips_drain || truth.is_uncordoned_early {
        return;
    }
    for pod in world.pods_on(&server.name) {
        if is_workload(&pod) && truth.nics[nic].users.contains(pod.name()) {
            world.journal.fail(
                Check::Pods,
                "a pod has a VF when its NIC changes",
                pod.name(),
            );
        }
    }
}

/// Checks the moment at which the config daemon reboots its node.
pub(crate) fn check_reboot(world: &World, server: &Server) {
    check_accident(world, server, "an accident reboots a node");
    let truth = server.truth();
    // Config daemon 1.5 keeps waiting for a drain that it requested before drains were turned off.
    let are_drains_off = truth.work.skips_drain || world.intent().disables_drain;
    if are_drains_off {
        return;
    }
    // The operator can need one more reboot for each late watch or lost Event.
    if truth.work.own_boots > 5 {
        let rule = "a node reboots without end";
        world.journal.fail(Check::Settling, rule, &server.name);
    }
    if truth.foreign_cordon_since.is_some() {
        let rule = "a node reboots under the cordon of somebody else";
        world.journal.fail(Check::Cordons, rule, &server.name);
    }
    if truth.was_drained_alone {
        return;
    }
    for pod in world.pods_on(&server.name) {
        if is_workload(&pod) && pod.is("Ready") {
            world.journal.fail(
                Check::Pods,
                "a pod runs when the config daemon reboots its node",
                pod.name(),
            );
        }
    }
}

/// Checks the moment at which a pod of the device plugin or of the DRA driver starts.
pub(crate) fn check_plugin_start(world: &World, server: &Server, pod: &Value) {
    for other in world.pods_on(&server.name) {
        let is_other_program =
            other.label("app") == DEVICE_PLUGIN && other.label(DRA_LABEL) != pod.label(DRA_LABEL);
        if is_other_program && other.is("Ready") {
            world.journal.fail(
                Check::Pods,
                "the device plugin and the DRA driver run together",
                pod.name(),
            );
        }
    }
}
