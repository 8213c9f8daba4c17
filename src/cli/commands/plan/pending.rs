//! Tells the effects that the files add from those that were pending before. Only the former stop a
//! pipeline.

use std::collections::{BTreeSet, HashMap, HashSet};

use super::{
    nodes::PlannedNode,
    report::PlanReport,
    resources::{ShrinkingNode, ShrinkingResource},
};
use crate::rules::{
    node::config_daemon::{NodeChange, NodeEffect},
    rollout::terms::WaitReason,
};

/// The effects of the plan without the files. It is empty for a plan that has no files.
#[derive(Debug, Default)]
pub(super) struct Pending {
    changes: HashMap<String, Vec<NodeChange>>,
    shrinking: HashSet<(String, ShrinkingNode)>,
    /// The resources that lose VFs without a drain, by node.
    moved: HashMap<String, BTreeSet<String>>,
    warnings: HashSet<String>,
}

impl Pending {
    /// Compares the plans before and after the files. If the files end the wait of a node, they
    /// cause all its changes. `ends_use` is true if a network of the cluster goes or changes.
    pub(super) fn new(before: &PlanReport, after: &PlanReport, ends_use: bool) -> Self {
        let holds: HashMap<_, _> = holds_of(after).collect();
        let is_released = |(node, reason): &(&str, WaitReason)| match (reason, holds.get(node)) {
            // The pods can have ended by themselves.
            (WaitReason::ResourceInUse, later) => ends_use && later != Some(reason),
            (_, None) => true,
            // A window or a trial ends without a person.
            (_, Some(later)) => reason.is_pause() && !later.is_pause(),
        };
        let released: HashSet<&str> = holds_of(before)
            .filter(is_released)
            .map(|it| it.0)
            .collect();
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
            moved: nodes
                .clone()
                .map(|it| (it.name.clone(), it.moved_resources.clone()))
                .collect(),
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

fn holds_of(report: &PlanReport) -> impl Iterator<Item = (&str, WaitReason)> {
    let groups = report.held.iter();
    groups.flat_map(|group| {
        group
            .nodes
            .iter()
            .map(|node| (&**node, group.wait_reason()))
    })
}
