//! The problems of nodes, and the nodes whose pods cannot be ready now.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;

use crate::{
    base::text::{ShortList, node_count},
    cli::input::cluster::{Readable, daemon_log::DaemonLog, judged_node::NodeWithVerdict},
    rules::{
        node::config_daemon::known_errors,
        rollout::{
            checks::{
                CommandFacts, DOWN, Finding, FindingGroup, SHORT_RESOURCE, Severity, TIMED_WAIT,
            },
            terms::NodePhase,
        },
    },
};

/// The findings about all nodes.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct NodeFindings {
    /// The nodes that are down, have just come up, or are being changed.
    pub(super) starting: BTreeSet<String>,
    /// True if a node gets the label of the config daemon back after its boot.
    pub(super) awaits_label: bool,
    /// The other nodes whose device plugin restarts because of a change.
    pub(super) changing: BTreeSet<String>,
    /// The failures that the operator has noticed, by node.
    failures: BTreeMap<String, String>,
    /// The nodes that the condition `NodesStalled` is about.
    pub(super) stalled: BTreeSet<String>,
    /// The nodes whose drain is blocked.
    pub(super) blocked: BTreeSet<String>,
    /// The nodes with a failure that a missing image cannot cause.
    pub(super) with_other_cause: BTreeSet<String>,
    /// The results of the checks.
    pub(super) checked: Vec<Finding>,
}

impl NodeFindings {
    pub(super) fn add(&mut self, name: &str, node: &NodeWithVerdict, facts: CommandFacts<'_>) {
        self.awaits_label |= node.awaits_label();
        if node.is_starting() {
            self.starting.insert(name.to_owned());
        } else if facts.has_new_plugin || !node.is_quiet() {
            self.changing.insert(name.to_owned());
        }
        let verdict = &node.verdict;
        self.stalled
            .extend(verdict.phase.is_stall().then(|| name.to_owned()));
        self.blocked
            .extend(node.blocked_drain().map(|_| name.to_owned()));
        if verdict.phase.is_failure() {
            self.failures
                .insert(name.to_owned(), verdict.text.to_string());
            if !matches!(
                verdict.phase,
                NodePhase::Stalled | NodePhase::NotOffered | NodePhase::OfferLost
            ) {
                self.with_other_cause.insert(name.to_owned());
            }
        }
        self.checked.extend(node.findings(name, facts));
    }

    /// Groups the results of the checks that have this severity and pass the test.
    pub(super) fn groups(
        &self,
        severity: Severity,
        now: Timestamp,
        test: impl Fn(&Finding) -> bool,
    ) -> Vec<FindingGroup> {
        let all = self.checked.iter();
        FindingGroup::all(all.filter(|it| it.severity == severity && test(it)), now)
    }

    pub(super) fn first_timed_wait(&self, now: Timestamp) -> Option<String> {
        let waits = self.groups(Severity::Warning, now, |it| it.check == TIMED_WAIT);
        waits.into_iter().next().map(|it| it.what)
    }

    /// Returns true if one of the problems says that a node does not provide its VFs.
    pub(super) fn is_unusable(&self, node: &str) -> bool {
        let mut own = self.checked.iter().filter(|it| *it.node == *node);
        self.failures.contains_key(node) || own.any(|it| [DOWN, SHORT_RESOURCE].contains(&it.check))
    }

    /// Returns true if several nodes are stalled, all with the same failure.
    pub(super) fn share_stall(&self) -> bool {
        let failures: BTreeSet<_> = self
            .stalled
            .iter()
            .map(|it| self.failures.get(it))
            .collect();
        self.stalled.len() > 1 && failures.len() == 1
    }

