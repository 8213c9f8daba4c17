//! The history of each node in the leader, and the current verdict of the judge. All controllers
//! read this one table, and each change wakes them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, OnceLock, Weak},
    time::Duration,
};

use jiff::Timestamp;
use parking_lot::Mutex;

use super::component_pods::component_pods;
use crate::{
    api::SriovOperatorConfig,
    base::{object::Cached, time},
    caches::Caches,
    k8s::cache::{Cache, CacheChange, Subscription},
    rules::{
        model::{NodeSummary, daemon_settings::DaemonSettings},
        rollout::{
            progress::judge::{JudgeSettings, NodeHistory, NodeVerdict},
            stored::NodeStateSummary,
            terms::SeenSuccess,
        },
    },
    settings::ComponentSettings,
};

/// A verdict, with the version of the node state that it is about.
#[derive(Clone)]
pub(crate) struct StateWithVerdict {
    pub(crate) state: Arc<Cached<NodeStateSummary>>,
    pub(crate) verdict: Arc<NodeVerdict>,
}

/// A new verdict about a node, or a change of its NICs or its spec. A side is `None` without a Node
/// or a node state.
pub(crate) struct VerdictChange<'a> {
    pub(crate) name: &'a str,
    pub(crate) before: Option<&'a StateWithVerdict>,
    pub(crate) after: Option<&'a StateWithVerdict>,
}

impl VerdictChange<'_> {
    /// Returns true if the node passes the test before or after the change.
    pub(crate) fn concerns(&self, test: impl Fn(&StateWithVerdict) -> bool) -> bool {
        self.before.into_iter().chain(self.after).any(test)
    }

    pub(crate) fn has_changed<P: PartialEq>(&self, part: impl Fn(&NodeVerdict) -> P) -> bool {
        let of = |node: Option<&StateWithVerdict>| node.map(|node| part(&node.verdict));
        of(self.before) != of(self.after)
    }
}

/// The delays after which a node needs another look, even if no object changes.
#[derive(Clone, Copy, Default)]
pub(crate) struct NodeTimes {
    pub(crate) next_check_after: Option<Duration>,
    /// The time that the config daemon still has to answer a new spec.
    pub(crate) answer_in: Option<Duration>,
}

