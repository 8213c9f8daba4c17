//! The metrics of the process, in one table, and the endpoint that serves them.
//!
//! Label values come from closed sets in the code, so the number of time series is limited. The
//! exceptions are the names of resources, which only an administrator can define, and the names of
//! a limited number of objects with a problem, which only a scrape with the token gets.
//! If controller-runtime has a metric for the same thing, the name is the same, so that existing
//! dashboards work.

use std::{
    borrow::Cow,
    path::{Path, PathBuf},
    sync::{Arc, atomic::AtomicU64},
    time::Duration,
};

use axum::{
    Router,
    extract::State,
    response::{IntoResponse, Response},
    routing::get,
};
use http::{
    HeaderMap, StatusCode,
    header::{AUTHORIZATION, CONTENT_TYPE},
};
use parking_lot::Mutex;
use prometheus_client::{
    encoding::{EncodeLabel, EncodeLabelSet, LabelSetEncoder, text::encode},
    metrics::{counter::Counter, family::Family, gauge::Gauge, histogram::Histogram},
    registry::{Metric, Registry},
};
use subtle::ConstantTimeEq;

/// A point in time, in seconds since 1970.
type Timestamp = Gauge<f64, AtomicU64>;

/// Creates one field of [`Metrics`] per entry: its type and labels, the name and the description
/// of the metric.
macro_rules! metrics {
    ($($visibility:vis $field:ident: $type:ident [$($label:ident),*], $name:literal, $help:literal;)*) => {
        /// All metrics of a process.
        pub struct Metrics {
            $(#[doc = $help] $visibility $field: LabeledMetric<$type, { labels(&[$(stringify!($label)),*]) }>,)*
            registry: Registry,
            refresh: Mutex<Vec<ScrapeHook>>,
        }

        impl Metrics {
            /// Returns all metrics without any time series.
            pub fn new() -> Self {
                let mut registry = Registry::default();
                Self {
                    $($field: LabeledMetric::register(&mut registry, $name, $help, [$(stringify!($label)),*]),)*
                    registry,
                    refresh: Mutex::default(),
                }
            }

            /// Returns metrics with one time series each, whose label values are the names of the
            /// labels. The documentation is generated from them.
            pub fn sample() -> Self {
                let metrics = Self::new();
                $(metrics.$field.with::<&str>([$(stringify!($label)),*]);)*
                metrics
            }
        }
    };
}

const fn labels(names: &[&str]) -> usize {
    names.len()
}

metrics! {
    pub(crate) webhook_requests_in_flight: Gauge[webhook], "controller_runtime_webhook_requests_in_flight",
        "Admission requests in progress";
    pub(crate) webhook_requests: Counter[webhook, code], "controller_runtime_webhook_requests",
        "Admission requests by HTTP status code";
    pub(crate) webhook_latency: Histogram[webhook], "controller_runtime_webhook_latency_seconds",
        "Time from receiving the headers of an admission request to answering it";
    pub(crate) decisions: Counter[webhook, operation, outcome], "sriov_operator_admission_decisions",
        "Decisions about objects, by operation and outcome";
    pub(crate) bugs: Counter[webhook, error], "sriov_operator_admission_errors",
        "Requests without a decision because of a bug in the operator";

    pub(crate) certificate_expiry: Timestamp[certificate],
        "sriov_operator_certificate_expiry_timestamp_seconds",
        "Time at which the certificate in use or one of its CAs expires, whichever is first, in \
         seconds since 1970";
    pub(crate) certificate_renewal: Timestamp[certificate],
        "sriov_operator_certificate_renewal_deadline_timestamp_seconds",
        "Time at which the renewal of the certificate in use is overdue, because only a sixth of \
         its lifetime is left, in seconds since 1970";
    pub(crate) certificate_reloads: Counter[certificate, result], "sriov_operator_certificate_reloads",
        "Attempts to load a serving certificate from its Secret, by result: succeeded or failed";
    pub(crate) certificate_invalid: Gauge[certificate], "sriov_operator_certificate_invalid",
        "1 while the Secret of an enabled webhook has a certificate that the operator cannot \
         use";
    pub(crate) rotation_phase: Gauge[phase], "sriov_operator_rotation_phase",
        "The current phase of the CA rotation has the value 1";

    pub leader: Gauge[name], "leader_election_master_status",
        "1 while this process holds the Lease, else 0";
    pub reconciles: Counter[controller, result], "controller_runtime_reconcile",
        "Reconciles by result";
    pub(crate) reconcile_time: Histogram[controller], "controller_runtime_reconcile_time_seconds",
        "Duration of a reconcile";
    pub applies: Counter[component, result], "sriov_operator_applies",
        "Objects that a reconcile checked, by result: applied, skipped because nothing differed, \
         or failed";
    pub(crate) drift_repairs: Counter[component], "sriov_operator_drift_repairs",
        "Objects that the operator repaired after others had changed or deleted them";
    pub(crate) component_reconcile_time: Histogram[component, result],
        "sriov_operator_component_reconcile_seconds",
        "Duration of the reconcile of one component, by result. A wait counts as success";

    pub(crate) store_objects: Gauge[store], "sriov_operator_store_objects", "Objects in a store";
    pub(crate) store_freshness: Timestamp[store], "sriov_operator_store_fresh_timestamp_seconds",
        "When the API server last sent something to the watch of a store, in seconds since 1970";
    pub(crate) store_unavailable: Gauge[store], "sriov_operator_store_unavailable",
        "1 while the API server does not show the objects of a store, for example because of a \
         missing permission";
    pub(crate) store_ignored: Counter[store], "sriov_operator_store_ignored",
        "Versions of objects that a store ignored, completely or in part, because they were \
         malformed";

    pub(crate) objects: Gauge[kind, ready], "sriov_operator_objects",
        "Custom resources by the status of their condition `Ready`";
    pub(crate) problems: Gauge[kind, problem], "sriov_operator_problems",
        "Custom resources whose conditions show a problem";
    pub(crate) object_problem: Gauge[kind, name, id, problem], "sriov_operator_object_problem",
        "1 while the conditions of this object show a problem. A healthy object has no series";
    pub(crate) nodes: Gauge[phase], "sriov_operator_nodes",
        "Node states by their condition `Phase`";
    pub(crate) stalled_nodes: Gauge[], "sriov_operator_stalled_nodes",
        "Nodes whose config daemon keeps failing or makes no progress";
    pub(crate) nodes_behind_stalled: Gauge[], "sriov_operator_nodes_behind_stalled",
        "Nodes that cannot drain because they wait for a stalled node";
    pub(crate) held_nodes: Gauge[reason], "sriov_operator_held_nodes",
        "Nodes whose change or drain waits because of a pause, a canary, a maintenance window, \
         an invalid object, or a missing label or object, by reason";

    pub(crate) resource_capacity: Gauge[resource], "sriov_operator_resource_capacity_vfs",
        "VFs of a resource that all nodes offer to the scheduler";
    pub(crate) resource_use: Gauge[resource], "sriov_operator_resource_used_vfs",
        "VFs of a resource that pods hold. Needs the feature gate `resourceUseMetrics`";

    pub connections: Gauge[listener], "sriov_operator_connections", "Open connections";
    pub(crate) connections_ended: Counter[listener, reason], "sriov_operator_connections_ended",
        "Connections that ended, by reason";
    pub tasks: Gauge[], "sriov_operator_tasks",
        "Running asynchronous tasks, including one per connection";
}

/// A function that updates metrics before a scrape, such as the size of a store.
type ScrapeHook = Box<dyn Fn(&Metrics, Scraper) + Send + Sync>;

/// The client of a scrape.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scraper {
    /// Can be a tenant, so it learns no names of objects.
    Anonymous,
    WithToken,
}

