//! Checks that a spec changes only because the objects of the user or the hardware have changed.

use std::{collections::BTreeMap, time::Duration};

use serde_json::Value;
use tokio::time::Instant;

use super::{Check, activity::is_within, delays::GRACE};
use crate::testing::{
    fake_api::ObjectChange,
    simulation::{
        actors::{
            nic::{Nic, is_vfio},
            server::Server,
        },
        intent::{Intent, NicSettings},
        journal::describe,
        objects::{ObjectFields, interface},
        world::World,
    },
};

/// The spec may follow a report that lacks a NIC after 5 minutes.
const STABLE_REPORT: Duration = Duration::from_secs(290);
/// The time for which the operator waits for the next object of one `kubectl apply`.
const EDIT_WAIT: Duration = Duration::from_secs(1);

/// The number of a policy, and the settings that it gives a NIC.
pub(crate) type PolicySettings = (usize, NicSettings);

#[derive(Default)]
pub(super) struct SpecChecks {
    /// The nodes whose report has lacked a NIC or its name, with the first and the last moment.
    wrong_reports: BTreeMap<String, (Instant, Option<Instant>)>,
    /// The last moment at which the report of a node has shown its earlier hardware.
    outdated_reports: BTreeMap<String, Instant>,
}

impl SpecChecks {
    /// Measures how long a config daemon has reported the NICs wrongly.
    pub(super) fn follow_report(&mut self, server: &Server, change: &ObjectChange) {
        let name = &server.name;
        let now = Instant::now();
        if is_for_other_hardware(server, &change.before["status"]) {
            self.outdated_reports.insert(name.clone(), now);
        }
        let status = &change.after["status"];
        let is_wrong = |nic: &Nic| interface(status, &nic.address())["name"] != nic.present_name();
        let is_wrong =
            status["syncStatus"] != "InProgress" && server.truth().nics.iter().any(is_wrong);
        match self.wrong_reports.get_mut(name) {
            Some((_, end @ None)) if !is_wrong => *end = Some(now),
            Some((_, None)) => {}
            _ if is_wrong => drop(self.wrong_reports.insert(name.clone(), (now, None))),
            _ => {}
        }
    }

    /// Returns true if the operator cannot know the NICs of a node, or has just learned of new
    /// ones.
    fn has_unclear_hardware(&self, server: &Server, spec: &Value) -> bool {
        let has_stable_wrong_report =
            self.wrong_reports
                .get(&server.name)
                .is_some_and(|(first, last)| {
                    let last = last.unwrap_or_else(Instant::now);
                    last - *first >= STABLE_REPORT && last.elapsed() < GRACE
                });
        has_stable_wrong_report
            || is_within(self.outdated_reports.get(&server.name).copied(), GRACE)
            || is_for_other_hardware(server, spec)
    }

    /// Checks that each entry that changes has been unwanted, and becomes what the policies say.
    pub(super) fn check_new_spec(&self, world: &World, server: &Server, change: &ObjectChange) {
        let fail = |rule| world.journal.fail(Check::Specs, rule, describe(change));
        let before = &change.before["spec"];
        let after = &change.after["spec"];
        let mut names: Vec<&str> = after["interfaces"]
            .items()
            .iter()
            .map(|it| it["name"].text())
            .collect();
        names.sort_unstable();
        if names.windows(2).any(|pair| pair[0] == pair[1]) {
            fail("a spec has two NICs with the same name");
        }
        // A refused policy keeps a part of the old spec.
        if self.has_unclear_hardware(server, before) || may_refuse(world, server) {
            return;
        }
        let intents = world.possible_intents();
        let mut has_change = false;
        for nic in &server.truth().nics {
            let entries = [before, after].map(|spec| interface(spec, &nic.address()));
            let [old, new] = entries.map(entry_settings);
            has_change |= old != new || entries[0]["name"] != entries[1]["name"];
            if old == new {
                continue;
            }
            let wanted = |intent: &Intent| wanted_settings(intent, server, nic);
            if intents.iter().all(|it| wanted(it) == old) {
                fail("a spec loses settings that the policies still have");
            } else if new.is_some()
                && nic.glitch.is_none()
                && !can_miss_labels(world, &change.before)
                && intents.iter().all(|it| wanted(it) != new)
            {
                fail("a spec gets settings that the policies do not have");
            } else if let [newest, earlier] = &world.intents_within(GRACE)[..]
                && world.intents_within(EDIT_WAIT).len() == 2
                && newest.policies != earlier.policies
                && wanted(earlier) == old
                && wanted(newest) == new
            {
                fail("a spec follows a policy before the next object of the same file can arrive");
            }
        }
        if !has_change {
            fail("a spec changes although no NIC gets other settings");
        }
    }
}

