//! Checks a policy that waits for its nodes, with the rules that hold for each node that can join.
//!
//! If one node selector contains all labels of another one, both policies select the nodes of the
//! longer selector. So a conflict between them is certain. `node_state::misfit` finds the other
//! conflicts when a node joins.

use std::collections::BTreeMap;

use super::{conflicts::Conflicts, no_match};
use crate::{
    api::node_policy::DEFAULT_POLICY_NAME,
    base::{
        field_error::FieldError,
        text::{non_empty, quote},
    },
    rules::{
        model::{
            Cluster, ClusterView, ParsedPolicy,
            nic_selector::{MELLANOX, MELLANOX_MAX_VFS, Nic},
            policy_rules::lacks_vdpa,
        },
        node::config_daemon::limits::{PfLimit, PfLimits, PfRequest},
        validate::Validation,
    },
};

/// The words after "node" in an error about a node that does not exist yet.
const FUTURE_NODE: &str = "selected by both policies";

/// Returns why a policy waits for nodes. Returns `None` if it may not wait, or if the config daemon
/// runs on one of its nodes.
pub(crate) fn find_wait(policy: &ParsedPolicy, cluster: &Cluster) -> Option<String> {
    if !policy.may_wait_for_nodes() {
        return None;
    }
    let nodes = cluster.nodes();
    let selector = policy.node_selector();
    let selected = nodes
        .selection(selector)
        .map_or_default(|it| nodes.selected(&it));
    if selected.is_empty() {
        return Some(no_match::describe_no_node(selector, nodes));
    }
    let has_daemon = selected
        .iter()
        .any(|node| cluster.nics(node.name()).is_some());
    (!has_daemon).then(|| no_match::NO_NODE_STATE.to_owned())
}

/// Checks a policy that waits for nodes because of `cause`.
pub(super) fn check<'a>(
    policy: &'a ParsedPolicy,
    cause: &str,
    view: ClusterView<'a>,
    validation: &mut Validation,
) {
    check_any_nic(policy, view.cluster, validation);
    compare(policy, &sharing_nodes(policy, view), validation);
    validation.add_warning(format!(
        "spec.nodeSelector: the policy waits for nodes, so its NICs were not checked: {cause}"
    ));
}

/// Warns about the waiting policies with which an allowed policy will conflict.
pub(super) fn warn_about_waiting<'a>(
    policy: &'a ParsedPolicy,
    view: ClusterView<'a>,
    validation: &mut Validation,
) {
    let waiting = view.waiting_except(policy.name());
    for other in waiting.filter(|other| shares_nodes(policy, other)) {
        let mut conflicts = Validation::default();
        compare(policy, &[other], &mut conflicts);
        if let Some(conflict) = conflicts.errors().first() {
            validation.add_warning(format!(
                "{}: conflicts with policy {} on the nodes for which that policy waits, so only \
                 one of them applies there",
                conflict.field(),
                quote(other.name())
            ));
        }
    }
}

/// Checks the limits that follow from the NIC selector alone.
fn check_any_nic(policy: &ParsedPolicy, cluster: &Cluster, validation: &mut Validation) {
    let spec = policy.spec();
    let vendor = non_empty(spec.nic_selector.vendor.as_ref());
    let mut largest = Nic {
        vendor: vendor.unwrap_or_default().into(),
        total_vfs: i64::MAX,
        net_filter: policy.nics().net_filter().cloned().map(Box::new),
        ..Nic::default()
    };
    if vendor == Some(MELLANOX) {
        // Only a report can show that the firmware has more.
        largest.total_vfs = MELLANOX_MAX_VFS;
    }
    let limits = PfLimits::of_nic(&largest, cluster.daemon_settings());
    let limit = PfLimit::NumVfs;
    let request = PfRequest::from(policy);
    if limits.exceeded(request).any(|exceeded| exceeded == limit) {
        let nics = format!("each selected NIC {}", limits.describe(limit, request));
        validation.add_error(limit.error(request, &nics));
    }
    if vendor.is_some_and(|vendor| lacks_vdpa(policy, vendor)) {
        let detail =
            format!("vDPA needs Mellanox NICs, so spec.nicSelector.vendor must be {MELLANOX}");
        validation.add_error(FieldError::invalid(
            "spec.vdpaType",
            &spec.vdpa_type,
            detail,
        ));
    }
}

/// Returns the other policies that are certain to share nodes with this one.
fn sharing_nodes<'a>(policy: &'a ParsedPolicy, view: ClusterView<'a>) -> Vec<&'a ParsedPolicy> {
    let others = view.policies_except(policy.name());
    others.filter(|other| shares_nodes(policy, other)).collect()
}

fn shares_nodes(policy: &ParsedPolicy, other: &ParsedPolicy) -> bool {
    let contains = |long: &BTreeMap<String, String>, short: &BTreeMap<String, String>| {
        short
            .iter()
            .all(|(key, value)| long.get(key) == Some(value))
    };
    let own = policy.node_selector();
    let others = other.node_selector();
    other.name() != DEFAULT_POLICY_NAME && (contains(own, others) || contains(others, own))
}

fn compare<'a>(policy: &'a ParsedPolicy, others: &[&'a ParsedPolicy], validation: &mut Validation) {
    let mut conflicts = Conflicts::new(policy);
    conflicts.compare_resources(FUTURE_NODE, others);
    conflicts.compare_names(FUTURE_NODE, others);
    conflicts.report(policy.spec(), validation);
}