    /// Returns each problem with its remedy. `errors` has the errors that the config daemons
    /// report. With `has_quoted_stalls`, a stalled node is left out, unless its errors are known.
    /// So are the failures and the missing VFs of the nodes `without_image`.
    pub(super) fn problems(
        &self,
        errors: &BTreeMap<String, String>,
        logs: &BTreeMap<String, DaemonLog>,
        has_quoted_stalls: bool,
        without_image: &BTreeSet<String>,
        now: Timestamp,
    ) -> Vec<(String, String)> {
        let failed: BTreeSet<&String> = errors
            .keys()
            .chain(logs.keys())
            .chain(self.failures.keys())
            .filter(|node| !without_image.contains(*node) || has_daemon_errors(node, errors, logs))
            .collect();
        let mut problems = Vec::new();
        let mut by_failure: BTreeMap<&String, Vec<&String>> = BTreeMap::new();
        for node in failed {
            let failure = self.failures.get(node);
            if has_daemon_errors(node, errors, logs) || failure.is_none() {
                problems.extend(describe_failure(
                    node,
                    errors.get(node),
                    failure,
                    logs.get(node),
                ));
            } else if let Some(failure) = failure
                && !(has_quoted_stalls && self.stalled.contains(node))
            {
                by_failure.entry(failure).or_default().push(node);
            }
        }
        for (failure, nodes) in by_failure {
            match nodes[..] {
                [] => {}
                [node] => {
                    problems.extend(describe_failure(node, None, Some(failure), logs.get(node)));
                }
                [first, ..] => {
                    let names: ShortList = nodes.iter().collect();
                    let what = format!(
                        "{} are not configured ({}): {failure}",
                        node_count(nodes.len()),
                        names.join(", ")
                    );
                    problems.push((what, explain_command(first)));
                }
            }
        }
        let groups = self.groups(Severity::Problem, now, |it| {
            it.check != SHORT_RESOURCE || !without_image.contains(&*it.node)
        });
        problems.extend(groups.into_iter().map(|it| (it.what, it.remedy)));
        problems
    }
}

/// Returns true if the config daemon of a node names an error, in its report or in its log.
pub(super) fn has_daemon_errors(
    node: &str,
    errors: &BTreeMap<String, String>,
    logs: &BTreeMap<String, DaemonLog>,
) -> bool {
    let logged = logs.get(node).and_then(|log| log.errors.read());
    errors.contains_key(node) || logged.is_some_and(|errors| !errors.is_empty())
}

pub(super) fn explain_command(node: &str) -> String {
    format!("kubectl sriov explain node/{node}")
}

pub(super) fn explain_first(node: Option<&String>) -> String {
    explain_command(node.map_or("NAME", String::as_str))
}

/// Quotes the error that the config daemon reports, and the errors in its log.
fn describe_failure(
    node: &str,
    error: Option<&String>,
    failure: Option<&String>,
    log: Option<&DaemonLog>,
) -> Option<(String, String)> {
    let mut what = match (error, failure) {
        (Some(error), _) => {
            format!("the config daemon failed to configure the node {node}: {error}")
        }
        (None, Some(failure)) => format!("the node {node} is not configured: {failure}"),
        (None, None) if log?.has_failed => {
            format!("the config daemon failed to configure the node {node}, and tries again")
        }
        (None, None) => format!("the config daemon of the node {node} makes no progress"),
    };
    let mut known = error.and_then(|error| known_errors::find(error));
    match log.map(|log| &log.errors) {
        Some(Readable::Read(errors)) if errors.is_empty() && error.or(failure).is_none() => {
            return None;
        }
        Some(Readable::Read(errors)) if !errors.is_empty() => {
            let texts: Vec<&str> = errors.iter().map(|error| &*error.text).collect();
            what = format!("{what}. Its log says: {}", texts.join("; "));
            known = known.or_else(|| errors.iter().find_map(|error| error.known));
        }
        Some(Readable::Unreadable(unreadable)) => {
            what = format!("{what}. Its log is not shown: {unreadable}");
        }
        Some(Readable::Read(_)) | None => {}
    }
    Some((
        what,
        known.map_or_else(|| explain_command(node), known_errors::KnownError::advice),
    ))
}
