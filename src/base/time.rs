//! Computes with points in time, without overflows.

use std::time::Duration;

use jiff::{SignedDuration, Timestamp};

/// Returns the time from `from` to `to`. It is zero if `to` is earlier, for example because the clock of another process is ahead.
pub fn span(from: Timestamp, to: Timestamp) -> Duration {
    Duration::try_from(to.duration_since(from)).unwrap_or_default()
}

/// Returns `at + by`, or the latest possible time.
pub fn after(at: Timestamp, by: Duration) -> Timestamp {
    at.saturating_add(signed(by)).unwrap_or(Timestamp::MAX)
}

/// Returns `at - by`, or the earliest possible time.
pub fn before(at: Timestamp, by: Duration) -> Timestamp {
    at.saturating_sub(signed(by)).unwrap_or(Timestamp::MIN)
}

fn signed(duration: Duration) -> SignedDuration {
    SignedDuration::try_from(duration).unwrap_or(SignedDuration::MAX)
}

/// Returns a time as annotations contain it: RFC 3339 with whole seconds.
pub fn annotation_text(at: Timestamp) -> String {
    at.strftime("%Y-%m-%dT%H:%M:%SZ").to_string()
}
