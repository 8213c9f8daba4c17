//! Finds the problems of the nodes.

use super::Problems;
use crate::cli::reports::status::node_findings::has_daemon_errors;

impl Problems<'_> {
    pub(super) fn check_nodes(&mut self) {
        if let Some(failure) = self.report.offered_resources.fault() {
            self.add(failure, "kubectl get nodes");
        }
        if let Some(nodes) = self.report.nodes.read() {
            let problems = nodes.findings.problems(
                &nodes.errors,
                &self.report.daemon_logs,
                self.has_quoted_stalls,
                &self.causes.nodes,
                self.report.observed_at,
            );
            for (what, remedy) in problems {
                self.add(what, remedy);
            }
        }
    }

    /// Returns true if the problems of the nodes say more than the condition `NodesStalled`, or say
    /// it once for several nodes.
    pub(super) fn knows_errors_of_stalls(&self) -> bool {
        self.report.nodes.read().is_some_and(|nodes| {
            let has_errors = |node: &String| {
                self.causes.nodes.contains(node)
                    || has_daemon_errors(node, &nodes.errors, &self.report.daemon_logs)
            };
            let stalled = &nodes.findings.stalled;
            !stalled.is_empty() && stalled.iter().all(has_errors) || nodes.findings.share_stall()
        })
    }
}
