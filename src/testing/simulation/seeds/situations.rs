//! The situations in which a fault of the operator has harmed pods or nodes, or that few seeds
//! have. `make test-all` runs one seed for each, and fails if that seed has lost its situation.
//!
//! A change of the operator or of an actor can give a seed another course. `make simulate` then
//! lists other seeds with the situation. If it finds none, move the situation to `incidents`.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use jiff::Timestamp;
use serde_json::Value;

use crate::{
    base::time,
    testing::{
        fake_api::ObjectChange,
        simulation::{
            actors::{
                kubelet::requested_resource,
                server::{Server, ServerFault},
            },
            checks::{
                activity::{Activity, node_of},
                specs,
            },
            intent::{Intent, NodeGroup},
            objects::{
                CANARY_SINCE, CONFIGS, CORDONED_BY, CURRENT_STATE, DRAIN_COMPLETE, ObjectFields,
                interface,
            },
            world::World,
        },
    },
};

/// A seed, the name of its situation, and the test that recognizes the situation.
type Situation = (u64, &'static str, fn(&Moment<'_>) -> bool);

/// The start of the name under which the journal counts a situation.
pub(crate) const PREFIX: &str = "situation: ";

pub(crate) const SITUATIONS: [Situation; 21] = [
    (16, "a policy and the config are created again", |it| {
        it.has_had("fault: accident: a policy is created again")
            && it.has_had("fault: accident: the config is created again")
            && it.server.truth().has_only_accident
    }),
    (
        33,
        "a canary needs longer to offer its VFs than it must be ready",
        |it| it.is_canary() && it.state.reason("Phase") == "Offering" && it.outlasts_trial(),
    ),
    (
        7_300_089,
        "a node drains with the cordon of the administrator",
        |it| {
            it.intent.cordoned.contains(&it.server.name)
                && it.is_drained()
                && !it.world.node(it.server).has_annotation(CORDONED_BY)
        },
    ),
    (78, "all Nodes lack a label during a trial", |it| {
        it.is_canary()
            && it
                .world
                .members()
                .all(|it| !it.truth().lost_labels.is_empty())
    }),
    (78, "the Node of a canary is deleted", |it| {
        it.writes("nodes") && it.write.after.is_null() && it.is_canary()
    }),
    (
        85,
        "two policies change for different nodes that share their canaries",
        |it| it.state.wait() == "WaitingForCanary" && it.has_canary_of_other_policy(),
    ),
    (619, "a pause holds the new spec of a failed node", |it| {
        it.is_paused()
            && it.state.is("Degraded")
            && !specs::is_wanted(it.world, it.server, &it.state["spec"])
    }),
    (
        45,
        "a Node registers again while a pod has a VF of a renamed resource",
        |it| it.writes("nodes") && it.write.before.is_null() && it.has_pod_of_former_resource(),
    ),
    (
        40121,
        "all objects are restored while a node gets its first VFs",
        |it| it.is_restore() && it.has_settings() && it.has_never_had_vfs(),
    ),
    (
        40205,
        "the last node of a pool with canaries offers its VFs",
        |it| {
            let is_done =
                |state: Arc<Value>| state.is("Ready") && !state.has_annotation(CANARY_SINCE);
            it.write.before.reason("Phase") == "Offering"
                && it.intent.has_canaries(&it.server.name)
                && it.group().all(|other| is_done(it.world.state(other)))
        },
    ),
    (
        40381,
        "the config gets canaries after an edit that has changed no spec",
        |it| it.writes("sriovoperatorconfigs") && it.gets_canaries_after_idle_edit(),
    ),
    (
        17265,
        "a node that keeps losing a setting reboots during a pause",
        |it| {
            let truth = it.server.truth();
            truth.fault == Some(ServerFault::LosesSetting)
                && truth.work.relapses > 0
                && it.boots()
                && it.is_paused()
        },
    ),
    (
        17364,
        "a node that is not ready yet is switched off",
        |it| it.server.truth().is_unplugged && it.server.truth().work.is_open,
    ),
    (
        1_798_545_971_946,
        "a node whose policy is deleted fails during a pause",
        |it| {
            let is_deleted = |(number, _): &_| !it.intent.policies.contains_key(number);
            it.is_paused()
                && it.server.truth().is_failing
                && specs::settings(&it.state["spec"]).iter().any(is_deleted)
        },
    ),
    (
        1_798_545_972_836,
        "a failing node leaves its pool during its drain",
        |it| {
            it.server.truth().is_failing
                && it.state.is_in_drain()
                && it
                    .drain_group
                    .is_some_and(|group| group != it.intent.group_of(&it.server.name))
        },
    ),
    (
        1_798_545_974_950,
        "a policy becomes unusable while a drain is blocked",
        |it| {
            it.intent.exceeds(&it.server.name, &it.server.truth().nics)
                && it.state.is("DrainDegraded")
        },
    ),
    (
        820_017,
        "the node state of a canary is deleted with the config",
        |it| {
            it.writes("sriovnetworknodestates")
                && it.write.after.is_null()
                && it.write.before.has_annotation(CANARY_SINCE)
                && it.world.api.read(CONFIGS, "default").is_none()
        },
    ),
    (
        830_117,
        "a held node fails to offer the resource of a policy that has left it",
        |it| {
            let has_left = |(number, _): &(usize, _)| {
                let policy = it.intent.policies.get(number);
                policy.is_none_or(|policy| !it.intent.selects(policy, &it.server.name))
            };
            it.state.reason("Phase") == "NotOffered"
                && it.intent.is_held(&it.server.name, true, time::now())
                && specs::settings(&it.state["spec"]).iter().any(has_left)
        },
    ),
    (
        830_240,
        "a held node offers nothing, and has VFs only on a NIC of an earlier spec",
        |it| {
            let reported = it.state["status"]["interfaces"].items().iter();
            let mut with_vfs = reported.filter(|nic| nic["numVfs"].number() > 0).peekable();
            it.state.reason("Phase") == "OfferLost"
                && with_vfs.peek().is_some()
                && with_vfs
                    .all(|nic| interface(&it.state["spec"], nic["pciAddress"].text()).is_null())
        },
    ),
    (
        830_420,
        "a node gets a new spec while it applies its spec again",
        |it| {
            let before = &it.write.before;
            it.write.after.generation() > before.generation()
                && before["status"]["syncStatus"] == "InProgress"
                && before["spec"]["interfaces"].is_array()
                && before["spec"] == it.server.truth().applied_spec
        },
    ),
    (
        830_498,
        "a person starts a new trial while a canary is ready",
        |it| {
            it.is_canary() && it.write.before.is("Ready") && it.has_had("action: start a new trial")
        },
    ),
];

