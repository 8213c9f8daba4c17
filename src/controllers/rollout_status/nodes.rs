//! The readiness of all nodes, which the changes of Nodes and node states keep up to date. So a policy costs little, even if it selects
//! thousands of nodes.

use std::{collections::HashMap, sync::Arc, time::Duration};

use jiff::Timestamp;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::{
    caches::{Cache, CacheChange, Cached, Caches},
    k8s::apply::Repairs,
    rules::{
        model::NodeSummary,
        node::config_daemon::READ_WITHIN,
        rollout::{
            status::{DaemonReport, NodeProgress, NodeReadiness, ProgressTimeout},
            stored::NodeStateSummary,
            view::{DaemonPresence, ObservedNode, Observer, view_node},
        },
    },
};

/// The nodes that run the config daemon.
pub(super) struct NodeTable {
    namespace: String,
    nodes: Cache<NodeSummary>,
    pub(super) states: Cache<NodeStateSummary>,
    timeout: ProgressTimeout,
    known: Mutex<HashMap<Box<str>, NodeReadiness>>,
    /// The time of the last spec change, for each node whose config daemon has not begun to apply the spec.
    unread: Mutex<HashMap<Box<str>, Instant>>,
    /// The node states that lose their conditions. The config daemon of version 1.5 replaces the whole status every 30 seconds.
    lost: Mutex<Repairs<Box<str>>>,
}

/// The current state and progress of a node.
pub(super) struct CurrentNode {
    pub(super) state: Arc<Cached<NodeStateSummary>>,
    node: Arc<Cached<NodeSummary>>,
    timeout: ProgressTimeout,
    now: Timestamp,
    report: DaemonReport,
    /// The time for which the config daemon may not have read the spec.
    unread_for: Option<Duration>,
}

impl CurrentNode {
    fn view(&self) -> ObservedNode<'_> {
        let observer = Observer::Operator(self.timeout);
        view_node(Some(&self.node.body), &self.state, observer, self.now)
    }

    pub(super) fn progress<'a>(&'a self, name: &'a str) -> NodeProgress<'a> {
        self.view().node_progress(name, &self.report)
    }

    /// Returns the delay until the progress changes, even if no object changes.
    pub(super) fn check_in(&self) -> Option<Duration> {
        self.unread_for
            .into_iter()
            .chain(self.view().check_in)
            .min()
    }
}

impl NodeTable {
    pub(super) fn new(caches: &Caches, timeout: ProgressTimeout) -> Self {
        Self {
            namespace: caches.namespace().to_owned(),
            nodes: caches.nodes(),
            states: caches.node_states(),
            timeout,
            known: Mutex::default(),
            unread: Mutex::default(),
            lost: Mutex::default(),
        }
    }

    /// Records the change of a node state. Returns true if the readiness of the node has changed.
    pub(super) fn record_state(&self, change: &CacheChange<'_, NodeStateSummary>) -> bool {
        let name = &change.key.name;
        if let (Some(before), Some(after)) = (change.before, change.after) {
            let generations = before.generation.zip(after.generation);
            if generations.is_some_and(|(before, after)| before != after) {
                self.unread.lock().insert(name.clone(), Instant::now());
            } else if after.is_in_progress && !before.is_in_progress {
                self.unread.lock().remove(name);
            }
            if after.conditions.is_empty() && !before.conditions.is_empty() {
                let now = std::time::Instant::now();
                self.lost.lock().record_repair(name, None, now);
            }
        } else {
            self.unread.lock().remove(name);
            self.lost.lock().forget(name);
        }
        self.refresh(name)
    }

    /// Returns how long the conditions of a node state wait, because others keep removing them.
    pub(super) fn pause(&self, name: &str) -> Option<Duration> {
        let lost = self.lost.lock();
        let conflict = lost.check_repair(&name.into(), std::time::Instant::now());
        conflict.err().map(|conflict| conflict.retry_in)
    }

    /// Computes the readiness of a node. Returns true if it has changed.
    pub(super) fn refresh(&self, name: &str) -> bool {
        let readiness = self.get(name).map(|node| node.progress(name).readiness());
        let mut known = self.known.lock();
        if known.get(name) == readiness.as_ref() {
            return false;
        }
        match readiness {
            Some(readiness) => known.insert(name.into(), readiness),
            None => known.remove(name),
        };
        true
    }

    /// Returns the readiness of a node. Returns `None` if the node does not run the config daemon.
    pub(super) fn readiness(&self, name: &str) -> Option<NodeReadiness> {
        self.known.lock().get(name).copied()
    }

    /// Returns a node that runs the config daemon.
    pub(super) fn get(&self, name: &str) -> Option<CurrentNode> {
        let state = self.states.get(&self.namespace, name)?;
        let node = self.nodes.get("", name)?;
        let unread = self.unread.lock().get(name).copied();
        let unread_for = unread.map(|since| READ_WITHIN.saturating_sub(since.elapsed()));
        let unread_for = unread_for.filter(|left| !left.is_zero());
        let report = match &state.report {
            DaemonReport::Applied if unread_for.is_some() => DaemonReport::Outdated,
            report => report.clone(),
        };
        let current = CurrentNode {
            state,
            node,
            timeout: self.timeout,
            now: Timestamp::now(),
            report,
            unread_for,
        };
        (current.view().daemon == DaemonPresence::Present).then_some(current)
    }
}
