//! Checks that nothing is `Ready` without its VFs and their settings.

use std::time::Duration;

use serde_json::Value;

use super::{
    Check,
    activity::{Activity, is_within},
    delays::GRACE,
    specs::entry_settings,
};
use crate::testing::simulation::{
    actors::{nic::Nic, server::Server},
    intent::{NicSettings, policy_name},
    objects::{DAEMON_LABEL, ObjectFields, POLICIES, interface},
    world::World,
};

/// The operator waits 30 minutes for a config daemon that has lost its label.
const AWAITED: Duration = Duration::from_mins(25);

/// The time within which a leader with current caches updates the conditions.
pub(crate) const REACTION: Duration = Duration::from_secs(10);

/// Checks each node whose objects have just come to rest, even while other nodes change.
pub(crate) fn check(world: &World, activity: &Activity) {
    if !world.operator.is_current_for(REACTION)
        || world.intents_within(REACTION).len() > 1
        || world.has_accident_within(REACTION)
        || activity.is_calm(world, GRACE)
    {
        return;
    }
    for server in world.members() {
        let name = &server.name;
        if activity
            .nodes
            .get(name)
            .is_none_or(|it| is_within(it.last_write, REACTION))
        {
            continue;
        }
        let state = world.state(server);
        let lacks_vfs = server.truth().nics.iter().any(|nic| {
            entry_settings(interface(&state["spec"], &nic.address()))
                .is_some_and(|(_, wanted)| lacks_visibly(nic, &wanted, &state))
        });
        if lacks_vfs && state.is("Ready") && world.node(server).label(DAEMON_LABEL) == "true" {
            world.journal.fail(
                Check::Readiness,
                "a node state is Ready without its VFs",
                name,
            );
        }
        for policy in unmet_policies(world, activity, server) {
            if world
                .api
                .read(POLICIES, &policy)
                .is_some_and(|it| it.is("Ready"))
            {
                world.journal.fail(
                    Check::Readiness,
                    "a policy is Ready although a node lacks its VFs",
                    format_args!("{policy} on {name}"),
                );
            }
        }
    }
}

/// Returns the policies whose VFs a server lacks, as its report also shows.
pub(super) fn unmet_policies(world: &World, activity: &Activity, server: &Server) -> Vec<String> {
    let intent = world.intent();
    let state = world.state(server);
    let node = world.node(server);
    let has_left_at_work = state["status"]["syncStatus"] == "InProgress"
        && is_within(activity.nodes[&server.name].lost_daemon_label_at, AWAITED);
    if node.is_null() || node.label(DAEMON_LABEL) != "true" && !has_left_at_work {
        return Vec::new();
    }
    let truth = server.truth();
    truth
        .nics
        .iter()
        .filter_map(|nic| {
            let (number, wanted) = intent.wanted(&server.name, nic)?;
            let reported = interface(&state["status"], &nic.address());
            let is_unmet =
                reported["name"] == nic.present_name() && lacks_visibly(nic, wanted, &state);
            is_unmet.then(|| policy_name(number))
        })
        .collect()
}

/// Returns true if a NIC lacks its settings, and the report in the node state shows this.
fn lacks_visibly(nic: &Nic, wanted: &NicSettings, state: &Value) -> bool {
    let reported = interface(&state["status"], &nic.address());
    let has_other_driver =
        |vf: &Value| vf["driver"].is_string() && (vf["driver"] == "vfio-pci") != wanted.is_vfio;
    let differs = reported["numVfs"].number() != wanted.num_vfs
        || reported["mtu"].number() < wanted.mtu.unwrap_or(0)
        || reported["Vfs"].items().iter().any(has_other_driver);
    !reported.is_null() && differs && !wanted.are_on(nic)
}
