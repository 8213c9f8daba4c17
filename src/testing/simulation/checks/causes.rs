//! Checks that the operator cordons a node only for a drain that a new config daemon would request
//! too.

use std::{collections::BTreeMap, time::Duration};

use tokio::time::Instant;

use super::{
    Check,
    activity::{Activity, is_cordon_by_operator, is_eviction, node_of},
    delays::GRACE,
};
use crate::testing::{
    fake_api::ObjectChange,
    simulation::{
        actors::{daemon::needed_request, server::Server},
        journal::describe,
        objects::{IDLE, NODE_REQUEST, ObjectFields, REBOOT_REQUIRED},
        world::World,
    },
};

/// The time in which a cordon can cross the write of a new spec.
const CROSSING: Duration = Duration::from_secs(2);

/// The causes that a node has had since its last spec, and since the last change of the plugins. A
/// cause that the host takes away by itself still counts, because only a revert must end a request.
#[derive(Clone, Copy, Default)]
struct Causes {
    of_drain: bool,
    of_reboot: bool,
    /// The causes before that change count until this time.
    excused_until: Option<Instant>,
}

#[derive(Default)]
pub(super) struct CauseChecks(BTreeMap<String, Causes>);

impl CauseChecks {
    pub(super) fn check_write(&mut self, world: &World, activity: &Activity, write: &ObjectChange) {
        let (before, after) = (&*write.before, &*write.after);
        let has_other_plugins = write.path.plural() == "sriovoperatorconfigs"
            && !before.is_null()
            && !after.is_null()
            && before["spec"]["disablePlugins"] != after["spec"]["disablePlugins"];
        if has_other_plugins {
            for server in &world.servers {
                self.forget(server, GRACE);
                self.record(world, server);
            }
        }
        let Some(server) = node_of(write).and_then(|name| world.server(name)) else {
            return;
        };
        let has_new_spec = write.path.plural() == "sriovnetworknodestates"
            && (before.uid(), before.generation()) != (after.uid(), after.generation());
        if has_new_spec {
            self.forget(server, CROSSING);
        }
        let causes = self.record(world, server);
        if !is_cordon_by_operator(write) && !is_eviction(write) {
            return;
        }
        let seen = &activity.nodes[&server.name];
        let has_cause = match seen.node.annotation(NODE_REQUEST) {
            REBOOT_REQUIRED => causes.of_reboot,
            _ => causes.of_drain,
        };
        let is_exempt = seen.has_drain_acted
            || causes.excused_until >= Some(Instant::now())
            || world.possible_intents().iter().any(|it| {
                let runs_dra = server.truth().runs_dra;
                let is_moving = it.uses_dra(&server.name) != runs_dra
                    && !it.blocks_move(&server.name, runs_dra);
                it.disables_drain || is_moving
            });
        if !has_cause && !is_exempt {
            let rule = "a node drains although a new config daemon would not request that drain";
            world.journal.fail(Check::Causes, rule, describe(write));
        }
    }

    fn forget(&mut self, server: &Server, excuse: Duration) {
        let causes = self.0.entry(server.name.clone()).or_default();
        *causes = Causes {
            excused_until: causes.excused_until.max(Some(Instant::now() + excuse)),
            ..Causes::default()
        };
    }

    fn record(&mut self, world: &World, server: &Server) -> Causes {
        let has_firmware_plugin = !world.intent().disables_firmware_plugin;
        let needed = needed_request(server, &world.state(server)["spec"], has_firmware_plugin);
        let causes = self.0.entry(server.name.clone()).or_default();
        causes.of_drain |= needed != IDLE || has_unreported_boot(world, server);
        causes.of_reboot |= needed == REBOOT_REQUIRED;
        *causes
    }
}

/// Returns true if the report still shows VFs that a boot has removed. The operator cannot know that
/// this cause has gone, and no pod has these VFs.
fn has_unreported_boot(world: &World, server: &Server) -> bool {
    let state = world.state(server);
    let reported = state["status"]["interfaces"].items();
    reported.iter().any(|nic| nic["numVfs"].number() > 0)
        && server.truth().nics.iter().all(|nic| nic.num_vfs() == 0)
}
