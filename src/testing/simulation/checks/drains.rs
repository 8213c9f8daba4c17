//! The checks of the beginning of a drain: the limit of its pool, and the holds.

use super::{
    Check,
    activity::{Activity, is_cordon_by_operator, is_eviction, node_of},
    holds,
};
use crate::testing::{
    fake_api::ObjectChange,
    simulation::{intent::Intent, journal::describe, objects::ObjectFields, world::World},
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
    if !seen.is_unavailable() && intents.iter().all(|it| is_full(it, activity, name)) {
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

/// Returns true if the group of a node allows no further drain. A node also counts in the group in
/// which its drain began.
fn is_full(intent: &Intent, activity: &Activity, name: &str) -> bool {
    let group = intent.group_of(name);
    let unavailable = activity.nodes.iter().filter(|(other, it)| {
        let is_member = intent.group_of(other) == group || it.drain_group == Some(group);
        *other != name && is_member && it.is_unavailable()
    });
    unavailable.count() >= intent.max_unavailable(name)
}
