//! The status of a policy or a pool, from the views of the nodes that it selects.
//!
//! A policy is ready if it creates VFs, and if each selected node is up, has applied its spec, and offers the resource. A node without a
//! matching NIC needs no resource.

use super::{
    hold::UsedPolicies,
    status::{NodeHold, NodeReadiness, SelectedNodes},
    view::ObservedNode,
};
use crate::{
    base::text::ShortList,
    rules::{
        model::{ParsedPolicy, nic_selector::Nic, supported_nics::CONFIG_MAP},
        node_state::waiting_nics,
    },
};

/// The parts of the view of a node that policies and pools need.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodeStanding {
    readiness: NodeReadiness,
    /// The reason why the node is not ready.
    text: Box<str>,
    policies: UsedPolicies,
    /// The resources that a ready node does not offer.
    missing: Box<[Box<str>]>,
    is_overdue: bool,
}

impl NodeStanding {
    /// `prefix` is the prefix of the resources.
    pub(crate) fn new(name: &str, view: &ObservedNode<'_>, prefix: &str) -> Self {
        let progress = view.node_progress(name);
        let readiness = progress.readiness_with(&view.trouble);
        let (text, missing) = if readiness.is_ready() {
            (String::new(), view.missing_resources(Some(prefix)))
        } else {
            (progress.text_with(&view.trouble), Vec::new())
        };
        Self {
            readiness,
            text: text.into(),
            policies: view.state.written.policies.clone(),
            is_overdue: !missing.is_empty() && view.are_resources_due(),
            missing: missing.into_iter().map(Box::from).collect(),
        }
    }
}

/// The nodes that a policy or a pool selects.
#[derive(Debug, Default)]
pub(crate) struct NodeSelection<'a> {
    pub(crate) nodes: SelectedNodes,
    /// `None` for a pool.
    policy: Option<&'a ParsedPolicy>,
    has_vfs: bool,
}

impl<'a> NodeSelection<'a> {
    pub(crate) fn of_policy(policy: &'a ParsedPolicy) -> Self {
        Self {
            policy: Some(policy),
            ..Self::default()
        }
    }

    /// Adds a node, in the order of the names. `standing` is `None` for a held node whose node state is deleted. `is_pending` is true
    /// if the operator may still change the node state.
    pub(crate) fn add(
        &mut self,
        name: &str,
        standing: Option<&NodeStanding>,
        hold: Option<NodeHold<'_>>,
        is_pending: bool,
    ) {
        let Some(node) = standing.filter(|node| !is_pending || !node.readiness.is_ready()) else {
            let text = "the operator has not written the node state yet";
            return self
                .nodes
                .add_with_text(name, NodeReadiness::UNCHECKED, hold, text);
        };
        let policy = self
            .policy
            .filter(|policy| node.policies.contains(policy.name()));
        self.has_vfs |= policy.is_some();
        let resource = policy.map(|policy| policy.spec().resource_name.as_str());
        let Some(resource) =
            resource.filter(|resource| node.missing.iter().any(|missing| **missing == **resource))
        else {
            return self
                .nodes
                .add_with_text(name, node.readiness, hold, &node.text);
        };
        let (readiness, text) = if node.is_overdue {
            let text = format!(
                "the node does not offer the resource {resource}; see: sriov-operator explain node/{name}"
            );
            (NodeReadiness::OVERDUE, text)
        } else {
            (
                NodeReadiness::UNCHECKED,
                format!("the node does not offer the resource {resource} yet"),
            )
        };
        self.nodes.add_with_text(name, readiness, hold, &text);
    }

    /// Returns why the policy lacks its VFs, although no node fails. `nodes` has the selected nodes with their NICs.
    pub(crate) fn missing_vfs(&self, nodes: &[(&str, &[Nic])]) -> Option<String> {
        let policy = self.policy.filter(|_| !nodes.is_empty())?;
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
        for (name, nics) in nodes.iter().filter(|_| policy.is_externally_managed()) {
            if let Some(nic) = waiting_nics(nics, &[policy]).first() {
                waiting.add(|| format!("node {name}: {nic}"));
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
            "other policies have the VFs, or the NICs cannot get them; see: sriov-operator explain node/NAME".to_owned()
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
    use crate::rules::{
        model::NodeSummary,
        rollout::{
            stored::NodeStateSummary,
            view::{Observer, view_node},
        },
    };

    /// Returns the conditions that are True for the policy `fast`, and the message of `Ready`. Its only node has finished `seconds` ago.
    fn conditions(
        owner: Option<&str>,
        allocatable: &Value,
        seconds: i64,
    ) -> (Vec<&'static str>, String) {
        let spec = json!({"resourceName": "fast", "numVfs": 4, "nodeSelector": {}, "nicSelector": {"pfNames": ["ens1"]}});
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
        let view = view_node(Some(&node), &state, Observer::Command, now);
        let mut selection = NodeSelection::of_policy(&policy);
        selection.add(
            "w",
            Some(&NodeStanding::new("w", &view, "example.com")),
            None,
            false,
        );
        let missing = selection.missing_vfs(&[("w", view.nics)]);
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
            (json!({"example.com/fast": "0"}), 239, "Progressing", lacks),
            (json!({"example.com/fast": "0"}), 240, "Degraded", lacks),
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