/// A function that the table calls after each change, until it is dropped.
pub(crate) type TableReader = Arc<ReaderFunction>;
type ReaderFunction = dyn Fn(&VerdictChange<'_>) + Send + Sync;

/// The nodes that have a node state.
pub(crate) struct NodeTable {
    prefix: String,
    timeout: Duration,
    nodes: Cache<NodeSummary>,
    config: Cache<SriovOperatorConfig>,
    rows: Mutex<Rows>,
    readers: Mutex<Vec<Weak<ReaderFunction>>>,
    subscriptions: OnceLock<[Subscription; 4]>,
}

/// The table of the current leadership, which lives as long as a controller keeps it. Clones share
/// it.
#[derive(Clone, Default)]
pub(crate) struct SharedNodeTable(Arc<Mutex<Weak<NodeTable>>>);

impl SharedNodeTable {
    /// Returns the table that another controller uses, or a new one.
    pub(crate) fn get(&self, caches: &Caches, settings: &ComponentSettings) -> Arc<NodeTable> {
        let mut shared = self.0.lock();
        let table = shared
            .upgrade()
            .unwrap_or_else(|| NodeTable::start(caches, settings));
        *shared = Arc::downgrade(&table);
        table
    }
}

#[derive(Default)]
struct Rows {
    by_name: BTreeMap<Box<str>, Row>,
    /// The nodes whose phase is a failure, so that nobody has to search thousands of nodes for
    /// them.
    failed: BTreeSet<Box<str>>,
    /// The settings of the config, if it exists.
    daemon: Option<DaemonSettings>,
}

struct Row {
    /// The last version that the table has seen. The cache can have a later one, but the history
    /// needs all versions in order.
    state: Arc<Cached<NodeStateSummary>>,
    /// `None` while there is no Node, and before the first list of the config. The box saves
    /// memory, because the map is half empty.
    judged: Option<(Box<NodeHistory>, Arc<NodeVerdict>)>,
    /// The node may have rebooted before this replica became the leader.
    needs_events: bool,
}

impl Rows {
    fn get(&self, name: &str) -> Option<StateWithVerdict> {
        let row = self.by_name.get(name)?;
        Some(StateWithVerdict {
            state: Arc::clone(&row.state),
            verdict: Arc::clone(&row.judged.as_ref()?.1),
        })
    }

    fn history(&mut self, name: &str) -> Option<&mut NodeHistory> {
        Some(&mut self.by_name.get_mut(name)?.judged.as_mut()?.0)
    }

    fn set_state(&mut self, change: &CacheChange<'_, NodeStateSummary>) {
        let name = &change.key.name;
        match (self.by_name.get_mut(name), change.after) {
            (Some(row), Some(state)) if row.state.uid == state.uid => row.state = Arc::clone(state),
            (_, Some(state)) => {
                let row = Row {
                    state: Arc::clone(state),
                    judged: None,
                    needs_events: state.is_in_progress,
                };
                self.by_name.insert(name.clone(), row);
            }
            (_, None) => drop(self.by_name.remove(name)),
        }
    }
}

impl NodeTable {
    /// Creates a table that follows the caches until it is dropped.
    fn start(caches: &Caches, settings: &ComponentSettings) -> Arc<Self> {
        let table = Arc::new(Self {
            prefix: settings.resource_prefix.clone(),
            timeout: settings.node_progress_timeout,
            nodes: caches.nodes(),
            config: caches.config(),
            rows: Mutex::default(),
            readers: Mutex::default(),
            subscriptions: OnceLock::new(),
        });
        let subscriptions = [
            table.follow(&caches.config(), |table, change| {
                table.set_daemon(change.after.map(|config| (&config.spec).into()));
            }),
            table.follow(&caches.node_states(), |table, change| {
                table.update(&change.key.name, |rows| rows.set_state(change));
            }),
            table.follow(&caches.nodes(), |table, change| {
                table.update(&change.key.name, |_| ());
            }),
            table.follow(&component_pods(caches), |table, change| {
                let is_new = change.before.is_none_or(|before| before.node.is_none());
                if is_new
                    && let Some(pod) = change.after
                    && let (Some(node), Some(created)) = (&pod.node, pod.plugin_since)
                {
                    table.change_history(node, |history| history.record_plugin_pod(created));
                }
            }),
        ];
        table.subscriptions.get_or_init(|| subscriptions);
        table
    }

    fn follow<T: Send + Sync + 'static>(
        self: &Arc<Self>,
        cache: &Cache<T>,
        on_change: impl Fn(&Self, &CacheChange<'_, T>) + Send + Sync + 'static,
    ) -> Subscription {
        let table = Arc::downgrade(self);
        cache.subscribe(move |change| {
            if let Some(table) = table.upgrade() {
                on_change(&table, change);
            }
        })
    }

    /// Calls `on_change` after each change, until the result is dropped. `on_change` must not wait.
    #[must_use]
    pub(crate) fn subscribe(
        &self,
        on_change: impl Fn(&VerdictChange<'_>) + Send + Sync + 'static,
    ) -> TableReader {
        let reader: TableReader = Arc::new(on_change);
        self.readers.lock().push(Arc::downgrade(&reader));
        reader
    }

    /// Returns the verdict about a node, if it has a Node and a node state.
    pub(crate) fn get(&self, name: &str) -> Option<StateWithVerdict> {
        self.rows.lock().get(name)
    }

    /// Returns the success that this leader has seen since this node state got its spec.
    pub(crate) fn success(&self, name: &str, state: &Cached<NodeStateSummary>) -> SeenSuccess {
        let rows = self.rows.lock();
        rows.by_name
            .get(name)
            .filter(|row| row.state.uid == state.uid && row.state.generation == state.generation)
            .and_then(|row| row.judged.as_ref())
            .map_or_default(|it| it.0.success())
    }

    /// Returns the nodes whose phase is a failure, sorted by name.
    pub(crate) fn failed(&self) -> Vec<(Box<str>, StateWithVerdict)> {
        let rows = self.rows.lock();
        rows.failed
            .iter()
            .filter_map(|name| Some((name.clone(), rows.get(name)?)))
            .collect()
    }

    /// Judges a node again, because time has passed. The caller calls this again after
    /// [`NodeTimes::next_check_after`].
    pub(crate) fn refresh(&self, name: &str) -> NodeTimes {
        self.update(name, |_| ())
    }

    /// Returns true once for a node that can have rebooted for its spec before this replica first
    /// saw it.
    pub(crate) fn take_needs_events(&self, name: &str) -> bool {
        let mut rows = self.rows.lock();
        let row = rows.by_name.get_mut(name);
        row.is_some_and(|row| std::mem::take(&mut row.needs_events))
            && rows.history(name).is_some_and(|it| it.may_have_rebooted())
    }

    /// Records the time and the count of each Event about a reboot.
    pub(crate) fn record_reboot_events(&self, name: &str, events: Vec<(Option<Timestamp>, u32)>) {
        if let (Some(node), Some(judged)) = (self.nodes.get("", name), self.get(name)) {
            self.change_history(name, |history| {
                history.record_reboot_events(events, &node, &judged.state);
            });
        }
    }

    /// Judges all nodes again if the settings are new.
    fn set_daemon(&self, daemon: Option<DaemonSettings>) {
        let mut rows = self.rows.lock();
        if std::mem::replace(&mut rows.daemon, daemon) == daemon {
            return;
        }
        let names: Vec<_> = rows.by_name.keys().cloned().collect();
        drop(rows);
        for name in names {
            self.refresh(&name);
        }
    }

    fn change_history(&self, name: &str, change: impl FnOnce(&mut NodeHistory)) {
        self.update(name, |rows| {
            if let Some(history) = rows.history(name) {
                change(history);
            }
        });
    }

    /// Applies a change, judges the node, and tells the readers about the result.
    fn update(&self, name: &str, change: impl FnOnce(&mut Rows)) -> NodeTimes {
        let mut rows = self.rows.lock();
        let before = rows.get(name);
        change(&mut rows);
        let daemon = rows.daemon;
        let times = rows
            .by_name
            .get_mut(name)
            .map(|row| self.judge(name, row, daemon));
        let after = rows.get(name);
        if after
            .as_ref()
            .is_some_and(|it| it.verdict.phase.is_failure())
        {
            rows.failed.insert(name.into());
        } else {
            rows.failed.remove(name);
        }
        drop(rows);
        if before.as_ref().map(parts_for_readers) != after.as_ref().map(parts_for_readers) {
            self.wake(&VerdictChange {
                name,
                before: before.as_ref(),
                after: after.as_ref(),
            });
        }
        times.unwrap_or_default()
    }

    fn judge(&self, name: &str, row: &mut Row, daemon: Option<DaemonSettings>) -> NodeTimes {
        let known = row.judged.take();
        let Some(node) = self.nodes.get("", name) else {
            return NodeTimes::default();
        };
        // Wait for the first list of the config. A verdict without it would soon be corrected, and
        // the correction would count as progress of the node.
        if daemon.is_none() && !self.config.health().is_filled() {
            return NodeTimes::default();
        }
        let state = &row.state;
        let now = time::now();
        let mut history = match known {
            Some((history, _)) => history,
            // Without a stored time, the phase begins now. The times of the objects can be old for
            // many harmless reasons.
            None => NodeHistory::recover(&node, state, Some(time::whole_second(now))).into(),
        };
        let settings = JudgeSettings {
            timeout: Some(self.timeout),
            prefix: Some(&self.prefix),
            daemon,
        };
        let verdict = history.judge(&node, state, settings, now);
        let times = NodeTimes {
            next_check_after: history.next_check_after(state, self.timeout, now),
            answer_in: history.answer_in(state, now),
        };
        row.judged = Some((history, Arc::new(verdict)));
        times
    }

    fn wake(&self, change: &VerdictChange<'_>) {
        let mut readers = self.readers.lock();
        readers.retain(|reader| reader.upgrade().inspect(|read| read(change)).is_some());
    }
}

fn parts_for_readers(node: &StateWithVerdict) -> impl PartialEq + use<'_> {
    (&node.verdict, &node.state.written, &node.state.nics)
}
