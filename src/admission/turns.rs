//! Runs large or expensive reviews one at a time, and divides the time between the client
//! addresses.
//!
//! Everybody who reaches the port can send thousands of reviews. Without turns, all of them would
//! be ready to run, and a review of an API server, a probe and the Lease would wait for all of
//! them. The next turn goes to the address that will have used the least time after its next review
//! (fair queuing). So the short reviews of an API server do not wait for a long review of each
//! other address.
//!
//! The turns run on their own thread. As tasks, each turn would wait for all busy connections, and
//! a long turn would delay the probes.

use std::{
    collections::{BTreeMap, HashMap},
    mem,
    net::IpAddr,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
    task::{Context, Poll, Wake, Waker},
    time::{Duration, Instant},
};

use parking_lot::Mutex;
use tokio::{
    sync::{Notify, oneshot},
    task::spawn_blocking,
    time::{self, timeout_at},
};
use tracing::instrument::WithSubscriber;

/// The number of addresses above which the used time of idle addresses is forgotten.
const MAX_CLIENTS: usize = 4096;

/// The expected time of a review for each byte. It only decides the order, because an address is
/// charged the time that it has used.
const TIME_PER_BYTE: Duration = Duration::from_nanos(100);

/// The turns of reviews. Clones share the turns.
#[derive(Clone, Default)]
pub(super) struct ReviewTurns(Arc<Mutex<WaitingReviews>>);

/// The reason why a review has no result.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum TurnError {
    /// The review has waited too long for a turn.
    Late,
    Panicked,
}

#[derive(Default)]
struct WaitingReviews {
    /// True while a thread runs the turns. If false, no review waits.
    is_running: bool,
    /// The addresses that wait, or that have used more than `least_used`.
    clients: HashMap<IpAddr, ClientReviews>,
    /// The least used time of the waiting addresses at the last turn. An address begins with this
    /// time, so that it cannot save time while it is idle.
    least_used: Duration,
    /// The number of the last review.
    last: u64,
}

struct ClientReviews {
    used: Duration,
    /// The waiting reviews by number, each with its expected time.
    waiting: BTreeMap<u64, (Duration, ReviewStep)>,
}

/// The work of a review in one turn.
type ReviewStep = Box<dyn FnOnce() + Send>;

/// A waiting review, which leaves the queue when this is dropped. An untrusted client can cancel
/// thousands of reviews in a second. If they stayed in the queue, they would use memory and delay
/// the other reviews of their address.
struct QueuedReview<'a> {
    turns: &'a ReviewTurns,
    client: IpAddr,
    number: u64,
}

/// Signals that a review can continue after it has waited, for example for the API server.
#[derive(Default)]
struct ReviewWaker(Notify);

impl ReviewTurns {
    /// Runs `work` for a review with this size. It has a turn only while it computes, and not while
    /// it waits. It waits for a turn only until `last_turn`.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        client: IpAddr,
        bytes: usize,
        last_turn: time::Instant,
        work: impl Future<Output = T> + Send + 'static,
    ) -> Result<T, TurnError> {
        let mut work = Box::pin(work.with_current_subscriber());
        let woken = Arc::new(ReviewWaker::default());
        loop {
            let waker = Waker::from(Arc::clone(&woken));
            let (sender, mut receiver) = oneshot::channel();
            let step = move || {
                let polled = work.as_mut().poll(&mut Context::from_waker(&waker));
                // Fails if the client has canceled the review meanwhile.
                let _ = sender.send((work, polled));
            };
            let queued = self.enqueue(client, bytes, Box::new(step));
            let stepped = match timeout_at(last_turn, &mut receiver).await {
                Ok(stepped) => stepped,
                Err(_) if queued.remove().is_some() => return Err(TurnError::Late),
                // The turn has begun.
                Err(_) => receiver.await,
            };
            work = match stepped.map_err(|_| TurnError::Panicked)? {
                (_, Poll::Ready(output)) => return Ok(output),
                (work, Poll::Pending) => work,
            };
            woken.0.notified().await;
        }
    }

    /// Adds a step to the queue, and starts the thread if it does not run.
    fn enqueue(&self, client: IpAddr, bytes: usize, step: ReviewStep) -> QueuedReview<'_> {
        let (number, was_running) = {
            let mut waiting = self.0.lock();
            let number = waiting.add(client, bytes, step);
            let was_running = mem::replace(&mut waiting.is_running, true);
            (number, was_running)
        };
        if !was_running {
            let turns = self.clone();
            spawn_blocking(move || turns.run_steps());
        }
        QueuedReview {
            turns: self,
            client,
            number,
        }
    }

    /// Runs the steps until the queue is empty.
    #[expect(
        clippy::disallowed_methods,
        reason = "virtual time does not count CPU time"
    )]
    fn run_steps(&self) {
        loop {
            let next = self.0.lock().take();
            let Some((client, step)) = next else { return };
            let started = Instant::now();
            // A panic drops the sender of the step, so that only its own review fails.
            let _ = catch_unwind(AssertUnwindSafe(step));
            self.0.lock().client(client).used += started.elapsed();
        }
    }
}

