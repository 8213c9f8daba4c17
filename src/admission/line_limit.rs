//! Limits the log lines about requests, so that a flood of requests does not replace the other lines of the log.

use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::{Level, enabled, warn};

/// The most log lines about requests in a minute. Everybody who reaches the port can send requests, and a kubelet keeps only 50 MiB of
/// a log.
const LINES_PER_MINUTE: u32 = 600;
/// The same limit for the level debug, at which each request has a line.
const DEBUG_LINES_PER_MINUTE: u32 = 12_000;

/// Counts the lines of the current minute.
pub(crate) struct LineLimit {
    started: Instant,
    /// A minute since the start, and the number of its lines.
    current: Mutex<(u64, u32)>,
}

impl LineLimit {
    pub(crate) fn new() -> Self {
        Self {
            started: Instant::now(),
            current: Mutex::new((0, 0)),
        }
    }

    /// Returns true if the log can have another line now.
    pub(crate) fn can_log(&self) -> bool {
        self.can_log_within(if enabled!(Level::DEBUG) {
            DEBUG_LINES_PER_MINUTE
        } else {
            LINES_PER_MINUTE
        })
    }

    fn can_log_within(&self, limit: u32) -> bool {
        let now = self.started.elapsed().as_secs() / 60;
        let count = {
            let mut current = self.current.lock();
            let (minute, count) = *current;
            let count = if minute == now { count } else { 0 };
            *current = (now, count.saturating_add(1));
            count
        };
        if count == limit {
            warn!("too many requests, omitting log lines about them for up to a minute");
        }
        count < limit
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_number_of_log_lines_is_limited() {
        let limit = LineLimit::new();
        let lines = || (0..1000).filter(|_| limit.can_log_within(600)).count();
        assert_eq!((lines(), lines()), (600, 0));
        tokio::time::advance(Duration::from_secs(59)).await;
        assert_eq!(lines(), 0);
        tokio::time::advance(Duration::from_secs(1)).await;
        assert_eq!(lines(), 600);
    }
}
