//! Reads the clock, and computes with points in time without overflows.
//!
//! `now` and `tokio::time::Instant` are the only clocks, so that a test can run all code in
//! tokio's virtual time.

use std::time::Duration;

use jiff::{SignedDuration, Timestamp};

/// Returns the current time.
#[cfg(not(test))]
#[expect(clippy::disallowed_methods, reason = "this is the one clock")]
pub(crate) fn now() -> Timestamp {
    Timestamp::now()
}

/// Returns the current time, which follows tokio's clock.
#[cfg(test)]
pub(crate) fn now() -> Timestamp {
    let (instant, time) = ORIGIN.get();
    let now = tokio::time::Instant::now();
    before(after(time, now - instant), instant - now)
}

/// Sets the clock of this thread.
#[cfg(test)]
pub(crate) fn set_now(time: Timestamp) {
    ORIGIN.set((tokio::time::Instant::now(), time));
}

#[cfg(test)]
thread_local! {
    /// One moment on both clocks.
    static ORIGIN: std::cell::Cell<(tokio::time::Instant, Timestamp)> = real_origin().into();
}

#[cfg(test)]
#[expect(clippy::disallowed_methods, reason = "this is the one clock")]
fn real_origin() -> (tokio::time::Instant, Timestamp) {
    (std::time::Instant::now().into(), Timestamp::now())
}

/// Returns the time from `from` to `to`. It is zero if `to` is earlier, for example because the
/// clock of another process is ahead.
pub(crate) fn span(from: Timestamp, to: Timestamp) -> Duration {
    Duration::try_from(to.duration_since(from)).unwrap_or_default()
}

/// Returns `at + by`, or the latest possible time.
pub(crate) fn after(at: Timestamp, by: Duration) -> Timestamp {
    at.saturating_add(signed(by)).unwrap_or(Timestamp::MAX)
}

/// Returns `at - by`, or the earliest possible time.
pub(crate) fn before(at: Timestamp, by: Duration) -> Timestamp {
    at.saturating_sub(signed(by)).unwrap_or(Timestamp::MIN)
}

fn signed(duration: Duration) -> SignedDuration {
    SignedDuration::try_from(duration).unwrap_or(SignedDuration::MAX)
}

/// Returns a time as conditions store it, without the fraction of its second.
pub(crate) fn whole_second(at: Timestamp) -> Timestamp {
    Timestamp::from_second(at.as_second()).unwrap_or(at)
}

/// Returns a time as annotations contain it: RFC 3339 with whole seconds.
pub(crate) fn annotation_text(at: Timestamp) -> String {
    at.strftime("%Y-%m-%dT%H:%M:%SZ").to_string()
}

/// Describes the earliest end of a wait, which can have passed.
pub(crate) fn deadline_text(end: Timestamp, now: Timestamp) -> String {
    if end > now {
        format!("at about {}", annotation_text(end))
    } else {
        "at any moment".to_owned()
    }
}

/// Like [`deadline_text`], for a time that is stored and does not move.
pub(crate) fn expiry_text(end: Timestamp, now: Timestamp) -> String {
    if end > now {
        format!("at {}", annotation_text(end))
    } else {
        deadline_text(end, now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_time_follows_the_paused_clock() {
        set_now(Timestamp::UNIX_EPOCH);
        tokio::time::sleep(Duration::from_secs(3600)).await;
        assert_eq!(annotation_text(now()), "1970-01-01T01:00:00Z");
    }
}
