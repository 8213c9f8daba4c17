//! Warns about the nodes that drain or restart because of a new, changed or deleted policy, or because of the config.
//!
//! Nodes with the same NICs and the same policies have the same result, so that only one of them is compared. Most clusters have a
//! few such groups, however many nodes they have.

use super::{other_policies::OtherPolicies, validation::Validation};
use crate::{
    api::SriovNetworkNodePolicySpec,
    rules::{
        model::{
            Cluster, ClusterView, Node, ParsedPolicy,
            daemon_settings::DaemonSettings,
            nic_selector::Nic,
            pool::{Pool, common_drain_limit},
        },
        node::config_daemon::{
            NodeChange, NodeEffect, ReportedNode, RolloutView, certain_effect, predict_changes,
        },
        node_state::{self, refusal::remove_refused, waiting_nics},
        rollout::plan::AffectedNodes,
    },
};

/// The most groups of nodes that are compared.
const MAX_GROUPS: usize = 16;
/// The most steps of all comparisons. Only nodes that report hundreds of NICs, and policies with hundreds of entries, need more.
const MAX_STEPS: usize = 20_000;

/// The nodes that a change can affect.
pub(crate) struct Rollout<'a> {
    /// The new version of a policy. `None` for a deletion, and for a change of the config.
    new: Option<&'a ParsedPolicy>,
    old: Option<&'a ParsedPolicy>,
    /// The settings after the change.
    settings: DaemonSettings,
    settings_before: DaemonSettings,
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

impl<'a> Rollout<'a> {
    pub(crate) fn new(
        new: Option<&'a ParsedPolicy>,
        old: Option<&'a ParsedPolicy>,
        cluster: &'a Cluster,
    ) -> Self {
        Self {
            new,
            old,
            settings: cluster.daemon_settings(),
            settings_before: cluster.daemon_settings(),
            cluster,
            groups: Vec::new(),
            has_more: false,
        }
    }

    /// Returns the rollout of new settings of the config daemon to all nodes.
    pub(crate) fn of_config(
        view: ClusterView<'a>,
        before: DaemonSettings,
        after: DaemonSettings,
    ) -> Self {
        let mut rollout = Self {
            settings: after,
            settings_before: before,
            ..Self::new(None, None, view.cluster)
        };
        let policies = OtherPolicies::new("", view);
        for node in view.cluster.daemon_nodes() {
            let nics = view.cluster.nics(node.name()).unwrap_or_default();
            rollout.add(node, nics, &policies.selecting(node), None, None);
        }
        rollout
    }

    /// Adds the nodes that only the stored version of the policy selects.
    pub(crate) fn add_released(&mut self, others: &OtherPolicies<'a>) {
        let nodes = self.cluster.nodes();
        let selection = self
            .old
            .and_then(|old| nodes.selection(old.node_selector()));
        let selected = selection.map(|selection| nodes.selected(&selection));
        for node in selected.into_iter().flatten() {
            let is_selected = self
                .new
                .is_some_and(|new| node.has_labels(new.node_selector()));
            if let Some(nics) = self.cluster.nics(node.name()).filter(|_| !is_selected) {
                self.add(node, nics, &others.selecting(node), self.old, None);
            }
        }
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
        self.add(node, nics, others, old, self.new);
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
            let changes = group.changes(self.settings_before, self.settings);
            affected.add(group.nodes.len(), &changes);
            let effect = certain_effect(&changes);
            if matches!(effect, NodeEffect::Drain | NodeEffect::Restart) {
                drained.extend(&group.nodes);
            }
        }
        if self.has_more {
            affected.set_partial();
        }
        if !self.settings.disables_drain {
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

    fn changes(
        &self,
        settings_before: DaemonSettings,
        settings: DaemonSettings,
    ) -> Vec<NodeChange> {
        let NodeSetup { nics, others } = &self.setup;
        let mut others = others.clone();
        remove_refused(&mut others, nics, settings_before);
        let spec = |own: Option<&ParsedPolicy>, settings: DaemonSettings| {
            let policies: Vec<&ParsedPolicy> = others.iter().copied().chain(own).collect();
            node_state::nic_settings(nics, &policies, settings)
        };
        let (before, after) = (spec(self.old, settings_before), spec(self.new, settings));
        let reported =
            ReportedNode::assumed(nics, before.interfaces.as_deref().unwrap_or_default());
        let mut changes = predict_changes(&RolloutView {
            reported: &reported,
            before: &before,
            after: &after,
            is_spec_changed: before != after,
            settings_before,
            settings,
        });
        let waiting = waiting_nics(nics, self.new.as_slice());
        changes.extend(waiting.iter().map(|nic| nic.later_change(settings)));
        changes
    }
}