impl WaitingReviews {
    fn client(&mut self, client: IpAddr) -> &mut ClientReviews {
        self.clients.entry(client).or_insert(ClientReviews {
            used: self.least_used,
            waiting: BTreeMap::new(),
        })
    }

    /// Adds a review, and returns its number.
    fn add(&mut self, client: IpAddr, bytes: usize, step: ReviewStep) -> u64 {
        self.last += 1;
        let number = self.last;
        let expected = TIME_PER_BYTE.saturating_mul(u32::try_from(bytes).unwrap_or(u32::MAX));
        self.client(client).waiting.insert(number, (expected, step));
        number
    }

    /// Removes a review. Returns `None` if the review has had its turn already.
    fn remove(&mut self, client: IpAddr, number: u64) -> Option<ReviewStep> {
        let (_, step) = self.clients.get_mut(&client)?.waiting.remove(&number)?;
        Some(step)
    }

    /// Removes the first review of the address that will have used the least time afterwards.
    fn take(&mut self) -> Option<(IpAddr, ReviewStep)> {
        let least_used = self.least_used;
        let is_full = self.clients.len() > MAX_CLIENTS;
        self.clients.retain(|_, client| {
            !client.waiting.is_empty() || (client.used > least_used && !is_full)
        });
        let waiting = self
            .clients
            .values()
            .filter(|client| !client.waiting.is_empty());
        let least_used = waiting.map(|client| client.used).min();
        self.is_running = least_used.is_some();
        self.least_used = least_used?;
        let waiting = self.clients.iter_mut().filter_map(|(address, client)| {
            let (number, (expected, _)) = client.waiting.first_key_value()?;
            Some(((client.used + *expected, *number), *address, client))
        });
        let (_, address, next) = waiting.min_by_key(|(order, ..)| *order)?;
        let (_, (_, step)) = next.waiting.pop_first()?;
        Some((address, step))
    }
}

impl QueuedReview<'_> {
    /// Removes the review from the queue. Returns `None` if its turn has begun.
    fn remove(&self) -> Option<ReviewStep> {
        self.turns.0.lock().remove(self.client, self.number)
    }
}

impl Drop for QueuedReview<'_> {
    fn drop(&mut self) {
        // Dropped without the lock, because this frees the body of the review.
        drop(self.remove());
    }
}

