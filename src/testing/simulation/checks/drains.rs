//! The checks of the beginning of a drain: the limit of its pool, and the holds.

use std::{sync::Arc, time::Duration};

use serde_json::Value;

use super::{
    Check,
    activity::{Activity, is_cordon_by_operator, is_eviction, is_within, node_of},
    delays::GRACE,
    holds, specs,
};
use crate::testing::{
    fake_api::ObjectChange,
    simulation::{
        actors::{agents::has_vf, kubelet::requested_resource, server::Server},
        intent::Intent,
        journal::describe,
        objects::{DESIRED_STATE, ObjectFields, REBOOT_REQUIRED, is_workload},
        world::World,
    },
};

pub(super) fn check_write(world: &World, activity: &Activity, change: &ObjectChange) {
    let is_granted = change.after.is_in_drain() && !change.before.is_in_drain();
    if !is_granted && !is_cordon_by_operator(change) && !is_eviction(change) {
        return;
    }
    let name = node_of(change).unwrap();
    let server = world.server(name).unwrap();
    let seen = &activity.nodes[name];
    let intents = world.possible_intents();
    let pods = world.pods_on(name);
    // A late watch can still show a cordon that has ended.
    let takes_nothing = (seen.node.is_cordoned()
        || is_granted && is_within(seen.uncordoned_at, GRACE))
        && change.after.annotation(DESIRED_STATE) != REBOOT_REQUIRED
        && !pods
            .iter()
            .any(|it| has_vf(server, it) || is_workload(it) && requested_resource(it).is_some());
    let is_full = |counts: &dyn Fn(&str) -> bool| {
        let is_counted = |other: &str| activity.nodes[other].is_unavailable() || counts(other);
        intents
            .iter()
            .all(|it| is_full(it, activity, name, &is_counted))
    };
    let has_lost_vfs = server
        .truth()
        .nics
        .iter()
        .any(|it| it.had_vfs && it.num_vfs() == 0);
    if is_cordon_by_operator(change)
        && !seen.has_drain_acted
        && !has_lost_vfs
        && !awaits_first_vfs(world, activity, server)
        && !is_full(&|_| false)
        && is_full(&|other| has_young_cordon(world, other))
    {
        let rule = "a drain begins while the cordons of others fill its pool";
        world.journal.fail(Check::Budget, rule, describe(change));
    }
    // A drained node gets its cordon back at once, also while its config daemon is away.
    let is_reopened = seen.state.is_in_drain() && server.truth().is_uncordoned_early;
    if !seen.is_unavailable() && !takes_nothing && !is_reopened && is_full(&|_| false) {
        world.journal.fail(
            Check::Budget,
            "a drain exceeds maxUnavailable",
            describe(change),
        );
    }
    // A drain continues during a hold once it has cordoned the node or evicted a pod.
    let is_exempt = seen.has_drain_acted
        || !holds::is_paused(world, name) && holds::is_drain_harmless(world, server);
    if holds::is_held(world, name, true) && !is_exempt {
        let rule = if is_granted {
            "a held node begins a drain"
        } else {
            "a held node is cordoned or loses a pod"
        };
        world.journal.fail(Check::Holds, rule, describe(change));
    }
}

/// Returns true if a server offers none of the VFs of its spec, and is new or has no pod to lose.
fn awaits_first_vfs(world: &World, activity: &Activity, server: &Server) -> bool {
    let state = world.state(server);
    let wanted = specs::settings(&state["spec"]);
    let is_offered = |resource| server.truth().offered.contains_key(&resource);
    let reboots = state.annotation(DESIRED_STATE) == REBOOT_REQUIRED;
    let leaves =
        |pod: &Arc<Value>| is_workload(pod) && (reboots || requested_resource(pod).is_some());
    let is_new = is_within(
        activity.nodes[&server.name].registered_at,
        Duration::from_mins(31),
    );
    !wanted.is_empty()
        && !wanted.iter().any(|(_, it)| is_offered(it.full_resource()))
        && (is_new || !world.pods_on(&server.name).iter().any(leaves))
}

/// Returns true if the operator must know that somebody else works on a node with VFs.
fn has_young_cordon(world: &World, name: &str) -> bool {
    let server = world.server(name).unwrap();
    let young = GRACE..Duration::from_mins(29);
    let since = server.truth().foreign_cordon_since;
    since.is_some_and(|at| young.contains(&at.elapsed()))
        && !specs::settings(&world.state(server)["spec"]).is_empty()
}

/// Returns true if the group of a node allows no further drain. A node also counts in the group in
/// which its drain began.
fn is_full(
    intent: &Intent,
    activity: &Activity,
    name: &str,
    is_counted: &dyn Fn(&str) -> bool,
) -> bool {
    let group = intent.group_of(name);
    let unavailable = activity.nodes.iter().filter(|(other, it)| {
        let is_member = intent.group_of(other) == group || it.drain_group == Some(group);
        *other != name && is_member && is_counted(other)
    });
    unavailable.count() >= intent.max_unavailable(name)
}
