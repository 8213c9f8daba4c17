//! Holds a node whose policy has got an edit with which it cannot work. Otherwise, the node would
//! lose the VFs of that policy. The operator webhook denies such an edit, but it is optional.
//!
//! Only what nodes can do counts, because admission also denies policies that work. `numVfs: 0`
//! and a `nodeSelector` without the node hold nothing, because people turn a policy off with them.

use std::fmt::Display;

use serde_json::json;

use crate::{
    api::node_policy::DEFAULT_POLICY_NAME,
    base::field_error::FieldError,
    rules::{
        model::{
            Cluster, Node, ParsedPolicy,
            nic_selector::{Nic, NicMismatch},
            node_policy::EFFECT_OF_INVALID,
        },
        node::device_plugin::{rdma_error, rejection},
        node_state::refusal::{PolicyFault, find_fault, refused_policies},
        rollout::{stored::NodeStateSummary, terms::NodeWait},
    },
};

/// An edit for which a node would lose its working VFs of a policy.
struct Slip {
    error: FieldError,
    /// The way to prepare for a future NIC, if the report of such a NIC ends the hold.
    preparation: Option<&'static str>,
}

impl Slip {
    /// Returns the sentences about an end of the hold that needs no edit, or an empty text.
    fn other_end(&self) -> String {
        self.preparation.map_or_else(String::new, |preparation| {
            format!(
                ". The hold also ends for all nodes once one selected node reports such a NIC, \
                 and the others then lose these VFs. To prepare for that NIC, {preparation}"
            )
        })
    }
}

impl From<FieldError> for Slip {
    fn from(error: FieldError) -> Self {
        Self {
            error,
            preparation: None,
        }
    }
}

/// Returns the hold of a node that has VFs of a policy which cannot be applied.
pub(crate) fn find_node_hold(
    cluster: &Cluster,
    node: &str,
    state: &NodeStateSummary,
) -> Option<NodeWait> {
    find_holding_policy(cluster, node, state).map(|(_, hold)| hold)
}

/// Returns the name of the policy that holds a node, and its hold.
pub(crate) fn find_holding_policy(
    cluster: &Cluster,
    node: &str,
    state: &NodeStateSummary,
) -> Option<(String, NodeWait)> {
    let held =
        |name: &str, error: &dyn Display| (name.to_owned(), NodeWait::of_policy(name, error));
    let used = &state.written.policies;
    if let Some((name, error)) = cluster
        .invalid_policies()
        .find(|(name, _)| used.contains(name))
    {
        return Some(held(name, error));
    }
    for policy in cluster.policies_of(cluster.nodes().get(node)?) {
        if let Some(slip) = find_slip(policy, state, cluster) {
            let text = format!("{}{}", slip.error, slip.other_end());
            return Some(held(policy.name(), &text));
        }
    }
    // This comes last, because a slip in one policy can take switchdev away from another one.
    let refused = refused_policies(cluster, node, &state.nics);
    let problem = refused.iter().find(|it| used.contains(&it.policy))?;
    Some(held(&problem.policy, &problem.error))
}

/// Returns why a policy does not work, with the way out if it holds nodes. `nodes` are the selected
/// nodes, and `states` their node states.
pub(crate) fn find_policy_fault<'a>(
    policy: &ParsedPolicy,
    nodes: &[&Node],
    mut states: impl Iterator<Item = &'a NodeStateSummary>,
    cluster: &Cluster,
) -> Option<PolicyFault> {
    if let Some(slip) = states.find_map(|state| find_slip(policy, state, cluster)) {
        return Some(PolicyFault {
            text: format!("{}; {EFFECT_OF_INVALID}{}", slip.error, slip.other_end()),
            is_refusal: true,
        });
    }
    let mut fault = find_fault(policy, nodes, cluster)?;
    if fault.is_refusal {
        fault.text += ", so correct or delete the policy";
    }
    Some(fault)
}

/// Returns the edit for which a selected node would lose its working VFs of a policy, and get
/// nothing in their place.
fn find_slip(policy: &ParsedPolicy, state: &NodeStateSummary, cluster: &Cluster) -> Option<Slip> {
    if policy.vf_count() == 0 || policy.name() == DEFAULT_POLICY_NAME {
        return None;
    }
    find_resource_slip(policy, state, &cluster.installation().resource_prefix)
        .map(Slip::from)
        .or_else(|| find_selector_slip(policy, state, cluster))
}

/// Stored VFs with the same fault have nothing to lose, so they hold nothing.
fn find_resource_slip(
    policy: &ParsedPolicy,
    state: &NodeStateSummary,
    prefix: &str,
) -> Option<FieldError> {
    let mut stored = state.written.policies.vfs_of(policy.name());
    let accepted = stored.find(|vfs| !vfs.is_rejected(prefix))?;
    rejection(policy.spec(), prefix)
        .or_else(|| rdma_error(policy.spec()).filter(|_| !accepted.has_rdma_with_vfio))
}

fn find_selector_slip(
    policy: &ParsedPolicy,
    state: &NodeStateSummary,
    cluster: &Cluster,
) -> Option<Slip> {
    // If the node has this version of the policy, only the hardware can have changed.
    if state.nics.iter().any(|nic| policy.nics().is_match(nic))
        || state.origin.versions.has_version(policy)
    {
        return None;
    }
    // A missing or renamed NIC needs no hold. The plan keeps its settings until the report is
    // stable, and afterwards they would only make the config daemon fail.
    let nic = state
        .written
        .policies
        .vfs_of(policy.name())
        .find_map(|vfs| {
            let configured = state.written.nics.get(vfs.nic.into())?;
            state.nics.iter().find(|nic| configured.is_same(nic))
        })?;
    (!cluster.has_nic_for(policy.name())).then(|| selector_slip(policy, nic))
}

/// Names the field of the selector that excludes the NIC with the stored VFs.
fn selector_slip(policy: &ParsedPolicy, nic: &Nic) -> Slip {
    let add_policy = "add a second policy";
    let (field, preparation) = match policy.nics().mismatch(nic) {
        Some(NicMismatch::Vendor) => ("vendor", add_policy),
        Some(NicMismatch::Device) => ("deviceID", add_policy),
        Some(NicMismatch::RootDevices) => ("rootDevices", "list both addresses"),
        Some(NicMismatch::PfNames) => ("pfNames", "list both names"),
        Some(NicMismatch::NetFilter) => ("netFilter", add_policy),
        None => {
            return FieldError::required("spec.nicSelector", "an empty selector selects no NIC")
                .into();
        }
    };
    let error = FieldError::invalid(
        format!("spec.nicSelector.{field}"),
        &json!(policy.spec().nic_selector)[field],
        "the policy selects no NIC of the selected nodes",
    );
    Slip {
        error,
        preparation: Some(preparation),
    }
}

#[cfg(test)]
mod tests;
