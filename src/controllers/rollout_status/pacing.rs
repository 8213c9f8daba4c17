//! Keeps the work for the status of a large rollout proportional to its nodes.
//!
//! A rollout with more nodes also takes longer. So any work that each node causes in each second
//! grows with the square of the nodes.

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
/// For each this many nodes, an unfinished policy or pool keeps its counts for one second.
const NODES_PER_SECOND: u64 = 500;
const LONGEST_PAUSE: Duration = Duration::from_secs(20);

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

/// The earliest time of the next count of the nodes, by the uid of a policy or pool.
#[derive(Default)]
pub(super) struct CountTimes(Mutex<HashMap<Box<str>, Instant>>);

impl CountTimes {
    /// Returns how long an object keeps its status, or `None` if its nodes are counted now. An
    /// edited or finished object never waits, so an old status never claims a success.
    pub(super) fn wait_or_begin(&self, uid: &str, stored: &StoredStatus) -> Option<Duration> {
        let is_current = stored.conditions.verdict.generation == stored.generation;
        let is_unfinished = stored.ready_nodes < stored.matched_nodes;
        let seconds = stored.matched_nodes?.unsigned_abs() / NODES_PER_SECOND;
        if !is_current || !is_unfinished || seconds == 0 {
            return None;
        }
        let now = Instant::now();
        let mut times = self.0.lock();
        times.retain(|_, next| *next > now);
        if let Some(next) = times.get(uid) {
            return Some(*next - now);
        }
        times.insert(
            uid.into(),
            now + Duration::from_secs(seconds).min(LONGEST_PAUSE),
        );
        None
    }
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
            assert_eq!(times.wait_or_begin("a", &stored), None);
            let left = times.wait_or_begin("a", &stored);
            assert_eq!(left, seconds.map(Duration::from_secs), "{stored:?}");
            assert_eq!(times.wait_or_begin("b", &stored), None);
            sleep(left.unwrap_or_default()).await;
            assert_eq!(times.wait_or_begin("a", &stored), None);
        }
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
