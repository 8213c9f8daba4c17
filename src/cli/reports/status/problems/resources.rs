//! Finds the problems of the policies and the networks.

use super::Problems;
use crate::{
    api::{
        causes::NO_DAEMON_NODES,
        condition_reason::{NO_MATCHING_NODES, PARTIALLY_APPLIED, POLICY_NOT_READY},
    },
    cli::reports::status::{node_findings::explain_first, nodes::NodeStatus, report::PolicyStatus},
    rules::{
        model::node_policy::EFFECT_OF_INVALID,
        rollout::terms::{NodePhase, WaitReason},
    },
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
                let next = if holds.any(|it| it.object_of(WaitReason::InvalidPolicy) == Some(name))
                {
                    edit
                } else {
                    let phase = |node: &NodeStatus| NodePhase::parse(node.phase.as_ref()?.name);
                    let worst = self.selected_nodes(policy).min_by_key(|it| {
                        (
                            !phase(it).is_some_and(NodePhase::is_failure),
                            phase(it) == Some(NodePhase::Ready),
                        )
                    });
                    let next = explain_first(worst.map(|it| &it.name));
                    format!("for the cause on one node: {next}")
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
            return self.lacks_daemon_nodes || self.report.has_cause(NO_DAEMON_NODES);
        }
        let Some(nodes) = self.report.nodes.read() else {
            return false;
        };
        matches!(&*policy.reason, PARTIALLY_APPLIED | POLICY_NOT_READY)
            && self.selected_nodes(policy).any(|node| {
                nodes.findings.is_unusable(&node.name) || self.causes.nodes.contains(&node.name)
            })
    }

    fn selected_nodes(&self, policy: &PolicyStatus) -> impl Iterator<Item = &NodeStatus> {
        let states = self
            .report
            .nodes
            .read()
            .into_iter()
            .flat_map(|it| &it.states);
        states.filter(|state| {
            let node = self.nodes.and_then(|nodes| nodes.get(&state.name));
            node.is_some_and(|node| node.labels.has_all(&policy.selector))
        })
    }

    pub(super) fn check_networks(&mut self) {
        let failures = [self.report.networks.fault(), self.report.nad_list.fault()];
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
