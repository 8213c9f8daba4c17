//! The checks of single writes of the operator: drains, specs and the condition `Degraded`.
//!
//! The caches of the operator can be old. So a write is wrong only if no intent of the last [`GRACE`] allows it.

use std::{collections::BTreeMap, rc::Rc, time::Duration};

use serde_json::Value;
use tokio::time::Instant;

use super::GRACE;
use crate::{
    base::time,
    k8s::fake_api::ObjectChange,
    simulation::{
        activity::{Activity, is_within},
        faults::HARMLESS_ABSENCE,
        intent::{Intent, NicSettings, policy_name},
        journal::describe,
        nic::{Nic, is_vfio},
        objects::{CANARY_SINCE, DAEMON_LABEL, KEEP_UNTIL, ObjectFields, interface},
        server::Server,
        world::World,
    },
};

/// The spec may follow a report that lacks a NIC after 5 minutes.
const STABLE_REPORT: Duration = Duration::from_secs(290);

#[derive(Default)]
pub(in crate::simulation) struct WriteChecks {
    /// The canaries that have not applied their spec yet, each with the intent in which it had its mark.
    canaries: BTreeMap<String, Rc<Intent>>,
    /// The nodes whose report has lacked a NIC or its name, with the first and the last moment.
    wrong_reports: BTreeMap<String, (Instant, Option<Instant>)>,
}

/// A write of a node state.
struct StateWrite<'a> {
    world: &'a World,
    activity: &'a Activity,
    server: &'a Server,
    change: &'a ObjectChange,
    intents: Vec<Rc<Intent>>,
}

impl WriteChecks {
    /// Checks a write. `activity` does not contain it yet.
    pub(in crate::simulation) fn check(
        &mut self,
        world: &World,
        activity: &Activity,
        change: &ObjectChange,
    ) {
        let (before, after) = (&*change.before, &*change.after);
        let turns_true = |type_| after.is(type_) && !before.is(type_);
        if change.path.plural() != "sriovnetworknodestates" {
            if turns_true("Degraded") || turns_true("NodesStalled") {
                check_degraded_selection(world, activity, change);
            }
            return;
        }
        let write = StateWrite {
            world,
            activity,
            server: world.server(&change.path.name).unwrap(),
            change,
            intents: world.intents_within(GRACE),
        };
        if turns_true("Degraded")
            && write.server.truth().is_healthy()
            && !has_outdated_spec(write.server, after)
        {
            write.fail(5, "a healthy server is Degraded");
        }
        if after.is_in_drain() && !before.is_in_drain() {
            write.check_new_drain();
        }
        self.follow_report(&write);
        if !before.is_null() && after.generation() > before.generation() {
            write.check_hold();
            self.check_canaries(&write);
            write.check_spec(self.has_stable_wrong_report(&change.path.name));
        }
        if after.has_annotation(CANARY_SINCE) {
            self.canaries
                .insert(change.path.name.clone(), world.intent());
        }
        self.forget_canaries(&write);
    }

    /// Forgets each canary without a mark that has passed, has left, or whose pool has changed.
    fn forget_canaries(&mut self, write: &StateWrite<'_>) {
        let world = write.world;
        self.canaries.retain(|name, marked| {
            let server = world.server(name).unwrap();
            let (state, node) = (world.state(server), world.node(server));
            let has_same_pool = |it: &Rc<Intent>| {
                it.group_of(name) == marked.group_of(name) && it.canaries(name) > 0
            };
            let is_present = node.label(DAEMON_LABEL) == "true"
                && !state.is_null()
                && !state.has_annotation(KEEP_UNTIL);
            // The deletion of a Node is the way to give up a canary.
            state.has_annotation(CANARY_SINCE) && !node.is_null()
                || is_present
                    && !has_applied(server, &state)
                    && write.intents.iter().all(has_same_pool)
        });
    }

