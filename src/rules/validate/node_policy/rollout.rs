//! Warns about the nodes that drain or restart because of a policy.
//!
//! Nodes with the same NICs and the same policies have the same result, so that only one of them is compared. Most clusters have a
//! few such groups, however many nodes they have.

use crate::{
    api::{SriovNetworkNodePolicySpec, SriovNetworkNodeStateSpec},
    rules::{
        model::{
            Cluster, Node, ParsedPolicy,
            nic_selector::Nic,
            pool::{Pool, common_drain_limit},
        },
        node::config_daemon::{
            NodeChange, NodeEffect, ReportedNode, RolloutView, certain_effect, predict_changes,
        },
        node_state,
        rollout::plan::AffectedNodes,
        validate::Validation,
    },
};

/// The most groups of nodes that are compared.
const MAX_GROUPS: usize = 16;
/// The most steps of all comparisons. Only nodes that report hundreds of NICs, and policies with hundreds of entries, need more.
const MAX_STEPS: usize = 20_000;

/// The nodes that a new policy, or its stored version, selects.
pub(crate) struct PolicyRollout<'a> {
    new: &'a ParsedPolicy,
    old: Option<&'a ParsedPolicy>,
    cluster: &'a Cluster,
    groups: Vec<NodeGroup<'a>>,
    /// True if there are more than [`MAX_GROUPS`] groups.
    has_more: bool,
}

/// The NICs of a node and the other policies that select it. A policy has the same effect on nodes with the same setup.
pub(super) struct NodeSetup<'a> {
    pub(super) nics: &'a [Nic],
    pub(super) others: Vec<&'a ParsedPolicy>,
}

impl NodeSetup<'_> {
    pub(super) fn is_same(&self, nics: &[Nic], others: &[&ParsedPolicy]) -> bool {
        let mut pairs = self.others.iter().zip(others);
        self.others.len() == others.len()
            && pairs.all(|(a, b)| std::ptr::eq(*a, *b))
            && (std::ptr::eq(self.nics, nics) || self.nics == nics)
    }
}

/// Nodes with the same NICs and policies.
struct NodeGroup<'a> {
    setup: NodeSetup<'a>,
    old: Option<&'a ParsedPolicy>,
    new: Option<&'a ParsedPolicy>,
    nodes: Vec<&'a Node>,
}

impl<'a> PolicyRollout<'a> {
    pub(crate) fn new(
        new: &'a ParsedPolicy,
        old: Option<&'a ParsedPolicy>,
        cluster: &'a Cluster,
    ) -> Self {
        Self {
            new,
            old,
            cluster,
            groups: Vec::new(),
            has_more: false,
        }
    }

    /// Returns the nodes with their NICs that only the stored version selects.
    pub(crate) fn released_nodes(&self) -> Vec<(&'a Node, &'a [Nic])> {
        let nodes = self.cluster.nodes();
        let selection = self
            .old
            .and_then(|old| nodes.selection(old.node_selector()));
        let selected = selection.map(|selection| nodes.selected(&selection));
        let released = selected
            .into_iter()
            .flatten()
            .filter(|node| !node.has_labels(self.new.node_selector()));
        released
            .filter_map(|node| Some((node, self.cluster.nics(node.name())?)))
            .collect()
    }

    /// Adds a node that the new policy selects, with the other policies that select it.
    pub(crate) fn add_selected(
        &mut self,
        node: &'a Node,
        nics: &'a [Nic],
        others: &[&'a ParsedPolicy],
    ) {
        let old = self.old;
        let old = old.filter(|old| node.has_labels(old.node_selector()));
        self.add(node, nics, others, old, Some(self.new));
    }

    /// Adds a node of [`Self::released_nodes`].
    pub(crate) fn add_released(
        &mut self,
        node: &'a Node,
        nics: &'a [Nic],
        others: &[&'a ParsedPolicy],
    ) {
        self.add(node, nics, others, self.old, None);
    }

    fn add(
        &mut self,
        node: &'a Node,
        nics: &'a [Nic],
        others: &[&'a ParsedPolicy],
        old: Option<&'a ParsedPolicy>,
        new: Option<&'a ParsedPolicy>,
    ) {
        let is_same = |group: &&mut NodeGroup<'_>| {
            group.old.is_some() == old.is_some()
                && group.new.is_some() == new.is_some()
                && group.setup.is_same(nics, others)
        };
        if let Some(group) = self.groups.iter_mut().find(is_same) {
            group.nodes.push(node);
        } else if self.groups.len() < MAX_GROUPS {
            self.groups.push(NodeGroup {
                setup: NodeSetup {
                    nics,
                    others: others.to_vec(),
                },
                old,
                new,
                nodes: vec![node],
            });
        } else {
            self.has_more = true;
        }
    }

    /// Adds a warning if a node drains or restarts.
    pub(crate) fn report(&self, validation: &mut Validation) {
        let mut affected = AffectedNodes::default();
        let mut drained: Vec<&Node> = Vec::new();
        let mut steps = 0;
        for group in &self.groups {
            steps += group.steps();
            if steps > MAX_STEPS {
                affected.set_partial();
                break;
            }
            let changes = group.changes(self.cluster);
            affected.add(group.nodes.len(), &changes);
            let effect = certain_effect(&changes);
            if matches!(effect, NodeEffect::Drain | NodeEffect::Restart) {
                drained.extend(&group.nodes);
            }
        }
        if self.has_more {
            affected.set_partial();
        }
        if !self.cluster.daemon_settings().disables_drain {
            let pools: Vec<&Pool> = self.cluster.pools().collect();
            affected.set_limit(common_drain_limit(&pools, self.cluster.nodes(), &drained));
        }
        validation.warn_about_nodes(&affected);
    }
}

impl NodeGroup<'_> {
    /// Estimates the time of [`Self::changes`]: each NIC is compared with the others and with the entries of each policy.
    fn steps(&self) -> usize {
        let NodeSetup { nics, others } = &self.setup;
        let entries = |spec: &SriovNetworkNodePolicySpec| {
            let selector = &spec.nic_selector;
            let lists = [&selector.pf_names, &selector.root_devices];
            let count: usize = lists.into_iter().flatten().map(Vec::len).sum();
            (count + 1).pow(2)
        };
        let policies = others.iter().copied().chain(self.old).chain(self.new);
        let entries: usize = policies.map(|policy| entries(policy.spec())).sum();
        nics.len() * (nics.len() + entries)
    }

    fn changes(&self, cluster: &Cluster) -> Vec<NodeChange> {
        let NodeSetup { nics, others } = &self.setup;
        let interfaces = |own: Option<&ParsedPolicy>| {
            let policies = others.iter().copied().chain(own);
            let policies: Vec<&ParsedPolicy> = policies.collect();
            node_state::interfaces(nics, &policies)
        };
        let (before, after) = (interfaces(self.old), interfaces(self.new));
        let is_spec_changed = before != after;
        let reported = ReportedNode::assumed(nics, &before);
        let spec = |interfaces| SriovNetworkNodeStateSpec {
            interfaces: Some(interfaces),
            ..SriovNetworkNodeStateSpec::default()
        };
        let settings = cluster.daemon_settings();
        predict_changes(&RolloutView {
            reported: &reported,
            before: &spec(before),
            after: &spec(after),
            is_spec_changed,
            settings_before: settings,
            settings,
        })
    }
}
