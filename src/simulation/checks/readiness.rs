//! Checks in a calm cluster that nothing is `Ready` without its VFs.

use std::time::Duration;

use crate::simulation::{
    activity::{Activity, is_within},
    intent::policy_name,
    objects::{DAEMON_LABEL, ObjectFields, POLICIES, interface},
    server::Server,
    world::World,
};

/// The operator waits 30 minutes for a config daemon that has lost its label.
const AWAITED: Duration = Duration::from_secs(25 * 60);

pub(in crate::simulation) fn check(world: &World, activity: &Activity) {
    for server in &world.servers {
        let (name, state) = (&server.name, world.state(server));
        let lacks_vfs = server.truth().nics.iter().any(|nic| {
            let wanted = interface(&state["spec"], &nic.address())["numVfs"].as_u64();
            let reported = interface(&state["status"], &nic.address());
            wanted.is_some_and(|it| {
                it != nic.num_vfs() && !reported.is_null() && it != reported["numVfs"].number()
            })
        });
        if lacks_vfs && state.is("Ready") && world.node(server).label(DAEMON_LABEL) == "true" {
            world
                .journal
                .fail(4, "a node state is Ready without its VFs", name);
        }
        for policy in unmet_policies(world, activity, server) {
            if world
                .api
                .read(POLICIES, &policy)
                .is_some_and(|it| it.is("Ready"))
            {
                world.journal.fail(
                    4,
                    "a policy is Ready although a node lacks its VFs",
                    format_args!("{policy} on {name}"),
                );
            }
        }
    }
}

/// Returns the policies whose VFs a server lacks, as its report also shows.
pub(super) fn unmet_policies(world: &World, activity: &Activity, server: &Server) -> Vec<String> {
    let (intent, state, node) = (world.intent(), world.state(server), world.node(server));
    let has_left_at_work = state["status"]["syncStatus"] == "InProgress"
        && is_within(activity.nodes[&server.name].last_label_change, AWAITED);
    if node.is_null() || node.label(DAEMON_LABEL) != "true" && !has_left_at_work {
        return Vec::new();
    }
    let truth = server.truth();
    let unmet = truth.nics.iter().filter_map(|nic| {
        let (number, wanted) = intent.wanted(&server.name, nic)?;
        let reported = interface(&state["status"], &nic.address());
        let is_shown =
            reported["name"] == *nic.name && reported["numVfs"].number() != wanted.num_vfs;
        (is_shown && nic.num_vfs() != wanted.num_vfs).then(|| policy_name(number))
    });
    unmet.collect()
}
