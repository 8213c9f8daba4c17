//! Runs large or expensive reviews one at a time, and divides the time between the client addresses.
//!
//! Everybody who reaches the port can send thousands of reviews. Without turns, all of them would be ready to run, and a review of an
//! API server, a probe and the Lease would wait for all of them. The next turn goes to the address that will have used the least
//! time after its next review (fair queuing). So the short reviews of an API server do not wait for a long review of each other address.

use std::{
    collections::{BTreeMap, HashMap},
    mem,
    net::IpAddr,
    pin::pin,
    sync::Arc,
    task::Poll,
    time::{Duration, Instant},
};

use futures::{FutureExt, future::poll_fn};
use parking_lot::Mutex;
use tokio::{
    runtime::{Handle, RuntimeFlavor},
    sync::oneshot,
    task::{block_in_place, yield_now},
};

/// The number of addresses above which the used time of idle addresses is forgotten.
const MAX_CLIENTS: usize = 4096;

/// The expected time of a review for each byte. It only decides the order, because an address is charged the time that it has used.
const TIME_PER_BYTE: Duration = Duration::from_nanos(100);

/// The turns of reviews. Clones share the turns.
#[derive(Clone, Default)]
pub(super) struct ReviewTurns(Arc<Mutex<WaitingReviews>>);

#[derive(Default)]
struct WaitingReviews {
    /// True while a review has the turn. If false, no review waits.
    is_taken: bool,
    /// The addresses that wait, or that have used more than `least_used`.
    clients: HashMap<IpAddr, ClientReviews>,
    /// The least used time of the waiting addresses at the last turn. An address begins with this time, so that it cannot save time while
    /// it is idle.
    least_used: Duration,
    /// The number of the last review.
    last: u64,
}

struct ClientReviews {
    used: Duration,
    /// The waiting reviews by number, each with its expected time.
    waiting: BTreeMap<u64, (Duration, oneshot::Sender<ReviewTurn>)>,
}

/// A waiting review, which leaves the queue when this is dropped. An untrusted client can cancel thousands of reviews in a second. If
/// they stayed in the queue, they would use memory and delay the other reviews of their address.
struct QueuedReview<'a> {
    turns: &'a ReviewTurns,
    client: IpAddr,
    number: u64,
}

/// The turn of a review, which ends when this is dropped.
struct ReviewTurn(Option<ReviewTurns>);

impl ReviewTurns {
    /// Waits for a turn.
    async fn next(&self, client: IpAddr, bytes: usize) -> ReviewTurn {
        let (number, turn, was_taken) = {
            let mut waiting = self.0.lock();
            let (number, turn) = waiting.add(client, bytes);
            (number, turn, mem::replace(&mut waiting.is_taken, true))
        };
        let _queued = QueuedReview {
            turns: self,
            client,
            number,
        };
        if !was_taken {
            self.grant_next_turn();
        }
        // Cannot fail, because the queue keeps the sender while the review waits.
        turn.await.unwrap_or(ReviewTurn(None))
    }

    /// Runs `work` for a review with this size. It has a turn only while it computes, and not while it waits, for example for the API server.
    /// Each call needs its own task, because it takes a turn whenever the task wakes up.
    pub(super) async fn run<T>(
        &self,
        client: IpAddr,
        bytes: usize,
        work: impl Future<Output = T>,
    ) -> T {
        let mut work = pin!(work);
        loop {
            let turn = self.next(client, bytes).await;
            // The address pays for the whole turn. Otherwise, tiny reviews would get many turns for free.
            let started = Instant::now();
            // Meanwhile, other tasks run, and the other reviews that are ready to run enter the queue.
            yield_now().await;
            let polled = poll_fn(|context| Poll::Ready(work.as_mut().poll(context))).await;
            self.0.lock().client(client).used += started.elapsed();
            drop(turn);
            if let Poll::Ready(output) = polled {
                return output;
            }
            // The work has registered the waker of this task.
            let mut is_woken = false;
            poll_fn(|_| {
                if mem::replace(&mut is_woken, true) {
                    Poll::Ready(())
                } else {
                    Poll::Pending
                }
            })
            .await;
        }
    }

