//! Finds the problems of the nodes, and the nodes that a message describes.

use super::Problems;
use crate::{
    api::condition_message::has_entry,
    cli::reports::status::node_findings::{explain_command, has_daemon_errors},
};

impl Problems<'_> {
    pub(super) fn check_nodes(&mut self) {
        if let Some(failure) = self.report.offered_resources.failure() {
            self.add(failure, "kubectl get nodes");
        }
        if let Some(nodes) = self.report.nodes.read() {
            let problems = nodes.findings.problems(
                &nodes.errors,
                &self.report.daemon_logs,
                &self.quoted_stalls,
                &self.causes.nodes,
            );
            for (what, remedy) in problems {
                self.add(what, remedy);
            }
        }
    }

    /// Returns the nodes about which a message has an entry.
    fn described_nodes(&self, message: &str) -> Vec<&str> {
        let nodes = self.report.nodes.read().into_iter();
        let names = nodes.flat_map(|it| &it.states).map(|node| &*node.name);
        names.filter(|name| has_entry(message, name)).collect()
    }

    /// Returns true if the problems of the nodes say more than a message about them, or say it once
    /// for several nodes.
    pub(super) fn knows_errors_of_nodes(&self, message: &str) -> bool {
        let described = self.described_nodes(message);
        let Some(nodes) = self.report.nodes.read().filter(|_| !described.is_empty()) else {
            return false;
        };
        let has_errors = |node: &&str| {
            self.causes.nodes.contains(*node)
                || has_daemon_errors(node, &nodes.errors, &self.report.daemon_logs)
        };
        described.iter().all(has_errors) || nodes.findings.share_failure(&described)
    }

    /// Returns the command that explains the first node of a message.
    pub(super) fn explain_command(&self, message: &str) -> String {
        explain_command(self.described_nodes(message).first().unwrap_or(&"NAME"))
    }
}
