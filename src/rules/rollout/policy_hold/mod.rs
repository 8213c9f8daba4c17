//! Holds a node whose policy has got an edit with which it cannot work. Otherwise, the node would
//! lose the VFs of that policy. The operator webhook denies such an edit, but it is optional.
//!
//! Only what nodes can do counts, because admission also denies policies that work. `numVfs: 0`
//! and a `nodeSelector` without the node hold nothing, because people turn a policy off with them.

use serde_json::json;

use super::{hold::Hold, stored::NodeStateSummary};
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
    },
};

/// Returns the hold of a node that has VFs of a policy which cannot be applied.
pub(crate) fn find_node_hold(
    cluster: &Cluster,
    node: &str,
    state: &NodeStateSummary,
) -> Option<Hold> {
    find_holding_policy(cluster, node, state).map(|(_, hold)| hold)
}

/// Returns the name of the policy that holds a node, and its hold.
pub(crate) fn find_holding_policy(
    cluster: &Cluster,
    node: &str,
    state: &NodeStateSummary,
) -> Option<(String, Hold)> {
    let held = |name: &str, error: &FieldError| (name.to_owned(), Hold::of_policy(name, error));
    let used = &state.written.policies;
    if let Some((name, error)) = cluster
        .invalid_policies()
        .find(|(name, _)| used.contains(name))
    {
        return Some(held(name, error));
    }
    for policy in cluster.policies_of(cluster.nodes().get(node)?) {
        if let Some(error) = find_slip(policy, state, cluster) {
            return Some(held(policy.name(), &error));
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
    if let Some(error) = states.find_map(|state| find_slip(policy, state, cluster)) {
        return Some(PolicyFault {
            text: format!("{error}; {EFFECT_OF_INVALID}"),
            is_refusal: true,
        });
    }
    let mut fault = find_fault(policy, nodes, cluster)?;
    if fault.is_refusal {
        fault.text += ", so correct or delete the policy";
    }
    Some(fault)
}

/// Returns the error for which a selected node would lose its working VFs of a policy, and get
/// nothing in their place.
fn find_slip(
    policy: &ParsedPolicy,
    state: &NodeStateSummary,
    cluster: &Cluster,
) -> Option<FieldError> {
    if policy.vf_count() == 0 || policy.name() == DEFAULT_POLICY_NAME {
        return None;
    }
    find_resource_slip(policy, state, &cluster.installation().resource_prefix)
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
) -> Option<FieldError> {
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
    (!cluster.has_nic_for(policy.name())).then(|| selector_error(policy, nic))
}

/// Names the field of the selector that excludes the NIC with the stored VFs.
fn selector_error(policy: &ParsedPolicy, nic: &Nic) -> FieldError {
    let field = match policy.nics().mismatch(nic) {
        Some(NicMismatch::Vendor) => "vendor",
        Some(NicMismatch::Device) => "deviceID",
        Some(NicMismatch::RootDevices) => "rootDevices",
        Some(NicMismatch::PfNames) => "pfNames",
        Some(NicMismatch::NetFilter) => "netFilter",
        None => {
            return FieldError::required("spec.nicSelector", "an empty selector selects no NIC");
        }
    };
    FieldError::invalid(
        format!("spec.nicSelector.{field}"),
        &json!(policy.spec().nic_selector)[field],
        "the policy selects no NIC of the selected nodes",
    )
}

#[cfg(test)]
mod tests;
