//! The promise that a pause outlasts its config: a held server keeps its VFs and its pods, although
//! the next config lacks the annotation. `harm` reports each eviction, removal of VFs and reboot.

use super::{delays::GRACE, specs};
use crate::testing::simulation::{actors::server::Server, world::World};

/// Records that the config is about to be deleted. Returns true if its pause holds a server, which
/// nothing may then harm until the administrator or a fault gives a reason.
pub(crate) fn expect_no_harm(world: &World) -> bool {
    let is_known = world.intents_within(GRACE).len() == 1 && world.operator.is_current_for(GRACE);
    if !world.intent().holds.is_paused || !is_known {
        return false;
    }
    let held: Vec<_> = world.members().filter(|it| is_held(world, it)).collect();
    for server in &held {
        world
            .journal
            .count("phase: the config is deleted while its pause holds a server");
        server.change(|truth| truth.has_only_accident = true);
    }
    !held.is_empty()
}

/// Records that the administrator ends the pause, so that the held servers may change.
pub(crate) fn record_resume(world: &World) {
    for server in &world.servers {
        let applied = server.truth().applied_spec.clone();
        if server.truth().has_only_accident && !specs::is_wanted(world, server, &applied) {
            server.change(|truth| truth.has_only_accident = false);
        }
    }
}

/// Returns true if a working server has other settings than the administrator wants.
fn is_held(world: &World, server: &Server) -> bool {
    let truth = server.truth();
    truth.is_undisturbed()
        && !truth.work.is_open
        && !truth.nics.iter().any(|nic| nic.has_forgotten_vfs)
        && truth.work.has_firmware_plugin != world.intent().disables_firmware_plugin
        && truth.applied_spec == world.state(server)["spec"]
        && !specs::is_wanted(world, server, &truth.applied_spec)
}
