//! Divides the processor time between the client addresses.
//!
//! The runtime gives each connection a turn. A client with a thousand busy connections would delay
//! the probes, the Lease and the API servers by a thousand turns. Therefore, all connections of an
//! address wait for the other tasks after a few milliseconds. This covers each kind of work:
//! handshakes, HTTP and decisions.

use std::{
    pin::{Pin, pin},
    time::{Duration, Instant},
};

use futures::future::poll_fn;
use parking_lot::Mutex;
use tokio::task::yield_now;

/// The time for which the connections of one address run before the other tasks.
const SLICE: Duration = Duration::from_millis(5);

/// The processor time of one client address.
#[derive(Default)]
pub(super) struct TimeShare {
    /// The used part of the current slice.
    used: Mutex<Duration>,
    /// The connections that wait for the next slice, in their order.
    queue: tokio::sync::Mutex<()>,
}

impl TimeShare {
    /// Runs the `work` of a connection. While it waits for a slice, it cannot notice its time
    /// limits, so `give_up` can end it.
    #[expect(
        clippy::disallowed_methods,
        reason = "virtual time does not count CPU time"
    )]
    pub(super) async fn run<T>(
        &self,
        mut work: Pin<&mut impl Future<Output = T>>,
        give_up: impl Future<Output = T>,
    ) -> T {
        let mut give_up = pin!(give_up);
        let mut next_slice = pin!(None);
        poll_fn(|context| {
            if next_slice.is_none() && self.is_used_up() {
                next_slice.set(Some(self.wait_for_slice()));
            }
            let waiting = next_slice.as_mut().as_pin_mut();
            if waiting.is_some_and(|slice| slice.poll(context).is_pending()) {
                return give_up.as_mut().poll(context);
            }
            next_slice.set(None);
            let started = Instant::now();
            let polled = work.as_mut().poll(context);
            *self.used.lock() += started.elapsed();
            polled
        })
        .await
    }

    fn is_used_up(&self) -> bool {
        *self.used.lock() >= SLICE
    }

    async fn wait_for_slice(&self) {
        let _first = self.queue.lock().await;
        if self.is_used_up() {
            yield_now().await;
            *self.used.lock() = Duration::ZERO;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;

    #[tokio::test]
    async fn only_a_waiting_connection_gives_up() {
        let share = TimeShare::default();
        assert_eq!(share.run(pin!(ready("done")), ready("late")).await, "done");
        *share.used.lock() = SLICE;
        assert_eq!(share.run(pin!(ready("done")), ready("late")).await, "late");
        assert_eq!(share.run(pin!(ready("done")), pending()).await, "done");
    }
}
