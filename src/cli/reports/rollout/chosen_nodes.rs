//! The rollout of single nodes, which does not depend on the state of other nodes.

use jiff::Timestamp;
use kube::ResourceExt as _;

use super::{RolloutPhase, RolloutReport};
use crate::{
    api::{SriovNetworkNodePolicy, condition::READY, node_policy::DEFAULT_POLICY_NAME},
    cli::input::cluster::listed_state::ListedNodeState,
    rules::{
        model::{NodeSummary, ParsedPolicy},
        rollout::terms::DaemonReport,
    },
};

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

    /// Adds a node that the user waits for, by itself or in its pool. Unlike in a whole rollout, the
    /// node must be up and have reported. `policies` are all policies.
    pub(crate) fn add_chosen_node(
        &mut self,
        (name, node): (&str, &NodeSummary),
        listed: Option<&ListedNodeState>,
        policies: &[SriovNetworkNodePolicy],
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
        let wait = match state.filter(|it| it.written.keep_until.is_none()) {
            None => Some(("NotReady", "the node runs no config daemon yet")),
            Some(_) if node.is_down => Some(("NotReady", "the Node is NotReady")),
            Some(state) if state.report == DaemonReport::Missing => {
                Some(("NotReady", "the config daemon has not reported yet"))
            }
            Some(state) => {
                let mut is_outdated = false;
                for policy in policies
                    .iter()
                    .filter(|it| it.name_any() != DEFAULT_POLICY_NAME)
                {
                    let parsed = ParsedPolicy::new(policy).ok();
                    let Some(parsed) = parsed.filter(|it| node.labels.has_all(it.node_selector()))
                    else {
                        continue;
                    };
                    let ready = policy.current(READY);
                    let is_open = ready.is_none_or(|it| it.status != "True");
                    self.may_get_change |= is_open;
                    is_outdated |= ready.is_none()
                        || is_open
                            && state.origin.versions.has_earlier_version(&parsed)
                            && state.nics.iter().any(|nic| parsed.nics().is_match(nic));
                }
                is_outdated.then_some(("NotReconciled", super::NOT_RECONCILED))
            }
        };
        if let Some((reason, message)) = wait {
            self.list_node(name, RolloutPhase::Waiting, reason, message);
        }
    }
}
