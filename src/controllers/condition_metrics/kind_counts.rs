//! The time series about the objects of one kind.

use std::{borrow::Cow, fmt::Display};

use prometheus_client::metrics::gauge::Gauge;

use crate::{
    k8s::{cache::Cache, object::ObjectKey},
    observe::metrics::Metrics,
    rules::rollout::conditions::{ObjectHealth, ObjectProblem},
};

/// The most objects of one kind that get their own series for one problem. One fault can affect
/// thousands of nodes, and untrusted users create networks.
pub(super) const MAX_NAMED_OBJECTS: i64 = 50;

/// Counts the objects of one kind. The gauges are fields, because a search for them takes longer
/// than the rest of the work for an object.
pub(super) struct KindCounts<'a> {
    metrics: &'a Metrics,
    kind: &'static str,
    ready: Gauge,
    not_ready: Gauge,
    unknown: Gauge,
    problems: [(ObjectProblem, Gauge); ObjectProblem::ALL.len()],
}

impl<'a> KindCounts<'a> {
    pub(super) fn new(metrics: &'a Metrics, kind: &'static str) -> Self {
        Self {
            metrics,
            kind,
            ready: metrics.objects.with([kind, "True"]),
            not_ready: metrics.objects.with([kind, "False"]),
            unknown: metrics.objects.with([kind, "Unknown"]),
            problems: ObjectProblem::ALL
                .map(|problem| (problem, metrics.problems.with([kind, problem.as_str()]))),
        }
    }

    /// Calls `count` for each object. A cache that is not filled gets no series, because zero
    /// problems would look healthy.
    pub(super) fn of_cache<T: Send + Sync + 'static>(
        metrics: &'a Metrics,
        kind: &'static str,
        cache: &Cache<T>,
        count: impl Fn(&Self, &ObjectKey, &T),
    ) {
        if !cache.health().is_filled() {
            return;
        }
        let counts = Self::new(metrics, kind);
        cache.read(|objects| {
            for (key, object) in objects {
                count(&counts, key, &object.body);
            }
        });
    }

    pub(super) fn add(&self, name: impl Display, health: &ObjectHealth) {
        match health.is_ready {
            Some(true) => self.ready.inc(),
            Some(false) => self.not_ready.inc(),
            None => self.unknown.inc(),
        };
        for (problem, count) in &self.problems {
            if !health.problems.contains(problem) {
                continue;
            }
            count.inc();
            if count.get() <= MAX_NAMED_OBJECTS {
                let labels = [
                    Cow::Borrowed(self.kind),
                    Cow::Owned(name.to_string()),
                    Cow::Borrowed(problem.as_str()),
                ];
                self.metrics.object_problem.with(labels).set(1);
            }
        }
    }
}
