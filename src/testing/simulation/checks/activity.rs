//! Remembers when each node has changed, so that the checks know when the cluster is calm or
//! settled.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use serde_json::Value;
use tokio::time::Instant;

use crate::testing::{
    fake_api::ObjectChange,
    simulation::{
        actors::server::Server,
        intent::NodeGroup,
        objects::{
            ALLOCATION_MOVE, CANARY_SINCE, CORDONED_BY, CURRENT_STATE, DAEMON_LABEL, DESIRED_STATE,
            DRAIN_COMPLETE, NODES, ObjectFields, is_workload,
        },
        world::World,
    },
};

/// A cordon within this time after the registration of a Node belongs to its provisioning.
const JOINING: Duration = Duration::from_secs(122);

/// The writes of a seed, as far as the checks have seen them.
#[derive(Default)]
pub(crate) struct Activity {
    pub(crate) nodes: BTreeMap<String, NodeActivity>,
    last_write: Option<Instant>,
}

#[derive(Default)]
pub(crate) struct NodeActivity {
    /// The objects after the write that the checks see. The API server can be ahead.
    pub(crate) node: Arc<Value>,
    pub(crate) state: Arc<Value>,
    pub(crate) last_write: Option<Instant>,
    /// The last moments at which something was true. The node state shows if it still is.
    pub(crate) last_in_drain: Option<Instant>,
    pub(crate) last_degraded: Option<Instant>,

    pub(crate) lost_daemon_label_at: Option<Instant>,
    pub(crate) registered_at: Option<Instant>,
    /// The last time that somebody else has uncordoned the Node.
    pub(crate) uncordoned_at: Option<Instant>,
    /// The write that has cordoned the Node came from the operator.
    pub(crate) has_our_cordon: bool,
    /// A person has handed the cordon over to the operator.
    pub(crate) is_handed_over: bool,
    /// The current drain has cordoned the Node, evicted a pod, or ended its evictions.
    pub(crate) has_drain_acted: bool,
    /// The group in which the current drain began, if the operator must have known it.
    pub(crate) drain_group: Option<NodeGroup>,
    /// The starts of the drains and the boots since the last change of the spec.
    pub(crate) drains: Vec<Instant>,
    pub(crate) boots: Vec<Instant>,
}

impl Activity {
    pub(crate) fn record(&mut self, world: &World, change: &ObjectChange) {
        let kind = change.path.plural();
        let now = Some(Instant::now());
        if !is_part_of_rollout(change) {
            return;
        }
        self.last_write = now;
        let Some(server) = node_of(change).and_then(|name| world.server(name)) else {
            return;
        };
        let before = &*change.before;
        let after = &*change.after;
        let node = self.nodes.entry(server.name.clone()).or_default();
        node.last_write = now;
        if kind == "nodes" {
            node.node = Arc::clone(&change.after);
            if !before.is_null()
                && !after.is_null()
                && before["status"]["nodeInfo"] != after["status"]["nodeInfo"]
            {
                node.boots.extend(now);
            }
            // The deletion of a Node is the way to end the wait for it.
            if before.is_null() {
                node.lost_daemon_label_at = None;
                node.registered_at = now;
            } else if before.label(DAEMON_LABEL) == "true" && after.label(DAEMON_LABEL) != "true" {
                node.lost_daemon_label_at = now;
            }
        } else if kind == "sriovnetworknodestates" {
            node.record_state(change);
        }
        node.record_drain(world, server, change);
        let old = phases(before);
        let new = phases(after);
        for phase in new.iter().filter(|phase| !old.contains(phase)) {
            world.journal.count(
                format!("phase: {kind} {} {}", phase.0, phase.1).replace("sriovnetwork", ""),
            );
        }
        let has_changed = |field| before["status"][field] != after["status"][field];
        let is_step = old != new || has_changed("nodeInfo") || has_changed("interfaces");
        // Each attempt of a failing DRA node creates its ResourceSlice again.
        let has_new_spec = kind != "resourceslices" && before.generation() != after.generation();
        if is_step && !server.truth().is_repeating() || has_new_spec {
            world.stay_active_for(Duration::ZERO);
        }
    }

