//! The keys that wait for a reconcile. Each key is in the queue once, and is reconciled by one
//! worker at a time. After a failure, the key waits for a backoff that grows with each failure.
//!
//! The `Controller` of kube is not sufficient, because it does not reconcile deleted objects.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    hash::Hash,
    sync::Arc,
    time::Duration,
};

use parking_lot::Mutex;
use tokio::{
    sync::Notify,
    time::{Instant, sleep_until},
};

/// The first backoff after a failure. It doubles with each failure in a row.
const FIRST_RETRY: Duration = Duration::from_millis(200);

/// The result of a reconcile.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReconcileOutcome {
    /// Nothing to do until a cache changes.
    Done,
    /// Reconcile again after this time, even if no cache changes.
    RequeueAfter(Duration),
    /// Something failed that may work later. Reconcile again after a backoff that grows with each
    /// failure in a row.
    Retry,
}

impl ReconcileOutcome {
    /// Returns the outcome with which the next reconcile comes after this delay at the latest.
    #[must_use]
    pub(crate) fn requeue_within(self, delay: Option<Duration>) -> Self {
        match (self, delay) {
            (Self::Done, Some(delay)) => Self::RequeueAfter(delay),
            (Self::RequeueAfter(own), Some(delay)) => Self::RequeueAfter(own.min(delay)),
            (outcome, _) => outcome,
        }
    }
}

/// A queue of keys. Clones are the same queue.
pub(crate) struct Queue<K>(Arc<SharedQueue<K>>);

struct SharedQueue<K> {
    state: Mutex<QueueState<K>>,
    added: Notify,
    longest_retry: Duration,
}

struct QueueState<K> {
    /// The due time of each waiting key, in order of time and by key. Unlike hash maps, trees
    /// shrink after a burst.
    order: BTreeSet<(Instant, K)>,
    due: BTreeMap<K, Instant>,
    /// The keys whose reconcile runs, and when they are due again if they were added meanwhile.
    running: HashMap<K, Option<Instant>>,
    failures: HashMap<K, u32>,
}

impl<K> Clone for Queue<K> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<K> Queue<K> {
    /// Creates an empty queue. `longest_retry` limits the backoff after a failure.
    pub(crate) fn new(longest_retry: Duration) -> Self {
        let state = QueueState {
            order: BTreeSet::new(),
            due: BTreeMap::new(),
            running: HashMap::new(),
            failures: HashMap::new(),
        };
        Self(Arc::new(SharedQueue {
            state: Mutex::new(state),
            added: Notify::new(),
            longest_retry,
        }))
    }
}

impl<K: Clone + Eq + Hash + Ord> Queue<K> {
    /// Makes `key` due now, even if it waits for a retry.
    pub(crate) fn add(&self, key: K) {
        self.add_at(key, Instant::now());
    }

    /// Makes `key` due after a delay, unless it is due earlier.
    pub(crate) fn add_after(&self, key: K, delay: Duration) {
        self.add_at(key, Instant::now() + delay);
    }

    /// Returns true if a key is due and waits for a worker.
    pub(crate) fn has_due_key(&self) -> bool {
        let state = self.0.state.lock();
        state
            .order
            .first()
            .is_some_and(|(due, _)| *due <= Instant::now())
    }

    /// Waits for the next key that is due. The caller reconciles it, and then calls [`Self::done`].
    pub(crate) async fn next(&self) -> K {
        loop {
            let added = self.0.added.notified();
            let first = {
                let mut state = self.0.state.lock();
                if let Some(key) = state.take(Instant::now()) {
                    return key;
                }
                state.order.first().map(|(due, _)| *due)
            };
            match first {
                Some(due) => tokio::select! {
                    biased;
                    () = sleep_until(due) => {}
                    () = added => {}
                },
                None => added.await,
            }
        }
    }

    /// Records the outcome of a reconcile.
    pub(crate) fn done(&self, key: K, outcome: ReconcileOutcome) {
        if outcome != ReconcileOutcome::Retry {
            self.0.state.lock().failures.remove(&key);
        }
        self.release(key, outcome);
    }