    /// Gives the turn to the next review that still waits.
    fn grant_next_turn(&self) {
        loop {
            let next = self.0.lock().take();
            let Some(next) = next else { return };
            match next.send(ReviewTurn(Some(self.clone()))) {
                Ok(()) => return,
                Err(mut unused) => unused.0 = None,
            }
        }
    }
}

/// Runs `work`. If it can take long, another thread runs the other tasks meanwhile, such as probes and the Lease. Short work stays on
/// this thread, because the switch takes longer than most decisions.
pub(super) async fn run_beside_other_tasks<T>(
    can_take_long: bool,
    mut work: impl Future<Output = T> + Unpin,
) -> T {
    if can_take_long && Handle::current().runtime_flavor() == RuntimeFlavor::MultiThread {
        poll_fn(|context| block_in_place(|| work.poll_unpin(context))).await
    } else {
        work.await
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
    fn add(&mut self, client: IpAddr, bytes: usize) -> (u64, oneshot::Receiver<ReviewTurn>) {
        let (sender, receiver) = oneshot::channel();
        self.last += 1;
        let number = self.last;
        let expected = TIME_PER_BYTE.saturating_mul(u32::try_from(bytes).unwrap_or(u32::MAX));
        self.client(client)
            .waiting
            .insert(number, (expected, sender));
        (number, receiver)
    }

    /// Removes a review. Returns `None` if the review has its turn already.
    fn remove(&mut self, client: IpAddr, number: u64) -> Option<oneshot::Sender<ReviewTurn>> {
        let (_, sender) = self.clients.get_mut(&client)?.waiting.remove(&number)?;
        Some(sender)
    }

    /// Removes the first review of the address that will have used the least time afterwards.
    fn take(&mut self) -> Option<oneshot::Sender<ReviewTurn>> {
        let (least_used, is_full) = (self.least_used, self.clients.len() > MAX_CLIENTS);
        self.clients.retain(|_, client| {
            !client.waiting.is_empty() || (client.used > least_used && !is_full)
        });
        let waiting = self
            .clients
            .values()
            .filter(|client| !client.waiting.is_empty());
        let least_used = waiting.map(|client| client.used).min();
        self.is_taken = least_used.is_some();
        self.least_used = least_used?;
        let waiting = self.clients.values_mut().filter_map(|client| {
            let (number, (expected, _)) = client.waiting.first_key_value()?;
            Some(((client.used + *expected, *number), client))
        });
        let (_, next) = waiting.min_by_key(|(order, _)| *order)?;
        next.waiting.pop_first().map(|(_, (_, sender))| sender)
    }
}

impl Drop for QueuedReview<'_> {
    fn drop(&mut self) {
        let removed = self.turns.0.lock().remove(self.client, self.number);
        // Dropped without the lock, because this wakes a task.
        drop(removed);
    }
}

