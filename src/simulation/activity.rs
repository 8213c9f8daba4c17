//! Remembers when each node has changed, so that the checks know when the cluster is calm or settled.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use serde_json::Value;
use tokio::time::Instant;

use super::{
    objects::{
        ALLOCATION_MOVE, CANARY_SINCE, CURRENT_STATE, DAEMON_LABEL, DESIRED_STATE, ObjectFields,
    },
    world::World,
};
use crate::k8s::fake_api::ObjectChange;

/// The writes of a seed, as far as the checks have seen them.
#[derive(Default)]
pub(super) struct Activity {
    pub(super) nodes: BTreeMap<String, NodeActivity>,
    last_write: Option<Instant>,
}

#[derive(Default)]
pub(super) struct NodeActivity {
    /// The objects after the write that the checks see. The API server can be ahead.
    pub(super) node: Arc<Value>,
    pub(super) state: Arc<Value>,
    pub(super) last_write: Option<Instant>,
    /// The last moments at which something was true. The node state shows if it still is.
    pub(super) last_in_drain: Option<Instant>,
    pub(super) last_degraded: Option<Instant>,
    pub(super) last_call_for_help: Option<Instant>,
    pub(super) last_label_change: Option<Instant>,
    /// The starts of the drains and the boots since the last change of the spec.
    pub(super) drains: Vec<Instant>,
    pub(super) boots: Vec<Instant>,
}

impl Activity {
    pub(super) fn record(&mut self, world: &World, change: &ObjectChange) {
        let (kind, now) = (change.path.plural(), Some(Instant::now()));
        if !is_part_of_rollout(change) {
            return;
        }
        self.last_write = now;
        let Some(server) = node_of(change).and_then(|name| world.server(name)) else {
            return;
        };
        let (before, after) = (&*change.before, &*change.after);
        let node = self.nodes.entry(server.name.clone()).or_default();
        node.last_write = now;
        if kind == "nodes" {
            node.node = Arc::clone(&change.after);
            if before["status"]["nodeInfo"] != after["status"]["nodeInfo"] {
                node.boots.extend(now);
            }
            // The deletion of a Node is the way to end the wait for it.
            if before.is_null() {
                node.last_label_change = None;
            } else if before.label(DAEMON_LABEL) != after.label(DAEMON_LABEL) {
                node.last_label_change = now;
            }
        } else if kind == "sriovnetworknodestates" {
            node.record_state(change);
        }
        let (old, new) = (phases(before), phases(after));
        for phase in new.iter().filter(|phase| !old.contains(phase)) {
            world.journal.count(
                format!("phase: {kind} {} {}", phase.0, phase.1).replace("sriovnetwork", ""),
            );
        }
        let has_changed = |field| before["status"][field] != after["status"][field];
        let is_step = old != new || has_changed("nodeInfo") || has_changed("interfaces");
        if is_step && !server.truth().is_repeating() || before.generation() != after.generation() {
            world.stay_active_for(Duration::ZERO);
        }
    }

    /// Returns true if the operator has had the time to react to the last write.
    pub(super) fn is_calm(&self, world: &World, time: Duration) -> bool {
        !is_within(self.last_write, time) && world.operator.is_current_for(time)
    }
}

impl NodeActivity {
    fn record_state(&mut self, change: &ObjectChange) {
        let (before, after, now) = (&*change.before, &*change.after, Some(Instant::now()));
        self.state = Arc::clone(&change.after);
        if before.generation() != after.generation() {
            self.drains.clear();
            self.boots.clear();
        }
        if before.is_in_drain() {
            self.last_in_drain = now;
        } else if after.is_in_drain() {
            self.drains.extend(now);
        }
        if before.is("Degraded") {
            self.last_degraded = now;
        }
        if calls_for_help(before) {
            self.last_call_for_help = now;
        }
    }
}

/// Returns true if a condition of a node state names something that only a person can change.
pub(super) fn calls_for_help(state: &Value) -> bool {
    let is_held = ["Paused", "CanaryFailed", "OutsideMaintenanceWindow"]
        .contains(&state.reason("Progressing"));
    is_held || state.is("Degraded") || state.is("DrainDegraded")
}

pub(super) fn is_within(moment: Option<Instant>, period: Duration) -> bool {
    moment.is_some_and(|at| at.elapsed() < period)
}

/// Returns false for Events, and for the objects that only the commands read.
pub(super) fn is_part_of_rollout(change: &ObjectChange) -> bool {
    change.path.plural() != "events"
        && !["elector", "daemon-set-controller"].contains(&&*change.manager)
}

/// Returns the node to which an object belongs.
pub(super) fn node_of(change: &ObjectChange) -> Option<&str> {
    match change.path.plural() {
        "nodes" | "sriovnetworknodestates" | "sriovresourcepolicies" | "resourceslices" => {
            Some(&change.path.name)
        }
        "pods" => [&change.after, &change.before]
            .into_iter()
            .find_map(|pod| pod["spec"]["nodeName"].as_str()),
        _ => None,
    }
}

/// Returns the values that show the phase of a Node or a node state.
fn phases(object: &Value) -> Vec<(&str, &str)> {
    let mut phases = vec![
        ("request", object.annotation(DESIRED_STATE)),
        ("drain", object.annotation(CURRENT_STATE)),
        ("move", object.annotation(ALLOCATION_MOVE)),
        ("syncStatus", object["status"]["syncStatus"].text()),
        (
            "is",
            if object.has_annotation(CANARY_SINCE) {
                "canary"
            } else {
                ""
            },
        ),
        ("is", if object.is_cordoned() { "cordoned" } else { "" }),
    ];
    let conditions = object["status"]["conditions"].items().iter();
    phases.extend(conditions.map(|it| (it["type"].text(), it["reason"].text())));
    phases.retain(|(_, value)| !value.is_empty());
    phases
}
