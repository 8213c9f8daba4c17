//! Tells the effects that the files add from those that were pending before. Only the former stop a
//! pipeline.

use std::collections::{BTreeSet, HashMap, HashSet};

use super::{
    nodes::PlannedNode,
    resources::{ShrinkingNode, ShrinkingResource},
};
use crate::rules::node::config_daemon::{NodeChange, NodeEffect};

/// The effects of the plan without the files. It is empty for a plan that has no files.
#[derive(Debug, Default)]
pub(super) struct Pending {
    pub(super) changes: HashMap<String, Vec<NodeChange>>,
    pub(super) shrinking: HashSet<(String, ShrinkingNode)>,
    /// The resources that lose VFs without a drain, by node.
    pub(super) moved: HashMap<String, BTreeSet<String>>,
    pub(super) warnings: HashSet<String>,
}

impl Pending {
    pub(super) fn added_changes<'a>(
        &'a self,
        node: &'a PlannedNode,
    ) -> impl Iterator<Item = &'a NodeChange> {
        let pending = self.changes.get(&node.name).map_or_default(Vec::as_slice);
        node.changes.iter().filter(move |change| {
            let covers = |it: &NodeChange| {
                it.is_certain && it.effect != NodeEffect::Fail && it.effect >= change.effect
            };
            let is_certain_anyway = !change.is_certain && pending.iter().any(covers);
            !is_certain_anyway && !pending.contains(change)
        })
    }

    /// Returns the nodes on which the files shrink a resource.
    pub(super) fn added_losses<'a>(&self, row: &'a ShrinkingResource) -> HashSet<&'a str> {
        let is_added = |it: &&ShrinkingNode| {
            !self
                .shrinking
                .contains(&(row.resource.clone(), (*it).clone()))
        };
        row.nodes
            .iter()
            .filter(is_added)
            .map(|it| &*it.name)
            .collect()
    }

    pub(super) fn has_move(&self, node: &str, resource: &str) -> bool {
        self.moved.get(node).is_some_and(|it| it.contains(resource))
    }

    pub(super) fn has_warning(&self, warning: &str) -> bool {
        self.warnings.contains(warning)
    }
}
