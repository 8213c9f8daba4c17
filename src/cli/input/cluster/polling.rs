//! The delays and the time limit of a command that reads a cluster again and again.

use std::time::Duration;

use anyhow::{Context as _, Result};
use tokio::time::{Instant, sleep, timeout};

const MIN_DELAY: Duration = Duration::from_secs(1);
const MAX_DELAY: Duration = Duration::from_secs(30);
/// The time that the last read can take after the time limit.
const LAST_READ: Duration = Duration::from_secs(90);

pub(crate) struct Polling {
    started: Instant,
    read_started: Instant,
    /// Zero means no limit, as in `kubectl rollout status`.
    limit: Duration,
}

impl Polling {
    pub(crate) fn start(limit: Duration) -> Self {
        let now = Instant::now();
        Self {
            started: now,
            read_started: now,
            limit,
        }
    }

    /// Ends a read that outlasts the time limit, because a list continues while data arrives.
    pub(crate) async fn read<T>(&self, read: impl Future<Output = T>) -> Result<T> {
        if self.limit.is_zero() {
            return Ok(read.await);
        }
        let left = self.limit.saturating_sub(self.started.elapsed());
        let read = timeout(left.saturating_add(LAST_READ), read).await;
        read.ok()
            .context("failed to read the cluster within --timeout")
    }

    /// Waits until the next read. Returns false if the time limit has expired.
    ///
    /// The delay grows with the time of the last read, so that the command does not keep the API
    /// server of a large cluster busy.
    pub(crate) async fn delay(&mut self) -> bool {
        let mut delay = (self.read_started.elapsed() * 4).clamp(MIN_DELAY, MAX_DELAY);
        if !self.limit.is_zero() {
            delay = delay.min(self.limit.saturating_sub(self.started.elapsed()));
        }
        sleep(delay).await;
        self.read_started = Instant::now();
        !delay.is_zero()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn slow_reads_get_long_delays_and_the_last_read_is_at_the_limit() {
        let mut polling = Polling::start(Duration::from_secs(25));
        let mut reads = vec![0];
        loop {
            sleep(Duration::from_secs(2)).await;
            if !polling.delay().await {
                break;
            }
            reads.push(polling.started.elapsed().as_secs());
        }
        assert_eq!(reads, [0, 10, 20, 25]);
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_time_limit_ends_an_endless_read() {
        for (limit, ends) in [(60, true), (0, false)] {
            let polling = Polling::start(Duration::from_secs(limit));
            let read = polling.read(sleep(Duration::from_secs(3600))).await;
            assert_eq!(read.is_err(), ends, "{limit}");
        }
    }
}