    fn check_canaries(&self, write: &StateWrite<'_>) {
        let (name, before) = (&write.server.name, &write.change.before);
        if before.has_annotation(CANARY_SINCE) || write.is_in_drain() {
            return;
        }
        // A Node can have been deleted since the last write of a node state.
        let exists = |other: &str| {
            !write
                .world
                .node(write.world.server(other).unwrap())
                .is_null()
        };
        let in_group =
            |other: &&String| *other != name && exists(other) && write.has_same_group(other);
        let canaries: Vec<&String> = self.canaries.keys().filter(in_group).collect();
        // A free place makes this node a canary.
        let is_full = |it: &Rc<Intent>| (1..=canaries.len()).contains(&it.canaries(name));
        if !write.intents.iter().all(is_full) {
            return;
        }
        // The mark of a canary that has passed can outlast the choice of the next canaries by a moment.
        let is_busy = |canary: &&&String| {
            let server = write.world.server(canary).unwrap();
            !has_applied(server, &write.activity.nodes[**canary].state)
        };
        let busy = canaries.iter().filter(is_busy).count();
        let takes_free_place = write.change.after.has_annotation(CANARY_SINCE)
            && write.intents.iter().any(|it| busy < it.canaries(name));
        let (old, new) = (nic_changes(before), nic_changes(&write.change.after));
        for canary in canaries {
            let (server, state) = (
                write.world.server(canary).unwrap(),
                &write.activity.nodes[canary].state,
            );
            let is_tested = nic_changes(state)
                .iter()
                .any(|it| new.contains(it) && !old.contains(it));
            if !is_tested || has_applied(server, state) {
                continue;
            }
            if server.truth().work.setbacks > 0 {
                write.fail(2, "a node gets a change with which its canary has failed");
            } else if !takes_free_place {
                write.fail(2, "a node gets a change before its canary has applied it");
            }
        }
    }

    /// Measures how long a finished config daemon has reported the NICs wrongly.
    fn follow_report(&mut self, write: &StateWrite<'_>) {
        let status = &write.change.after["status"];
        let is_wrong = |nic: &Nic| interface(status, &nic.address())["name"] != *nic.name;
        let is_wrong =
            status["syncStatus"] != "InProgress" && write.server.truth().nics.iter().any(is_wrong);
        let (name, now) = (&write.server.name, Instant::now());
        match self.wrong_reports.get_mut(name) {
            Some((_, end @ None)) if !is_wrong => *end = Some(now),
            Some((_, None)) => {}
            _ if is_wrong => drop(self.wrong_reports.insert(name.clone(), (now, None))),
            _ => {}
        }
    }

    fn has_stable_wrong_report(&self, node: &str) -> bool {
        self.wrong_reports.get(node).is_some_and(|(first, last)| {
            let last = last.unwrap_or_else(Instant::now);
            last - *first >= STABLE_REPORT && last.elapsed() < GRACE
        })
    }
}

impl StateWrite<'_> {
    fn check_new_drain(&self) {
        let name = &self.server.name;
        let others = self.activity.nodes.iter().filter(|(other, it)| {
            let is_present = !it.node.is_null() && !it.state.has_annotation(KEEP_UNTIL);
            *other != name && it.state.is_in_drain() && is_present && self.has_same_group(other)
        });
        let draining = others.count();
        if self
            .intents
            .iter()
            .all(|it| draining >= it.max_unavailable(name))
            && !self.has_mixed_pools()
        {
            self.fail(1, "a drain exceeds maxUnavailable");
        }
        if self.is_held(true) {
            self.fail(2, "a held node begins a drain");
        }
    }

    fn check_hold(&self) {
        if self.is_held(false) && !self.is_in_drain() {
            self.fail(2, "a held node gets a new spec");
        }
    }

    /// Checks that each entry that changes has been unwanted, and becomes what the policies say.
    fn check_spec(&self, has_stable_wrong_report: bool) {
        let (name, truth) = (&self.server.name, self.server.truth());
        let (before, after) = (&self.change.before["spec"], &self.change.after["spec"]);
        let mut names: Vec<&str> = after["interfaces"]
            .items()
            .iter()
            .map(|it| it["name"].text())
            .collect();
        names.sort_unstable();
        if names.windows(2).any(|pair| pair[0] == pair[1]) {
            self.fail(3, "a spec has two NICs with the same name");
        }
        // The operator knows new hardware only after its report, and a refused policy keeps a part of the old spec.
        let may_refuse = self.intents.iter().any(|it| it.disables_firmware_plugin);
        if truth.rebuilt_at.is_some() || has_stable_wrong_report || may_refuse {
            return;
        }
        // Each cache has its own delay, so the operator can combine old labels with new policies.
        let mixed = self.intents.iter().flat_map(|it| {
            self.intents.iter().map(|other| Intent {
                zones: other.zones.clone(),
                ..Intent::clone(it)
            })
        });
        let intents: Vec<Intent> = mixed.collect();
        let mut has_change = false;
        for nic in &truth.nics {
            let [old, new] =
                [before, after].map(|spec| entry_settings(interface(spec, &nic.address())));
            let is_wanted = |entry: &Option<(String, NicSettings)>, intent: &Intent| {
                intent
                    .wanted(name, nic)
                    .map(|(number, it)| (policy_name(number), it.clone()))
                    == *entry
            };
            let has_new_name = interface(before, &nic.address())["name"]
                != interface(after, &nic.address())["name"];
            has_change |= old != new || has_new_name;
            if old != new && intents.iter().all(|it| is_wanted(&old, it)) {
                self.fail(3, "a spec loses settings that the policies still have");
            } else if old != new
                && new.is_some()
                && nic.glitch.is_none()
                && !intents.iter().any(|it| is_wanted(&new, it))
            {
                self.fail(3, "a spec gets settings that the policies do not have");
            }
        }
        if !has_change {
            self.fail(3, "a spec changes although no NIC gets other settings");
        }
    }

    fn is_held(&self, is_drain: bool) -> bool {
        let moments = [time::now(), time::before(time::now(), GRACE)];
        let is_held = |it: &Rc<Intent>| {
            moments
                .iter()
                .all(|at| it.is_held(&self.server.name, is_drain, *at))
        };
        // A hold that moves from one object to another has a gap in caches with different delays.
        self.intents
            .iter()
            .all(|it| is_held(it) && it.holds == self.intents[0].holds)
            && !self.has_mixed_pools()
    }

    /// Returns true if the labels of this node and the pools have both changed, so that the operator can see any combination.
    fn has_mixed_pools(&self) -> bool {
        let (newest, name) = (&self.intents[0], &self.server.name);
        self.intents
            .iter()
            .any(|it| it.zones[name] != newest.zones[name])
            && self.intents.iter().any(|it| it.pools != newest.pools)
    }

    /// Returns true if the drain of this node has begun, so that no hold applies.
    fn is_in_drain(&self) -> bool {
        self.change.before.is_in_drain()
            || is_within(self.activity.nodes[&self.server.name].last_in_drain, GRACE)
    }

    fn has_same_group(&self, other: &str) -> bool {
        let group = self.intents[0].group_of(other);
        self.intents
            .iter()
            .all(|it| it.group_of(other) == group && it.group_of(&self.server.name) == group)
    }

    fn fail(&self, check: u8, rule: &'static str) {
        self.world.journal.fail(check, rule, describe(self.change));
    }
}

