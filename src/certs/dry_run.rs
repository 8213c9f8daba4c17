//! Tests with a dry run if the API server reaches a webhook and accepts its certificate. The
//! leader and `status` send the same request.

use http::header::WARNING;
use kube::{
    Client, Resource,
    api::{Patch, PatchParams},
    client::Body,
    core::{Request, Status},
};
use serde::Serialize;
use serde_json::json;

use super::published::WebhookConfiguration;
use crate::{
    api::{
        DEFAULT_CONFIG_NAME, SriovOperatorConfig,
        dry_run::{ANSWER, ENTRY_PREFIX, LABEL},
    },
    k8s::call::call,
};

/// The field manager that identifies the dry runs in an audit log.
const FIELD_MANAGER: &str = "sriov-operator-webhook-test";

/// The result of a test. The worst one comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum TestResult {
    Failed,
    NotTested,
    Passed,
}

/// The test of one or several webhook configurations.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct WebhookTest {
    pub(crate) result: TestResult,
    pub(crate) message: String,
}

impl WebhookTest {
    pub(crate) fn passed() -> Self {
        Self {
            result: TestResult::Passed,
            message: "the API server reaches each webhook".to_owned(),
        }
    }

    pub(crate) fn failed(configuration: WebhookConfiguration, error: &str) -> Self {
        Self {
            result: TestResult::Failed,
            message: format!("the API server cannot call {configuration}: {error}"),
        }
    }

    pub(crate) fn not_tested(configuration: WebhookConfiguration, reason: &str) -> Self {
        Self {
            result: TestResult::NotTested,
            message: format!("{configuration} is not tested: {reason}"),
        }
    }

    /// Returns the result for a configuration from the templates of an earlier version.
    pub(crate) fn without_entry(configuration: WebhookConfiguration) -> Self {
        Self::not_tested(configuration, "its template has no test entry")
    }

    /// Returns the worst result with all its messages, or `None` if there is no test.
    pub(crate) fn worst(tests: &[Self]) -> Option<Self> {
        let result = tests.iter().map(|test| test.result).min()?;
        let mut messages: Vec<&str> = tests
            .iter()
            .filter(|test| test.result == result)
            .map(|test| test.message.as_str())
            .collect();
        messages.dedup();
        Some(Self {
            result,
            message: messages.join("; "),
        })
    }

    /// Sends the dry run for one configuration. This needs the permission to patch the config.
    pub(crate) async fn run(
        client: &Client,
        namespace: &str,
        configuration: WebhookConfiguration,
    ) -> Self {
        let request = send_dry_run(client, namespace, configuration);
        match call("test", configuration, request).await {
            Ok(true) => Self::passed(),
            Ok(false) => Self::not_tested(
                configuration,
                "the API server has skipped the test entry, or an earlier version has answered",
            ),
            Err(error) => Self::from_error(configuration, error.message()),
        }
    }

    /// Returns the result of a failed dry run. Only the message says which webhook has failed, and
    /// it can be the webhook of another product.
    fn from_error(configuration: WebhookConfiguration, message: &str) -> Self {
        let message = without_varying_parts(message);
        let failure = format!(
            "failed calling webhook \"{ENTRY_PREFIX}{}.sriovnetwork.openshift.io\": ",
            label_value(configuration)
        );
        match message.split_once(&failure) {
            Some((_, cause)) => Self::failed(configuration, cause),
            None => Self::not_tested(configuration, &message),
        }
    }
}

/// Returns the value of the label that the test entry of a configuration selects.
const fn label_value(configuration: WebhookConfiguration) -> &'static str {
    match configuration {
        WebhookConfiguration::OperatorMutating => "defaulting",
        WebhookConfiguration::OperatorValidating => "validating",
        WebhookConfiguration::Injector => "injector",
    }
}

/// Returns true if the webhook has answered, even if something else has denied the dry run.
async fn send_dry_run(
    client: &Client,
    namespace: &str,
    configuration: WebhookConfiguration,
) -> Result<bool, kube::Error> {
    let params = PatchParams::apply(FIELD_MANAGER).dry_run();
    let patch = json!({"metadata": {"labels": {LABEL: label_value(configuration)}}});
    let request = Request::new(SriovOperatorConfig::url_path(&(), Some(namespace)))
        .patch(DEFAULT_CONFIG_NAME, &params, &Patch::Merge(patch))
        .map_err(kube::Error::BuildRequest)?;
    let (head, body) = client.send(request.map(Body::from)).await?.into_parts();
    let body = body.collect_bytes().await?;
    let has_answered = head
        .headers
        .get_all(WARNING)
        .iter()
        .any(|warning| warning.to_str().is_ok_and(|text| text.contains(ANSWER)));
    if has_answered || head.status.is_success() {
        return Ok(has_answered);
    }
    let status = serde_json::from_slice(&body)
        .unwrap_or_else(|_| Status::failure(&head.status.to_string(), "Unknown"));
    Err(kube::Error::Api(Box::new(status)))
}

/// Removes the current time and the source address of a connection from an error. Otherwise, each
/// attempt would change the conditions of the config.
fn without_varying_parts(message: &str) -> String {
    let mut words = Vec::new();
    for word in message.split(' ') {
        let is_time = words.ends_with(&["current", "time"]) && word.contains(':');
        if !is_time {
            words.push(word.split_once("->").map_or(word, |(_, target)| target));
        }
    }
    words.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    const INJECTOR: WebhookConfiguration = WebhookConfiguration::Injector;

    fn after_failed_call(entry: &str, cause: &str) -> WebhookTest {
        let message = format!("Internal error occurred: failed calling webhook {entry:?}: {cause}");
        WebhookTest::from_error(INJECTOR, &message)
    }

    #[test]
    fn a_failure_has_the_words_of_the_api_server_that_do_not_vary() {
        for (cause, shown) in [
            ("proxyconnect tcp: EOF", "proxyconnect tcp: EOF"),
            (
                "read tcp 10.0.0.1:51234->10.96.0.7:443: read: connection reset by peer",
                "read tcp 10.96.0.7:443: read: connection reset by peer",
            ),
            (
                "not yet valid: current time 2027-01-10T00:00:07Z is before 2027-01-10T00:55:00Z",
                "not yet valid: current time is before 2027-01-10T00:55:00Z",
            ),
        ] {
            let test = after_failed_call("dry-run.injector.sriovnetwork.openshift.io", cause);
            assert_eq!(test, WebhookTest::failed(INJECTOR, shown));
        }
    }

    #[test]
    fn the_failure_of_another_webhook_proves_nothing() {
        let test = after_failed_call("dry-run.example.com", "EOF");
        assert_eq!(test.result, TestResult::NotTested);
        assert!(test.message.contains("dry-run.example.com"), "{test:?}");
    }

    #[test]
    fn the_worst_result_counts() {
        let tests = [
            WebhookTest::passed(),
            WebhookTest::passed(),
            WebhookTest::without_entry(INJECTOR),
            WebhookTest::failed(INJECTOR, "EOF"),
        ];
        for count in 0..=tests.len() {
            let tests = &tests[..count];
            assert_eq!(WebhookTest::worst(tests).as_ref(), tests.last());
        }
    }
}
