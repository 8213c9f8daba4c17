//! The promises of a pause and of a maintenance window: a hold protects what works.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{
    Check, HOLD_REASONS,
    activity::{Activity, is_within},
    delays::{GRACE, HOLD_GRACE},
    specs,
};
use crate::{
    base::time,
    testing::{
        fake_api::ObjectChange,
        simulation::{
            actors::{
                kubelet::requested_resource,
                nic::Nic,
                server::{Server, ServerFault},
            },
            intent::Intent,
            journal::describe,
            objects::{
                CURRENT_STATE, DESIRED_STATE, DRAIN_COMPLETE, DRAIN_REQUIRED, ObjectFields,
                REBOOT_REQUIRED, interface,
            },
            world::World,
        },
    },
};

/// Returns true if the operator must know that a hold forbids a new spec, or with `is_drain` a
/// drain.
pub(super) fn is_held(world: &World, node: &str, is_drain: bool) -> bool {
    let moments = [time::now(), time::before(time::now(), HOLD_GRACE)];
    if world
        .server(node)
        .is_some_and(|it| it.truth().is_handed_over)
    {
        return is_paused(world, node);
    }
    world
        .intents_with_holds_within(HOLD_GRACE)
        .iter()
        .all(|it| moments.iter().all(|at| it.is_held(node, is_drain, *at)))
}

/// Returns true if the operator must know that a node is paused.
pub(super) fn is_paused(world: &World, node: &str) -> bool {
    let intents = world.intents_with_holds_within(HOLD_GRACE);
    intents.iter().all(|it| it.is_paused(node))
}

/// Returns true if a server lacks VFs, and its drain would evict no pod and reboot nothing.
pub(super) fn is_drain_harmless(world: &World, server: &Server) -> bool {
    let pods = world.pods_on(&server.name);
    world.state(server).annotation(DESIRED_STATE) == DRAIN_REQUIRED
        && server.truth().nics.iter().any(|nic| nic.num_vfs() == 0)
        && pods.iter().all(|pod| requested_resource(pod).is_none())
}

/// Returns true if a server has lost VFs or their offer, and a hold or an absence delays its drain.
pub(super) fn is_held_in_outage(world: &World, server: &Server) -> bool {
    let truth = server.truth();
    let hides_vfs = truth.offered.is_empty() && truth.nics.iter().any(|nic| nic.num_vfs() > 0)
        || offers_less(world, server);
    let moments = [time::now(), time::before(time::now(), GRACE)];
    let holds = |intent: &Intent| {
        let can_wait_for_canary = intent.has_canaries(&server.name)
            && !specs::is_wanted(world, server, &world.state(server)["spec"]);
        can_wait_for_canary
            || moments
                .iter()
                .any(|at| intent.is_held(&server.name, true, *at))
    };
    let has_lost_vfs = truth.nics.iter().any(|it| it.had_vfs && it.num_vfs() == 0);
    truth.work.is_open
        && (has_lost_vfs || hides_vfs)
        && (world.possible_intents().iter().any(holds)
            || specs::may_refuse(world, server)
            || world.has_accident_within(GRACE)
            || truth.former_zone.is_some())
}

/// Returns true if the wanted settings may reboot a node whose drain has left the pods without VFs.
/// The operator cannot see the kernel arguments, so each first use of VFIO counts.
fn may_add_reboot(world: &World, server: &Server) -> bool {
    let intent = world.intent();
    let state = world.state(server);
    let has_vfio = specs::settings(&state["spec"])
        .iter()
        .any(|(_, it)| it.is_vfio);
    let may_reboot = |nic: &Nic| match intent.wanted(&server.name, nic) {
        Some((_, it)) => {
            it.is_vfio && !has_vfio || nic.is_mellanox() && it.num_vfs != nic.total_vfs
        }
        None => false,
    };
    state.annotation(DESIRED_STATE) != REBOOT_REQUIRED && server.truth().nics.iter().any(may_reboot)
}

pub(super) fn check_new_spec(
    world: &World,
    activity: &Activity,
    server: &Server,
    change: &ObjectChange,
) {
    let is_in_drain =
        change.before.is_in_drain() || is_within(activity.nodes[&server.name].last_in_drain, GRACE);
    let is_restoration = specs::is_restoration(server, &change.after["spec"])
        || server.truth().is_unplugged && is_reported(&change.after)
        || restores_nics(server, change);
    if is_held(world, &server.name, false)
        && !is_in_drain
        && !is_restoration
        && !has_only_new_names(change)
        && !specs::can_miss_labels(world, &change.before)
    {
        world.journal.fail(
            Check::Holds,
            "a held node gets a new spec",
            describe(change),
        );
    }
}

/// Returns true if a spec keeps all settings, and gets the names that the NICs have in the report.
fn has_only_new_names(change: &ObjectChange) -> bool {
    let mut renamed = change.before["spec"].clone();
    for entry in renamed["interfaces"].as_array_mut().into_iter().flatten() {
        let address = entry["pciAddress"].text();
        let reported = &interface(&change.after["status"], address)["name"];
        if interface(&change.after["spec"], address)["name"] == *reported {
            entry["name"] = reported.clone();
        }
    }
    renamed == change.after["spec"]
}