impl Wake for ReviewWaker {
    fn wake(self: Arc<Self>) {
        self.0.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use std::{net::Ipv4Addr, sync::mpsc};

    use futures::{FutureExt, future::join_all};
    use tokio::time::{Instant, sleep};

    use super::*;

    fn client(last: u8) -> IpAddr {
        Ipv4Addr::new(10, 0, 0, last).into()
    }

    fn in_a_minute() -> Instant {
        Instant::now() + Duration::from_secs(60)
    }

    /// Returns the address of the first turn. Each review has an address, the milliseconds that it
    /// has used, and a size.
    fn first_of(reviews: impl IntoIterator<Item = (u8, u64, usize)>) -> IpAddr {
        let mut waiting = WaitingReviews::default();
        for (last, used, bytes) in reviews {
            waiting.client(client(last)).used = Duration::from_millis(used);
            waiting.add(client(last), bytes, Box::new(|| {}));
        }
        waiting.take().unwrap().0
    }

    #[test]
    fn the_address_that_has_used_the_least_time_is_next() {
        let flood = (1..=32).map(|last| (last, 100, 0));
        assert_eq!(first_of(flood.chain([(100, 0, 0)])), client(100));
        assert_eq!(first_of([(2, 0, 0), (1, 0, 0)]), client(2));
    }

    #[test]
    fn a_small_review_does_not_wait_for_the_first_large_review_of_each_address() {
        let flood = (1..=32).map(|last| (last, 0, 100_000));
        assert_eq!(first_of(flood.chain([(100, 0, 3_000)])), client(100));
    }

    #[tokio::test]
    async fn an_idle_address_saves_no_time() {
        let turns = ReviewTurns::default();
        let work = || async { std::thread::sleep(Duration::from_millis(10)) };
        let mut reviews =
            [(); 3].map(|()| Box::pin(turns.run(client(1), 0, in_a_minute(), work())));
        // All reviews are in the queue before the first turn.
        turns.0.lock().is_running = true;
        for review in &mut reviews {
            assert!(review.now_or_never().is_none());
        }
        turns.run_steps();
        assert!(turns.0.lock().client(client(2)).used >= Duration::from_millis(20));
    }

    #[tokio::test]
    async fn a_review_that_gives_up_leaves_the_queue() {
        let turns = ReviewTurns::default();
        // No thread starts.
        turns.0.lock().is_running = true;
        let mut waiting = Box::pin(turns.run(client(1), 0, in_a_minute(), async {}));
        assert!((&mut waiting).now_or_never().is_none());
        for last in [1, 2, 2] {
            assert!(
                turns
                    .run(client(last), 0, in_a_minute(), async {})
                    .now_or_never()
                    .is_none()
            );
        }
        assert!(turns.0.lock().take().is_some());
        assert!(turns.0.lock().take().is_none());
    }

    /// The only thread of the runtime is blocked, as if it served a flood.
    #[tokio::test]
    async fn the_turns_do_not_wait_for_other_tasks() {
        let turns = ReviewTurns::default();
        let (sender, receiver) = mpsc::channel();
        let mut reviews: Vec<_> = (1..=32)
            .map(|last| {
                let sender = sender.clone();
                Box::pin(turns.run(
                    client(last),
                    0,
                    in_a_minute(),
                    async move { sender.send(()) },
                ))
            })
            .collect();
        for review in &mut reviews {
            review.now_or_never();
        }
        for _ in &reviews {
            receiver.recv_timeout(Duration::from_secs(30)).unwrap();
        }
    }

    #[tokio::test]
    async fn a_panic_ends_only_its_own_review() {
        let turns = ReviewTurns::default();
        let failed: Result<(), _> = turns
            .run(client(1), 0, in_a_minute(), async { panic!("a bug") })
            .await;
        assert_eq!(failed, Err(TurnError::Panicked));
        assert_eq!(
            turns.run(client(1), 0, in_a_minute(), async { 1 }).await,
            Ok(1)
        );
    }

    #[tokio::test(start_paused = true)]
    async fn work_that_waits_has_no_turn() {
        let turns = ReviewTurns::default();
        let begun = Instant::now();
        join_all(
            [(); 3].map(|()| turns.run(client(1), 0, in_a_minute(), sleep(Duration::from_secs(1)))),
        )
        .await;
        assert_eq!(begun.elapsed(), Duration::from_secs(1));
    }

    #[tokio::test(start_paused = true)]
    async fn the_wait_for_a_turn_is_limited() {
        let turns = ReviewTurns::default();
        // No thread starts.
        turns.0.lock().is_running = true;
        let begun = Instant::now();
        assert_eq!(
            turns.run(client(1), 0, in_a_minute(), async {}).await,
            Err(TurnError::Late)
        );
        assert_eq!(begun.elapsed(), Duration::from_secs(60));
    }

    #[tokio::test(start_paused = true)]
    async fn a_turn_can_be_longer_than_the_wait() {
        let turns = ReviewTurns::default();
        turns.0.lock().is_running = true;
        let mut review = Box::pin(turns.run(client(1), 0, in_a_minute(), async { 1 }));
        assert!((&mut review).now_or_never().is_none());
        let (_, step) = turns.0.lock().take().unwrap();
        sleep(Duration::from_secs(120)).await;
        assert!((&mut review).now_or_never().is_none());
        step();
        assert_eq!(review.await, Ok(1));
    }
}
