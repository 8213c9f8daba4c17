//! Checks the writes of the replicas in the audit log: no write without a change, except in the
//! first reconcile of a new leader, and no more writes than reasons. An idle operator writes only
//! for the rotation.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use serde_json::{Value, json};

use crate::support::audit::Call;

/// The number of reasons for writes.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) struct Reasons {
    /// The changes of the config.
    pub(crate) config_changes: usize,
    /// The number of times that a replica became the leader, or may have become the leader.
    pub(crate) leaderships: usize,
    /// The changes of policies, node states and other objects.
    pub(crate) changes: usize,
    /// The duration of the run in seconds.
    pub(crate) seconds: usize,
}

/// The purpose of a written object.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Purpose {
    /// The objects of the components.
    Deploy,
    /// The webhook configurations, whose bundles rotate.
    Registration,
    /// The certificates.
    Rotation,
    /// The status and the finalizer of the config.
    Status,
    /// The node states and other results of policies.
    Nodes,
    /// Events.
    Events,
}

impl Purpose {
    fn of(uri: &str) -> Self {
        if uri.contains("/events") {
            Self::Events
        } else if uri.contains("/secrets") {
            Self::Rotation
        } else if uri.contains("webhookconfigurations") {
            Self::Registration
        } else if uri.contains("/sriovoperatorconfigs") {
            Self::Status
        } else if uri.contains("/sriovnetwork")
            || uri.contains("/nodes")
            || uri.contains("device-plugin-config")
        {
            Self::Nodes
        } else {
            Self::Deploy
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Deploy => "deploy",
            Self::Registration => "registration",
            Self::Rotation => "rotation",
            Self::Status => "status",
            Self::Nodes => "nodes",
            Self::Events => "events",
        }
    }

    /// Returns the highest number of changes of an object with this purpose.
    fn limit(self, reasons: Reasons) -> usize {
        let Reasons {
            config_changes,
            leaderships,
            changes,
            seconds,
        } = reasons;
        // A CA lasts for at least a minute, and its rotation has three steps. A certificate is
        // issued every half minute.
        let rotation = seconds / 6 + 10;
        match self {
            // A disabled component is deleted, and an enabled one is created.
            Self::Deploy => config_changes + leaderships,
            Self::Registration => config_changes + leaderships + rotation,
            Self::Rotation => 2 * rotation + leaderships,
            // The conditions Progressing and Ready, and the notes about certificates.
            Self::Status => 4 * config_changes + 4 * leaderships + 2 * rotation,
            Self::Nodes => config_changes + leaderships + changes,
            // Each Event is created once, and patched if it is repeated.
            Self::Events => rotation + 2 * config_changes + 2 * leaderships,
        }
    }

    /// Returns true if the object is also written without a reason.
    fn is_periodic(self) -> bool {
        matches!(self, Self::Rotation | Self::Registration | Self::Events)
    }
}

/// The results of the check.
#[derive(Debug, Default)]
pub(crate) struct Findings {
    /// The writes by purpose.
    pub(crate) counts: BTreeMap<&'static str, usize>,
    /// The writes without a change.
    pub(crate) idle: usize,
    /// The errors.
    pub(crate) errors: Vec<String>,
}

impl Findings {
    pub(crate) fn as_json(&self) -> Value {
        json!({ "writes": self.counts, "writes_that_changed_nothing": self.idle })
    }
}

/// Checks all calls. The calls from `idle_from` on were sent by an idle operator.
pub(crate) fn examine(
    calls: &[Call],
    restarts: &[Range<usize>],
    idle_from: usize,
    reasons: Reasons,
) -> Findings {
    let mut findings = Findings::default();
    findings.errors.extend(never_allowed(calls, restarts));
    let mut versions: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    let mut changing: BTreeMap<String, usize> = BTreeMap::new();
    let mut idle: BTreeMap<String, usize> = BTreeMap::new();
    for (number, call) in calls.iter().enumerate() {
        if !call.is_write() {
            continue;
        }
        let purpose = Purpose::of(&call.uri);
        *findings.counts.entry(purpose.name()).or_default() += 1;
        if number >= idle_from && !purpose.is_periodic() {
            let line = format!("written while idle: {} {}", call.verb, call.uri);
            findings.errors.push(line);
        }
        if !(200..300).contains(&call.code) {
            continue;
        }
        let object = object(&call.uri);
        let seen = versions.entry(object).or_default();
        if call.version.is_empty() || seen.insert(&call.version) {
            *changing.entry(object.to_owned()).or_default() += 1;
        } else {
            findings.idle += 1;
            *idle.entry(object.to_owned()).or_default() += 1;
        }
    }
    for (object, count) in idle {
        if count > reasons.leaderships {
            let line = format!("{object} was written {count} times without a change");
            findings.errors.push(line);
        }
    }
    for (object, count) in changing {
        let limit = Purpose::of(&object).limit(reasons);
        if count > limit {
            let line = format!("{object} was changed {count} times, with {limit} reasons");
            findings.errors.push(line);
        }
    }
    findings
}

/// Returns the rights that the roles never grant. An API server that has just started denies some
/// allowed requests, and the operator may not need to repeat them.
fn never_allowed(calls: &[Call], restarts: &[Range<usize>]) -> Vec<String> {
    let describe = |call: &Call| format!("{} {}", call.verb, object(&call.uri));
    let allowed: BTreeSet<String> = calls
        .iter()
        .filter(|call| !call.is_forbidden())
        .map(describe)
        .collect();
    let denied: BTreeSet<String> = calls
        .iter()
        .enumerate()
        .filter(|(number, _)| !restarts.iter().any(|restart| restart.contains(number)))
        .map(|(_, call)| call)
        .filter(|call| call.is_forbidden())
        .map(describe)
        .collect();
    denied
        .difference(&allowed)
        .map(|request| format!("not allowed: {request}"))
        .collect()
}

/// Returns the written object without the operation.
fn object(uri: &str) -> &str {
    uri.split('?').next().unwrap_or(uri)
}
