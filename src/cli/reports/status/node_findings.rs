//! The problems of nodes, and the nodes whose pods cannot be ready now.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    base::text::{ShortList, one_line},
    cli::snapshot::{daemon_log::DaemonLog, readable::Readable},
    rules::{
        node::config_daemon::{failures::SETTLING, known_errors},
        rollout::{
            status::{DaemonReport, DrainPhase, NodePower},
            view::ObservedNode,
        },
    },
};

/// The findings about all nodes.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct NodeFindings {
    /// The number of nodes that are down or have just come up.
    pub(super) starting: usize,
    /// The number of other nodes whose device plugin restarts because of a change.
    pub(super) changing: usize,
    /// The failures that the operator has noticed, by node.
    failures: BTreeMap<String, String>,
    /// The nodes with each of the other problems, and the details.
    groups: BTreeMap<NodeProblem, Vec<(String, String)>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum NodeProblem {
    Down,
    SpecUnread,
    NoLink,
    ShortResource,
    NotMoved,
}

impl NodeProblem {
    fn text(self) -> &'static str {
        match self {
            Self::Down => "nodes are NotReady, so they get no change",
            Self::SpecUnread => "the config daemon has not read the new settings on these nodes",
            Self::NoLink => "pods cannot reach other nodes",
            Self::NotMoved => "nodes do not follow the device allocation of their pool",
            Self::ShortResource => "VFs exist, but pods cannot use all of them",
        }
    }
}

impl NodeFindings {
    /// Adds a node. `prefix` is the prefix of the resources.
    pub(super) fn add(
        &mut self,
        name: &str,
        view: &ObservedNode<'_>,
        prefix: Option<&str>,
        has_new_plugin: bool,
    ) {
        let is_working = matches!(
            view.report,
            DaemonReport::InProgress(_) | DaemonReport::Outdated
        );
        if view.is_starting() {
            self.starting += 1;
        } else if has_new_plugin
            || is_working
            || view.drain != DrainPhase::Idle
            || view.has_step_within(SETTLING)
        {
            self.changing += 1;
        }
        if !view.is_in_rollout() {
            return;
        }
        if let Some(failure) = &view.trouble.failure {
            self.failures.insert(name.to_owned(), failure.text.clone());
        }
        let mut add = |problem, details: String| {
            self.groups
                .entry(problem)
                .or_default()
                .push((name.to_owned(), details));
        };
        if view.trouble.power == NodePower::Down {
            add(NodeProblem::Down, String::new());
        } else if view.trouble.is_spec_unread
            && view.trouble.power == NodePower::Up
            && !view.is_stuck()
        {
            add(NodeProblem::SpecUnread, String::new());
        }
        if let Some(problem) = &view.trouble.allocation_problem {
            add(NodeProblem::NotMoved, format!(" ({})", one_line(problem)));
        }
        if let Some(nics) = view.without_link() {
            add(NodeProblem::NoLink, format!(" ({nics} has no link)"));
        }
        if view.is_settled()
            && !has_new_plugin
            && let Some((resource, offered, existing)) = view.short_resources(prefix).first()
        {
            add(
                NodeProblem::ShortResource,
                format!(" (offers {offered} of {existing} VFs of {resource})"),
            );
        }
    }

    /// Returns each problem with its remedy. `errors` has the errors that the config daemons report.
    pub(super) fn problems(
        &self,
        errors: &BTreeMap<String, String>,
        logs: &BTreeMap<String, DaemonLog>,
    ) -> Vec<(String, String)> {
        let failed: BTreeSet<&String> = errors
            .keys()
            .chain(logs.keys())
            .chain(self.failures.keys())
            .collect();
        let failed = failed.into_iter().filter_map(|node| {
            describe_failure(
                node,
                errors.get(node),
                self.failures.get(node),
                logs.get(node),
            )
        });
        let groups = self.groups.iter().filter_map(|(problem, nodes)| {
            let names: ShortList = nodes
                .iter()
                .map(|(name, details)| format!("{name}{details}"))
                .collect();
            Some((
                format!("{}: {}", problem.text(), names.join(", ")),
                explain_command(&nodes.first()?.0),
            ))
        });
        failed.chain(groups).collect()
    }
}

fn explain_command(node: &str) -> String {
    format!("sriov-operator explain node/{node}")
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
        Some(Readable::Unreadable { unreadable, .. }) => {
            what = format!("{what}. Its log is not shown: {unreadable}");
        }
        Some(Readable::Read(_)) | None => {}
    }
    Some((
        what,
        known.map_or_else(|| explain_command(node), known_errors::KnownError::advice),
    ))
}
