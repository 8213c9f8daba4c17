//! Finds the problems of an installation, and says what the user can do. A cause comes before
//! its consequences. A part that the user may not read is no problem.

mod causes;
mod config;
mod guards;
mod nodes;
mod resources;
mod webhooks;
mod workloads;

use std::collections::BTreeSet;

use super::report::{StatusProblem, StatusReport};
use crate::cli::input::cluster::Readable;

/// The beginning of the remedy for a problem that only quotes a condition.
const GENERAL_REMEDY: &str = "for more details";

/// Returns the problems that a report shows.
pub(crate) fn find(report: &StatusReport) -> Vec<StatusProblem> {
    let mut problems = Problems {
        report,
        kubectl: format!("kubectl -n {}", report.namespace),
        found: Vec::new(),
        causes: Causes::default(),
        quoted_stalls: String::new(),
        lacks_daemon_nodes: false,
    };
    if !is_installed(report) {
        problems.add(
            format!(
                "the operator is not installed in namespace {}",
                report.namespace
            ),
            "install the Helm chart, or choose another cluster with --context",
        );
        return problems.found;
    }
    problems.check_mirror_pods();
    problems.check_causes();
    problems.check_config();
    problems.check_leader();
    problems.check_conditions();
    for webhook in &report.webhooks {
        problems.check_webhook(webhook);
    }
    for certificate in &report.certificates {
        problems.check_certificate(certificate);
    }
    problems.check_webhook_test();
    problems.check_components();
    problems.check_admission_policies();
    problems.check_policies();
    problems.check_networks();
    problems.check_network_resources();
    problems.check_nodes();
    problems.found
}

/// Returns false if the cluster has no CRDs, no workload and no webhook of the operator.
pub(super) fn is_installed(report: &StatusReport) -> bool {
    let mut components = report.components.iter();
    let mut webhooks = report.webhooks.iter();
    !report.config.is_unknown_kind()
        || components.any(|component| component.workload != Readable::Read(None))
        || webhooks.any(|webhook| webhook.registered != Readable::Read(None))
}

/// The parts whose problem is explained by a reported cause.
#[derive(Default)]
struct Causes {
    /// True if no replica is ready, and a problem says why.
    stop_operator: bool,
    /// The components whose pods have a reported problem.
    components: Vec<&'static str>,
    /// The nodes that cannot pull an image of the config daemon or of the device plugin.
    nodes: BTreeSet<String>,
}

struct Problems<'a> {
    report: &'a StatusReport,
    /// The beginning of a command in the namespace of the operator.
    kubectl: String,
    found: Vec<StatusProblem>,
    causes: Causes,
    /// The message of the condition `NodesStalled`, if a problem quotes it.
    quoted_stalls: String,
    /// True if a problem says that the DaemonSet of the config daemon selects no node.
    lacks_daemon_nodes: bool,
}

impl Problems<'_> {
    fn add(&mut self, what: impl Into<String>, remedy: impl Into<String>) {
        let what = what.into();
        let remedy = remedy.into();
        let problem = StatusProblem { what, remedy };
        if !self.found.contains(&problem) {
            self.found.push(problem);
        }
    }

    /// Adds a problem that a running operator would repair, unless a problem says why none runs.
    fn add_undone(&mut self, what: impl Into<String>, remedy: impl Into<String>) {
        if !self.causes.stop_operator {
            self.add(what, remedy);
        }
    }

    /// Adds a problem that the operator reports too. If `is_in` finds it in a quoted condition,
    /// that problem gets the remedy instead, so that the fault is shown once.
    fn add_unless_quoted(
        &mut self,
        is_in: impl Fn(&str) -> bool,
        what: impl Into<String>,
        remedy: impl Into<String>,
    ) {
        let quoted = self
            .found
            .iter_mut()
            .find(|problem| problem.what.starts_with("the condition ") && is_in(&problem.what));
        let Some(quoted) = quoted else {
            return self.add(what, remedy);
        };
        let remedy = remedy.into();
        if quoted.remedy.starts_with(GENERAL_REMEDY) {
            quoted.remedy = remedy;
        } else if !quoted.remedy.contains(&remedy) {
            quoted.remedy = format!("{}; {remedy}", quoted.remedy);
        }
    }
}
