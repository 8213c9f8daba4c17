//! The history and the standing of all nodes, which the changes of Nodes and node states keep up to date. So a policy costs little, even
//! if it selects thousands of nodes.

use std::{collections::HashMap, sync::Arc, time::Duration};

use jiff::Timestamp;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::{
    api::{SriovOperatorConfig, features::Feature},
    base::time,
    caches::{Cache, CacheChange, Cached, Caches},
    k8s::apply::Repairs,
    rules::{
        model::NodeSummary,
        rollout::{
            selection::NodeStanding,
            status::ProgressTimeout,
            stored::NodeStateSummary,
            view::{NodeHistory, ObservedNode, Observer, view_with_history},
        },
    },
};

/// The nodes that run the config daemon.
pub(super) struct NodeTable {
    namespace: String,
    /// The prefix of the resources.
    prefix: String,
    config: Cache<SriovOperatorConfig>,
    nodes: Cache<NodeSummary>,
    pub(super) states: Cache<NodeStateSummary>,
    timeout: ProgressTimeout,
    known: Mutex<HashMap<Box<str>, Arc<NodeStanding>>>,
    followed: Mutex<HashMap<Box<str>, FollowedNode>>,
    /// The node states that lose their conditions. The config daemon of version 1.5 replaces the whole status every 30 seconds.
    lost: Mutex<Repairs<Box<str>>>,
}

struct FollowedNode {
    /// The last version that the subscriber has seen. The cache can have a later one, but the history needs all versions in order.
    state: Arc<Cached<NodeStateSummary>>,
    /// `None` while there is no Node.
    history: Option<NodeHistory>,
    /// The node may have rebooted before this replica became the leader.
    needs_events: bool,
}

/// The current state and history of a node.
pub(super) struct CurrentNode {
    pub(super) state: Arc<Cached<NodeStateSummary>>,
    node: Arc<Cached<NodeSummary>>,
    history: NodeHistory,
    timeout: ProgressTimeout,
    now: Timestamp,
}

impl CurrentNode {
    pub(super) fn view(&self) -> ObservedNode<'_> {
        let observer = Observer::Operator(self.timeout);
        view_with_history(
            Some(&self.node.body),
            &self.state,
            &self.history,
            observer,
            self.now,
        )
    }
}

impl NodeTable {
    pub(super) fn new(caches: &Caches, timeout: ProgressTimeout, prefix: &str) -> Self {
        Self {
            namespace: caches.namespace().to_owned(),
            prefix: prefix.to_owned(),
            config: caches.config(),
            nodes: caches.nodes(),
            states: caches.node_states(),
            timeout,
            known: Mutex::default(),
            followed: Mutex::default(),
            lost: Mutex::default(),
        }
    }

    /// Records the change of a node state. Returns true if the standing of the node has changed.
    pub(super) fn record_state(&self, change: &CacheChange<'_, NodeStateSummary>) -> bool {
        let name = &change.key.name;
        if let (Some(before), Some(after)) = (change.before, change.after)
            && before.uid == after.uid
        {
            if after.conditions.is_empty() && !before.conditions.is_empty() {
                let now = Instant::now().into_std();
                self.lost.lock().record_repair(name, None, now);
            }
        } else {
            self.followed.lock().remove(name);
            self.lost.lock().forget(name);
        }
        if let Some(after) = change.after {
            let mut followed = self.followed.lock();
            let entry = followed
                .entry(name.clone())
                .or_insert_with(|| FollowedNode {
                    state: Arc::clone(after),
                    history: None,
                    needs_events: after.is_in_progress,
                });
            entry.state = Arc::clone(after);
        }
        self.record_node(name)
    }

    /// Records the change of a Node. Returns true if its standing has changed.
    pub(super) fn record_node(&self, name: &str) -> bool {
        let node = self.nodes.get("", name);
        if let Some(FollowedNode { state, history, .. }) = self.followed.lock().get_mut(name) {
            match (&mut *history, node) {
                (Some(history), Some(node)) => history.record(&node, state, time::now()),
                (_, node) => *history = node.map(|node| NodeHistory::start(&node, state)),
            }
        }
        self.refresh(name)
    }

    /// Records a pod of the device plugin. Returns true if the standing of its node has changed.
    pub(super) fn record_plugin_pod(&self, name: &str, created: Timestamp) -> bool {
        self.change_history(name, |history| history.record_plugin_pod(created));
        self.refresh(name)
    }

    /// Returns true once for a node whose config daemon was working when this replica first saw it.
    pub(super) fn take_needs_events(&self, name: &str) -> bool {
        let mut followed = self.followed.lock();
        followed.get_mut(name).is_some_and(|node| {
            std::mem::take(&mut node.needs_events)
                && node.history.as_ref().is_some_and(NodeHistory::may_reboot)
        })
    }

    /// Records the time and the count of each Event about a reboot.
    pub(super) fn record_reboot_events(
        &self,
        name: &str,
        current: &CurrentNode,
        events: Vec<(Option<Timestamp>, u32)>,
    ) {
        self.change_history(name, |history| {
            history.record_reboot_events(events, &current.node, &current.state);
        });
    }

    /// Returns true if the config daemon restarts the device plugin only after it has finished.
    fn hides_attempts(&self) -> bool {
        self.config.current().is_some_and(|config| {
            let features = config.spec.features();
            !features.is_enabled(Feature::BlockDevicePluginUntilConfigured)
        })
    }

    fn change_history(&self, name: &str, change: impl FnOnce(&mut NodeHistory)) {
        let mut followed = self.followed.lock();
        if let Some(history) = followed
            .get_mut(name)
            .and_then(|node| node.history.as_mut())
        {
            change(history);
        }
    }

    /// Returns how long the conditions of a node state wait, because others keep removing them.
    pub(super) fn pause(&self, name: &str) -> Option<Duration> {
        let lost = self.lost.lock();
        let conflict = lost.check_repair(&name.into(), Instant::now().into_std());
        conflict.err().map(|conflict| conflict.retry_in)
    }

    /// Computes the standing of a node. Returns true if it has changed.
    pub(super) fn refresh(&self, name: &str) -> bool {
        let standing = self
            .get(name)
            .map(|node| NodeStanding::new(name, &node.view(), &self.prefix));
        let mut known = self.known.lock();
        if known.get(name).map(AsRef::as_ref) == standing.as_ref() {
            return false;
        }
        match standing {
            Some(standing) => known.insert(name.into(), Arc::new(standing)),
            None => known.remove(name),
        };
        true
    }

    /// Returns the standing of a node. Returns `None` if the node does not run the config daemon.
    pub(super) fn standing(&self, name: &str) -> Option<Arc<NodeStanding>> {
        self.known.lock().get(name).cloned()
    }

    /// Returns a node that runs the config daemon, or for whose config daemon other nodes wait.
    pub(super) fn get(&self, name: &str) -> Option<CurrentNode> {
        // The history comes first, so that it is never newer than the objects.
        let history = self
            .followed
            .lock()
            .get(name)
            .and_then(|node| node.history.clone());
        let state = self.states.get(&self.namespace, name)?;
        let node = self.nodes.get("", name)?;
        let mut history = history.unwrap_or_else(|| NodeHistory::start(&node, &state));
        let now = time::now();
        history.record(&node, &state, now);
        if state.is_in_progress && self.hides_attempts() {
            history.forget_attempts();
        }
        let current = CurrentNode {
            state,
            node,
            history,
            timeout: self.timeout,
            now,
        };
        current.view().is_in_rollout().then_some(current)
    }
}
