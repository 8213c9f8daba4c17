//! Says if a cache is up to date. Pure except for the channels on which others wait.
//!
//! A sign of life is anything that the API server sends for the watch: a page of the list, an
//! event, a bookmark, or the head of an answer.

use std::{
    collections::BTreeSet,
    sync::atomic::{AtomicU64, Ordering},
    time::Duration,
};

use parking_lot::Mutex;
use tokio::{sync::watch, time::Instant};

use super::call::CallError;

/// The time for which a silent watch counts as fresh: longer than a watch lasts before it is
/// renewed.
pub(crate) const FRESH_FOR: Duration = Duration::from_secs(90);

/// After an interruption, missed events arrive within this time.
const CATCHES_UP_WITHIN: Duration = Duration::from_secs(1);

/// Lists that fail for this time will probably keep failing. An API server that has just started
/// denies lists for a shorter time.
pub(crate) const LASTING_AFTER: Duration = Duration::from_secs(60);

/// The state of one watch.
#[derive(Debug)]
pub(crate) struct WatchHealth {
    state: Mutex<WatchState>,
    filled: watch::Sender<bool>,
    ignored: AtomicU64,
    /// The tasks that need this cache, such as `drain nodes`.
    duties: Mutex<BTreeSet<&'static str>>,
    unknown_kind: watch::Sender<bool>,
    /// The number of lists that were requested by [`Self::refresh`].
    requests: watch::Sender<u64>,
    /// The number of these requests that the last list answered, and its result.
    answers: watch::Sender<(u64, Result<(), CallError>)>,
}

#[derive(Debug, Default)]
struct WatchState {
    last_sign: Option<Instant>,
    connection: Connection,
    /// The reason why the watch is interrupted.
    error: Option<CallError>,
    /// The time since which all lists have failed, and the last error. A page of a list does not
    /// reset it.
    failed_lists: Option<(Instant, CallError)>,
}

impl WatchState {
    fn record_list(&mut self, now: Instant, result: &Result<(), CallError>) {
        let since = self.failed_lists.take().map_or(now, |(since, _)| since);
        self.failed_lists = result.clone().err().map(|error| (since, error));
    }
}

#[derive(Clone, Copy, Debug, Default)]
enum Connection {
    #[default]
    None,
    /// The watch is connected. The cache has all missed events from `caught_up` on.
    Up {
        caught_up: Instant,
    },
    Lost {
        since: Instant,
    },
}

impl Default for WatchHealth {
    fn default() -> Self {
        Self::new()
    }
}

impl WatchHealth {
    pub(crate) fn new() -> Self {
        Self {
            state: Mutex::default(),
            filled: watch::Sender::new(false),
            ignored: AtomicU64::new(0),
            duties: Mutex::default(),
            unknown_kind: watch::Sender::new(false),
            requests: watch::Sender::new(0),
            answers: watch::Sender::new((0, Ok(()))),
        }
    }

    /// Records a page of a list. A page does not make the cache live, because it shows no change
    /// after the beginning of its list.
    pub(crate) fn record_page(&self, now: Instant) {
        let mut state = self.state.lock();
        state.last_sign = Some(now);
        state.error = None;
    }

    /// Records that the API server has sent something on the watch.
    pub(crate) fn record_activity(&self, now: Instant) {
        let mut state = self.state.lock();
        let caught_up = match state.connection {
            Connection::Up { caught_up } => caught_up,
            Connection::None => now,
            // Few changes are missed in a short time, so they arrive soon.
            Connection::Lost { since } => now + now.duration_since(since).min(CATCHES_UP_WITHIN),
        };
        state.connection = Connection::Up { caught_up };
        state.last_sign = Some(now);
        state.error = None;
    }

    /// Records that the watch has ended. Changes are not seen until the next sign of life.
    pub(crate) fn record_disconnect(&self, now: Instant) {
        let connection = &mut self.state.lock().connection;
        if let Connection::Up { .. } = connection {
            *connection = Connection::Lost { since: now };
        }
    }

