//! Checks each deletion of a pod that no drain removes.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use tokio::time::Instant;

use super::{
    Check,
    activity::{Activity, is_by_operator, node_of},
};
use crate::testing::{
    fake_api::ObjectChange,
    simulation::{
        actors::{
            agents::{SILENT, has_vf, is_agent},
            kubelet::requested_resource,
            server::{DrainUse, Server},
        },
        journal::describe,
        objects::{
            CURRENT_STATE, DRAIN_COMPLETE, ObjectFields, RESTART_AFTER_DRAIN, interface, owner,
        },
        world::World,
    },
};

#[derive(Default)]
pub(crate) struct RestartChecks {
    /// The node, the agent, the number of the drain request and the leader of each restart.
    restarts: BTreeSet<(String, String, u32, u64)>,
    /// The number of the drain request and the time of the last uncordon of each node.
    uncordons: BTreeMap<String, (u32, Instant)>,
}

impl RestartChecks {
    pub(crate) fn check_write(
        &mut self,
        world: &World,
        activity: &Activity,
        change: &ObjectChange,
    ) {
        let is_uncordon = change.before.is_cordoned() && !change.after.is_cordoned();
        if is_uncordon
            && is_by_operator(change)
            && let Some(server) = world.server(&change.path.name)
        {
            let uncordon = (server.truth().drain_requests, Instant::now());
            self.uncordons.insert(server.name.clone(), uncordon);
        }
        if !is_by_operator(change) || change.path.plural() != "pods" || !is_agent(&change.before) {
            return;
        }
        let server = node_of(change).and_then(|name| world.server(name)).unwrap();
        let truth = server.truth();
        let restart = (
            server.name.clone(),
            change.before.label("app").to_owned(),
            truth.drain_requests,
            world.operator.term(),
        );
        let is_cordoned = activity.nodes[&server.name].node.is_cordoned();
        // A leader can stop between the uncordon and its record of the end of the drain. The next
        // one may then restart the successor once more.
        let uncordon = self.uncordons.get(&server.name);
        let is_repeated = uncordon.is_some_and(|(request, at)| {
            *request == truth.drain_requests && !world.operator.is_current_for(at.elapsed())
        });
        let is_early = truth.drain_use == DrainUse::Unfinished;
        let resource = requested_resource(&change.before).unwrap_or_default();
        let is_silent = change.before.label("app") == SILENT;
        // No report shows if such a pod got its VF before or after the change of its NIC.
        let is_unclear = !is_early && truth.started_during_change.contains(change.before.name());
        let rule = if !may_restart(&change.before) {
            "the operator deletes a pod that must stay"
        } else if is_silent && (is_unclear || !has_vf(server, &change.before)) {
            return world
                .journal
                .count("phase: a pod restarts after the loss of its VF");
        } else if is_silent && !(is_early && may_lose_open_vf(world, server, &change.before)) {
            "a pod restarts although its VF is intact"
        } else if is_early && !is_drained_with_vfio(&world.state(server)) {
            "a pod restarts before the config daemon has ended a completed drain"
        } else if is_early && truth.offered.contains_key(resource) {
            "a pod restarts while its successor can get an old VF"
        } else if truth.drain_use == DrainUse::Rebooted {
            "a pod restarts after a reboot"
        } else if !is_cordoned && !truth.is_uncordoned_early && !is_repeated {
            "a pod restarts after the uncordon"
        } else if !self.restarts.insert(restart) {
            "one leader restarts a pod twice for one drain"
        } else {
            return world.journal.count("phase: a pod restarts after a drain");
        };
        world.journal.fail(Check::Restarts, rule, describe(change));
    }
}

/// Returns true if a node is drained, and reports a VF that a pod can have open.
fn is_drained_with_vfio(state: &Value) -> bool {
    let nics = state["status"]["interfaces"].items();
    let mut vfs = nics.iter().flat_map(|nic| nic["Vfs"].items());
    state.annotation(CURRENT_STATE) == DRAIN_COMPLETE && vfs.any(|vf| vf["driver"] == "vfio-pci")
}

/// Returns true if a pod has a VF open that the spec destroys, or that an earlier spec may destroy.
fn may_lose_open_vf(world: &World, server: &Server, pod: &Value) -> bool {
    let (state, truth) = (world.state(server), server.truth());
    let is_current = truth.work.spec.1 == state.generation();
    let mut nics = truth.nics.iter().filter(|it| it.users.contains(pod.name()));
    nics.any(|nic| {
        let is_kept = is_current && nic.keeps_open_vf(interface(&state["spec"], &nic.address()));
        nic.vfs[0].is_vfio && !is_kept
    })
}

/// Returns true if a pod allows a restart, runs, and has a VF and a DaemonSet.
fn may_restart(pod: &Value) -> bool {
    pod.annotation(RESTART_AFTER_DRAIN) != "false"
        && pod["status"]["phase"] == "Running"
        && requested_resource(pod).is_some()
        && owner(pod)["kind"] == "DaemonSet"
}
