//! Counts the results of the calls: correct, wrong or failed. A failed call is no error if the API
//! server was down or a replica was killed at the same time.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use crate::history::Age;
use crate::lock;

/// The time after a kill in which connections can still go to the killed replica, as with
/// kube-proxy.
const NOTICED: Duration = Duration::from_secs(1);
/// The time after the readiness of the API server in which it is still busy.
const COMING_UP: Duration = Duration::from_secs(1);
/// The number of errors of each kind that the report contains in full.
const LISTED: usize = 5;

/// The cause of a lost call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Loss {
    /// A replica was killed.
    Kill,
    /// The API server was down.
    ApiServer,
}

struct Outage {
    loss: Loss,
    from: Instant,
    until: Option<Instant>,
}

struct Failure {
    from: Instant,
    to: Instant,
    what: String,
}

/// The counts of all calls.
pub(crate) struct Results {
    start: Instant,
    inner: Mutex<Inner>,
}

#[derive(Default)]
struct Inner {
    answered: usize,
    decided_by_one_state: usize,
    oldest: Age,
    oldest_after_outages: Age,
    slowest: Duration,
    wrong: Vec<String>,
    failed: Vec<Failure>,
    outages: Vec<Outage>,
}

/// The sums of all results.
#[derive(Debug, Default, Clone)]
pub(crate) struct Totals {
    /// The number of correct responses.
    pub(crate) answered: usize,
    /// The number of correct responses that fit only one answer.
    pub(crate) decided_by_one_state: usize,
    /// The highest age of a state for a response.
    pub(crate) oldest: Age,
    /// The highest age while watches could be interrupted.
    pub(crate) oldest_after_outages: Age,
    /// The slowest call outside of an outage.
    pub(crate) slowest: Duration,
    /// The number of calls that were lost because of kills.
    pub(crate) lost_to_kills: usize,
    /// The number of calls that were lost because the API server was down.
    pub(crate) lost_to_the_api_server: usize,
    /// The number of wrong responses, with the first ones.
    pub(crate) wrong: (usize, Vec<String>),
    /// The number of failed calls without a cause, with the first ones.
    pub(crate) failed: (usize, Vec<String>),
}

impl Results {
    pub(crate) fn new() -> Self {
        Self {
            start: Instant::now(),
            inner: Mutex::default(),
        }
    }

    /// Counts a correct response, which fits a state of this age.
    pub(crate) fn right(
        &self,
        age: Age,
        only_one: bool,
        interrupted: bool,
        (from, to): (Instant, Instant),
    ) {
        let mut inner = lock(&self.inner);
        inner.answered += 1;
        inner.decided_by_one_state += usize::from(only_one);
        if interrupted {
            inner.oldest_after_outages = inner.oldest_after_outages.max_of(age);
        } else {
            inner.oldest = inner.oldest.max_of(age);
        }
        if inner.cause_of_loss(from, to).is_none() {
            inner.slowest = inner.slowest.max(to - from);
        }
    }

    /// Counts a response that fits no state.
    pub(crate) fn wrong(&self, what: &str) {
        let at = self.start.elapsed().as_secs_f32();
        let line = format!("after {at:.1} s: {what}");
        println!("WRONG {line}");
        lock(&self.inner).wrong.push(line);
    }

    /// Counts a failed call.
    pub(crate) fn failed(&self, from: Instant, to: Instant, what: &str) {
        let what = what.to_owned();
        if self.cause_of_loss(from, to).is_none() {
            println!("FAILED {}", self.describe(from, to, &what));
        }
        lock(&self.inner).failed.push(Failure { from, to, what });
    }

    /// Records the kill of a replica.
    pub(crate) fn replica_killed(&self) {
        let from = Instant::now();
        lock(&self.inner).outages.push(Outage {
            loss: Loss::Kill,
            from,
            until: Some(from + NOTICED),
        });
    }

    /// Records the start of an outage of the API server.
    pub(crate) fn api_server_stopped(&self) {
        lock(&self.inner).outages.push(Outage {
            loss: Loss::ApiServer,
            from: Instant::now(),
            until: None,
        });
    }

    /// Records the end of an outage of the API server.
    pub(crate) fn api_server_started(&self) {
        if let Some(last) = lock(&self.inner).outages.last_mut() {
            last.until = Some(Instant::now() + COMING_UP);
        }
    }

    /// Returns the cause for a lost call between these times.
    pub(crate) fn cause_of_loss(&self, from: Instant, to: Instant) -> Option<Loss> {
        lock(&self.inner).cause_of_loss(from, to)
    }

    fn describe(&self, from: Instant, to: Instant, what: &str) -> String {
        let at = from.duration_since(self.start).as_secs_f32();
        let took = to.duration_since(from).as_secs_f32();
        format!("after {at:.1} s, for {took:.1} s: {what}")
    }

    /// Returns the current sums.
    pub(crate) fn totals(&self) -> Totals {
        let inner = lock(&self.inner);
        let mut totals = Totals {
            answered: inner.answered,
            decided_by_one_state: inner.decided_by_one_state,
            oldest: inner.oldest,
            oldest_after_outages: inner.oldest_after_outages,
            slowest: inner.slowest,
            wrong: (
                inner.wrong.len(),
                inner.wrong.iter().take(LISTED).cloned().collect(),
            ),
            ..Totals::default()
        };
        for failure in &inner.failed {
            match inner.cause_of_loss(failure.from, failure.to) {
                Some(Loss::Kill) => totals.lost_to_kills += 1,
                Some(Loss::ApiServer) => totals.lost_to_the_api_server += 1,
                None => {
                    totals.failed.0 += 1;
                    if totals.failed.1.len() < LISTED {
                        let line = self.describe(failure.from, failure.to, &failure.what);
                        totals.failed.1.push(line);
                    }
                }
            }
        }
        totals
    }
}

impl Inner {
    fn cause_of_loss(&self, from: Instant, to: Instant) -> Option<Loss> {
        self.outages
            .iter()
            .find(|outage| outage.from <= to && outage.until.is_none_or(|until| from <= until))
            .map(|outage| outage.loss)
    }
}