    /// Records that a list or a watch has failed. Returns true if the error differs from the last
    /// one.
    pub(crate) fn record_error(&self, error: &CallError) -> bool {
        let mut state = self.state.lock();
        let before = state.error.replace(error.clone());
        before.is_none_or(|before| before.to_string() != error.to_string())
    }

    /// Records that the first list has ended. A kind that the API server does not know is an empty
    /// list.
    pub(crate) fn mark_filled(&self) {
        self.filled
            .send_if_modified(|filled| !std::mem::replace(filled, true));
    }

    /// Returns whether the first list has ended.
    pub(crate) fn is_filled(&self) -> bool {
        *self.filled.borrow()
    }

    /// Waits until the first list has ended.
    pub(crate) async fn wait_filled(&self) {
        // Fails only if the sender is dropped, and `self` has it.
        let _ = self.filled.subscribe().wait_for(|filled| *filled).await;
    }

    /// Records if the kind of the objects is unknown to the API server.
    pub(crate) fn set_unknown_kind(&self, is_unknown: bool) {
        self.unknown_kind
            .send_if_modified(|unknown| std::mem::replace(unknown, is_unknown) != is_unknown);
    }

    /// Returns true if the API server does not know the kind of the objects.
    pub(crate) fn is_unknown_kind(&self) -> bool {
        *self.unknown_kind.borrow()
    }

    /// Waits until the kind changes from unknown to known.
    pub(crate) async fn wait_known_kind(&self) {
        let mut unknown = self.unknown_kind.subscribe();
        // They fail only if the sender is dropped, and `self` has it.
        let _ = unknown.wait_for(|unknown| *unknown).await;
        let _ = unknown.wait_for(|unknown| !*unknown).await;
    }

    /// Returns whether the cache is filled, and the API server has sent something within
    /// `FRESH_FOR`.
    pub(crate) fn is_fresh(&self, now: Instant) -> bool {
        let last_sign = self.state.lock().last_sign;
        self.is_filled() && last_sign.is_some_and(|sign| now.duration_since(sign) < FRESH_FOR)
    }

    /// Returns whether the watch is connected and has caught up, so that the cache shows each
    /// change at once.
    pub(crate) fn is_live(&self, now: Instant) -> bool {
        let connection = self.state.lock().connection;
        let caught_up = matches!(connection, Connection::Up { caught_up } if now >= caught_up);
        caught_up && self.is_fresh(now)
    }

    /// The time since the last sign of life. None if there was none.
    pub(crate) fn silence(&self, now: Instant) -> Option<Duration> {
        let last_sign = self.state.lock().last_sign?;
        Some(now.duration_since(last_sign))
    }

    /// Returns why the API server does not show the objects, for example because of a missing
    /// right.
    pub(crate) fn error(&self) -> Option<CallError> {
        self.state.lock().error.clone()
    }

    /// Returns an error that will not end by itself: a missing right, or the error of lists that
    /// have failed for `LASTING_AFTER`.
    pub(crate) fn lasting_error(&self, now: Instant) -> Option<CallError> {
        let state = self.state.lock();
        match (&state.error, &state.failed_lists) {
            (Some(error), _) if error.is_forbidden() => Some(error.clone()),
            (_, Some((since, error))) if now >= *since + LASTING_AFTER => Some(error.clone()),
            _ => None,
        }
    }

    /// Adds something that the process cannot do without the objects, such as "drain nodes".
    pub(crate) fn add_duty(&self, duty: &'static str) {
        self.duties.lock().insert(duty);
    }