impl Drop for ReviewTurn {
    fn drop(&mut self) {
        if let Some(turns) = self.0.take() {
            turns.grant_next_turn();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use tokio::time::{Instant, sleep};

    use super::*;

    fn client(last: u8) -> IpAddr {
        Ipv4Addr::new(10, 0, 0, last).into()
    }

    fn use_time(turns: &ReviewTurns, last: u8, milliseconds: u64) {
        turns.0.lock().client(client(last)).used += Duration::from_millis(milliseconds);
    }

    #[tokio::test]
    async fn the_address_that_has_used_the_least_time_is_next() {
        let turns = ReviewTurns::default();
        let first = turns.next(client(1), 0).await;
        let mut flood: Vec<_> = (0..3).map(|_| Box::pin(turns.next(client(1), 0))).collect();
        assert!(flood.iter_mut().all(|turn| turn.now_or_never().is_none()));
        let mut other = Box::pin(turns.next(client(2), 0));
        assert!((&mut other).now_or_never().is_none());
        use_time(&turns, 1, 100);
        drop(first);
        let second = (&mut other).now_or_never().unwrap();
        assert!((&mut flood[0]).now_or_never().is_none());
        // A review that does not wait any more gets no turn.
        drop(flood.remove(0));
        drop(second);
        drop((&mut flood[0]).now_or_never().unwrap());
        drop((&mut flood[1]).now_or_never().unwrap());
        assert!(turns.next(client(3), 0).now_or_never().is_some());
    }

    #[tokio::test]
    async fn a_short_review_does_not_wait_for_a_long_review_of_each_address() {
        let turns = ReviewTurns::default();
        for last in 1..=32 {
            let _turn = turns.next(client(last), 0).await;
            use_time(&turns, last, 100);
        }
        let running = turns.next(client(33), 0).await;
        let flood = (1..=32).map(|last| Box::pin(turns.next(client(last), 0)));
        let mut flood: Vec<_> = flood.collect();
        assert!(flood.iter_mut().all(|turn| turn.now_or_never().is_none()));
        let mut api_server = Box::pin(turns.next(client(100), 0));
        assert!((&mut api_server).now_or_never().is_none());
        drop(running);
        assert!(api_server.now_or_never().is_some());
    }

    #[tokio::test]
    async fn a_small_review_does_not_wait_for_the_first_large_review_of_each_address() {
        let turns = ReviewTurns::default();
        let running = turns.next(client(33), 0).await;
        let flood = (1..=32).map(|last| Box::pin(turns.next(client(last), 100_000)));
        let mut flood: Vec<_> = flood.collect();
        assert!(flood.iter_mut().all(|turn| turn.now_or_never().is_none()));
        let mut api_server = Box::pin(turns.next(client(100), 3_000));
        assert!((&mut api_server).now_or_never().is_none());
        drop(running);
        assert!(api_server.now_or_never().is_some());
    }

    #[tokio::test]
    async fn an_idle_address_saves_no_time() {
        let turns = ReviewTurns::default();
        for _ in 0..3 {
            let work = async { std::thread::sleep(Duration::from_millis(10)) };
            turns.run(client(1), 0, work).await;
        }
        assert!(turns.0.lock().client(client(2)).used >= Duration::from_millis(20));
    }

    #[tokio::test]
    async fn an_address_pays_for_the_whole_turn() {
        let turns = ReviewTurns::default();
        let other_task = Duration::from_millis(20);
        tokio::spawn(async move { std::thread::sleep(other_task) });
        turns.run(client(1), 0, async {}).await;
        assert!(turns.0.lock().client(client(1)).used >= other_task);
    }

    #[tokio::test]
    async fn a_review_that_gives_up_leaves_the_queue() {
        let turns = ReviewTurns::default();
        let running = turns.next(client(1), 0).await;
        let mut waiting = Box::pin(turns.next(client(1), 0));
        assert!((&mut waiting).now_or_never().is_none());
        for last in [1, 2, 2] {
            assert!(turns.next(client(last), 0).now_or_never().is_none());
        }
        let count = || {
            let waiting = turns.0.lock();
            let reviews = waiting.clients.values().map(|client| client.waiting.len());
            reviews.sum::<usize>()
        };
        assert_eq!(count(), 1);
        drop(running);
        assert!(waiting.now_or_never().is_some());
        assert_eq!(count(), 0);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn other_tasks_run_during_long_work() {
        let work = run_beside_other_tasks(
            true,
            Box::pin(async {
                let (sender, receiver) = std::sync::mpsc::channel();
                tokio::spawn(async move { sender.send(()) });
                receiver.recv_timeout(Duration::from_secs(30))
            }),
        );
        assert_eq!(tokio::spawn(work).await.unwrap(), Ok(()));
    }

    #[tokio::test(start_paused = true)]
    async fn work_that_waits_has_no_turn() {
        let turns = ReviewTurns::default();
        let begun = Instant::now();
        let wait = |turns: ReviewTurns| {
            tokio::spawn(
                async move { turns.run(client(1), 0, sleep(Duration::from_secs(1))).await },
            )
        };
        for task in [(); 3].map(|()| wait(turns.clone())) {
            task.await.unwrap();
        }
        assert_eq!(begun.elapsed(), Duration::from_secs(1));
        assert!(turns.next(client(1), 0).now_or_never().is_some());
    }
}
