//! Limits the log lines about requests, so that a flood of requests does not fill the disk of the node.

use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::warn;

/// The most log lines about requests in a second. Everybody who reaches the port can send requests.
const LINES_PER_SECOND: u32 = 200;

/// Counts the lines of the current second.
pub(crate) struct LineLimit {
    started: Instant,
    /// A second since the start, and the number of its lines.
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
        let now = self.started.elapsed().as_secs();
        let count = {
            let mut current = self.current.lock();
            let (second, count) = *current;
            let count = if second == now { count } else { 0 };
            *current = (now, count.saturating_add(1));
            count
        };
        if count == LINES_PER_SECOND {
            warn!("too many requests, omitting log lines for the rest of this second");
        }
        count < LINES_PER_SECOND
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
        assert_eq!((lines(), lines()), (200, 0));
        tokio::time::advance(Duration::from_secs(1)).await;
        assert_eq!(lines(), 200);
    }
}
