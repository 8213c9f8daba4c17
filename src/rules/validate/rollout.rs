//! Warns about the nodes that drain or restart because of a new, changed or deleted policy, or
//! because of the config.
//!
//! Only one node of each group is compared.

use std::{
    borrow::Cow,
    cmp::Reverse,
    collections::{HashMap, HashSet},
};

use super::{
    node_groups::{NodeGroup, NodeGroups},
    preview_facts::PreviewFacts,
    undrained::UndrainedNodes,
    validation::Validation,
};
use crate::{
    api::{
        SriovNetworkNodePolicySpec, SriovNetworkNodeStateSpec, node_policy::DEFAULT_POLICY_NAME,
    },
    rules::{
        model::{
            Cluster, ClusterView, KeptSpec, Node, ParsedPolicy, daemon_settings::DaemonSettings,
            pool::common_drain_limit,
        },
        node::config_daemon::{
            NodeChange, NodeEffect, ReportedNode, RolloutView, certain_effect, predict_changes,
        },
        node_state::{self, refusal::remove_refused, waiting_nics},
        rollout::drain_decision::drain_request::allows_cancellation,
        validate::{affected_nodes::AffectedNodes, firmware_risks::FirmwareRisks},
    },
};

/// The most groups of nodes that are compared.
const MAX_GROUPS: usize = 256;
/// The most steps of all comparisons. Only nodes that report hundreds of NICs, and policies with
/// hundreds of entries, need more.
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
    /// In a preview, the cluster before its files. Other policies can change in the same step.
    pub(super) former: Option<&'a Cluster>,
    /// In a preview, finds the nodes that already have the result of an edit.
    is_settled: Option<&'a dyn Fn(&str) -> bool>,
    changes: Vec<GroupChange<'a>>,
}

