//! Passes each write to its checks, and checks the condition `Degraded`.
//!
//! The caches of the operator can be old. So a write is wrong only if no intent of the last
//! [`GRACE`] allows it. Only a pause and a window count sooner.

use super::{
    Check,
    activity::{Activity, is_within},
    causes::CauseChecks,
    delays::{GRACE, HARMLESS_ABSENCE},
    drains, harm, holds,
    restarts::RestartChecks,
    specs::{self, SpecChecks},
    trials::TrialChecks,
};
use crate::testing::{
    fake_api::ObjectChange,
    simulation::{
        actors::server::Server, intent::policy_name, journal::describe, objects::ObjectFields,
        world::World,
    },
};

#[derive(Default)]
pub(crate) struct WriteChecks {
    causes: CauseChecks,
    restarts: RestartChecks,
    specs: SpecChecks,
    trials: TrialChecks,
}

impl WriteChecks {
    /// Checks a write. `activity` does not contain it yet.
    pub(crate) fn check(&mut self, world: &World, activity: &Activity, change: &ObjectChange) {
        drains::check_write(world, activity, change);
        harm::check_write(world, activity, change);
        super::in_use::check_write(world, change);
        self.causes.check_write(world, activity, change);
        self.restarts.check_write(world, activity, change);
        self.trials.check_write(world, activity, change);
        let before = &*change.before;
        let after = &*change.after;
        let turns_true = |type_| after.is(type_) && !before.is(type_);
        if change.path.plural() != "sriovnetworknodestates" {
            if turns_true("Degraded") || turns_true("NodesStalled") {
                check_degraded_selection(world, activity, change);
            }
            return;
        }
        let server = world.server(&change.path.name).unwrap();
        super::impairments::check_write(world, server, change);
        if turns_true("Degraded") && is_healthy(world, server) {
            world.journal.fail(
                Check::Health,
                "a healthy server is Degraded",
                describe(change),
            );
        }
        let seen = &activity.nodes[&server.name];
        let has_node = !seen.node.is_null() && !is_within(seen.registered_at, GRACE);
        let is_deleted = after.is_null() && change.manager != "kubectl";
        if is_deleted && has_node && !specs::settings(&before["spec"]).is_empty() {
            world.journal.fail(
                Check::Specs,
                "a Node loses a node state with settings",
                describe(change),
            );
        }
        self.specs.follow_report(server, change);
        if !before.is_null() && after.generation() > before.generation() {
            holds::check_new_spec(world, activity, server, change);
            server.change(|truth| truth.replaced_specs.push(before["spec"].clone()));
            self.specs.check_new_spec(world, server, change);
        }
    }
}

/// Checks a policy, a pool or the config that begins to report a failure which no node state has.
fn check_degraded_selection(world: &World, activity: &Activity, change: &ObjectChange) {
    let has_degraded_node = activity
        .nodes
        .values()
        .any(|it| it.state.is("Degraded") || is_within(it.last_degraded, GRACE));
    let are_all_sound = world
        .servers
        .iter()
        .all(|it| is_healthy(world, it) && !specs::may_refuse(world, it));
    let has_slip = world.intents_within(GRACE).iter().any(|intent| {
        intent
            .slip
            .is_some_and(|(number, _)| policy_name(number) == change.after.name())
    });
    if !has_degraded_node && are_all_sound && !has_slip {
        world.journal.fail(
            Check::Health,
            "a policy, a pool or the config reports a failure of healthy servers",
            describe(change),
        );
    }
}

/// Returns true if the operator has no reason to report a failure of a server.
pub(super) fn is_healthy(world: &World, server: &Server) -> bool {
    let truth = server.truth();
    // A hold can keep the spec of earlier hardware for longer than the progress timeout.
    let has_outdated_spec = truth
        .rebuilt_at
        .is_some_and(|at| at.elapsed() > HARMLESS_ABSENCE)
        && specs::is_for_other_hardware(server, &world.state(server)["spec"]);
    let intent = world.intent();
    let has_loss = truth.lost_by_rename.iter().any(|(resource, former)| {
        let mut policies = intent.policies.values();
        policies
            .any(|it| it.settings.full_resource() == *resource && intent.selects(it, &server.name))
            && truth.offered.get(resource) < Some(former)
    });
    truth.is_healthy()
        && !has_loss
        && !has_outdated_spec
        && !holds::is_held_in_outage(world, server)
}