/// The labels of a time series.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct LabelSet<const N: usize>([(&'static str, Cow<'static, str>); N]);

/// Omits the empty labels, which Prometheus treats as absent.
impl<const N: usize> EncodeLabelSet for LabelSet<N> {
    fn encode(&self, encoder: &mut LabelSetEncoder<'_>) -> std::fmt::Result {
        let mut set = self.0.iter().filter(|(_, value)| !value.is_empty());
        set.try_for_each(|label| EncodeLabel::encode(label, encoder.encode_label()))
    }
}

/// A metric with one time series for each combination of label values.
#[derive(Clone)]
pub struct LabeledMetric<M, const N: usize> {
    labels: [&'static str; N],
    series: Family<LabelSet<N>, M, fn() -> M>,
}

/// A kind of metric.
pub trait MetricKind: Clone {
    /// Returns a time series without values.
    fn create() -> Self;
}

impl MetricKind for Counter {
    fn create() -> Self {
        Self::default()
    }
}

impl MetricKind for Gauge {
    fn create() -> Self {
        Self::default()
    }
}

impl MetricKind for Timestamp {
    fn create() -> Self {
        Self::default()
    }
}

impl MetricKind for Histogram {
    /// The buckets fit durations from half a millisecond to half a minute.
    fn create() -> Self {
        Self::new([
            0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0,
            30.0,
        ])
    }
}

impl<M: MetricKind, const N: usize> LabeledMetric<M, N> {
    fn register(
        registry: &mut Registry,
        name: &'static str,
        help: &'static str,
        labels: [&'static str; N],
    ) -> Self
    where
        Family<LabelSet<N>, M, fn() -> M>: Metric,
    {
        let series = Family::new_with_constructor(M::create as fn() -> M);
        registry.register(name, help, series.clone());
        Self { labels, series }
    }

    /// Returns the time series with these label values, in the order of the table. Keep it if it is
    /// used for each request, because the search takes longer than the update.
    pub fn with<V: Into<Cow<'static, str>>>(&self, values: [V; N]) -> M {
        self.series.get_or_create_owned(&self.label_set(values))
    }

