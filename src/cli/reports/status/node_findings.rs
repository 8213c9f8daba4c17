//! The problems of nodes, and the nodes whose pods cannot be ready now.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    api::annotations::{ALLOCATION_MOVE, DEVICE_ALLOCATION},
    base::text::{ShortList, node_count, one_line},
    cli::input::cluster::{Readable, daemon_log::DaemonLog, judged_node::NodeWithVerdict},
    rules::{
        node::config_daemon::known_errors,
        rollout::{
            drains::drain_request::{HIGHER_LIMIT, UNREACHABLE},
            progress::judge::NodeFinding,
            terms::NodePhase,
        },
    },
};

/// The findings about all nodes.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct NodeFindings {
    /// The nodes that are down, have just come up, or are being changed.
    pub(super) starting: BTreeSet<String>,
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
    /// The nodes with each of the other problems, and the details.
    groups: BTreeMap<NodeProblem, Vec<(String, String)>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum NodeProblem {
    Down,
    WithoutVfs,
    NoLink,
    NoGuids,
    ShortResource,
    NotMoved,
    Retired,
}

impl NodeProblem {
    fn text(self) -> &'static str {
        match self {
            Self::Down => "nodes are NotReady, so they get no change",
            Self::WithoutVfs => "nodes have lost their VFs, and wait for their turn to drain",
            Self::Retired => {
                "nodes without a config daemon keep the DRA driver and its classes deployed"
            }
            Self::NoLink => "pods cannot reach other nodes",
            Self::NoGuids => "pods cannot start with InfiniBand VFs that have no GUID",
            Self::NotMoved => "nodes do not follow the device allocation of their pool",
            Self::ShortResource => "VFs exist, but pods cannot use all of them",
        }
    }
}

impl NodeFindings {
    pub(super) fn add(&mut self, name: &str, node: &NodeWithVerdict, has_new_plugin: bool) {
        if node.is_starting() {
            self.starting.insert(name.to_owned());
        } else if has_new_plugin || !node.is_quiet() {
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
        if node.awaits_turn_without_vfs() {
            let nodes = self.groups.entry(NodeProblem::WithoutVfs).or_default();
            nodes.push((name.to_owned(), String::new()));
        }
        for finding in &verdict.findings {
            let (problem, details) = match finding {
                NodeFinding::Down if node.awaits_return() => {
                    (NodeProblem::Down, format!(" ({UNREACHABLE})"))
                }
                NodeFinding::Down => (NodeProblem::Down, String::new()),
                NodeFinding::NoLink(nics) => {
                    (NodeProblem::NoLink, format!(" ({nics} has no link)"))
                }
                NodeFinding::NoGuids(nics) => (NodeProblem::NoGuids, format!(" ({nics})")),
                NodeFinding::NotMoved(cause) => {
                    (NodeProblem::NotMoved, format!(" ({})", one_line(cause)))
                }
                // A device plugin that has just started is still searching for the VFs.
                // The failure of a node already says why it offers too few.
                NodeFinding::ShortResource(_) if has_new_plugin || verdict.phase.is_failure() => {
                    continue;
                }
                NodeFinding::ShortResource(it) => (
                    NodeProblem::ShortResource,
                    format!(
                        " (offers {} of {} VFs of {})",
                        it.offered, it.existing, it.resource
                    ),
                ),
            };
            self.groups
                .entry(problem)
                .or_default()
                .push((name.to_owned(), details));
        }
    }

    /// Adds a node that has the mode of the DRA driver, but neither a config daemon nor a node
    /// state.
    pub(super) fn add_retired(&mut self, name: &str) {
        let nodes = self.groups.entry(NodeProblem::Retired).or_default();
        nodes.push((name.to_owned(), String::new()));
    }

    /// Returns true if one of the problems says that a node does not provide its VFs.
    pub(super) fn is_unusable(&self, node: &str) -> bool {
        self.failures.contains_key(node)
            || [NodeProblem::Down, NodeProblem::ShortResource]
                .iter()
                .filter_map(|problem| self.groups.get(problem))
                .flatten()
                .any(|(name, _)| name == node)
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
        let groups = self.groups.iter().filter_map(|(problem, nodes)| {
            let mut nodes = nodes.iter().filter(|(name, _)| {
                *problem != NodeProblem::ShortResource || !without_image.contains(name)
            });
            let names: ShortList = nodes
                .clone()
                .map(|(name, details)| format!("{name}{details}"))
                .collect();
            let (first, _) = nodes.next()?;
            let remedy = match problem {
                NodeProblem::Retired => format!(
                    "when no pod of the node has a VF: kubectl annotate node {first} \
                     {DEVICE_ALLOCATION}- {ALLOCATION_MOVE}-"
                ),
                NodeProblem::WithoutVfs => HIGHER_LIMIT.to_owned(),
                _ => explain_command(first),
            };
            Some((format!("{}: {}", problem.text(), names.join(", ")), remedy))
        });
        problems.extend(groups);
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
