//! Runs large or expensive reviews one at a time, and lets the client addresses take turns.
//!
//! Everybody who reaches the port can send thousands of reviews. Without turns, all of them would be ready to run, and a review of an
//! API server, a probe and the Lease would wait for all of them. With turns, a client waits for at most one review of each other client.

use std::{
    collections::{BTreeMap, VecDeque},
    mem,
    net::IpAddr,
    pin::pin,
    sync::Arc,
    task::Poll,
};

use futures::{FutureExt, future::poll_fn};
use parking_lot::Mutex;
use tokio::{
    runtime::{Handle, RuntimeFlavor},
    sync::oneshot,
    task::{block_in_place, yield_now},
};

/// The turns of reviews. Clones share the turns.
#[derive(Clone, Default)]
pub(super) struct Turns(Arc<Mutex<WaitingReviews>>);

#[derive(Default)]
struct WaitingReviews {
    /// True while a review has the turn. Otherwise, nobody waits.
    is_taken: bool,
    /// The waiting reviews of each client address by number. The first address is next, with its first review.
    clients: VecDeque<(IpAddr, BTreeMap<u64, oneshot::Sender<Turn>>)>,
    /// The number of the last review that had to wait.
    last: u64,
}

/// The place of a waiting review, which leaves the queue when this is dropped. Everybody who reaches the port can give up thousands of
/// reviews in a second. In the queue, they would use memory, and the turns of the other reviews of their client.
struct QueuedReview<'a> {
    turns: &'a Turns,
    client: IpAddr,
    number: u64,
}

/// The turn of a review, which ends when this is dropped.
struct Turn(Option<Turns>);

impl Turns {
    /// Waits for a turn.
    async fn next(&self, client: IpAddr) -> Turn {
        let (number, turn) = {
            let mut waiting = self.0.lock();
            if !waiting.is_taken {
                waiting.is_taken = true;
                return Turn(Some(self.clone()));
            }
            waiting.add(client)
        };
        let _place = QueuedReview {
            turns: self,
            client,
            number,
        };
        // The queue drops no sender without a turn while its review waits.
        turn.await.unwrap_or(Turn(None))
    }

    /// Runs `work`. It has a turn only while it computes, and not while it waits, for example for the API server.
    /// Each call needs its own task, because it takes a turn whenever the task wakes up.
    pub(super) async fn run<T>(&self, client: IpAddr, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        loop {
            let turn = self.next(client).await;
            // Meanwhile, other tasks run, and the other reviews that are ready to run enter the queue.
            yield_now().await;
            let polled = poll_fn(|context| Poll::Ready(work.as_mut().poll(context))).await;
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
    fn pass_on(&self) {
        loop {
            let next = self.0.lock().take();
            let Some(next) = next else { return };
            match next.send(Turn(Some(self.clone()))) {
                Ok(()) => return,
                Err(mut unused) => unused.0 = None,
            }
        }
    }
}

/// Runs `work`. If it can take long, another thread runs the other tasks meanwhile, such as probes and the Lease. The change of the
/// thread takes longer than most decisions.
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
    /// Adds a review, and returns its number.
    fn add(&mut self, client: IpAddr) -> (u64, oneshot::Receiver<Turn>) {
        let (sender, receiver) = oneshot::channel();
        self.last += 1;
        let number = self.last;
        let mut clients = self.clients.iter_mut();
        if let Some((_, reviews)) = clients.find(|(address, _)| *address == client) {
            reviews.insert(number, sender);
        } else {
            let reviews = BTreeMap::from([(number, sender)]);
            self.clients.push_back((client, reviews));
        }
        (number, receiver)
    }

    /// Removes a review. Returns nothing if it has got its turn.
    fn remove(&mut self, client: IpAddr, number: u64) -> Option<oneshot::Sender<Turn>> {
        let mut clients = self.clients.iter();
        let index = clients.position(|(address, _)| *address == client)?;
        let (_, reviews) = self.clients.get_mut(index)?;
        let removed = reviews.remove(&number);
        if reviews.is_empty() {
            self.clients.remove(index);
        }
        removed
    }

    fn take(&mut self) -> Option<oneshot::Sender<Turn>> {
        while let Some((client, mut reviews)) = self.clients.pop_front() {
            let next = reviews.pop_first();
            if !reviews.is_empty() {
                self.clients.push_back((client, reviews));
            }
            if let Some((_, next)) = next {
                return Some(next);
            }
        }
        self.is_taken = false;
        None
    }
}

impl Drop for QueuedReview<'_> {
    fn drop(&mut self) {
        let removed = self.turns.0.lock().remove(self.client, self.number);
        // Dropped without the lock, because this wakes a task.
        drop(removed);
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        if let Some(turns) = self.0.take() {
            turns.pass_on();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{net::Ipv4Addr, time::Duration};

    use tokio::time::{Instant, sleep};

    use super::*;

    fn client(last: u8) -> IpAddr {
        Ipv4Addr::new(10, 0, 0, last).into()
    }

    #[tokio::test]
    async fn client_addresses_take_turns() {
        let turns = Turns::default();
        let first = turns.next(client(1)).await;
        let mut flood: Vec<_> = (0..3).map(|_| Box::pin(turns.next(client(1)))).collect();
        assert!(flood.iter_mut().all(|turn| turn.now_or_never().is_none()));
        let mut other = Box::pin(turns.next(client(2)));
        assert!((&mut other).now_or_never().is_none());
        drop(first);
        let second = (&mut flood[0]).now_or_never().unwrap();
        assert!((&mut other).now_or_never().is_none());
        // A review that does not wait any more gets no turn.
        drop(flood.remove(1));
        drop(second);
        let third = (&mut other).now_or_never().unwrap();
        assert!((&mut flood[1]).now_or_never().is_none());
        drop(third);
        drop((&mut flood[1]).now_or_never().unwrap());
        assert!(turns.next(client(3)).now_or_never().is_some());
    }

    #[tokio::test]
    async fn a_review_that_gives_up_leaves_the_queue() {
        let turns = Turns::default();
        let running = turns.next(client(1)).await;
        let mut waiting = Box::pin(turns.next(client(1)));
        assert!((&mut waiting).now_or_never().is_none());
        for last in [1, 2, 2] {
            assert!(turns.next(client(last)).now_or_never().is_none());
        }
        let count = || {
            let waiting = turns.0.lock();
            let reviews = waiting.clients.iter().map(|(_, reviews)| reviews.len());
            reviews.collect::<Vec<_>>()
        };
        assert_eq!(count(), [1]);
        drop(running);
        assert!(waiting.now_or_never().is_some());
        assert!(count().is_empty());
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
        let turns = Turns::default();
        let begun = Instant::now();
        let wait = |turns: Turns| {
            tokio::spawn(async move { turns.run(client(1), sleep(Duration::from_secs(1))).await })
        };
        for task in [(); 3].map(|()| wait(turns.clone())) {
            task.await.unwrap();
        }
        assert_eq!(begun.elapsed(), Duration::from_secs(1));
        assert!(turns.next(client(1)).now_or_never().is_some());
    }
}