    /// Removes the time series with these label values.
    pub fn remove(&self, values: [&'static str; N]) {
        self.series.remove(&self.label_set(values));
    }

    /// Removes the time series with these label values, which are not constants.
    pub(crate) fn remove_owned(&self, values: [String; N]) {
        self.series.remove(&self.label_set(values));
    }

    /// Removes all time series.
    pub fn clear(&self) {
        self.series.clear();
    }

    fn label_set<V: Into<Cow<'static, str>>>(&self, values: [V; N]) -> LabelSet<N> {
        let values = values.map(Into::into);
        LabelSet(std::array::from_fn(|index| {
            (self.labels[index], values[index].clone())
        }))
    }
}

/// Counts something in a gauge until it is dropped.
pub(crate) struct InProgress(Gauge);

impl InProgress {
    /// Adds one to the gauge.
    pub(crate) fn enter(gauge: &Gauge) -> Self {
        gauge.inc();
        Self(gauge.clone())
    }
}

impl Drop for InProgress {
    fn drop(&mut self) {
        self.0.dec();
    }
}

impl Default for Metrics {
    fn default() -> Self {
        Self::new()
    }
}

impl Metrics {
    /// Records a reconcile of a controller. The result is `success`, `error` or `requeue_after`.
    pub(crate) fn record_reconcile(
        &self,
        controller: &'static str,
        result: &'static str,
        duration: Duration,
    ) {
        self.reconciles.with([controller, result]).inc();
        let time = self.reconcile_time.with([controller]);
        time.observe(duration.as_secs_f64());
    }

    /// Records the phase of the CA rotation.
    pub(crate) fn set_rotation_phase(&self, phase: &'static str) {
        self.rotation_phase.clear();
        self.rotation_phase.with([phase]).set(1);
    }

    /// Records when a certificate in use expires, and by when it has to be renewed.
    pub(crate) fn set_validity(
        &self,
        certificate: &'static str,
        not_after: jiff::Timestamp,
        renewal: jiff::Timestamp,
    ) {
        let seconds = |at: jiff::Timestamp| at.as_duration().as_secs_f64();
        let expiry = self.certificate_expiry.with([certificate]);
        expiry.set(seconds(not_after));
        let deadline = self.certificate_renewal.with([certificate]);
        deadline.set(seconds(renewal));
    }

    /// Removes the metrics of the CA, because this process does not lead any more, or because there
    /// is no CA.
    pub(crate) fn forget_ca(&self) {
        self.rotation_phase.clear();
        self.certificate_expiry.remove(["ca"]);
        self.certificate_renewal.remove(["ca"]);
    }

    /// Runs `refresh` before each scrape.
    pub(crate) fn before_scrape(&self, refresh: impl Fn(&Self, Scraper) + Send + Sync + 'static) {
        self.refresh.lock().push(Box::new(refresh));
    }

    /// Returns all metrics in the text format of `OpenMetrics`.
    pub fn encode(&self) -> Result<String, std::fmt::Error> {
        self.encode_for(Scraper::Anonymous)
    }

    fn encode_for(&self, scraper: Scraper) -> Result<String, std::fmt::Error> {
        // The lock lasts until the end, because the hooks of another scrape remove time series.
        let hooks = self.refresh.lock();
        for refresh in hooks.iter() {
            refresh(self, scraper);
        }
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            let alive = runtime.metrics().num_alive_tasks();
            let alive = i64::try_from(alive).unwrap_or(i64::MAX);
            self.tasks.with::<&str>([]).set(alive);
        }
        let mut text = String::new();
        encode(&mut text, &self.registry)?;
        Ok(text)
    }
}

