//! Compares the JSON of `plan` with what the servers do after the change.

use std::collections::{BTreeMap, BTreeSet};

use futures::StreamExt as _;
use serde_json::Value;

use super::{
    Check,
    activity::{is_cordon_by_operator, is_eviction, node_of},
    settled,
};
use crate::{
    base::time,
    testing::{
        fake_api::ObjectChange,
        simulation::{
            actors::kubelet::requested_resource,
            actors::server::Server,
            intent::NodeGroup,
            objects::{
                CURRENT_STATE, DESIRED_STATE, DRAIN_COMPLETE, ObjectFields, REBOOT_REQUIRED,
                RESOURCE_PREFIX, is_workload,
            },
            world::World,
        },
    },
};

/// The causes for which "maybe" counts, each as a part of the text in the plan.
const POSSIBLE_CAUSES: [&str; 5] = [
    "old config daemon",
    "first vfio-pci",
    "unfinished attempt",
    "if the config daemon created",
    "has requested a",
];

/// The harm that has followed a change.
#[derive(Default)]
struct Harm {
    drained: BTreeSet<String>,
    rebooted: BTreeSet<String>,
    /// The names of the evicted pods.
    evicted: BTreeSet<String>,
}

/// Makes a change with `perform`, waits until the cluster has settled, and checks the plan.
pub(crate) async fn check(world: &World, plan: &Value, perform: impl FnOnce()) {
    let offers: Vec<_> = world
        .members()
        .map(|it| it.truth().offered.clone())
        .collect();
    let pods: Vec<_> = world.members().map(|it| world.pods_on(&it.name)).collect();
    let mut harm = Harm::default();
    let mut changes = world.api.observe();
    perform();
    world.journal.count("plan: changes");
    let observe = async {
        while let Some(change) = changes.next().await {
            harm.record(&change);
            check_pace(world, plan);
        }
    };
    tokio::select! {
        biased;
        () = observe => {}
        _ = settled::wait(world) => {}
    }
    for (server, offered) in world.members().zip(&offers) {
        check_effects(world, plan, server, &harm);
        check_offers(world, plan, server, offered);
    }
    for pod in pods.iter().flatten().filter(|pod| is_workload(pod)) {
        check_eviction(world, plan, pod, &harm);
    }
    for planned in plan["evictedPods"].items() {
        let mut all = pods.iter().flatten();
        if !all.any(|pod| pod.name() == planned["name"].text() && is_workload(pod)) {
            let rule = "the plan names a pod that no drain evicts";
            world.journal.fail(Check::Plans, rule, planned);
        }
    }
}

/// Compares the plan with the fate of a pod that has existed before the change.
fn check_eviction(world: &World, plan: &Value, pod: &Value, harm: &Harm) {
    let planned = find(&plan["evictedPods"], "name", pod.name());
    let rule = if harm.evicted.contains(pod.name()) {
        world.journal.count("plan: evicted pods");
        planned.is_null().then_some("the plan omits an evicted pod")
    } else {
        let must_go = planned["certain"] == true && !is_held(world, planned["node"].text());
        must_go.then_some("the plan names a pod that stays")
    };
    if let Some(rule) = rule {
        world.journal.fail(Check::Plans, rule, pod.name());
    }
}

impl Harm {
    fn record(&mut self, change: &ObjectChange) {
        let Some(node) = node_of(change) else {
            return;
        };
        if is_eviction(change) {
            self.evicted.insert(change.before.name().to_owned());
        }
        // A node that somebody else has cordoned gets no further cordon.
        let is_drained = change.after.annotation(CURRENT_STATE) == DRAIN_COMPLETE;
        if is_drained || is_cordon_by_operator(change) || is_eviction(change) {
            self.drained.insert(node.to_owned());
        }
        if change.before["status"]["nodeInfo"] != change.after["status"]["nodeInfo"] {
            self.rebooted.insert(node.to_owned());
        }
    }
}

/// Returns true if the administrator has cordoned a node, and its drain takes nothing from the
/// pool.
fn is_parked(world: &World, server: &Server) -> bool {
    let pods = world.pods_on(&server.name);
    world.intent().cordoned.contains(&server.name)
        && world.state(server).annotation(DESIRED_STATE) != REBOOT_REQUIRED
        && !pods
            .iter()
            .any(|it| is_workload(it) && requested_resource(it).is_some())
}

