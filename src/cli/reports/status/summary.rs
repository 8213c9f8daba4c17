//! Chooses and words the rows of the default screen, whose size does not depend on the cluster.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use serde::Serialize;

use super::{
    nodes::NodeStatus,
    problems::is_installed,
    report::{StatusProblem, StatusReport, StatusVerdict},
};
use crate::{
    base::text::ShortList,
    certs::dry_run::TestResult,
    cli::{
        output::{ColoredText, Shortened},
        preview::operator::held_nodes::HeldGroup,
    },
    rules::rollout::terms::{NodePhase, WaitReason},
};

/// The most items of each list.
const MAX_ITEMS: usize = 5;
/// The most warnings, each of which takes several lines.
const MAX_WARNINGS: usize = 3;

pub(super) const PAUSED: &str = "paused; to continue: kubectl sriov rollout resume";

#[derive(Serialize)]
pub(super) struct StatusSummary<'a> {
    verdict: ColoredText,
    is_installed: bool,
    /// The label and the text of each row with counts.
    counts: Vec<(&'static str, String)>,
    pools: Shortened<(&'static str, String)>,
    waits: Shortened<String>,
    /// The label and the text of each row that suggests a step.
    advice: Vec<(&'static str, String)>,
    unfinished: Shortened<NodeRow<'a>>,
    not_checked: Shortened<&'a String>,
    problems: Shortened<&'a StatusProblem>,
    warnings: Shortened<&'a StatusProblem>,
    /// The next command, if no problem names one.
    hint: Option<String>,
}

#[derive(Serialize)]
struct NodeRow<'a> {
    name: &'a str,
    phase: &'static str,
    duration: String,
    drain: &'a str,
}

impl<'a> StatusSummary<'a> {
    pub(super) fn new(report: &'a StatusReport) -> Self {
        let unfinished = unfinished_nodes(report);
        let hint = if !report.problems.is_empty() {
            None
        } else if report.verdict == StatusVerdict::Unhealthy {
            Some("kubectl sriov rollout status".to_owned())
        } else {
            unfinished
                .first()
                .map(|node| format!("kubectl sriov explain node/{}", node.name))
        };
        let mut waits: Vec<&HeldGroup> = report.held_nodes.read().into_iter().flatten().collect();
        waits.sort_by_key(|group| group.reason != WaitReason::CanaryFailed.as_str());
        Self {
            verdict: verdict_text(report.verdict),
            is_installed: is_installed(report),
            counts: count_rows(report),
            pools: first(report.pool_rows()),
            waits: first(waits).map(HeldGroup::summary),
            advice: advice_rows(report),
            unfinished: first(unfinished).map(|node| node_row(node, report.observed_at)),
            not_checked: first(&report.not_checked),
            problems: first(&report.problems),
            warnings: Shortened::new(&report.warnings, MAX_WARNINGS, false),
            hint,
        }
    }
}

pub(super) fn verdict_text(verdict: StatusVerdict) -> ColoredText {
    match verdict {
        StatusVerdict::Healthy => ColoredText::good("Healthy"),
        StatusVerdict::Progressing => ColoredText::warn("Progressing"),
        StatusVerdict::Unhealthy => ColoredText::bad("Unhealthy"),
        StatusVerdict::Unknown => ColoredText::warn("Unknown"),
    }
}

fn advice_rows(report: &StatusReport) -> Vec<(&'static str, String)> {
    let mut rows = Vec::new();
    if let Some(Some(config)) = report.config.read()
        && config.is_paused
    {
        rows.push(("Rollout", PAUSED.to_owned()));
    }
    let mut held = report.held_nodes.read().into_iter().flatten();
    let paused_pool = held.find_map(|it| it.object_of(WaitReason::Paused));
    rows.extend(paused_pool.map(|pool| ("Rollout", format!("{PAUSED} --pool {pool}"))));
    rows
}

fn first<T>(items: impl IntoIterator<Item = T>) -> Shortened<T> {
    Shortened::new(items, MAX_ITEMS, false)
}

fn count_rows(report: &StatusReport) -> Vec<(&'static str, String)> {
    let mut rows = Vec::new();
    let pods: Vec<String> = report
        .components
        .iter()
        .filter_map(|component| {
            let workload = component.workload.read()?.as_ref()?;
            Some(format!(
                "{} {}/{}",
                component.name, workload.ready, workload.desired
            ))
        })
        .collect();
    if !pods.is_empty() {
        rows.push(("Pods", pods.join(", ")));
    }
    if let Some(Some(_)) = report.config.read() {
        rows.push(("Webhooks", webhooks_text(report)));
    }
    // Without a config, nothing keeps the conditions of the other objects current.
    if let Some(None) = report.config.read() {
        return rows;
    }
    if let Some(policies) = report.policies.read() {
        let mut unready: Vec<_> = policies.iter().filter(|it| it.ready != "True").collect();
        unready.sort_by_key(|it| !it.needs_help);
        let names: Vec<&str> = unready.iter().map(|it| it.name.as_str()).collect();
        rows.push(("Policies", readiness_text(policies.len(), &names)));
    }
    if let Some(networks) = report.networks.read() {
        let mut unready: Vec<_> = networks.iter().filter(|it| it.ready != "True").collect();
        unready.sort_by_key(|it| it.ready != "False");
        let names: Vec<&str> = unready.iter().map(|it| it.name.as_str()).collect();
        rows.push(("Networks", readiness_text(networks.len(), &names)));
    }
    if let Some(nodes) = report.nodes.read() {
        rows.push(("Nodes", phases_text(&nodes.states)));
    }
    rows
}

fn webhooks_text(report: &StatusReport) -> String {
    let mut parts = Vec::new();
    for component in &report.components {
        if matches!(component.name, "operator-webhook" | "injector") {
            let state = if component.enabled == Some(true) {
                "on"
            } else {
                "off"
            };
            parts.push(format!("{} {state}", component.name));
        }
    }
    if let Some(status) = &report.webhook_test {
        let result = match status.test.result {
            TestResult::Passed => "test passed",
            TestResult::Failed => "test failed",
            TestResult::NotTested => "not tested",
        };
        parts.push(match status.stored_since {
            Some(since) => {
                let age = distance(since, report.observed_at);
                format!("{result} (stored {age} ago)")
            }
            None => result.to_owned(),
        });
    }
    parts.join(", ")
}

fn readiness_text(total: usize, unready: &[&str]) -> String {
    if total == 0 {
        return "none".to_owned();
    }
    let text = format!("{} of {total} ready", total - unready.len());
    if unready.is_empty() {
        return text;
    }
    let names: ShortList = unready.iter().collect();
    format!("{text}, not ready: {}", names.join(", "))
}

fn phases_text(nodes: &[NodeStatus]) -> String {
    if nodes.is_empty() {
        return "none with a config daemon".to_owned();
    }
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for node in nodes {
        *counts.entry(phase_name(node)).or_default() += 1;
    }
    counts
        .iter()
        .map(|(phase, count)| format!("{count} {phase}"))
        .collect::<Vec<_>>()
        .join(", ")
}

fn phase_name(node: &NodeStatus) -> &'static str {
    match &node.phase {
        _ if node.deleted => "deleted",
        Some(phase) => phase.name,
        None => "Unknown",
    }
}

