//! The one prediction that `plan`, `check` and `diff` print. It takes the steps of the controller
//! of policies, and shows the result after each wait that a time ends.
//!
//! ```text
//! each node: placement, plan --> all nodes: room in the ConfigMaps
//!     --> each node: next_change --> all nodes: decide
//! ```

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;

use super::used_resources::UsedResources;
use crate::{
    api::{SriovNetworkNodeStateSpec, SriovOperatorConfig},
    cli::{
        input::cluster::judged_node::{NodeContext, stored_verdict},
        preview::state::ClusterState,
    },
    rules::{
        model::{NodeSummary, allocation::AllocationMode, pool::Pool},
        node_state::{
            NodePlan, hash_spec,
            placement::{DaemonPlacement, SelectedNode, find_placement},
            refusal::refused_policies,
        },
        rollout::{
            change::{
                moves::{ModeChoice, ModeInput, NO_DRIVER, choose_mode},
                next::{ComparedNode, NextChange, SpecEffect},
                plugin_map::{PluginEdit, PluginMaps, PluginWrites},
                waits::find_wait_for_policy,
            },
            hold::{HoldDecision, RolloutInput, RolloutMember, decide, rollout_settings},
            stored::NodeStateSummary,
            terms::{NodeWait, SeenSuccess, WaitReason},
        },
    },
};

const EXTENSION: &str = "the cluster outgrows the ConfigMap device-plugin-config, so each device \
    plugin restarts once to mount further ConfigMaps. Afterwards, you cannot return to the \
    upstream operator";

/// The future of all nodes.
pub(crate) struct ClusterPreview {
    /// The Nodes, and the names that only a node state or the ConfigMaps still have.
    pub(crate) nodes: BTreeMap<String, NodePreview>,
    /// The warning about the first use of further ConfigMaps for the device plugins.
    pub(crate) extension_warning: Option<&'static str>,
    /// The notes about resources that may be in use.
    pub(crate) doubts: BTreeSet<String>,
}

/// The future of one node.
pub(crate) struct NodePreview {
    pub(crate) outcome: NodeOutcome,
    /// The reason why the node does not change now.
    pub(crate) hold: Option<NodeWait>,
    /// The stored spec with the repair that no hold delays, if it needs one.
    pub(crate) repaired: Option<Box<SriovNetworkNodeStateSpec>>,
}

/// The state that a node has after a pause, a window or a trial.
pub(crate) enum NodeOutcome {
    /// The node selector of the config is invalid, so the operator changes no node.
    Ignored,
    /// The config daemon does not run on the node. `has_label` is true if it still has to stop.
    Unselected {
        has_label: bool,
    },
    /// The node keeps its settings until a user removes the cause that its hold names.
    Blocked {
        /// The parts of the policies and pools that have no effect on the node.
        problems: Vec<String>,
        /// The state that follows the wait for a resource in use.
        later: Option<Box<PlannedState>>,
    },
    Planned(Box<PlannedState>),
}

impl NodeOutcome {
    /// Returns the state that the node gets without a further edit.
    pub(crate) fn future(&self) -> Option<&PlannedState> {
        match self {
            Self::Planned(planned) => Some(planned),
            Self::Blocked { later, .. } => later.as_deref(),
            Self::Ignored | Self::Unselected { .. } => None,
        }
    }
}

/// The desired state that a node gets.
pub(crate) struct PlannedState {
    pub(crate) plan: NodePlan,
    pub(crate) next: NextChange,
    /// True if the node gets back the spec that it last applied.
    pub(crate) is_restoration: bool,
    /// The change of the key of the node in the ConfigMaps of the device plugin.
    pub(crate) plugin_edit: Option<PluginEdit>,
    /// `None` without a node state.
    pub(crate) mode: Option<ModeChoice>,
    /// The move that comes next, or after the other changes.
    pub(crate) wanted_move: Option<AllocationMode>,
    /// The parts of the policies and pools that have no effect on the node.
    pub(crate) problems: Vec<String>,
    /// The policies that the node does not get, each with the reason.
    pub(crate) refusals: Vec<String>,
    /// The uid of the config.
    pub(crate) owner: Box<str>,
}

