//! Serves `/healthz` and `/readyz` from named checks.

use std::{fmt::Write as _, sync::Arc, time::Duration};

use axum::{
    Router,
    extract::{RawQuery, State},
    response::{IntoResponse, Response},
    routing::get,
};
use futures::{
    FutureExt,
    future::{BoxFuture, join_all},
};
use http::StatusCode;
use parking_lot::Mutex;
use tracing::info;

/// The time limit of one check. A kubelet waits one second for the whole answer.
const CHECK_TIMEOUT: Duration = Duration::from_millis(900);

/// The result of a check. The error is a short sentence without secrets, because every client of
/// the port can read it.
pub(crate) type CheckResult = Result<(), String>;

type HealthCheck = Box<dyn Fn() -> BoxFuture<'static, CheckResult> + Send + Sync>;

/// Named checks, which all have to succeed.
#[derive(Default)]
pub(crate) struct HealthChecks(Vec<(&'static str, HealthCheck)>);

impl HealthChecks {
    /// Creates an empty set of checks, which always succeeds.
    pub(crate) fn new() -> Self {
        Self::default()
    }

    /// Adds a check.
    #[must_use]
    pub(crate) fn with<F, R>(mut self, name: &'static str, check: F) -> Self
    where
        F: Fn() -> R + Send + Sync + 'static,
        R: Future<Output = CheckResult> + Send + 'static,
    {
        self.0.push((name, Box::new(move || check().boxed())));
        self
    }

    /// Runs all checks at the same time.
    pub(crate) async fn run(&self) -> HealthReport {
        let results = self.0.iter().map(async |(name, check)| {
            let result = tokio::time::timeout(CHECK_TIMEOUT, check())
                .await
                .unwrap_or_else(|_| Err("no answer in time".to_owned()));
            (*name, result)
        });
        HealthReport(join_all(results).await)
    }
}

/// The results of all checks.
#[derive(Debug)]
pub(crate) struct HealthReport(Vec<(&'static str, CheckResult)>);

impl HealthReport {
    /// Returns whether every check succeeded.
    pub(crate) fn is_ok(&self) -> bool {
        self.first_error().is_none()
    }

    /// Returns the name and the error of the first check that failed.
    pub(crate) fn first_error(&self) -> Option<(&'static str, &str)> {
        self.0
            .iter()
            .find_map(|(name, result)| Some((*name, result.as_ref().err()?.as_str())))
    }

    /// Returns the answer in the format of the Kubernetes components: `ok`, or one line per check.
    fn respond(&self, endpoint: &str, verbose: bool) -> Response {
        if self.is_ok() && !verbose {
            return "ok".into_response();
        }
        let mut text = String::new();
        for (name, result) in &self.0 {
            // Writing to a string cannot fail.
            let _ = match result {
                Ok(()) => writeln!(text, "[+]{name} ok"),
                Err(reason) => writeln!(text, "[-]{name} failed: {reason}"),
            };
        }
        let (code, end) = if self.is_ok() {
            (StatusCode::OK, "passed")
        } else {
            (StatusCode::SERVICE_UNAVAILABLE, "failed")
        };
        let _ = writeln!(text, "{endpoint} check {end}");
        (code, text).into_response()
    }
}

/// Serves `/healthz` from `live` and `/readyz` from `ready`. The status is 200 if all checks
/// succeed, and 503 otherwise. The body lists the checks if one of them failed, or if the query
/// contains `verbose`.
pub(crate) fn router(live: Arc<HealthChecks>, ready: Arc<HealthChecks>) -> Router {
    let serve = |name, checks| {
        let logged = Mutex::default();
        get(answer).with_state(Arc::new(HealthEndpoint {
            name,
            checks,
            logged,
        }))
    };
    Router::new()
        .route("/healthz", serve("healthz", live))
        .route("/readyz", serve("readyz", ready))
}

struct HealthEndpoint {
    name: &'static str,
    checks: Arc<HealthChecks>,
    /// The check and the reason of the last logged failure. `None` after a success.
    logged: Mutex<Option<(&'static str, String)>>,
}

impl HealthEndpoint {
    /// Logs the first failed check if it has changed, because the kubelet drops the body of the
    /// answer. The line is no warning, because each start and each shutdown has one.
    fn log_change(&self, report: &HealthReport) {
        let failure = report.first_error();
        let failure = failure.map(|(check, reason)| (check, reason.to_owned()));
        let mut logged = self.logged.lock();
        if *logged == failure {
            return;
        }
        if let Some((check, reason)) = &failure {
            info!(probe = self.name, check, reason, "the probe fails");
        } else {
            info!(probe = self.name, "the probe succeeds");
        }
        *logged = failure;
    }
}

async fn answer(
    State(endpoint): State<Arc<HealthEndpoint>>,
    RawQuery(query): RawQuery,
) -> Response {
    let verbose = query.is_some_and(|query| {
        query
            .split('&')
            .any(|pair| pair == "verbose" || pair.starts_with("verbose="))
    });
    let report = endpoint.checks.run().await;
    endpoint.log_change(&report);
    report.respond(endpoint.name, verbose)
}

#[cfg(test)]
mod tests {
    use axum::body::Body;
    use http_body_util::BodyExt;
    use tower::ServiceExt;

    use super::*;

    fn checks(second: CheckResult) -> Arc<HealthChecks> {
        Arc::new(
            HealthChecks::new()
                .with("listener", || async { Ok(()) })
                .with("stores", move || std::future::ready(second.clone())),
        )
    }

    async fn ask(ready: Arc<HealthChecks>, path: &str) -> (u16, String) {
        let request = http::Request::get(path).body(Body::empty()).unwrap();
        let response = router(Arc::new(HealthChecks::new()), ready)
            .oneshot(request)
            .await
            .unwrap();
        let code = response.status().as_u16();
        let body = response.into_body().collect().await.unwrap().to_bytes();
        (code, String::from_utf8(body.to_vec()).unwrap())
    }

    #[tokio::test]
    async fn a_replica_is_ready_if_every_check_succeeds() {
        assert_eq!(ask(checks(Ok(())), "/readyz").await, (200, "ok".into()));
        assert_eq!(
            ask(checks(Ok(())), "/readyz?verbose").await,
            (
                200,
                "[+]listener ok\n[+]stores ok\nreadyz check passed\n".into()
            )
        );
    }

    #[tokio::test]
    async fn a_failed_check_names_its_reason() {
        let failing = || checks(Err("nodes are not listed yet".into()));
        let answer =
            "[+]listener ok\n[-]stores failed: nodes are not listed yet\nreadyz check failed\n";
        assert_eq!(ask(failing(), "/readyz").await, (503, answer.into()));
        assert_eq!(ask(failing(), "/healthz").await, (200, "ok".into()));
    }

    #[tokio::test(start_paused = true)]
    async fn a_check_that_hangs_fails() {
        let hanging = Arc::new(HealthChecks::new().with("tls", std::future::pending));
        let (code, text) = ask(hanging, "/readyz").await;
        assert_eq!(code, 503);
        assert!(text.contains("[-]tls failed: no answer in time"), "{text}");
    }
}
