//! Keeps the times of the waits in [`crate::rules::rollout::change::waits`].

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use parking_lot::Mutex;

use crate::{
    base::time,
    rules::rollout::{
        change::waits::{Absence, AbsenceTimers, edits_end_at},
        terms::NodeWait,
    },
};

fn now() -> Instant {
    tokio::time::Instant::now().into_std()
}

/// The times of all waits. Clones share them.
#[derive(Clone, Default)]
pub(super) struct WaitTimes(Arc<Mutex<Times>>);

#[derive(Default)]
struct Times {
    last_edit: Option<Instant>,
    /// The time since which each node waits for further edits.
    awaiting_edits: BTreeMap<Box<str>, Instant>,
    absences: BTreeMap<Box<str>, AbsenceTimers>,
    /// The time before the last successful lists of policies and pools.
    listed_at: Option<Instant>,
}

impl WaitTimes {
    /// Records that a policy or a pool has changed.
    pub(super) fn record_edit(&self) {
        self.0.lock().last_edit = Some(now());
    }

    /// Ends the wait of a node for further edits. Returns its beginning, and the time that is left.
    pub(super) fn take_edit_wait(&self, node: &str) -> (Instant, Duration) {
        let mut times = self.0.lock();
        let now = now();
        let since = times.awaiting_edits.remove(node).unwrap_or(now);
        let end = times
            .last_edit
            .map_or(now, |last| edits_end_at(since, last));
        (since, end.saturating_duration_since(now))
    }

    /// Lets the next reconcile of a node continue the wait that began at this time.
    pub(super) fn continue_edit_wait(&self, node: &str, since: Instant) {
        self.0.lock().awaiting_edits.insert(node.into(), since);
    }

    /// Records the absences of a node, see [`AbsenceTimers::record`].
    pub(super) fn record_absences(
        &self,
        node: &str,
        absences: Vec<Absence>,
    ) -> Option<(NodeWait, Option<Instant>)> {
        let mut times = self.0.lock();
        if absences.is_empty() {
            times.absences.remove(node);
            return None;
        }
        let timers = times.absences.entry(node.into()).or_default();
        timers.record(absences, now(), time::now())
    }

    /// Returns true if the policies and pools were listed after this time.
    pub(super) fn is_listed_since(&self, time: Instant) -> bool {
        self.0.lock().listed_at >= Some(time)
    }

    /// Records successful lists of the policies and pools that began at this time.
    pub(super) fn record_lists(&self, began: Instant) {
        let mut times = self.0.lock();
        times.listed_at = times.listed_at.max(Some(began));
    }

    /// Forgets a node without a config daemon. Its waits begin again when the config daemon
    /// returns.
    pub(super) fn forget(&self, node: &str) {
        let mut times = self.0.lock();
        times.awaiting_edits.remove(node);
        times.absences.remove(node);
    }
}
