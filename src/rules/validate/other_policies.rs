//! The stored policies that a reviewed object is compared with.

use crate::{
    api::node_policy::DEFAULT_POLICY_NAME,
    rules::model::{ClusterView, Node, NodeSelection, ParsedPolicy},
};

/// The other policies that select a node, sorted by name.
pub(crate) struct OtherPolicies<'a>(Vec<(NodeSelection, &'a ParsedPolicy)>);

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
        Self(others)
    }

    /// Returns the policies that select a node.
    pub(crate) fn selecting(&self, node: &Node) -> Vec<&'a ParsedPolicy> {
        let selecting = self.0.iter().filter(|(nodes, _)| nodes.is_match(node));
        // Allocates once, because growing the list for each node takes a sixth of the time of a validation.
        let mut policies = Vec::with_capacity(self.0.len());
        policies.extend(selecting.map(|(_, policy)| *policy));
        policies
    }
}
