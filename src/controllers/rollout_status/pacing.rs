//! Keeps the work for the status of a large rollout proportional to its nodes.
//!
//! A rollout with more nodes also takes longer. So any work that each node causes in each second
//! grows with the square of the nodes.
//!
//! The status of a policy or pool lags further while the operator writes the conditions of
//! thousands of node states, because they share one queue.

use std::{
    collections::{BTreeSet, HashMap},
    time::Duration,
};

use parking_lot::Mutex;
use tokio::{
    sync::Notify,
    time::{Instant, sleep},
};

use crate::rules::rollout::stored::StoredStatus;

/// The interval of the checks for the end of a backlog of specs.
const BACKLOG_CHECK: Duration = Duration::from_secs(1);
/// The delay between two counts of a policy or pool grows by one second with this many nodes.
const NODES_PER_DELAY_SECOND: u64 = 500;
const LONGEST_DELAY: Duration = Duration::from_secs(20);

/// The nodes whose conditions wait for the end of a backlog of specs.
#[derive(Default)]
pub(super) struct DeferredNodes {
    names: Mutex<BTreeSet<Box<str>>>,
    added: Notify,
}

impl DeferredNodes {
    pub(super) fn add(&self, name: &str) {
        self.names.lock().insert(name.into());
        self.added.notify_one();
    }

    /// Waits until a node was added and the backlog has ended, and returns all nodes.
    pub(super) async fn take_after(&self, has_backlog: impl Fn() -> bool) -> BTreeSet<Box<str>> {
        self.added.notified().await;
        while has_backlog() {
            sleep(BACKLOG_CHECK).await;
        }
        std::mem::take(&mut *self.names.lock())
    }
}

/// The time of the last complete count of the nodes, by the uid of a policy or pool.
#[derive(Default)]
pub(super) struct CountTimes(Mutex<HashMap<Box<str>, Instant>>);

impl CountTimes {
    /// Returns how long an object keeps its status, or `None` if its nodes are counted now.
    pub(super) fn time_left(&self, uid: &str, stored: &StoredStatus) -> Option<Duration> {
        let delay = delay_between_counts(stored)?;
        let counted_at = *self.0.lock().get(uid)?;
        let left = delay.saturating_sub(counted_at.elapsed());
        (!left.is_zero()).then_some(left)
    }

    /// Records that the API server has this status. Only then may a delay begin, because a count
    /// must be repeated soon if it has found pending nodes, or if its write has failed.
    pub(super) fn record(&self, uid: &str, stored: &StoredStatus) {
        if delay_between_counts(stored).is_none() {
            return;
        }
        let mut times = self.0.lock();
        times.retain(|_, counted_at| counted_at.elapsed() < LONGEST_DELAY);
        times.insert(uid.into(), Instant::now());
    }
}

/// Returns the delay between two counts. An edited or finished object has none, so that an old
/// status never claims a success.
fn delay_between_counts(stored: &StoredStatus) -> Option<Duration> {
    let is_current = stored.conditions.generation == stored.generation;
    let is_unfinished = stored.ready_nodes < stored.matched_nodes;
    let seconds = stored.matched_nodes?.unsigned_abs() / NODES_PER_DELAY_SECOND;
    if !is_current || !is_unfinished || seconds == 0 {
        return None;
    }
    Some(Duration::from_secs(seconds).min(LONGEST_DELAY))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(ready: i64, matched: i64) -> StoredStatus {
        StoredStatus {
            ready_nodes: Some(ready),
            matched_nodes: Some(matched),
            ..StoredStatus::default()
        }
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_large_and_unfinished_object_keeps_its_counts() {
        let edited = StoredStatus {
            generation: Some(2),
            ..status(0, 5000)
        };
        for (stored, seconds) in [
            (status(0, 5000), Some(10)),
            (status(0, i64::MAX), Some(20)),
            (status(0, 499), None),
            (status(5000, 5000), None),
            (edited, None),
        ] {
            let times = CountTimes::default();
            assert_eq!(times.time_left("a", &stored), None);
            times.record("a", &stored);
            let left = times.time_left("a", &stored);
            assert_eq!(left, seconds.map(Duration::from_secs), "{stored:?}");
            assert_eq!(times.time_left("b", &stored), None);
            sleep(left.unwrap_or_default()).await;
            assert_eq!(times.time_left("a", &stored), None);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn an_edit_ends_the_delay() {
        let times = CountTimes::default();
        times.record("a", &status(0, 5000));
        let edited = StoredStatus {
            generation: Some(2),
            ..status(0, 5000)
        };
        assert_eq!(times.time_left("a", &edited), None);
    }

    #[tokio::test(start_paused = true)]
    async fn deferred_nodes_return_once_after_the_backlog() {
        let nodes = DeferredNodes::default();
        let end = Instant::now() + Duration::from_secs(30);
        for name in ["b", "a", "b"] {
            nodes.add(name);
        }
        let taken = nodes.take_after(|| Instant::now() < end).await;
        assert_eq!(taken, BTreeSet::from(["a".into(), "b".into()]));
        assert!(Instant::now() >= end);
        nodes.add("c");
        assert_eq!(
            nodes.take_after(|| false).await,
            BTreeSet::from(["c".into()])
        );
    }
}