fn check_pace(world: &World, plan: &Value) {
    for row in plan["drains"].items() {
        let servers = row["nodes"].items().iter();
        let busy = servers
            .filter_map(|name| world.server(name.text()))
            .filter(|it| it.truth().is_down() || world.state(it).is_in_drain())
            .filter(|it| !is_parked(world, it));
        if busy.count() as u64 > row["atOnce"].number() {
            let rule = "more nodes change at once than the plan says";
            world.journal.fail(Check::Plans, rule, row);
        }
    }
}

fn check_effects(world: &World, plan: &Value, server: &Server, harm: &Harm) {
    let name = &server.name;
    let node = find(&plan["nodes"], "name", name);
    let fail = |rule| {
        world
            .journal
            .fail(Check::Plans, rule, format_args!("{name}: {node}"));
    };
    let names = |effect: &str| {
        let mut changes = node["changes"].items().iter();
        changes.any(|it| it["effect"] == effect && (it["certain"] == true || has_listed_cause(it)))
    };
    let has_drained = harm.drained.contains(name);
    let has_rebooted = harm.rebooted.contains(name);
    if has_drained && !names("drain") && !names("restart") {
        fail("the plan omits a drain");
    }
    if has_rebooted && !names("restart") {
        fail("the plan omits a reboot");
    }
    for (applies, what) in [
        (has_drained, "plan: drains"),
        (has_rebooted, "plan: reboots"),
        (node["possibleEffect"].is_string(), "plan: maybe"),
    ] {
        if applies {
            world.journal.count(what);
        }
    }
    let has_happened = match node["effect"].text() {
        "drain" => has_drained,
        "restart" => has_rebooted,
        _ if has_rebooted => true,
        _ => return,
    };
    if !has_happened && !is_held(world, name) {
        fail("a certain drain or reboot does not happen");
    }
    let mut paced = plan["drains"]
        .items()
        .iter()
        .flat_map(|it| it["nodes"].items());
    if !paced.any(|it| it == name) {
        fail("the plan omits the pace of a drain or a reboot");
    }
}

fn has_listed_cause(change: &Value) -> bool {
    let text = change["text"].text();
    POSSIBLE_CAUSES.iter().any(|it| text.contains(it))
}

fn check_offers(world: &World, plan: &Value, server: &Server, offered: &BTreeMap<String, u64>) {
    let name = &server.name;
    for (resource, &before) in offered {
        let after = server.truth().offered.get(resource).copied().unwrap_or(0);
        let short = &resource[RESOURCE_PREFIX.len() + 1..];
        let nodes = &find(&plan["shrinkingResources"], "resource", short)["nodes"];
        let planned = find(nodes, "name", name);
        let facts = format!("{name}: {short}: {before} -> {after}, planned: {planned}");
        if after < before {
            world.journal.count("plan: smaller offers");
        }
        if planned.is_null() {
            if after < before {
                world
                    .journal
                    .fail(Check::Plans, "the plan omits a smaller offer", facts);
            }
        } else if planned["before"] != before || planned["after"] != after && !is_held(world, name)
        {
            world
                .journal
                .fail(Check::Plans, "the plan has a wrong number of VFs", facts);
        }
    }
}

/// Returns true if the administrator holds a node, or a node that can be its canary.
fn is_held(world: &World, node: &str) -> bool {
    let intent = world.intent();
    let can_wait_for_blocked_canary = intent.has_canaries(node)
        && world
            .members()
            .any(|it| intent.group_of(&it.name) == NodeGroup::SeveralPools);
    intent.is_held(node, true, time::now())
        || intent.max_unavailable(node) == 0
        || can_wait_for_blocked_canary
        || settled::waits_for_uncordon(world, world.server(node).unwrap())
}

/// Returns the item of a list that has this field, or null.
fn find<'a>(list: &'a Value, field: &str, value: &str) -> &'a Value {
    let mut items = list.items().iter();
    items.find(|it| it[field] == value).unwrap_or(&Value::Null)
}