/// A node that runs the config daemon, before the room in the ConfigMaps is known.
struct NodeDraft<'a> {
    member: RolloutMember<'a>,
    selected: Box<SelectedNode>,
    plan: NodePlan,
    plugin_edit: Option<PluginEdit>,
    wait: Option<NodeWait>,
    in_use: Option<NodeWait>,
}

/// The input of the prediction.
struct Predictor<'a> {
    state: &'a ClusterState,
    config: SriovOperatorConfig,
    pools: Vec<Pool>,
    plugins: PluginMaps<'a>,
    used: UsedResources<'a>,
    /// These two stand for a Node or a node state that is missing or malformed.
    unknown_node: NodeSummary,
    unknown_state: NodeStateSummary,
    now: Timestamp,
}

impl ClusterPreview {
    /// Returns the plan, the next change and the hold of each node.
    pub(crate) fn new(state: &ClusterState, now: Timestamp) -> Self {
        let predictor = Predictor::new(state, now);
        let mut nodes = BTreeMap::new();
        let mut members = Vec::new();
        let mut drafts = Vec::new();
        let mut edits = Vec::new();
        for name in predictor.names() {
            let outcome = match predictor.placement(name) {
                DaemonPlacement::Selected(selected) => {
                    let draft = predictor.draft(name, selected);
                    // The key of a node with an invalid or missing policy stays, so it frees no
                    // room.
                    if draft.member.policy_hold.is_none()
                        && draft.wait.is_none()
                        && draft.in_use.is_none()
                    {
                        edits.extend(draft.plugin_edit.clone());
                    }
                    drafts.push(draft);
                    continue;
                }
                DaemonPlacement::Unselected { has_label } => {
                    edits.push(PluginEdit::remove(name));
                    NodeOutcome::Unselected { has_label }
                }
                DaemonPlacement::InvalidSelector | DaemonPlacement::NoConfig => {
                    NodeOutcome::Ignored
                }
            };
            if state.nodes.contains_key(name) && state.node_state(name).is_some() {
                members.push(predictor.member(name));
            }
            let preview = NodePreview {
                outcome,
                hold: None,
                repaired: None,
            };
            nodes.insert(name.to_owned(), preview);
        }

        let volume = state.plugin_volume;
        let writes = PluginWrites::new(&predictor.plugins, &edits, volume);
        let mut doubts = BTreeSet::new();
        for draft in drafts {
            if draft.in_use.is_none() {
                doubts.extend(predictor.used.describe_doubt(draft.member.name));
            }
            let edit = draft.plugin_edit.as_ref();
            let lack_of_room = edit.and_then(|edit| writes.refusal(edit, volume));
            let (member, preview) = predictor.compare(draft, lack_of_room);
            nodes.insert(member.name.to_owned(), preview);
            members.push(member);
        }

        members.sort_by_key(|member| member.name);
        for (name, hold) in predictor.decide_holds(&members) {
            if let Some(node) = nodes.get_mut(name) {
                node.hold.get_or_insert(hold);
            }
        }
        let first = predictor.plugins.at(0).map(|first| first.0);
        let is_extended = writes.needs_further_maps() && !volume.needs_all_maps(first);
        Self {
            nodes,
            extension_warning: is_extended.then_some(EXTENSION),
            doubts,
        }
    }

    /// Returns the nodes that do not change now, each with the reason.
    pub(crate) fn holds(&self) -> impl Iterator<Item = (&str, &NodeWait)> {
        self.nodes
            .iter()
            .filter_map(|(name, node)| Some((name.as_str(), node.hold.as_ref()?)))
    }
}

impl<'a> Predictor<'a> {
    fn new(state: &'a ClusterState, now: Timestamp) -> Self {
        Self {
            state,
            config: state.config(),
            pools: state.pools(),
            plugins: PluginMaps::new(&state.plugins),
            used: UsedResources::new(state),
            unknown_node: NodeSummary::default(),
            unknown_state: NodeStateSummary::unknown(),
            now,
        }
    }