/// A group of nodes, with the versions of the policy that select it.
struct GroupChange<'a> {
    group: NodeGroup<'a>,
    old: Option<&'a ParsedPolicy>,
    new: Option<&'a ParsedPolicy>,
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
            former: None,
            is_settled: None,
            changes: Vec::new(),
        }
    }

    /// A preview knows which nodes already have the edited policy, also without their conditions.
    pub(super) fn set_preview(&mut self, preview: PreviewFacts<'a>) {
        self.former = Some(preview.former);
        // An externally managed NIC changes later, when its VFs exist.
        if self.old.is_some() && self.new.is_some_and(|it| !it.is_externally_managed()) {
            self.is_settled = Some(preview.is_settled);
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
        let nodes: Vec<&Node> = view.cluster.daemon_nodes().collect();
        for group in NodeGroups::new("", view, &nodes).groups {
            rollout.add(group, None, None);
        }
        rollout
    }

    /// Adds the nodes that only the stored version of the policy with this name selects.
    pub(crate) fn add_released(&mut self, name: &'a str, view: ClusterView<'a>) {
        if self.has_same_selector() {
            return;
        }
        let nodes = self.cluster.nodes();
        let selection = |policy: Option<&ParsedPolicy>| nodes.selection(policy?.node_selector());
        let Some(old) = selection(self.old) else {
            return;
        };
        let mut released = nodes.selected(&old);
        let new = selection(self.new);
        released.retain(|node| !new.as_ref().is_some_and(|new| new.is_match(node)));
        for group in NodeGroups::new(name, view, &released).groups {
            self.add(group, self.old, None);
        }
    }

    /// Adds a group of nodes that the new policy selects.
    pub(super) fn add_selected(&mut self, mut group: NodeGroup<'a>) {
        if let Some(old) = self.old
            && !self.has_same_selector()
        {
            let is_added = |node: &mut &Node| !node.has_labels(old.node_selector());
            let added = NodeGroup {
                nics: group.nics,
                others: group.others.clone(),
                nodes: group.nodes.extract_if(.., is_added).collect(),
            };
            self.add(added, None, self.new);
        }
        self.add(group, self.old, self.new);
    }

    fn has_same_selector(&self) -> bool {
        self.old.map(ParsedPolicy::node_selector) == self.new.map(ParsedPolicy::node_selector)
    }

    fn add(
        &mut self,
        mut group: NodeGroup<'a>,
        old: Option<&'a ParsedPolicy>,
        new: Option<&'a ParsedPolicy>,
    ) {
        if let Some(is_settled) = self.is_settled {
            group.nodes.retain(|node| !is_settled(node.name()));
        }
        if group.nics.is_some() && !group.nodes.is_empty() {
            self.changes.push(GroupChange { group, old, new });
        }
    }

    /// Returns the changes that are compared, in the order of their first nodes. Beyond the limits,
    /// the smallest groups are left out.
    fn compared(&self) -> Vec<&GroupChange<'a>> {
        let mut changes: Vec<_> = self.changes.iter().collect();
        changes.sort_by_key(|change| Reverse(change.group.nodes.len()));
        changes.truncate(MAX_GROUPS);
        let mut steps = 0;
        changes.retain(|change| {
            steps += change.steps();
            steps <= MAX_STEPS
        });
        changes.sort_by_key(|change| change.group.nodes.first().map(|node| node.name()));
        changes
    }

    /// Returns the nodes of a group, without those that already have this spec, as after the revert
    /// of a held change. The controller and `plan` compare the same hashes.
    fn changing_nodes<'g>(
        &self,
        group: &'g NodeGroup<'a>,
        spec: &SriovNetworkNodeStateSpec,
    ) -> Cow<'g, [&'a Node]> {
        let kept = self.cluster.kept_specs();
        // An externally managed NIC changes later, when its VFs exist.
        let changes_later = self.new.is_some_and(ParsedPolicy::is_externally_managed);
        if kept.is_empty() || changes_later || self.settings != self.settings_before {
            return Cow::Borrowed(&group.nodes);
        }
        let mut hashes = HashMap::new();
        let mut has_spec = |kept: &'a KeptSpec| {
            let hash = hashes.entry(&kept.host).or_insert_with(|| {
                node_state::hash_spec(&SriovNetworkNodeStateSpec {
                    system: Some(kept.host.to_system()),
                    ..spec.clone()
                })
            });
            *hash == kept.hash
        };
        let nodes = group.nodes.iter().copied();
        nodes
            .filter(|it| !kept.get(it.name()).is_some_and(&mut has_spec))
            .collect()
    }

    /// Adds a warning if a node drains or restarts, or if its pods are harmed without a drain.
    pub(crate) fn report(&self, validation: &mut Validation) {
        let mut affected = AffectedNodes::default();
        let mut drained: Vec<&Node> = Vec::new();
        let compared = self.compared();
        if compared.len() < self.changes.len() {
            affected.set_partial();
        }
        let in_progress: HashSet<&str> = self.cluster.in_progress().collect();
        let mut risks = FirmwareRisks::default();
        let mut undrained = UndrainedNodes::default();
        let with_drains = DaemonSettings {
            disables_drain: false,
            ..self.settings
        };
        for change in compared {
            let specs = change.specs(self.former, self.settings_before, self.settings);
            let nodes = self.changing_nodes(&change.group, &specs.1);
            // A change that leaves the nodes alone adds no risk.
            if specs.0 != specs.1 || self.settings.replaces_daemon(self.settings_before) {
                risks.add(self.cluster, &nodes, &specs.1, self.settings);
            }
            let (busy, idle): (Vec<&Node>, _) =
                nodes.iter().partition(|it| in_progress.contains(it.name()));
            let (held, idle): (Vec<&Node>, _) = idle
                .into_iter()
                .partition(|it| self.cluster.kept_specs().contains_key(it.name()));
            let can_cancel = allows_cancellation(self.settings);
            for (nodes, is_in_progress, can_lag) in [
                (idle, false, false),
                (held, false, true),
                (busy, true, can_cancel),
            ] {
                if nodes.is_empty() {
                    continue;
                }
                let mut changes =
                    change.changes(&specs, self.settings_before, with_drains, is_in_progress);
                if can_lag {
                    change.doubt_drains(&specs.1, self.settings, &mut changes);
                }
                if change.has_vfs() {
                    undrained.add(nodes.len(), &specs, &changes, self.settings);
                }
                let changes: Vec<_> = changes
                    .into_iter()
                    .map(|it| it.with_settings(self.settings))
                    .collect();
                affected.add(nodes.len(), &changes);
                if matches!(
                    certain_effect(&changes),
                    NodeEffect::Drain | NodeEffect::Restart
                ) {
                    drained.extend(nodes);
                }
            }
        }
        if let Some(error) = self.new.and_then(|it| risks.find_unnamed(it, self.cluster)) {
            return validation.add_error(error);
        }
        affected.set_limit(self.cluster.drainer_with(self.settings).pace(|| {
            let pools = self.cluster.pool_candidates(&drained);
            common_drain_limit(&pools, self.cluster.nodes(), &drained)
        }));
        validation.warn_about_risks(&risks);
        validation.warn_about_nodes(&affected);
        undrained.warn(validation);
    }
}

