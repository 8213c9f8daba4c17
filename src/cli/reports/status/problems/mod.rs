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
use crate::{
    api::{causes::OF_READY, condition::READY},
    cli::input::cluster::{Readable, node::NodesByName},
};

/// Returns the problems that a report shows.
pub(crate) fn find(report: &StatusReport, nodes: Option<&NodesByName>) -> Vec<StatusProblem> {
    let mut problems = Problems {
        report,
        kubectl: format!("kubectl -n {}", report.namespace),
        found: Vec::new(),
        causes: Causes::default(),
        nodes,
        quotes: Vec::new(),
        has_quoted_stalls: false,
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
    nodes: Option<&'a NodesByName>,
    /// The type of each quoted condition, with the index of its problem and its better remedies.
    quotes: Vec<(&'static str, usize, Vec<String>)>,
    has_quoted_stalls: bool,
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

    /// Adds a problem that quotes a condition of the config.
    fn quote(&mut self, type_: &'static str, status: &str, message: &str, details: &str) {
        self.quotes.push((type_, self.found.len(), Vec::new()));
        self.add(
            format!("the condition {type_} is {status}: {message}"),
            format!("for more details: {} {details}", self.kubectl),
        );
    }

    /// Adds a problem that the operator reports too. If a quoted condition has this cause, that
    /// problem gets the remedy instead, so that the fault is shown once.
    fn add_unless_quoted(
        &mut self,
        reasons: &[&str],
        object: Option<&str>,
        what: impl Into<String>,
        remedy: impl Into<String>,
    ) {
        let mut causes = self.report.causes().iter();
        let cause =
            causes.find(|it| reasons.contains(&&*it.reason) && it.object.as_deref() == object);
        let quote = self.quotes.iter_mut().find(|(type_, ..)| {
            cause.is_some_and(|it| OF_READY.contains(&&*it.reason) == (*type_ == READY))
        });
        let Some((_, index, remedies)) = quote else {
            return self.add(what, remedy);
        };
        let remedy = remedy.into();
        if !remedies.contains(&remedy) {
            remedies.push(remedy);
        }
        self.found[*index].remedy = remedies.join("; ");
    }
}
