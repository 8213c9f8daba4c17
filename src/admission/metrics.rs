//! The metrics of one webhook.

use std::{borrow::Cow, time::Duration};

use prometheus_client::metrics::{counter::Counter, gauge::Gauge, histogram::Histogram};

use crate::observe::metrics::{InProgress, LabeledMetric, Metrics};

/// The metrics of one webhook. The time series that every request updates are fields, because a
/// search for them takes too long.
pub(super) struct WebhookMetrics {
    webhook: &'static str,
    in_flight: Gauge,
    latency: Histogram,
    /// Requests with the HTTP status 200.
    successes: Counter,
    requests: LabeledMetric<Counter, 2>,
    decisions: LabeledMetric<Counter, 3>,
    bugs: LabeledMetric<Counter, 2>,
}

impl WebhookMetrics {
    /// Returns the metrics of the webhook with this path.
    pub(super) fn new(metrics: &Metrics, webhook: &'static str) -> Self {
        // Without a series that starts at 0, `rate` misses the first bug.
        for kind in ["handler", "panic"] {
            metrics.bugs.with([webhook, kind]);
        }
        Self {
            webhook,
            in_flight: metrics.webhook_requests_in_flight.with([webhook]),
            latency: metrics.webhook_latency.with([webhook]),
            successes: metrics.webhook_requests.with([webhook, "200"]),
            requests: metrics.webhook_requests.clone(),
            decisions: metrics.decisions.clone(),
            bugs: metrics.bugs.clone(),
        }
    }

    /// Counts a request as in progress until the returned guard is dropped.
    pub(super) fn enter(&self) -> InProgress {
        InProgress::enter(&self.in_flight)
    }

    /// Records a response with the HTTP status `code`.
    pub(super) fn record_response(&self, code: u16, latency: Duration) {
        if code == 200 {
            self.successes.inc();
        } else {
            let labels = [Cow::Borrowed(self.webhook), Cow::Owned(code.to_string())];
            self.requests.with(labels).inc();
        }
        self.latency.observe(latency.as_secs_f64());
    }

    /// Records a decision. `outcome` is `allowed`, `patched` or `denied`. `operation` is `unknown`
    /// if the review is invalid.
    pub(super) fn record_decision(&self, operation: &'static str, outcome: &'static str) {
        let labels = [self.webhook, operation, outcome];
        self.decisions.with(labels).inc();
    }

    /// Records a bug that prevented a decision: an error of the handler (`handler`) or a panic
    /// (`panic`).
    pub(super) fn record_bug(&self, kind: &'static str) {
        self.bugs.with([self.webhook, kind]).inc();
    }
}