/// The situations that a seed has not had yet.
pub(crate) struct SituationSearch(Vec<Situation>);

impl SituationSearch {
    pub(crate) fn new() -> Self {
        Self(SITUATIONS.into())
    }

    /// Counts the situations that a write shows for the first time.
    pub(crate) fn record(&mut self, world: &World, activity: &Activity, write: &ObjectChange) {
        let kind = write.path.plural();
        if kind != "nodes" && !kind.starts_with("sriovnetwork") && kind != "sriovoperatorconfigs" {
            return;
        }
        let intent = world.intent();
        let is_concerned = |name: &str| node_of(write).is_none_or(|node| node == name);
        for server in world.servers.iter().filter(|it| is_concerned(&it.name)) {
            let moment = Moment {
                world,
                intent: &intent,
                server,
                state: world.state(server),
                drain_group: activity
                    .nodes
                    .get(&server.name)
                    .and_then(|it| it.drain_group),
                write,
            };
            for (_, name, _) in self.0.extract_if(.., |(.., is_met)| is_met(&moment)) {
                world.journal.step("situation", name);
                world.journal.count(format!("{PREFIX}{name}"));
            }
        }
    }
}

/// One server at the time of a write.
pub(crate) struct Moment<'a> {
    world: &'a World,
    intent: &'a Intent,
    server: &'a Server,
    state: Arc<Value>,
    drain_group: Option<NodeGroup>,
    write: &'a ObjectChange,
}