/// Returns true if the last success of a server has shown the NICs of its spec. The operator must
/// believe this report while the server is off.
fn is_reported(state: &Value) -> bool {
    let status = &state["status"];
    status["syncStatus"] == "Succeeded"
        && state["spec"]["interfaces"]
            .items()
            .iter()
            .all(|entry| interface(status, entry["pciAddress"].text())["numVfs"] == entry["numVfs"])
}

/// Returns true if a spec takes a change of the NICs back, and only renames resources. A known
/// limit: a spec with such names counts as applied, although the server was down when it got it.
fn restores_nics(server: &Server, change: &ObjectChange) -> bool {
    let without_names = |spec: &Value| {
        let mut settings = specs::settings(spec);
        for (_, nic) in &mut settings {
            nic.resource.clear();
        }
        settings
    };
    let applied = without_names(&server.truth().applied_spec);
    without_names(&change.before["spec"]) != applied
        && without_names(&change.after["spec"]) == applied
}

/// Checks a server of a settled cluster.
pub(super) fn check_settled(world: &World, server: &Server) {
    let name = &server.name;
    let intent = world.intent();
    let state = world.state(server);
    let truth = server.truth();
    let is_held = is_held(world, name, true) || HOLD_REASONS.contains(&state.wait());
    if !is_held || truth.is_away() {
        return;
    }
    let fail = |check, rule| world.journal.fail(check, rule, name);
    // A known limit: a node with two obstacles can show only one.
    let is_blocked = state.is("DrainDegraded") && state.is_in_drain();
    let shows_other_obstacle = is_blocked || state.wait() == "NoPolicy";
    if !state.is("Degraded") && !is_blocked && !truth.is_repeating() && offers_less(world, server) {
        fail(
            Check::Settling,
            "a held node offers less than before, and is not Degraded",
        );
    }
    if intent.exceeds(name, &truth.nics) || specs::is_for_other_hardware(server, &state["spec"]) {
        return;
    }
    let is_paused = intent.is_paused(name);
    let is_drained =
        state.annotation(CURRENT_STATE) == DRAIN_COMPLETE && !may_add_reboot(world, server);
    if specs::is_wanted(world, server, &state["spec"]) {
        let has_lost_vfs = truth.nics.iter().all(|nic| nic.num_vfs() == 0)
            && !resources(&truth.applied_spec).is_empty()
            && !resources(&state["spec"]).is_empty();
        let waits = state.wait() == "OutsideMaintenanceWindow";
        let draining = world.members().filter(|it| world.state(it).is_in_drain());
        let has_place = draining.count() < intent.max_unavailable(name);
        if waits && has_place && has_lost_vfs && is_drain_harmless(world, server) {
            fail(
                Check::Holds,
                "a window holds the harmless drain of a node without VFs",
            );
        }
        return;
    }
    let has_applied_settings = truth.nics.iter().all(|nic| {
        let entry = interface(&truth.applied_spec, &nic.address());
        if entry.is_null() {
            nic.num_vfs() == 0
        } else {
            !nic.differs(entry)
        }
    });
    let is_revert =
        !truth.applied_spec.is_null() && specs::is_wanted(world, server, &truth.applied_spec);
    if is_drained && !is_paused {
        fail(
            Check::Holds,
            "a drained node does not get its new spec, although it is not paused",
        );
    } else if is_revert && (is_drained || has_applied_settings) {
        fail(
            Check::Holds,
            "a hold keeps a node from the spec that it last applied",
        );
    } else if is_paused && state.wait() != "Paused" && !shows_other_obstacle {
        fail(
            Check::Reasons,
            "the conditions of a node do not name its pause",
        );
    }
}

/// Returns true if a server lacks devices that it has offered, and that the policies still have.
fn offers_less(world: &World, server: &Server) -> bool {
    let truth = server.truth();
    // A config daemon also succeeds with the spec of earlier hardware, which creates no VF.
    let applied: Vec<&Value> = truth
        .nics
        .iter()
        .map(|nic| interface(&truth.applied_spec, &nic.address()))
        .collect();
    let before = resources(&json!({ "interfaces": applied }));
    let state = world.state(server);
    let specs = truth.replaced_specs.iter().chain([&state["spec"]]);
    let stored: Vec<_> = specs.map(resources).collect();
    let wanted = world.intent().resources(&server.name, &truth.nics);
    let defective = u64::from(truth.fault == Some(ServerFault::OffersTooFew));
    before.iter().any(|(resource, count)| {
        let wanted = wanted.get(resource).unwrap_or(&0);
        // A spec that the node got before the hold can have fewer VFs.
        let stored = stored.iter().map(|it| it.get(resource).unwrap_or(&0));
        let stored = stored.min().unwrap();
        // A config daemon also succeeds without a NIC that it cannot read.
        let most = truth.most_offered.get(resource).unwrap_or(&0) + defective;
        let expected = most.min(*count.min(wanted).min(stored));
        truth.offered.get(resource).unwrap_or(&0) + defective < expected
    })
}

/// Returns the number of VFs of each resource of a spec.
fn resources(spec: &Value) -> BTreeMap<String, u64> {
    let mut counts = BTreeMap::new();
    for (_, settings) in specs::settings(spec) {
        *counts.entry(settings.full_resource()).or_default() += settings.num_vfs;
    }
    counts
}
