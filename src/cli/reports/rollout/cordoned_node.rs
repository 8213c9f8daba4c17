//! The answer for a node that somebody else has cordoned. A script asks before its uncordon, so the
//! question is if the node can serve pods.

use jiff::Timestamp;

use super::{NO_LINK, RolloutPhase, RolloutReport, chosen_nodes::NodeSources};
use crate::{
    api::node_policy::DEFAULT_POLICY_NAME,
    cli::input::cluster::{
        judged_node::{DEFAULT_TIMEOUT, NodeContext, NodeWithVerdict},
        listed_state::ListedNodeState,
    },
    rules::{
        model::NodeSummary,
        rollout::terms::{NodePhase, NodeWait},
    },
};

impl RolloutReport {
    /// Adds a node that the user has named. The report must have the selectors of all policies.
    pub(crate) fn add_named_node(
        &mut self,
        (name, node): (&str, &NodeSummary),
        listed: Option<&ListedNodeState>,
        sources: &NodeSources<'_>,
        now: Timestamp,
    ) {
        if node.foreign_cordon().is_none() {
            return self.add_chosen_node((name, node), listed, sources, now);
        }
        let judge =
            |it| NodeWithVerdict::of_listed(Some(node.clone()), it, NodeContext::default(), now);
        let read = listed.and_then(judge);
        let mut selectors = self.selectors.iter();
        // A policy can select each node, but the control plane usually runs no config daemon.
        let has_policy = selectors
            .any(|(name, it)| name != DEFAULT_POLICY_NAME && node.labels.has_all(it))
            && (listed.is_some() || !node.is_control_plane());
        let has_settings = read.iter().any(|it| it.state.written.has_settings());
        if !has_policy && !has_settings {
            let (phase, reason, message) = if node.is_down {
                (RolloutPhase::Waiting, "NotReady", "the Node is NotReady")
            } else {
                (
                    RolloutPhase::Complete,
                    "NoSettings",
                    "no policy gives the node VFs",
                )
            };
            return self.list_node(name, phase, reason, message);
        }
        let count = self.listed_nodes + self.unlisted_nodes;
        let delay = read.as_ref().filter(|_| has_policy);
        let delay = delay.and_then(|it| find_delay(it, now));
        if delay.is_none() {
            self.add_chosen_node((name, node), listed, sources, now);
        }
        if self.listed_nodes + self.unlisted_nodes > count {
            return;
        }
        let offering = read.as_ref().filter(|it| it.state.is_offered_by(node));
        if let Some(nics) = offering.and_then(|it| it.state.details.without_link.as_ref()) {
            let message = format!("{nics} has no link; check the cable and the port of the switch");
            self.list_node(name, RolloutPhase::Failed, NO_LINK, &message);
        } else if let Some(read) = read.as_ref().filter(|it| !it.verdict.lost.is_empty()) {
            let lost = read.verdict.lost.join(", ");
            let message = format!("the node offers fewer VFs of {lost} than before");
            self.list_node(name, RolloutPhase::Waiting, "NotReady", &message);
        } else if let Some(delay) = delay {
            let message = format!("the node keeps its settings for now: {}", delay.text);
            self.list_node(name, RolloutPhase::Complete, delay.reason.label(), &message);
        }
    }
}

/// Returns the wait of the next change, if the node offers the VFs of the spec that it has applied.
fn find_delay(read: &NodeWithVerdict, now: Timestamp) -> Option<&NodeWait> {
    let NodeWithVerdict {
        node,
        state,
        verdict,
        ..
    } = read;
    let can_serve = match verdict.phase {
        // The provisioning of a new node waits for its first VFs.
        NodePhase::Ready => {
            state.is_offered_by(node) || !node.is_younger_than(DEFAULT_TIMEOUT, now)
        }
        NodePhase::WaitingForDrain => {
            let mut resources = state.resource_names(node);
            state.has_vfs() && resources.any(|it| node.offered(None, it) > Some(0))
        }
        _ => false,
    };
    let wait = read.hold.as_ref().or(read.drain_wait.as_ref());
    wait.filter(|_| can_serve && read.is_current && !node.is_down && verdict.lost.is_empty())
}