impl<'a> GroupChange<'a> {
    /// Estimates the time of [`Self::changes`]: each NIC is compared with the others and with the
    /// entries of each policy.
    fn steps(&self) -> usize {
        let nics = self.group.nics.unwrap_or_default();
        let others = &self.group.others;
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

    /// Returns the spec of the nodes before and after the change.
    fn specs(
        &self,
        former: Option<&'a Cluster>,
        settings_before: DaemonSettings,
        settings: DaemonSettings,
    ) -> (SriovNetworkNodeStateSpec, SriovNetworkNodeStateSpec) {
        let nics = self.group.nics.unwrap_or_default();
        let spec =
            |mut policies: Vec<&'a ParsedPolicy>, own: Option<&'a ParsedPolicy>, settings| {
                policies.extend(own);
                node_state::nic_settings(nics, &policies, settings)
            };
        let [before, after] = self.others(former, settings_before);
        (
            spec(before, self.old, settings_before),
            spec(after, self.new, settings),
        )
    }

    /// Returns the other policies that the NICs can get, before and after the change.
    ///
    /// In a preview, the policies of one NIC change together, and all others keep their former
    /// versions. So a policy neither hides the drain of another one, nor gets the warning for it.
    fn others(
        &self,
        former: Option<&'a Cluster>,
        settings: DaemonSettings,
    ) -> [Vec<&'a ParsedPolicy>; 2] {
        let nics = self.group.nics.unwrap_or_default();
        let mut after = self.group.others.clone();
        let Some((former, node)) = former.zip(self.group.nodes.first()) else {
            remove_refused(&mut after, nics, settings);
            return [after.clone(), after];
        };
        let own = || self.old.iter().chain(&self.new);
        let shares_nic = |other: &ParsedPolicy| {
            let mut of_other = nics.iter().filter(|nic| other.nics().is_match(nic));
            of_other.any(|nic| own().any(|own| own.nics().is_match(nic)))
        };
        let stored = former.policies_of(node).into_iter();
        let mut before: Vec<&ParsedPolicy> = stored.map(AsRef::as_ref).collect();
        before.retain(|it| {
            it.name() != DEFAULT_POLICY_NAME && own().all(|own| own.name() != it.name())
        });
        after.retain(|other| shares_nic(other));
        for other in &before {
            if !shares_nic(other) && after.iter().all(|it| it.name() != other.name()) {
                after.push(other);
            }
        }
        remove_refused(&mut before, nics, settings);
        remove_refused(&mut after, nics, settings);
        [before, after]
    }

    fn has_vfs(&self) -> bool {
        let nics = self.group.nics.unwrap_or_default();
        nics.iter().any(|nic| nic.num_vfs > 0)
    }

    /// Marks the drains that come only if the nodes have applied the last change. A held node has
    /// not. A node in progress can still wait for its drain, and the operator then cancels that.
    fn doubt_drains(
        &self,
        after: &SriovNetworkNodeStateSpec,
        settings: DaemonSettings,
        changes: &mut [NodeChange],
    ) {
        let nics = self.group.nics.unwrap_or_default();
        let mut reported =
            ReportedNode::assumed(nics, after.interfaces.as_deref().unwrap_or_default());
        reported.is_synced = false;
        let unavoidable = certain_effect(&predict_changes(&RolloutView {
            reported: &reported,
            before: after,
            after,
            is_spec_changed: false,
            settings_before: settings,
            settings,
        }));
        for change in changes {
            let is_drain = matches!(change.effect, NodeEffect::Drain | NodeEffect::Restart);
            if is_drain && change.is_certain && change.effect > unavoidable {
                change.is_certain = false;
                change
                    .text
                    .push_str(", if the node has applied the last change");
            }
        }
    }

    fn changes(
        &self,
        (before, after): &(SriovNetworkNodeStateSpec, SriovNetworkNodeStateSpec),
        settings_before: DaemonSettings,
        settings: DaemonSettings,
        is_in_progress: bool,
    ) -> Vec<NodeChange> {
        let nics = self.group.nics.unwrap_or_default();
        let mut reported =
            ReportedNode::assumed(nics, before.interfaces.as_deref().unwrap_or_default());
        reported.is_synced = !is_in_progress || before == after;
        let mut changes = predict_changes(&RolloutView {
            reported: &reported,
            before,
            after,
            is_spec_changed: before != after,
            settings_before,
            settings,
        });
        let waiting = waiting_nics(nics, self.new.as_slice());
        changes.extend(waiting.iter().map(|nic| nic.later_change(settings)));
        changes
    }
}
