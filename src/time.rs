//! Compares points in time.

use std::time::Duration;

use jiff::Timestamp;

/// Returns the time from `from` to `to`. It is zero if `to` is earlier, for example because the clock of another process is ahead.
pub fn span(from: Timestamp, to: Timestamp) -> Duration {
    Duration::try_from(to.duration_since(from)).unwrap_or_default()
}
