//! The stored policies that a reviewed object is compared with.

use crate::{
    api::node_policy::DEFAULT_POLICY_NAME,
    rules::{
        model::{Cluster, ClusterView, Node, NodeSelection, ParsedPolicy},
        node_state::misfit::yielding_conflict,
    },
};

/// The other policies that select a node, sorted by name.
pub(crate) struct OtherPolicies<'a> {
    others: Vec<(NodeSelection, &'a ParsedPolicy)>,
    cluster: &'a Cluster,
    /// The stored version of the reviewed policy, if one of the others can give way to it.
    stored: Option<&'a ParsedPolicy>,
}

impl<'a> OtherPolicies<'a> {
    /// Returns all policies except the one with this name.
    pub(crate) fn new(name: &'a str, view: ClusterView<'a>) -> Self {
        let nodes = view.cluster.nodes();
        let mut others: Vec<_> = view
            .policies_except(name)
            .filter(|other| other.name() != DEFAULT_POLICY_NAME)
            .filter_map(|other| Some((nodes.selection(other.node_selector())?, other)))
            .collect();
        others.sort_by(|(_, a), (_, b)| a.name().cmp(b.name()));
        let can_give_way = others.iter().any(|(_, other)| other.may_wait_for_nodes());
        let stored = view.cluster.policy(name).filter(|_| can_give_way);
        Self {
            others,
            cluster: view.cluster,
            stored: stored.map(AsRef::as_ref),
        }
    }

    /// Returns the policies that select a node. A policy that gives way to the reviewed one is left out, so that it blocks no update.
    pub(crate) fn selecting(&self, node: &Node) -> Vec<&'a ParsedPolicy> {
        let selecting = self.others.iter().filter(|(nodes, _)| nodes.is_match(node));
        // Allocates once, because growing the list for each node takes a sixth of the time of a validation.
        let mut policies = Vec::with_capacity(self.others.len());
        policies.extend(selecting.map(|(_, policy)| *policy));
        if let Some(stored) = self.stored.filter(|it| node.has_labels(it.node_selector())) {
            let nics = self.cluster.nics(node.name()).unwrap_or_default();
            policies.retain(|other| yielding_conflict(other, stored, nics).is_none());
        }
        policies
    }
}
