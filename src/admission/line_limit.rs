//! Limits the log lines about requests, so that a flood of requests does not replace the other
//! lines of the log.

use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::warn;

/// The most log lines about requests in a minute. Everybody who reaches the port can send requests,
/// and a kubelet keeps only 50 MiB of a log.
const LINES_PER_MINUTE: u32 = 600;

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

    /// Counts a line, and returns true if the log has room for it in this minute.
    pub(crate) fn can_log(&self) -> bool {
        let now = self.started.elapsed().as_secs() / 60;
        let count = {
            let mut current = self.current.lock();
            let (minute, count) = *current;
            let count = if minute == now { count } else { 0 };
            *current = (now, count.saturating_add(1));
            count
        };
        if count == LINES_PER_MINUTE {
            warn!("too many requests, omitting log lines about them for up to a minute");
        }
        count < LINES_PER_MINUTE
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_number_of_log_lines_is_limited() {
        let limit = LineLimit::new();
        let lines = || (0..1000).filter(|_| limit.can_log()).count();
        assert_eq!((lines(), lines()), (600, 0));
        tokio::time::advance(Duration::from_secs(59)).await;
        assert_eq!(lines(), 0);
        tokio::time::advance(Duration::from_secs(1)).await;
        assert_eq!(lines(), 600);
    }
}