/// Serves `/metrics`. `token_file` has the token with which a scrape gets the names of objects.
pub(crate) fn router(metrics: Arc<Metrics>, token_file: PathBuf) -> Router {
    Router::new()
        .route("/metrics", get(scrape))
        .with_state((metrics, Arc::from(token_file)))
}

async fn scrape(
    State((metrics, token_file)): State<(Arc<Metrics>, Arc<Path>)>,
    headers: HeaderMap,
) -> Response {
    const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";
    match metrics.encode_for(identify(&headers, &token_file)) {
        Ok(text) => ([(CONTENT_TYPE, OPEN_METRICS)], text).into_response(),
        Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
    }
}

/// A wrong token is no error, because the alerts must fire while the kubelet updates the file.
fn identify(headers: &HeaderMap, token_file: &Path) -> Scraper {
    let header = headers.get(AUTHORIZATION).and_then(|it| it.to_str().ok());
    let sent = header.and_then(|it| it.split_once(' '));
    let is_known = sent.is_some_and(|(scheme, sent)| {
        // The volume of a Secret is in memory, so the read does not block.
        let token = std::fs::read_to_string(token_file).unwrap_or_default();
        let token = token.trim().as_bytes();
        scheme.eq_ignore_ascii_case("Bearer")
            && !token.is_empty()
            && token.ct_eq(sent.as_bytes()).into()
    });
    if is_known {
        Scraper::WithToken
    } else {
        Scraper::Anonymous
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dashboards_find_the_names_they_know() {
        let metrics = Metrics::new();
        metrics.webhook_requests.with(["/mutate", "200"]).inc();
        metrics.webhook_latency.with(["/mutate"]).observe(0.003);
        metrics.record_reconcile("sriovoperatorconfig", "success", Duration::from_millis(40));
        metrics.leader.with(["sriov-operator"]).set(1);
        metrics.certificate_expiry.with(["ca"]).set(1.8e9);
        metrics.tasks.with::<&str>([]).set(7);
        let text = metrics.encode().unwrap();
        for line in [
            r#"controller_runtime_webhook_requests_total{webhook="/mutate",code="200"} 1"#,
            r#"controller_runtime_webhook_latency_seconds_count{webhook="/mutate"} 1"#,
            r#"controller_runtime_reconcile_total{controller="sriovoperatorconfig",result="success"} 1"#,
            r#"controller_runtime_reconcile_time_seconds_count{controller="sriovoperatorconfig"} 1"#,
            r#"leader_election_master_status{name="sriov-operator"} 1"#,
            r#"sriov_operator_certificate_expiry_timestamp_seconds{certificate="ca"} 1800000000.0"#,
            "sriov_operator_tasks 7",
        ] {
            assert!(
                text.lines().any(|found| found == line),
                "no {line} in\n{text}"
            );
        }
        assert!(text.ends_with("# EOF\n"));
    }

    #[tokio::test]
    async fn tasks_that_are_alive_are_counted() {
        let waiting = tokio::spawn(std::future::pending::<()>());
        let text = Metrics::new().encode().unwrap();
        assert!(text.contains("sriov_operator_tasks 1\n"), "{text}");
        waiting.abort();
    }

    #[test]
    fn one_rotation_phase_at_a_time_and_none_without_a_ca() {
        let metrics = Metrics::new();
        metrics.set_rotation_phase("overlap");
        metrics.set_rotation_phase("stable");
        metrics.certificate_expiry.with(["ca"]).set(1.8e9);
        let text = metrics.encode().unwrap();
        assert!(text.contains(r#"sriov_operator_rotation_phase{phase="stable"} 1"#));
        assert!(!text.contains("overlap"));
        metrics.forget_ca();
        let text = metrics.encode().unwrap();
        assert!(!text.contains("stable") && !text.contains(r#"certificate="ca""#));
    }

    #[test]
    fn states_are_read_at_each_scrape() {
        let metrics = Metrics::new();
        metrics.before_scrape(|metrics, _| {
            metrics.store_objects.with(["policies"]).set(3);
        });
        assert!(
            metrics
                .encode()
                .unwrap()
                .contains(r#"sriov_operator_store_objects{store="policies"} 3"#)
        );
    }
}
