//! The status of a policy or a pool, from the verdicts about the nodes that it selects.
//!
//! A policy is ready if it creates VFs, and if each selected node is up, has applied its spec, and
//! offers the resource. A node that has reported no matching NIC does not count.

use std::borrow::Cow;

use super::judge::NodeVerdict;
use crate::{
    base::text::ShortList,
    rules::{
        model::{ParsedPolicy, nic_selector::Nic, supported_nics::CONFIG_MAP},
        node_state::waiting_nics,
        rollout::{
            conditions::SelectedNodes,
            stored::NodeStateSummary,
            terms::{DaemonReport, DrainPhase, NodePhase, NodeReadiness, NodeWait},
        },
    },
};

/// A node with the labels of a policy or a pool.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LabeledNode<'a> {
    pub(crate) name: &'a str,
    /// `None` for a held node whose node state is deleted.
    pub(crate) judged: Option<(&'a NodeStateSummary, &'a NodeVerdict)>,
    pub(crate) hold: Option<&'a NodeWait>,
    /// True if the operator may still change the node state.
    pub(crate) is_pending: bool,
}

/// The nodes that a policy or a pool selects.
#[derive(Debug, Default)]
pub(crate) struct SelectionSummary<'a> {
    pub(crate) nodes: SelectedNodes,
    /// `None` for a pool.
    policy: Option<&'a ParsedPolicy>,
    has_vfs: bool,
}

/// Returns true if the node has VFs of the policy, has lost them, or may get some.
fn is_concerned(policy: &ParsedPolicy, node: &LabeledNode<'_>) -> bool {
    node.judged.is_none_or(|(state, verdict)| {
        // A config daemon that starts reports no NICs.
        let is_unknown = state.nics.is_empty() && !state.is_applied_empty();
        is_unknown
            || state.written.policies.contains(policy.name())
            || has_lost(policy, verdict)
            || state.nics.iter().any(|nic| policy.nics().is_match(nic))
    })
}

fn has_lost(policy: &ParsedPolicy, verdict: &NodeVerdict) -> bool {
    let resource = policy.spec().resource_name.as_str();
    verdict.lost.iter().any(|it| **it == *resource)
}

/// Returns true if the spec has a policy that no longer selects the node, or a former resource of
/// this policy. No other policy would report a failure of that resource.
fn has_former_resource(policy: &ParsedPolicy, state: &NodeStateSummary) -> bool {
    let resource = policy.spec().resource_name.as_str();
    let is_renamed = state.written.policies.contains(policy.name())
        && state.written.resources.iter().all(|it| it != resource);
    let selecting = &state.origin.selected_by.policies;
    let mut used = state.origin.versions.policies();
    is_renamed || used.any(|name| !selecting.contains(name))
}

/// Returns true if a node is down, and no rollout has to wait for it.
fn is_idle_and_down(node: &LabeledNode<'_>) -> bool {
    node.judged.is_some_and(|(state, verdict)| {
        verdict.phase == NodePhase::Down && !verdict.is_missed(state) && !state.has_vfs()
    })
}