    fn names(&self) -> BTreeSet<&'a str> {
        let mut names = self.plugins.nodes();
        names.extend(self.state.cluster.nodes().names());
        names.extend(self.state.node_state_names());
        names
    }

    fn node(&self, name: &str) -> &NodeSummary {
        self.state.nodes.get(name).unwrap_or(&self.unknown_node)
    }

    fn node_state(&self, name: &str) -> &NodeStateSummary {
        self.state.node_state(name).unwrap_or(&self.unknown_state)
    }

    /// Returns the pools that can affect a node, so that no step compares it with all pools.
    fn pool_candidates(&self, name: &str) -> Vec<&'a Pool> {
        let cluster = &self.state.cluster;
        cluster.pool_candidates(cluster.nodes().get(name).as_slice())
    }

    fn placement(&self, name: &str) -> DaemonPlacement {
        let host = self
            .state
            .node_state(name)
            .map(NodeStateSummary::stored_host);
        let cluster = &self.state.cluster;
        let config = Some(&self.config);
        let deployed = self.state.daemon_selector.as_ref();
        let pools = self.pool_candidates(name);
        find_placement(name, cluster, config, pools, host, deployed)
    }

    /// Returns a node as the holds see it, without its change.
    fn member(&self, name: &'a str) -> RolloutMember<'a> {
        let node = self.node(name);
        let known = self.node_state(name);
        let pools = self
            .pool_candidates(name)
            .into_iter()
            .filter(|pool| pool.is_match(|key| node.labels.get(key)))
            .filter_map(|pool| {
                self.pools
                    .binary_search_by_key(&pool.name(), Pool::name)
                    .ok()
            })
            .collect();
        let verdict = stored_verdict(node, known, NodeContext::default(), self.now);
        verdict.rollout_member(name, node, known, Some(pools), &self.state.cluster)
    }

    fn draft(&self, name: &'a str, selected: Box<SelectedNode>) -> NodeDraft<'a> {
        // The stored spec completes a report with gaps only until the operator believes it.
        let stored = self.state.node_state_spec(name);
        let plan = selected.plan(stored.filter(|_| !self.node_state(name).will_lose_nic()));
        let plugin_edit = plan.resources.as_ref().and_then(|resources| {
            PluginEdit::of_resources(name, resources, self.plugins.get(name), false)
        });
        NodeDraft {
            member: self.member(name),
            selected,
            plan,
            plugin_edit,
            wait: self.find_wait_for_policy(name),
            in_use: self.used.find_wait(name),
        }
    }

    /// Returns the wait of a node whose settings are older than the installation. Only the operator
    /// knows the installation, so its condition decides.
    fn find_wait_for_policy(&self, name: &str) -> Option<NodeWait> {
        let state = self.node_state(name);
        if state.conditions.verdict.wait() != Some(WaitReason::NoPolicy) {
            return None;
        }
        find_wait_for_policy(&state.origin.selected_by, &self.state.cluster, &self.pools)
    }

    /// Finds the next change of a node. The preview has no hold yet, unless the node is blocked.
    fn compare(
        &self,
        draft: NodeDraft<'a>,
        lack_of_room: Option<&'static str>,
    ) -> (RolloutMember<'a>, NodePreview) {
        let NodeDraft {
            mut member,
            selected,
            plan,
            plugin_edit,
            wait,
            in_use,
        } = draft;
        let name = member.name;
        let stored = self.state.node_state(name);
        let mode = self.choose_mode(name, &plan.spec);
        let has_plugin_config = stored.is_some() && self.plugins.get(name).is_some();
        let mut compared = ComparedNode {
            node: self.node(name),
            stored,
            selected: &selected,
            spec: &plan.spec,
            spec_hash: hash_spec(&plan.spec),
            success: SeenSuccess::None,
            is_drifted: false,
            has_other_plugin_config: has_plugin_config && plugin_edit.is_some(),
            lack_of_room,
            mode: mode.as_ref().map(|choice| choice.mode),
            wait: wait.as_ref(),
            in_use: in_use.as_ref(),
        };
        let mut next = compared.next_change();
        self.add_change(&mut member, &compared, &next);
        let needs_drain = member.change.and_then(|it| it.needs_drain) != Some(false);
        let hold = match &next {
            NextChange::Wait(wait) => Some(wait.clone()),
            _ => member.held_by_policy(needs_drain).cloned(),
        };
        let is_in_use = hold
            .as_ref()
            .is_some_and(|it| it.reason == WaitReason::ResourceInUse);
        if is_in_use {
            compared.in_use = None;
            next = compared.next_change();
        }
        let wanted_move = compared.wanted_move();
        let problems: Vec<String> = plan
            .problems
            .iter()
            .map(|it| format!("policy {}: {}", it.policy, it.error))
            .chain(selected.host_note.clone())
            .collect();
        let repaired = self
            .state
            .node_state_spec(name)
            .filter(|_| selected.host.lacks_default());
        let repaired = repaired.cloned().map(|mut spec| {
            selected.host.add_default(&mut spec);
            Box::new(spec)
        });
        let is_blocked = hold.is_some() && !is_in_use || matches!(next, NextChange::Wait(_));
        let planned = (!is_blocked).then(|| {
            Box::new(PlannedState {
                plan,
                next,
                is_restoration: member.content.is_restoration,
                plugin_edit,
                mode,
                wanted_move,
                problems: problems.clone(),
                refusals: self.refusals(name),
                owner: selected.owner,
            })
        });
        let outcome = match planned {
            Some(planned) if hold.is_none() => NodeOutcome::Planned(planned),
            later => NodeOutcome::Blocked { problems, later },
        };
        (
            member,
            NodePreview {
                outcome,
                hold,
                repaired,
            },
        )
    }

    /// Adds the facts about the next change that the holds need.
    fn add_change(
        &self,
        member: &mut RolloutMember<'_>,
        compared: &ComparedNode<'_>,
        next: &NextChange,
    ) {
        let name = member.name;
        let known = self.node_state(name);
        member.change = next.pending();
        member.content = compared.content(next, &self.state.cluster);
        if !compared.has_new_spec() {
            let is_complete = !known.nics.is_empty();
            // The holds read only the versions of the origin, which need no pools.
            member.origin = compared.new_origin(None, &[], is_complete).into();
        } else if let Some(change) = &mut member.change
            && let Some(reported) = self.state.reported(name)
        {
            let empty = SriovNetworkNodeStateSpec::default();
            let effect = SpecEffect {
                state: known,
                reported,
                stored: self.state.node_state_spec(name).unwrap_or(&empty),
                new: compared.spec,
                is_restoration: member.content.is_restoration,
            };
            change.needs_drain = Some(effect.needs_drain(self.state.cluster.daemon_settings()));
        }
    }

    /// Returns the mode that a node with this spec should have. The driver counts as deployed,
    /// unless the operator says otherwise.
    fn choose_mode(&self, name: &str, spec: &SriovNetworkNodeStateSpec) -> Option<ModeChoice> {
        let node = self.node(name);
        let state = self.state.node_state(name)?;
        let pools: Vec<Pool> = self.pool_candidates(name).into_iter().cloned().collect();
        Some(choose_mode(&ModeInput {
            name,
            node,
            cluster: &self.state.cluster,
            config: &self.config,
            pools: &pools,
            spec,
            has_driver: node.allocation_problem() != Some(NO_DRIVER),
            has_external_drainer: self.state.settings.components.use_external_drainer
                || state.view().external,
        }))
    }

    fn refusals(&self, name: &str) -> Vec<String> {
        let cluster = &self.state.cluster;
        refused_policies(cluster, name, cluster.nics(name).unwrap_or_default())
            .iter()
            .map(|it| format!("policy {}: {}", it.policy, it.error))
            .collect()
    }

    /// Returns the holds of pauses, windows and trials. The members are sorted by name.
    fn decide_holds(&self, members: &[RolloutMember<'a>]) -> Vec<(&'a str, NodeWait)> {
        let input = RolloutInput {
            pools: &self.pools,
            config: &rollout_settings(Some(&self.config)),
            members,
            is_complete: true,
            now: self.now,
        };
        decide(&input, &mut self.state.trials.clone())
            .nodes
            .into_iter()
            .filter_map(|(name, decision)| match decision {
                HoldDecision::Hold { hold, .. } => Some((name, hold)),
                HoldDecision::Release { .. } => None,
            })
            .collect()
    }
}
