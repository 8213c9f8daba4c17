//! Tests each webhook through the API server after it has changed, and again until it passes.
//!
//! The tests run beside the reconciles, so that a call that hangs delays no repair.

#[cfg(test)]
mod tests;

use std::{collections::BTreeMap, time::Duration};

use futures::future::join_all;
use jiff::Timestamp;
use parking_lot::Mutex;
use tokio::{
    sync::watch,
    time::{Instant, sleep},
};
use tracing::{debug, warn};

use super::backend::LiveService;
use crate::{
    api::{
        Condition,
        condition::WEBHOOK_UNREACHABLE,
        condition_reason::{AS_EXPECTED, CALL_FAILED, NOT_TESTED},
    },
    certs::{
        dry_run::{TestResult, WebhookTest},
        published::WebhookConfiguration,
    },
};

/// The delay before each attempt, in which the API server reads a changed configuration.
const SETTLE_TIME: Duration = Duration::from_millis(250);
/// The longest backoff between the attempts for a webhook that fails.
const BACKOFF_WHILE_FAILING: Duration = Duration::from_secs(5);
/// The longest backoff between attempts that prove nothing.
const BACKOFF_WHILE_UNTESTED: Duration = Duration::from_secs(60);
/// The time after which such attempts end until the webhook changes. It covers a slow upgrade.
const UNTESTED_LIMIT: Duration = Duration::from_mins(30);
/// The time after which a bad result counts. A Service can lack its new endpoints for a moment.
const LASTING_AFTER: Duration = Duration::from_secs(10);

/// A webhook configuration after the last reconcile of its component.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum TestSubject {
    /// This leader has not reconciled the component yet.
    Unknown,
    Disabled,
    /// No dry run is possible, and the result says why.
    Untestable(WebhookTest),
    /// The webhook needs a new test whenever one of these values changes.
    Registered {
        version: String,
        /// The fingerprint of the serving certificate.
        certificate: Option<u64>,
        service: Option<LiveService>,
    },
}

/// Tests the webhooks for one leadership.
pub(crate) struct WebhookTester {
    subjects: BTreeMap<WebhookConfiguration, watch::Sender<TestSubject>>,
    /// The last result that counts, for each registered configuration that has one.
    results: Mutex<BTreeMap<WebhookConfiguration, WebhookTest>>,
}

impl WebhookTester {
    pub(crate) fn new() -> Self {
        Self {
            subjects: WebhookConfiguration::ALL
                .map(|configuration| (configuration, watch::Sender::new(TestSubject::Unknown)))
                .into(),
            results: Mutex::default(),
        }
    }

    /// Records the state of a configuration. A change starts a test.
    pub(super) fn set_subject(&self, configuration: WebhookConfiguration, subject: TestSubject) {
        let Some(sender) = self.subjects.get(&configuration) else {
            return;
        };
        if *sender.borrow() != subject {
            sender.send_replace(subject);
        }
    }

    /// Runs each test with `run`, and calls `on_change` if the condition can have changed. Runs
    /// until it is dropped.
    pub(crate) async fn follow<F: Future<Output = WebhookTest>>(
        &self,
        run: impl Fn(WebhookConfiguration) -> F,
        on_change: impl Fn(),
    ) {
        let mut followers = Vec::new();
        for (configuration, sender) in &self.subjects {
            followers.push(self.follow_one(*configuration, sender.subscribe(), &run, &on_change));
        }
        join_all(followers).await;
    }

    async fn follow_one<F: Future<Output = WebhookTest>>(
        &self,
        configuration: WebhookConfiguration,
        mut subject: watch::Receiver<TestSubject>,
        run: &impl Fn(WebhookConfiguration) -> F,
        on_change: &impl Fn(),
    ) {
        let mut attempts = Attempts::default();
        loop {
            let is_registered =
                matches!(*subject.borrow_and_update(), TestSubject::Registered { .. });
            let mut backoff = None;
            if is_registered {
                sleep(SETTLE_TIME).await;
                let test = run(configuration).await;
                debug!(%configuration, ?test, "tested the webhook");
                let age = attempts.record(test.result);
                backoff = backoff_after(test.result, age);
                let counts = test.result == TestResult::Passed || age >= LASTING_AFTER;
                if counts {
                    let is_new = self.store(configuration, &test);
                    if is_new {
                        on_change();
                    }
                }
            } else {
                self.results.lock().remove(&configuration);
                on_change();
            }
            if backoff.is_none() {
                attempts = Attempts::default();
            }
            tokio::select! {
                biased;
                _ = subject.changed() => {}
                () = sleep(backoff.unwrap_or_default()), if backoff.is_some() => {}
            }
        }
    }

    /// Stores a result, and returns true if it is new.
    fn store(&self, configuration: WebhookConfiguration, test: &WebhookTest) -> bool {
        let before = self.results.lock().insert(configuration, test.clone());
        let is_new = before.as_ref() != Some(test);
        if is_new && test.result == TestResult::Failed {
            warn!(error = %test.message, "failed to reach a webhook through the API server");
        }
        is_new
    }

    /// Returns the condition `WebhookUnreachable`. The one in `before` stays while a first test
    /// runs, so that a new leader neither ends nor begins an alert.
    pub(crate) fn condition(
        &self,
        before: &[Condition],
        generation: Option<i64>,
        now: Timestamp,
    ) -> Option<Condition> {
        let mut tests = Vec::new();
        let mut is_complete = true;
        for (configuration, subject) in &self.subjects {
            let test = match &*subject.borrow() {
                TestSubject::Disabled => continue,
                TestSubject::Unknown => None,
                TestSubject::Untestable(test) => Some(test.clone()),
                TestSubject::Registered { .. } => self.results.lock().get(configuration).cloned(),
            };
            is_complete &= test.is_some();
            tests.extend(test);
        }
        let stored = before.iter().find(|it| it.type_ == WEBHOOK_UNREACHABLE);
        let worst = WebhookTest::worst(&tests);
        let (status, reason) = match worst.as_ref().map(|test| test.result) {
            Some(TestResult::Failed) => ("True", CALL_FAILED),
            _ if !is_complete => return stored.cloned(),
            Some(TestResult::Passed) => ("False", AS_EXPECTED),
            None if stored.is_none() => return None,
            Some(TestResult::NotTested) | None => ("Unknown", NOT_TESTED),
        };
        let message = worst.map_or_else(|| "no webhook is enabled".to_owned(), |it| it.message);
        Some(Condition::new(
            before,
            WEBHOOK_UNREACHABLE,
            status,
            reason,
            &message,
            generation,
            now,
        ))
    }
}

/// The last result of a webhook, and the time of the first attempt in a row that had it.
#[derive(Default)]
struct Attempts(Option<(TestResult, Instant)>);

impl Attempts {
    /// Records an attempt, and returns how long its result has lasted.
    fn record(&mut self, result: TestResult) -> Duration {
        match self.0 {
            Some((last, since)) if last == result => since.elapsed(),
            _ => {
                self.0 = Some((result, Instant::now()));
                Duration::ZERO
            }
        }
    }
}

/// Returns the backoff before the next attempt, which grows with the age of the result.
fn backoff_after(result: TestResult, age: Duration) -> Option<Duration> {
    match result {
        TestResult::Passed => None,
        TestResult::Failed => Some(age.min(BACKOFF_WHILE_FAILING)),
        TestResult::NotTested if age >= UNTESTED_LIMIT => None,
        TestResult::NotTested => Some(age.min(BACKOFF_WHILE_UNTESTED)),
    }
}