    /// The tasks that need this cache, such as `drain nodes`.
    pub(crate) fn duties(&self) -> Vec<&'static str> {
        self.duties.lock().iter().copied().collect()
    }

    /// The number of object versions that were ignored as malformed, wholly or in part.
    pub(crate) fn ignored(&self) -> u64 {
        self.ignored.load(Ordering::Relaxed)
    }

    pub(crate) fn count_ignored(&self) {
        self.ignored.fetch_add(1, Ordering::Relaxed);
    }

    /// Requests a new list, and waits until the cache has it.
    pub(crate) async fn refresh(&self) -> Result<(), CallError> {
        let mut answers = self.answers.subscribe();
        let request = self.request_list();
        // A list answers the requests that were made before it began.
        match answers.wait_for(|(answered, _)| *answered >= request).await {
            Ok(answer) => answer.1.clone(),
            // Cannot happen: `self` has the sender.
            Err(_) => Ok(()),
        }
    }

    /// Requests a new list, and returns the number of this request.
    pub(crate) fn request_list(&self) -> u64 {
        let mut request = 0;
        self.requests.send_modify(|requests| {
            *requests += 1;
            request = *requests;
        });
        request
    }

    /// Returns the number of requests so far, which a list that begins now answers.
    pub(crate) fn begin_list(&self) -> u64 {
        *self.requests.borrow()
    }

    /// Records the result of a list, and sends it to the callers of [`Self::refresh`].
    pub(crate) fn end_list(&self, requests: u64, result: Result<(), CallError>) {
        if result.is_ok() {
            self.mark_filled();
        }
        self.state.lock().record_list(Instant::now(), &result);
        drop(self.answers.send_replace((requests, result)));
    }

    /// Waits until a caller requests a list after the `answered` requests.
    pub(crate) async fn wait_for_list_request(&self, answered: u64) {
        let mut requests = self.requests.subscribe();
        let _ = requests.wait_for(|requests| *requests > answered).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(start: Instant, milliseconds: u64) -> Instant {
        start + Duration::from_millis(milliseconds)
    }

    #[tokio::test(start_paused = true)]
    async fn a_cache_without_a_first_list_is_neither_fresh_nor_live() {
        let health = WatchHealth::new();
        health.record_activity(Instant::now());
        assert!(!health.is_fresh(Instant::now()) && !health.is_live(Instant::now()));
    }

    #[tokio::test(start_paused = true)]
    async fn a_watch_is_stale_until_the_server_sends_something() {
        let health = WatchHealth::new();
        let start = Instant::now();
        health.record_activity(start);
        health.mark_filled();
        assert!(health.is_live(after(start, 89_999)));
        assert!(!health.is_fresh(start + FRESH_FOR));
        health.record_activity(start + FRESH_FOR);
        assert!(health.is_live(start + FRESH_FOR));
    }

    #[tokio::test(start_paused = true)]
    async fn a_cache_is_not_live_until_the_missed_events_have_arrived() {
        let health = WatchHealth::new();
        let start = Instant::now();
        health.record_activity(start);
        health.mark_filled();
        // The watch is renewed.
        health.record_disconnect(after(start, 1000));
        assert!(!health.is_live(after(start, 1001)) && health.is_fresh(after(start, 1001)));
        health.record_activity(after(start, 1005));
        assert!(!health.is_live(after(start, 1006)));
        assert!(health.is_live(after(start, 1010)));
        // The API server was unavailable.
        health.record_disconnect(after(start, 2000));
        health.record_activity(after(start, 60_000));
        health.record_activity(after(start, 60_500));
        assert!(!health.is_live(after(start, 60_999)));
        assert!(health.is_live(after(start, 61_000)));
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_list_that_begins_later_answers_a_request() {
        let health = WatchHealth::new();
        let running = health.begin_list();
        let refresh = health.refresh();
        let list = async {
            health.end_list(running, Ok(()));
            health.wait_for_list_request(running).await;
            let next = health.begin_list();
            health.end_list(next, Err(CallError::conflict("list", "nodes")));
        };
        let (refreshed, ()) = tokio::join!(refresh, list);
        assert!(refreshed.is_err(), "the result is that of the second list");
    }
}
