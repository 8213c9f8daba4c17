//! The rollout of single nodes, which does not depend on the state of other nodes.

use jiff::Timestamp;
use kube::ResourceExt as _;

use super::{NOT_RECONCILED, RolloutPhase, RolloutReport};
use crate::{
    api::{
        Condition, SriovNetworkNodePolicy, SriovNetworkPoolConfig, condition::READY,
        node_policy::DEFAULT_POLICY_NAME,
    },
    cli::input::cluster::listed_state::ListedNodeState,
    rules::{
        model::{NodeSummary, ParsedPolicy, pool::Pool},
        rollout::{stored::NodeStateSummary, terms::DaemonReport},
    },
};

/// The objects that can change a node, each with its condition `Ready` if that is current.
pub(crate) struct NodeSources<'a> {
    policies: Vec<(ParsedPolicy, Option<&'a Condition>)>,
    pools: Vec<(Pool, Option<&'a Condition>)>,
}

impl<'a> NodeSources<'a> {
    pub(crate) fn new(
        policies: &'a [SriovNetworkNodePolicy],
        pools: &'a [SriovNetworkPoolConfig],
    ) -> Self {
        let policies = policies
            .iter()
            .filter(|it| it.name_any() != DEFAULT_POLICY_NAME);
        let of_pool = |it: &'a SriovNetworkPoolConfig| {
            Some((Pool::new(&it.name_any(), &it.spec)?, it.current(READY)))
        };
        Self {
            policies: policies
                .filter_map(|it| Some((ParsedPolicy::new(it).ok()?, it.current(READY))))
                .collect(),
            pools: pools.iter().filter_map(of_pool).collect(),
        }
    }

    /// Returns `Ready` of each object that selects a node.
    fn conditions(&self, node: &NodeSummary) -> Vec<Option<&Condition>> {
        let policies = self.policies.iter();
        let policies = policies.filter(|(it, _)| node.labels.has_all(it.node_selector()));
        let pools = self.pools.iter();
        let pools = pools.filter(|(it, _)| it.is_match(|key| node.labels.get(key)));
        policies
            .map(|it| it.1)
            .chain(pools.map(|it| it.1))
            .collect()
    }

    /// Returns true if the spec of a node is from an earlier version of a policy that is not ready.
    fn has_newer_policy(&self, node: &NodeSummary, state: &NodeStateSummary) -> bool {
        self.policies.iter().any(|(policy, ready)| {
            !is_true(*ready)
                && node.labels.has_all(policy.node_selector())
                && state.origin.versions.has_earlier_version(policy)
                && state.nics.iter().any(|nic| policy.nics().is_match(nic))
        })
    }
}

fn is_true(condition: Option<&Condition>) -> bool {
    condition.is_some_and(|it| it.status == "True")
}

impl RolloutReport {
    /// Adds all policies without their progress, which includes that of other nodes.
    pub(crate) fn add_selectors(&mut self, policies: &[SriovNetworkNodePolicy]) {
        for policy in policies {
            if let Some(spec) = &policy.spec {
                self.selectors
                    .insert(policy.name_any(), spec.node_selector.clone());
            }
        }
    }

    /// Adds a node that the user waits for, by itself or in its pool. Unlike in a whole rollout,
    /// the node must be up and have reported.
    pub(crate) fn add_chosen_node(
        &mut self,
        (name, node): (&str, &NodeSummary),
        listed: Option<&ListedNodeState>,
        sources: &NodeSources<'_>,
        now: Timestamp,
    ) {
        let count = self.listed_nodes + self.unlisted_nodes;
        if let Some(listed) = listed {
            self.add_node(node, listed, now);
        }
        if self.listed_nodes + self.unlisted_nodes > count {
            return;
        }
        let state = listed.and_then(|it| it.summary.as_ref());
        let Some(state) = state.filter(|it| it.written.keep_until.is_none() || it.is_daemon_away())
        else {
            let message = "the SriovOperatorConfig runs no config daemon on the node";
            return self.list_node(name, RolloutPhase::Failed, "NoConfigDaemon", message);
        };
        let conditions = sources.conditions(node);
        self.may_get_change |= !conditions.iter().all(|it| is_true(*it));
        let (reason, message) = if node.is_down {
            ("NotReady", "the Node is NotReady")
        } else if state.is_daemon_away() || state.report == DaemonReport::Missing {
            ("NotReady", "the config daemon has not reported yet")
        } else if conditions.contains(&None) || sources.has_newer_policy(node, state) {
            ("NotReconciled", NOT_RECONCILED)
        } else {
            return;
        };
        self.list_node(name, RolloutPhase::Waiting, reason, message);
    }
}