impl<'a> SelectionSummary<'a> {
    /// Sums up the nodes of a policy, which are sorted by name.
    pub(crate) fn of_policy(policy: &'a ParsedPolicy, nodes: &[LabeledNode<'_>]) -> Self {
        let mut selection = Self {
            policy: Some(policy),
            ..Self::default()
        };
        // If no node has a matching NIC, all of them count, so that the conditions name this
        // mistake.
        let is_mistake = !nodes.iter().any(|node| is_concerned(policy, node));
        for node in nodes {
            if is_mistake || is_concerned(policy, node) {
                selection.add(node);
            }
        }
        selection
    }

    /// Sums up the nodes of a pool, which are sorted by name.
    pub(crate) fn of_pool(nodes: &[LabeledNode<'_>]) -> Self {
        let mut selection = Self::default();
        for node in nodes.iter().filter(|node| !is_idle_and_down(node)) {
            selection.add(node);
        }
        selection
    }

    fn add(&mut self, node: &LabeledNode<'_>) {
        let (readiness, text) = match node.judged {
            Some((state, verdict)) if !node.is_pending || !verdict.readiness().is_ready() => {
                self.progress_of(node, state, verdict)
            }
            _ => (
                NodeReadiness::UNCHECKED,
                "the operator has not written the node state yet".into(),
            ),
        };
        self.nodes
            .add_with_text(node.name, readiness, node.hold, &text);
        if let Some((_, verdict)) = node.judged
            && matches!(
                verdict.phase,
                NodePhase::WaitingForDrain | NodePhase::WaitingWithoutVfs
            )
        {
            self.nodes.mark_queued(readiness, node.hold);
        }
    }

    /// Returns the readiness of a node for this policy or pool, and what the node lacks.
    fn progress_of<'v>(
        &mut self,
        node: &LabeledNode<'_>,
        state: &NodeStateSummary,
        verdict: &'v NodeVerdict,
    ) -> (NodeReadiness, Cow<'v, str>) {
        let own = (verdict.readiness(), verdict.text_with_advice(node.name));
        let Some(policy) = self.policy else {
            return own;
        };
        let has_vfs = state.written.policies.contains(policy.name());
        self.has_vfs |= has_vfs;
        let resource = policy.spec().resource_name.as_str();
        let is_missing = has_vfs && verdict.missing.iter().any(|it| **it == *resource);
        let is_lost = has_lost(policy, verdict);
        let is_applied =
            verdict.report == DaemonReport::Applied && verdict.drain == DrainPhase::Idle;
        match verdict.phase {
            NodePhase::Offering if is_missing => (
                NodeReadiness::UNCHECKED,
                format!("the node does not offer the resource {resource} yet").into(),
            ),
            NodePhase::Offering | NodePhase::Ready if is_lost => (
                NodeReadiness::UNCHECKED,
                format!("the node offers fewer VFs of the resource {resource} than before").into(),
            ),
            _ if node.hold.is_some() && has_former_resource(policy, state) => own,
            // The resource of another policy is missing.
            NodePhase::NotOffered if !is_missing && !is_lost => {
                (NodeReadiness::READY, Cow::default())
            }
            NodePhase::OfferLost if is_applied && !is_lost => {
                (NodeReadiness::READY, Cow::default())
            }
            _ => own,
        }
    }

    /// Returns why the policy lacks its VFs, although no node fails. `nodes` has the selected nodes
    /// with their NICs.
    pub(crate) fn missing_vfs(&self, nodes: &[(&str, &[Nic])]) -> Option<String> {
        let policy = self.policy?;
        if nodes.is_empty() {
            return None;
        }
        let names = || {
            nodes
                .iter()
                .map(|(name, _)| name)
                .collect::<ShortList>()
                .join(", ")
        };
        if policy.vf_count() == 0 {
            return Some("the policy creates no VF, because spec.numVfs is 0".to_owned());
        }
        // A config daemon that starts reports no NICs.
        let can_match =
            |nics: &[Nic]| nics.is_empty() || nics.iter().any(|nic| policy.nics().is_match(nic));
        if !nodes.iter().any(|(_, nics)| can_match(nics)) {
            return Some(format!(
                "spec.nicSelector selects no NIC of the selected nodes: {}",
                names()
            ));
        }
        // The node states do not contain these NICs, so that the nodes are ready without them.
        let mut waiting = ShortList::default().with_noun("node");
        if policy.is_externally_managed() {
            for (name, nics) in nodes {
                if let Some(nic) = waiting_nics(nics, &[policy]).first() {
                    waiting.add(|| format!("node {name}: {nic}"));
                }
            }
        }
        if !waiting.is_empty() {
            return Some(waiting.join("; "));
        }
        let is_finished = self.nodes.matched() > 0 && self.nodes.ready() == self.nodes.matched();
        if self.has_vfs || !is_finished {
            return None;
        }
        let cause = if nodes
            .iter()
            .flat_map(|(_, nics)| *nics)
            .any(|nic| policy.nics().is_match(nic))
        {
            "other policies have the VFs, or the NICs cannot get them; see: kubectl sriov explain node/NAME".to_owned()
        } else {
            format!(
                "the config daemon reports no NIC that matches, and reports only the NICs in the ConfigMap {CONFIG_MAP}"
            )
        };
        Some(format!("the policy creates no VF on {}: {cause}", names()))
    }
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;
    use serde_json::{Value, json};

    use super::*;
    use crate::{
        rules::{
            model::NodeSummary,
            rollout::progress::judge::{JudgeSettings, NodeHistory},
        },
        testing::policy_spec,
    };

    /// Returns the conditions that are True for the policy `fast`, and the message of `Ready`. Its
    /// only node has finished `seconds` ago.
    fn conditions(
        owner: Option<&str>,
        allocatable: &Value,
        seconds: i64,
    ) -> (Vec<&'static str>, String) {
        let spec = policy_spec("ens1", &json!({}));
        let policy = serde_json::from_value(json!({"metadata": {"name": "fast"}, "spec": spec}));
        let policy = ParsedPolicy::new(&policy.unwrap()).unwrap();
        let group = json!({"policyName": owner, "resourceName": owner, "vfRange": "0-3"});
        let nic = json!({"name": "ens1", "pciAddress": "a", "numVfs": 4, "vfGroups": [group]});
        let nics: Vec<Value> = owner.map(|_| nic).into_iter().collect();
        let state = NodeStateSummary::of(&json!({
            "metadata": {"creationTimestamp": Timestamp::UNIX_EPOCH},
            "spec": {"interfaces": nics}, "status": {"syncStatus": "Succeeded", "interfaces": nics},
        }));
        let node = json!({"metadata": {}, "status": {"allocatable": allocatable}});
        let (state, node): (_, NodeSummary) =
            (state.unwrap(), serde_json::from_value(node).unwrap());
        let now = Timestamp::from_second(seconds).unwrap();
        let settings = JudgeSettings {
            timeout: Some(std::time::Duration::from_mins(30)),
            prefix: Some("example.com"),
            daemon: None,
        };
        let verdict = NodeHistory::recover(&node, &state, state.changed_at)
            .judge(&node, &state, settings, now);
        let labeled = LabeledNode {
            name: "w",
            judged: Some((&state, &verdict)),
            hold: None,
            is_pending: false,
        };
        let selection = SelectionSummary::of_policy(&policy, &[labeled]);
        let missing = selection.missing_vfs(&[("w", &state.nics)]);
        let conditions = selection.nodes.conditions(missing.as_deref());
        let true_ones = conditions.iter().filter(|condition| condition.status);
        (
            true_ones.map(|condition| condition.kind.name()).collect(),
            conditions[0].message.clone(),
        )
    }

    #[test]
    fn a_policy_is_ready_only_if_the_node_offers_its_resource() {
        let lacks = "w: the node does not offer the resource fast";
        for (allocatable, seconds, expected, said) in [
            (json!({"example.com/fast": "4"}), 1, "Ready", "1 of 1"),
            (json!({"example.com/fast": "0"}), 1799, "Progressing", lacks),
            (json!({"example.com/fast": "0"}), 1800, "Degraded", lacks),
            (json!({"other.com/fast": "4"}), 1, "Progressing", lacks),
            (json!({"example.com/fast": "2"}), 59, "Progressing", lacks),
            (json!({"example.com/fast": "2"}), 60, "Ready", "1 of 1"),
        ] {
            let (true_ones, message) = conditions(Some("fast"), &allocatable, seconds);
            assert_eq!(true_ones, [expected], "{allocatable} {seconds}");
            assert!(message.contains(said), "{message}");
        }
    }

    #[test]
    fn a_policy_without_a_vf_is_never_ready() {
        for (owner, said) in [
            (None, "reports no NIC"),
            (Some("stronger"), "other policies"),
        ] {
            let (true_ones, message) = conditions(owner, &json!({}), 1000);
            assert_eq!(true_ones, [""; 0]);
            assert!(
                message.contains("no VF on w") && message.contains(said),
                "{message}"
            );
        }
    }
}