/// Returns true if an accident can hide the pool or a policy of a node. A node without settings
/// does not wait for the return of a label or a pool.
pub(super) fn can_miss_labels(world: &World, state: &Value) -> bool {
    settings(&state["spec"]).is_empty() && world.has_accident_within(GRACE)
}

/// Returns true if a policy can request more VFs than a NIC of this server has, or has reported.
pub(super) fn may_refuse(world: &World, server: &Server) -> bool {
    let reported = reported_nics(world, server);
    world.possible_intents().iter().any(|it| {
        it.exceeds(&server.name, &server.truth().nics) || it.exceeds(&server.name, &reported)
    })
}

/// Returns the NICs with the names and the firmware of their last report.
pub(super) fn reported_nics(world: &World, server: &Server) -> Vec<Nic> {
    let state = world.state(server);
    let mut nics = server.truth().nics.clone();
    for nic in &mut nics {
        let report = interface(&state["status"], &nic.address());
        if !report.is_null() {
            nic.total_vfs = report["totalvfs"].number();
            if report["name"] != nic.present_name() {
                report["name"].text().clone_into(&mut nic.name);
            }
        }
    }
    nics
}

/// Returns true if a spec or a status has a NIC that a rebuilt server no longer has.
pub(crate) fn is_for_other_hardware(server: &Server, part: &Value) -> bool {
    let truth = server.truth();
    let exists = |entry: &Value| {
        truth
            .nics
            .iter()
            .any(|nic| entry["pciAddress"] == nic.address() && entry["name"] == nic.present_name())
    };
    truth.rebuilt_at.is_some() && !part["interfaces"].items().iter().all(exists)
}

/// Returns true if a spec gives each NIC the settings that the administrator wants now.
pub(crate) fn is_wanted(world: &World, server: &Server, spec: &Value) -> bool {
    let intent = world.intent();
    server.truth().nics.iter().all(|nic| {
        entry_settings(interface(spec, &nic.address())) == wanted_settings(&intent, server, nic)
    })
}

/// Returns true if a spec is the last one that the config daemon has applied.
pub(super) fn is_restoration(server: &Server, spec: &Value) -> bool {
    settings(spec) == settings(&server.truth().applied_spec)
}

fn wanted_settings(intent: &Intent, server: &Server, nic: &Nic) -> Option<PolicySettings> {
    let (number, settings) = intent.wanted(&server.name, nic)?;
    Some((number, settings.clone()))
}

/// Returns the settings of all entries of a spec.
pub(crate) fn settings(spec: &Value) -> Vec<PolicySettings> {
    spec["interfaces"]
        .items()
        .iter()
        .filter_map(entry_settings)
        .collect()
}

pub(super) fn entry_settings(entry: &Value) -> Option<PolicySettings> {
    let group = entry["vfGroups"].items().first()?;
    let settings = NicSettings {
        num_vfs: entry["numVfs"].number(),
        mtu: entry["mtu"].as_u64(),
        is_vfio: is_vfio(group),
        resource: group["resourceName"].text().to_owned(),
    };
    let number = group["policyName"].text().trim_start_matches('p');
    Some((number.parse().unwrap(), settings))
}
