//! Finds out if the API server reaches the webhooks: with dry runs if the user may send them, and
//! otherwise from the condition that the operator has stored.

use jiff::Timestamp;
use serde::Serialize;
use serde_json::Value;

use crate::{
    api::{SriovOperatorConfig, condition::WEBHOOK_UNREACHABLE, dry_run::has_test_entry},
    certs::{
        dry_run::{TestResult, WebhookTest},
        published::WebhookConfiguration,
    },
    cli::input::cluster::{ConnectedCluster, Readable},
};

#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct WebhookTestStatus {
    #[serde(flatten)]
    pub(crate) test: WebhookTest,
    /// The time at which the operator stored this result. `None` for a result of the command.
    pub(crate) stored_since: Option<Timestamp>,
}

/// Tests the registered configurations at the same time. Returns `None` if there is no result.
pub(super) async fn run(
    cluster: &ConnectedCluster,
    configurations: &[(WebhookConfiguration, Readable<Option<Value>>)],
    config: &Readable<Option<SriovOperatorConfig>>,
) -> Option<WebhookTestStatus> {
    let stored = config.read().and_then(Option::as_ref).and_then(read_stored);
    let mut tests = Vec::new();
    let mut dry_runs = Vec::new();
    for (configuration, live) in configurations {
        match live {
            Readable::Read(None) => {}
            Readable::Read(Some(live)) if !has_test_entry(&live["webhooks"]) => {
                tests.push(WebhookTest::without_entry(*configuration));
            }
            Readable::Read(Some(_)) => {
                dry_runs.push(WebhookTest::run(
                    &cluster.client,
                    &cluster.namespace,
                    *configuration,
                ));
            }
            Readable::Unreadable(_) => return stored,
        }
    }
    // A user's templates can lack the test entries, while the config has a stored result.
    let has_all_entries = tests.is_empty();
    tests.extend(futures::future::join_all(dry_runs).await);
    let test = WebhookTest::worst(&tests)?;
    if test.result == TestResult::NotTested && has_all_entries && stored.is_some() {
        return stored;
    }
    Some(WebhookTestStatus {
        test,
        stored_since: None,
    })
}

fn read_stored(config: &SriovOperatorConfig) -> Option<WebhookTestStatus> {
    let condition = config.condition(WEBHOOK_UNREACHABLE)?;
    let result = match condition.status.as_str() {
        "True" => TestResult::Failed,
        "False" => TestResult::Passed,
        _ => TestResult::NotTested,
    };
    Some(WebhookTestStatus {
        test: WebhookTest {
            result,
            message: condition.message.clone(),
        },
        stored_since: Some(condition.last_transition_time.parse().ok()?),
    })
}