    /// Like [`Self::done`], but the earlier failures of the key still count.
    pub(crate) fn release(&self, key: K, outcome: ReconcileOutcome) {
        let mut state = self.0.state.lock();
        let added = state.running.remove(&key).flatten();
        let delay = match outcome {
            ReconcileOutcome::Done => None,
            ReconcileOutcome::RequeueAfter(delay) => Some(delay),
            ReconcileOutcome::Retry => {
                let failures = state.failures.entry(key.clone()).or_default();
                *failures = failures.saturating_add(1);
                Some(retry_after(*failures).min(self.0.longest_retry))
            }
        };
        let due = delay.map(|delay| Instant::now() + delay);
        if let Some(due) = added.into_iter().chain(due).min() {
            state.wait(key, due);
            drop(state);
            self.0.added.notify_one();
        }
    }

    fn add_at(&self, key: K, due: Instant) {
        let mut state = self.0.state.lock();
        match state.running.get_mut(&key) {
            Some(again) => *again = Some(again.map_or(due, |before| before.min(due))),
            None => state.wait(key, due),
        }
        drop(state);
        self.0.added.notify_one();
    }
}

impl<K: Clone + Eq + Hash + Ord> QueueState<K> {
    fn wait(&mut self, key: K, due: Instant) {
        if let Some(before) = self.due.get(&key).copied() {
            if before <= due {
                return;
            }
            self.order.remove(&(before, key.clone()));
        }
        self.due.insert(key.clone(), due);
        self.order.insert((due, key));
    }

    fn take(&mut self, now: Instant) -> Option<K> {
        if self.order.first().is_none_or(|(due, _)| *due > now) {
            return None;
        }
        let (_, key) = self.order.pop_first()?;
        self.due.remove(&key);
        self.running.insert(key.clone(), None);
        Some(key)
    }
}

fn retry_after(failures: u32) -> Duration {
    FIRST_RETRY.saturating_mul(1 << failures.saturating_sub(1).min(16))
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    const LONGEST_RETRY: Duration = Duration::from_secs(2);

    fn now(queue: &Queue<u8>) -> Option<u8> {
        queue.next().now_or_never()
    }

    #[tokio::test(start_paused = true)]
    async fn a_key_waits_once_and_is_worked_on_once_at_a_time() {
        let queue = Queue::new(LONGEST_RETRY);
        queue.add(1);
        queue.add(1);
        assert_eq!(now(&queue), Some(1));
        queue.add(1);
        assert_eq!(now(&queue), None, "it is being worked on");
        queue.done(1, ReconcileOutcome::Done);
        assert_eq!(now(&queue), Some(1), "it changed meanwhile");
        queue.done(1, ReconcileOutcome::Done);
        assert_eq!(now(&queue), None);
    }

    #[tokio::test(start_paused = true)]
    async fn retries_are_backed_off() {
        let queue = Queue::new(LONGEST_RETRY);
        queue.add(1);
        assert_eq!(queue.next().await, 1);
        for delay in [200, 400, 800, 1600, 2000, 2000] {
            let failed = Instant::now();
            queue.done(1, ReconcileOutcome::Retry);
            assert_eq!(queue.next().await, 1);
            assert_eq!(failed.elapsed().as_millis() / 10, delay / 10);
        }
        queue.done(1, ReconcileOutcome::Done);
        queue.add(1);
        assert_eq!(queue.next().await, 1);
        let failed = Instant::now();
        queue.done(1, ReconcileOutcome::Retry);
        assert_eq!(queue.next().await, 1);
        assert_eq!(failed.elapsed().as_millis() / 10, 20, "after a success");
    }

    #[tokio::test(start_paused = true)]
    async fn a_change_does_not_wait_for_a_retry() {
        let queue = Queue::new(LONGEST_RETRY);
        queue.add(1);
        assert_eq!(now(&queue), Some(1));
        queue.done(1, ReconcileOutcome::Retry);
        assert_eq!(now(&queue), None);
        queue.add(1);
        assert_eq!(now(&queue), Some(1));
    }

    #[tokio::test(start_paused = true)]
    async fn the_earliest_of_several_times_counts() {
        let queue = Queue::new(LONGEST_RETRY);
        let start = Instant::now();
        queue.add_after(1, Duration::from_secs(60));
        queue.add_after(1, Duration::from_secs(5));
        queue.add_after(1, Duration::from_secs(30));
        assert_eq!(queue.next().await, 1);
        assert_eq!(start.elapsed().as_secs(), 5);
        queue.add_after(1, Duration::from_secs(9));
        queue.done(1, ReconcileOutcome::RequeueAfter(Duration::from_secs(7)));
        assert_eq!(queue.next().await, 1);
        assert_eq!(start.elapsed().as_secs(), 12);
    }
}