impl Moment<'_> {
    fn has_had(&self, what: &str) -> bool {
        self.world.journal.has_counted(what)
    }

    fn writes(&self, kind: &str) -> bool {
        self.write.path.plural() == kind
    }

    fn boots(&self) -> bool {
        let [before, after] = [&self.write.before, &self.write.after];
        let [before, after] = [before, after].map(|node| &node["status"]["nodeInfo"]["bootID"]);
        before.is_string() && after.is_string() && before != after
    }

    /// Returns true if a policy is deleted while the config is missing.
    fn is_restore(&self) -> bool {
        self.writes("sriovnetworknodepolicies")
            && self.write.after.is_null()
            && self.world.api.read(CONFIGS, "default").is_none()
    }

    fn is_canary(&self) -> bool {
        self.state.has_annotation(CANARY_SINCE)
    }

    fn is_paused(&self) -> bool {
        self.intent.is_paused(&self.server.name)
    }

    fn is_drained(&self) -> bool {
        self.state.annotation(CURRENT_STATE) == DRAIN_COMPLETE
    }

    fn has_settings(&self) -> bool {
        self.state["spec"]["interfaces"].is_array()
    }

    fn has_never_had_vfs(&self) -> bool {
        self.server.truth().most_offered.is_empty()
    }

    fn has_pod(&self, test: impl Fn(&Value) -> bool) -> bool {
        let pods = self.world.pods_on(&self.server.name);
        pods.iter().any(|pod| test(pod))
    }

    fn has_pod_of_former_resource(&self) -> bool {
        let settings = specs::settings(&self.state["spec"]);
        let is_former = |name: &str| settings.iter().all(|(_, it)| it.full_resource() != name);
        !settings.is_empty() && self.has_pod(|pod| requested_resource(pod).is_some_and(is_former))
    }

    /// Returns the servers that share their canaries with this one, and this one.
    fn group(&self) -> impl Iterator<Item = &Server> {
        let group = self.intent.group_of(&self.server.name);
        let members = self.world.members().map(AsRef::as_ref);
        members.filter(move |it: &&Server| self.intent.group_of(&it.name) == group)
    }

    /// Returns true if the phase has lasted longer than a canary must be ready.
    fn outlasts_trial(&self) -> bool {
        let since = self.state.condition("Phase")["lastTransitionTime"].text();
        let lasted = time::span(since.parse::<Timestamp>().unwrap(), time::now());
        let canaries = self
            .intent
            .canaries(self.intent.group_of(&self.server.name));
        canaries.is_some_and(|(_, ready_for)| lasted > ready_for)
    }

    fn has_canary_of_other_policy(&self) -> bool {
        let policies = |server: &Server| -> BTreeSet<usize> {
            let truth = server.truth();
            let wanted = truth
                .nics
                .iter()
                .map(|nic| self.intent.wanted(&server.name, nic));
            wanted.flatten().map(|(number, _)| number).collect()
        };
        let own = policies(self.server);
        self.group().any(|other| {
            let theirs = policies(other);
            self.world.state(other).has_annotation(CANARY_SINCE)
                && !own.is_empty()
                && !theirs.is_empty()
                && own.is_disjoint(&theirs)
        })
    }

    fn gets_canaries_after_idle_edit(&self) -> bool {
        let intents = self.world.intents_within(Duration::MAX);
        let mut steps = intents.windows(2).map(|pair| (&pair[1], &pair[0]));
        let gets_canaries = steps.next().is_some_and(|(before, after)| {
            before.holds.canaries.is_none() && after.holds.canaries.is_some()
        });
        let last_edit = steps.find(|(before, after)| before.policies != after.policies);
        gets_canaries
            && last_edit.is_some_and(|(before, after)| {
                let mut servers = self.world.members();
                servers.all(|it| before.has_same_effect(after, &it.name, &it.truth().nics))
            })
    }
}