/// Checks a policy, a pool or the config that begins to report a failure which no node state has.
fn check_degraded_selection(world: &World, activity: &Activity, change: &ObjectChange) {
    let has_degraded_node = activity
        .nodes
        .values()
        .any(|it| it.state.is("Degraded") || is_within(it.last_degraded, GRACE));
    let may_refuse = world
        .intents_within(GRACE)
        .iter()
        .any(|it| it.disables_firmware_plugin);
    if !has_degraded_node
        && !may_refuse
        && world
            .servers
            .iter()
            .all(|it| it.truth().is_healthy() && !has_outdated_spec(it, &world.state(it)))
    {
        world.journal.fail(
            5,
            "a policy, a pool or the config reports a failure of healthy servers",
            describe(change),
        );
    }
}

/// Returns true if the config daemon has succeeded with the spec of this node state, or the NICs have its settings anyway.
fn has_applied(server: &Server, state: &Value) -> bool {
    let truth = server.truth();
    let has_settings = |nic: &Nic| {
        let entry = interface(&state["spec"], &nic.address());
        entry.is_null() || !nic.differs(entry)
    };
    truth.work.has_succeeded && truth.work.spec == (state.uid().to_owned(), state.generation())
        || truth.nics.iter().all(has_settings)
}

/// Returns true if a hold has kept the spec of earlier hardware for about the progress timeout.
pub(super) fn has_outdated_spec(server: &Server, state: &Value) -> bool {
    let truth = server.truth();
    let exists = |entry: &Value| {
        truth
            .nics
            .iter()
            .any(|nic| entry["pciAddress"] == nic.address() && entry["name"] == *nic.name)
    };
    truth
        .rebuilt_at
        .is_some_and(|at| at.elapsed() > HARMLESS_ABSENCE)
        && !state["spec"]["interfaces"].items().iter().all(exists)
}

/// Returns the policy and the settings of an entry of a spec.
fn entry_settings(entry: &Value) -> Option<(String, NicSettings)> {
    let group = entry["vfGroups"].items().first()?;
    let settings = NicSettings {
        num_vfs: entry["numVfs"].number(),
        mtu: entry["mtu"].as_u64(),
        is_vfio: is_vfio(group),
        resource: group["resourceName"].text().to_owned(),
    };
    Some((group["policyName"].text().to_owned(), settings))
}

/// Returns the settings of a spec that change a NIC, and not only the device plugin.
fn nic_changes(state: &Value) -> Vec<(u64, Option<u64>, bool)> {
    let entries = state["spec"]["interfaces"]
        .items()
        .iter()
        .filter_map(entry_settings);
    entries
        .map(|(_, it)| (it.num_vfs, it.mtu, it.is_vfio))
        .collect()
}
