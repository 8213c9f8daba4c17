//! The time series about the objects of one kind.

use std::{borrow::Cow, fmt::Display};

use prometheus_client::metrics::gauge::Gauge;

use crate::{
    base::{fingerprint::stable_hash, object::Cached},
    k8s::{cache::Cache, object::ObjectKey},
    observe::metrics::{Metrics, Scraper},
    rules::rollout::conditions::{ObjectHealth, ObjectProblem},
};

/// The most objects of one kind that get their own series for one problem. One fault can affect
/// thousands of nodes, and untrusted users create networks.
pub(super) const MAX_NAMED_OBJECTS: i64 = 50;

/// The metrics of one scrape, and its client.
#[derive(Clone, Copy)]
pub(super) struct Scrape<'a> {
    pub(super) metrics: &'a Metrics,
    pub(super) scraper: Scraper,
}

/// Counts the objects of one kind. The gauges are fields, because a search for them takes longer
/// than the rest of the work for an object.
pub(super) struct KindCounts<'a> {
    scrape: Scrape<'a>,
    kind: &'static str,
    ready: Gauge,
    not_ready: Gauge,
    unknown: Gauge,
    problems: [(ObjectProblem, Gauge); ObjectProblem::ALL.len()],
}

impl<'a> KindCounts<'a> {
    pub(super) fn new(scrape: Scrape<'a>, kind: &'static str) -> Self {
        let metrics = scrape.metrics;
        Self {
            scrape,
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
        scrape: Scrape<'a>,
        kind: &'static str,
        cache: &Cache<T>,
        count: impl Fn(&Self, &ObjectKey, &Cached<T>),
    ) {
        if !cache.health().is_filled() {
            return;
        }
        let counts = Self::new(scrape, kind);
        cache.read(|objects| {
            for (key, object) in objects {
                count(&counts, key, object);
            }
        });
    }

    pub(super) fn add(&self, name: impl Display, uid: &str, health: &ObjectHealth) {
        match health.is_ready {
            Some(true) => self.ready.inc(),
            Some(false) => self.not_ready.inc(),
            None => self.unknown.inc(),
        };
        for (problem, count) in &self.problems {
            if health.problems.contains(problem) {
                self.add_problem(&name, uid, problem.as_str(), count);
            }
        }
    }

    /// Counts a problem in `count`. Each object has its own series also without its name, because
    /// the time of an alert counts for each object.
    pub(super) fn add_problem(
        &self,
        name: impl Display,
        uid: &str,
        problem: &'static str,
        count: &Gauge,
    ) {
        count.inc();
        if count.get() > MAX_NAMED_OBJECTS {
            return;
        }
        let (name, id) = match self.scrape.scraper {
            Scraper::WithToken => (name.to_string(), String::new()),
            Scraper::Anonymous => (String::new(), format!("{:08x}", stable_hash(uid))),
        };
        let labels: [Cow<'static, str>; 4] =
            [self.kind.into(), name.into(), id.into(), problem.into()];
        self.scrape.metrics.object_problem.with(labels).set(1);
    }
}
