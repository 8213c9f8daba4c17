//! Tells the effects that the files add from those that were pending before. Only the former stop a
//! pipeline.

use std::collections::{HashMap, HashSet};

use super::{
    nodes::PlannedNode,
    report::PlanReport,
    resources::{ShrinkingNode, ShrinkingResource},
};
use crate::rules::node::config_daemon::{NodeChange, certain_effect};

/// The effects of the plan without the files. It is empty for a plan that has no files.
#[derive(Debug, Default)]
pub(super) struct Pending {
    changes: HashMap<String, Vec<NodeChange>>,
    shrinking: HashSet<(String, ShrinkingNode)>,
    warnings: HashSet<String>,
}

impl Pending {
    /// Compares the plans before and after the files. If the files end the wait of a node, they
    /// cause all its changes.
    pub(super) fn new(before: &PlanReport, after: &PlanReport) -> Self {
        let released = &held_nodes(before) - &held_nodes(after);
        let nodes = before
            .nodes
            .iter()
            .filter(|it| !released.contains(&*it.name));
        let mut shrinking = HashSet::new();
        for row in &before.shrinking_resources {
            let nodes = row.nodes.iter().filter(|it| !released.contains(&*it.name));
            shrinking.extend(nodes.map(|it| (row.resource.clone(), it.clone())));
        }
        Self {
            changes: nodes
                .map(|it| (it.name.clone(), it.changes.clone()))
                .collect(),
            shrinking,
            warnings: before.warnings.iter().cloned().collect(),
        }
    }

    pub(super) fn added_changes<'a>(
        &'a self,
        node: &'a PlannedNode,
    ) -> impl Iterator<Item = &'a NodeChange> {
        let pending = self.changes.get(&node.name).map_or_default(Vec::as_slice);
        node.changes.iter().filter(move |change| {
            let is_certain_anyway = !change.is_certain && change.effect <= certain_effect(pending);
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

    pub(super) fn has_warning(&self, warning: &str) -> bool {
        self.warnings.contains(warning)
    }
}

fn held_nodes(report: &PlanReport) -> HashSet<&str> {
    report
        .held
        .iter()
        .flat_map(|it| &it.nodes)
        .map(String::as_str)
        .collect()
}
