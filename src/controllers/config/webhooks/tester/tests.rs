//! Tests in virtual time when the tester sends dry runs, and which condition it gives.

use std::sync::Arc;

use super::*;

const INJECTOR: WebhookConfiguration = WebhookConfiguration::Injector;
const HOUR: Duration = Duration::from_secs(3600);

/// A leader that has registered only the injector.
struct Leader {
    tester: WebhookTester,
    answer: Mutex<WebhookTest>,
    dry_runs: Mutex<usize>,
    conditions: Mutex<Vec<Condition>>,
}

impl Leader {
    fn start(answer: WebhookTest, conditions: Vec<Condition>) -> Arc<Self> {
        let leader = Arc::new(Self {
            tester: WebhookTester::new(),
            answer: Mutex::new(answer),
            dry_runs: Mutex::default(),
            conditions: Mutex::new(conditions),
        });
        for configuration in WebhookConfiguration::OF_OPERATOR {
            leader
                .tester
                .set_subject(*configuration, TestSubject::Disabled);
        }
        leader.register(1);
        tokio::spawn(Arc::clone(&leader).run());
        leader
    }

    async fn run(self: Arc<Self>) {
        let dry_run = |_| {
            *self.dry_runs.lock() += 1;
            std::future::ready(self.answer.lock().clone())
        };
        let write = || {
            let mut conditions = self.conditions.lock();
            let condition = self
                .tester
                .condition(&conditions, None, Timestamp::UNIX_EPOCH);
            *conditions = Vec::from_iter(condition);
        };
        self.tester.follow(dry_run, write).await;
    }

    fn register(&self, certificate: u64) {
        let subject = TestSubject::Registered {
            version: "1".to_owned(),
            certificate: Some(certificate),
            service: None,
        };
        self.tester.set_subject(INJECTOR, subject);
    }

    /// Returns the reason of the condition after a time, or an empty text.
    async fn reason_after(&self, time: Duration) -> String {
        sleep(time).await;
        self.conditions
            .lock()
            .first()
            .map_or_default(|it| it.reason.clone())
    }
}

fn failure() -> WebhookTest {
    WebhookTest::failed(INJECTOR, "EOF")
}

#[tokio::test(start_paused = true)]
async fn a_working_webhook_is_tested_once_for_each_change() {
    let leader = Leader::start(WebhookTest::passed(), Vec::new());
    for certificate in [1, 1, 2, 2] {
        leader.register(certificate);
        assert_eq!(leader.reason_after(HOUR).await, AS_EXPECTED);
    }
    assert_eq!(*leader.dry_runs.lock(), 2);
}

#[tokio::test(start_paused = true)]
async fn only_a_lasting_failure_counts_and_it_ends_with_its_cause() {
    let leader = Leader::start(failure(), Vec::new());
    assert_eq!(leader.reason_after(LASTING_AFTER).await, "");
    assert_eq!(leader.reason_after(LASTING_AFTER).await, CALL_FAILED);
    sleep(HOUR).await;
    *leader.answer.lock() = WebhookTest::passed();
    assert_eq!(leader.reason_after(LASTING_AFTER).await, AS_EXPECTED);
}

#[tokio::test(start_paused = true)]
async fn frequent_changes_hide_no_failure() {
    let leader = Leader::start(failure(), Vec::new());
    for certificate in 0..200 {
        leader.register(certificate);
        sleep(SETTLE_TIME / 2).await;
    }
    assert_eq!(leader.reason_after(Duration::ZERO).await, CALL_FAILED);
}

#[tokio::test(start_paused = true)]
async fn a_failure_outlasts_its_leader_but_not_its_webhook() {
    let first = Leader::start(failure(), Vec::new());
    sleep(LASTING_AFTER * 2).await;
    let second = Leader::start(failure(), first.conditions.lock().clone());
    assert_eq!(second.reason_after(SETTLE_TIME * 2).await, CALL_FAILED);
    second.tester.set_subject(INJECTOR, TestSubject::Disabled);
    assert_eq!(second.reason_after(SETTLE_TIME * 2).await, NOT_TESTED);
}

#[tokio::test(start_paused = true)]
async fn an_old_replica_is_no_failure_and_its_successor_is_tested() {
    let leader = Leader::start(WebhookTest::not_tested(INJECTOR, "old"), Vec::new());
    assert_eq!(leader.reason_after(UNTESTED_LIMIT / 2).await, NOT_TESTED);
    *leader.answer.lock() = WebhookTest::passed();
    assert_eq!(
        leader.reason_after(BACKOFF_WHILE_UNTESTED * 2).await,
        AS_EXPECTED
    );
}

#[tokio::test(start_paused = true)]
async fn a_copied_template_gets_no_dry_run() {
    let leader = Leader::start(WebhookTest::passed(), Vec::new());
    let subject = TestSubject::Untestable(WebhookTest::without_entry(INJECTOR));
    leader.tester.set_subject(INJECTOR, subject);
    assert_eq!(leader.reason_after(HOUR).await, NOT_TESTED);
    assert_eq!(*leader.dry_runs.lock(), 0);
}

#[tokio::test(start_paused = true)]
async fn attempts_that_prove_nothing_end_until_the_webhook_changes() {
    let leader = Leader::start(WebhookTest::not_tested(INJECTOR, "denied"), Vec::new());
    sleep(HOUR).await;
    let sent = *leader.dry_runs.lock();
    assert!(sent < 45, "{sent}");
    assert_eq!(leader.reason_after(HOUR).await, NOT_TESTED);
    assert_eq!(*leader.dry_runs.lock(), sent);
    leader.register(2);
    sleep(HOUR).await;
    assert_eq!(*leader.dry_runs.lock(), sent * 2);
}
