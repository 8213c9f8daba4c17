//! Finds the problems of the policies and the networks.

use super::Problems;
use crate::{
    api::{
        condition_message::{has_entry, has_no_daemon_nodes, holding_policy},
        condition_reason::{NO_MATCHING_NODES, PARTIALLY_APPLIED, POLICY_NOT_READY},
    },
    cli::reports::status::report::PolicyStatus,
    rules::model::node_policy::EFFECT_OF_INVALID,
};

impl Problems<'_> {
    pub(super) fn check_policies(&mut self) {
        for policy in self.report.policies.read().into_iter().flatten() {
            let name = &policy.name;
            let edit = format!("{} edit sriovnetworknodepolicy {name}", self.kubectl);
            if let Some(error) = &policy.error {
                self.add(
                    format!(
                        "SriovNetworkNodePolicy {name} is invalid: {error}; {EFFECT_OF_INVALID}"
                    ),
                    edit,
                );
            } else if policy.needs_help && !self.repeats_node(policy) {
                let message = &policy.message;
                let mut holds = self.report.held_nodes.read().into_iter().flatten();
                let next = if holds.any(|it| holding_policy(&it.text) == Some(name)) {
                    edit
                } else {
                    format!(
                        "for the cause on one node: {}",
                        self.explain_command(message)
                    )
                };
                self.add(
                    format!("SriovNetworkNodePolicy {name} is not ready: {message}"),
                    next,
                );
            }
        }
    }

    /// Returns true if a policy is not ready because of nodes that have their own problem.
    fn repeats_node(&self, policy: &PolicyStatus) -> bool {
        if policy.reason == NO_MATCHING_NODES {
            let mut found = self.found.iter();
            return self.lacks_daemon_nodes || found.any(|it| has_no_daemon_nodes(&it.what));
        }
        let Some(nodes) = self.report.nodes.read() else {
            return false;
        };
        matches!(&*policy.reason, PARTIALLY_APPLIED | POLICY_NOT_READY)
            && nodes.states.iter().any(|node| {
                (nodes.findings.is_unusable(&node.name) || self.causes.nodes.contains(&node.name))
                    && has_entry(&policy.message, &node.name)
            })
    }

    pub(super) fn check_networks(&mut self) {
        let failures = [
            self.report.networks.failure(),
            self.report.nad_list.failure(),
        ];
        for failure in failures.into_iter().flatten() {
            self.add(
                failure,
                "read the log of the API server. The operator needs the same list",
            );
        }
        let networks = self.report.networks.read().into_iter().flatten();
        for network in networks.filter(|network| network.ready == "False") {
            let kind = network.kind;
            let namespace = &network.namespace;
            let name = &network.name;
            self.add(
                format!(
                    "{kind} {namespace}/{name} is not ready: {}",
                    network.message
                ),
                format!(
                    "the operator tries again. For the spec and the Events of the network: \
                     kubectl -n {namespace} describe {kind} {name}"
                ),
            );
        }
    }

    /// Finds networks whose pods would stay pending. Another device plugin can offer a resource
    /// without a policy.
    pub(super) fn check_network_resources(&mut self) {
        let (Some(policies), Some(offered)) = (
            self.report.policies.read(),
            self.report.offered_resources.read(),
        ) else {
            return;
        };
        for network in self.report.networks.read().into_iter().flatten() {
            let kind = network.kind;
            let namespace = &network.namespace;
            let name = &network.name;
            let resource = &network.resource_name;
            let is_created = policies
                .iter()
                .any(|policy| policy.resource_name == *resource);
            if !resource.is_empty() && !is_created && !offered.contains(resource) {
                self.add(
                    format!("{kind} {namespace}/{name} has no VFs: no policy creates the resource {resource}"),
                    "correct spec.resourceName of the network, or create a policy with this resourceName",
                );
            }
        }
    }
}