    /// Returns true if the operator has had the time to react to the last write.
    pub(crate) fn is_calm(&self, world: &World, time: Duration) -> bool {
        !is_within(self.last_write, time)
            && world.operator.is_current_for(time)
            && !world.lacks_object.get()
    }
}

impl NodeActivity {
    fn record_state(&mut self, change: &ObjectChange) {
        let before = &*change.before;
        let after = &*change.after;
        let now = Some(Instant::now());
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
    }

    /// Returns true if a drain keeps the node from running pods, or lets its config daemon change
    /// it.
    pub(crate) fn is_unavailable(&self) -> bool {
        self.has_our_cordon || self.state.is_in_drain() && self.node.label(DAEMON_LABEL) == "true"
    }

    fn record_drain(&mut self, world: &World, server: &Server, change: &ObjectChange) {
        let hands_over = !is_by_operator(change)
            && change.after.has_annotation(CORDONED_BY)
            && !change.before.has_annotation(CORDONED_BY);
        let was_handed_over = self.is_handed_over;
        self.is_handed_over = self.node.is_cordoned()
            && self.node.has_annotation(CORDONED_BY)
            && (was_handed_over || hands_over);
        if self.is_handed_over != was_handed_over {
            server.change(|truth| truth.is_handed_over = self.is_handed_over);
        }
        self.has_our_cordon =
            self.node.is_cordoned() && (self.has_our_cordon || is_cordon_by_operator(change));
        let is_complete = |state: &Value| state.annotation(CURRENT_STATE) == DRAIN_COMPLETE;
        // Provisioning can wait for the VFs of a node that has joined cordoned. A cordon after the
        // end of a drain can come too late for the config daemon.
        let begins_foreign = change.after.is_cordoned()
            && !change.before.is_cordoned()
            && !is_by_operator(change)
            && !is_within(self.registered_at, JOINING)
            && !is_complete(&self.state);
        let ends_foreign = !self.node.is_cordoned() || self.is_handed_over;
        if begins_foreign || ends_foreign && server.truth().foreign_cordon_since.is_some() {
            server.change(|truth| truth.foreign_cordon_since = begins_foreign.then(Instant::now));
        }
        self.has_drain_acted |=
            self.has_our_cordon || is_eviction(change) || is_complete(&self.state);
        if change.after.is_in_drain()
            && !change.before.is_in_drain()
            && let [group] = world.possible_groups(&server.name)[..]
        {
            self.drain_group = Some(group);
        }
        if is_complete(&change.after) && !is_complete(&change.before) {
            let is_alone = world.api.list(NODES).len() == 1;
            server.change(|truth| truth.was_drained_alone = is_alone);
        }
        let is_foreign_uncordon = change.before.is_cordoned()
            && !change.after.is_null()
            && !change.after.is_cordoned()
            && !is_by_operator(change);
        if is_foreign_uncordon {
            self.uncordoned_at = Some(Instant::now());
        }
        let is_early = is_complete(&self.state) && is_foreign_uncordon
            || self.state.is_in_drain() && server.truth().is_uncordoned_early;
        server.change(|truth| truth.is_uncordoned_early = is_early);
        if !self.has_our_cordon && !self.state.is_in_drain() {
            self.has_drain_acted = false;
            self.drain_group = None;
        }
    }
}

pub(crate) fn is_by_operator(change: &ObjectChange) -> bool {
    change.manager.starts_with("sriov-operator")
}

pub(crate) fn is_cordon_by_operator(change: &ObjectChange) -> bool {
    is_by_operator(change) && change.after.is_cordoned() && !change.before.is_cordoned()
}

/// Returns true if the operator ends a pod of a user.
pub(crate) fn is_eviction(change: &ObjectChange) -> bool {
    is_by_operator(change) && change.path.plural() == "pods" && is_workload(&change.before)
}

pub(crate) fn is_within(moment: Option<Instant>, period: Duration) -> bool {
    moment.is_some_and(|at| at.elapsed() < period)
}

/// Returns false for Events, and for the objects that only the commands read.
pub(crate) fn is_part_of_rollout(change: &ObjectChange) -> bool {
    change.path.plural() != "events"
        && !["elector", "daemon-set-controller"].contains(&&*change.manager)
}

/// Returns the node to which an object belongs.
pub(crate) fn node_of(change: &ObjectChange) -> Option<&str> {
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