/// Returns the failed nodes, then those that are down, those that change, and those that only wait.
fn unfinished_nodes(report: &StatusReport) -> Vec<&NodeStatus> {
    let mut nodes: Vec<&NodeStatus> = report
        .nodes
        .read()
        .into_iter()
        .flat_map(|nodes| &nodes.states)
        .filter(|node| !node.deleted)
        .filter(|node| phase_name(node) != NodePhase::Ready.name() || node.drain.is_some())
        .collect();
    nodes.sort_by_cached_key(|node| match NodePhase::parse(phase_name(node)) {
        Some(phase) if phase.is_failure() => 0,
        None | Some(NodePhase::Down | NodePhase::Interrupted) => 1,
        Some(NodePhase::WaitingForDrain | NodePhase::Unselected) => 3,
        Some(_) => 2,
    });
    nodes
}

fn node_row(node: &NodeStatus, now: Timestamp) -> NodeRow<'_> {
    let since = node.phase.as_ref().and_then(|phase| phase.since.as_deref());
    NodeRow {
        name: &node.name,
        phase: phase_name(node),
        duration: time_since(since.unwrap_or_default(), now),
        drain: node.drain.as_ref().map_or("-", |drain| &drain.current),
    }
}

/// Returns the age of a time in an object, or `-` if the time is invalid.
pub(super) fn time_since(at: &str, now: Timestamp) -> String {
    match at.parse() {
        Ok(at) => distance(at, now),
        Err(_) => "-".to_owned(),
    }
}

/// Returns the time between `at` and `now`, such as `90 s` or `5 h`.
pub(super) fn distance(at: Timestamp, now: Timestamp) -> String {
    let seconds = SignedDuration::abs(at.duration_since(now)).as_secs();
    match seconds {
        ..120 => format!("{seconds} s"),
        120..7200 => format!("{} min", seconds / 60),
        7200..172_800 => format!("{} h", seconds / 3600),
        _ => format!("{} d", seconds / 86_400),
    }
}
