//! Finds the stored policies that do not work on a node. The webhook denies them, but it is
//! optional, and nodes can join later.
//!
//! - A policy that exceeds a limit of a NIC is not applied to this node, because the failing config
//!   daemon would block the resources of all policies. If the node has VFs of the policy, a hold
//!   keeps them.
//! - The same holds for a policy that may wait for nodes, and does not fit this one.
//! - A policy that would stop the device plugin gets its VFs, but no resource. If the node has
//!   working VFs of the policy, a hold keeps them instead.

use super::{
    merge::{MergedNic, PolicyProblem, merge},
    misfit::{filter_of, first_misfit},
};
use crate::{
    api::node_policy::{DEFAULT_POLICY_NAME, E_SWITCH_LEGACY},
    base::{field_error::FieldError, text::quote},
    rules::{
        model::{
            Cluster, ClusterView, Node, ParsedPolicy, daemon_settings::DaemonSettings,
            nic_selector::Nic,
        },
        node::{
            config_daemon::limits::{PfLimit, PfLimits, PfRequest},
            device_plugin::rejection,
        },
    },
};

/// The effect of a policy that the device plugin rejects.
const NOT_OFFERED: &str = "virtual functions with this setting are created, but not offered";
/// The effect of a policy that exceeds a limit of a NIC.
const NOT_APPLIED: &str = "the policy is not applied to this node";

/// Removes the policies that the NICs of a node cannot get, and returns the reasons.
pub(crate) fn remove_refused(
    policies: &mut Vec<&ParsedPolicy>,
    nics: &[Nic],
    settings: DaemonSettings,
) -> Vec<PolicyProblem> {
    let mut problems = Vec::new();
    // The removal of a policy can uncover a weaker one.
    while let Some(problem) =
        first_refused(policies, nics, settings).or_else(|| first_unfit(policies, nics))
    {
        policies.retain(|policy| policy.name() != &*problem.policy);
        problems.push(problem);
    }
    problems
}

fn first_unfit(policies: &[&ParsedPolicy], nics: &[Nic]) -> Option<PolicyProblem> {
    if !policies.iter().any(|policy| policy.may_wait_for_nodes()) {
        return None;
    }
    let PolicyProblem { policy, error } = first_misfit(&applied(policies), nics)?;
    let error = error.with_effect(NOT_APPLIED);
    Some(PolicyProblem { policy, error })
}

fn first_refused(
    policies: &[&ParsedPolicy],
    nics: &[Nic],
    settings: DaemonSettings,
) -> Option<PolicyProblem> {
    let limits = |nic| PfLimits::of_nic(nic, settings);
    let has_limit = |policy: &&ParsedPolicy| {
        let mut nics = nics.iter().filter(|nic| policy.nics().is_match(nic));
        nics.any(|nic| {
            limits(nic)
                .exceeded(PfRequest::from(*policy))
                .next()
                .is_some()
        })
    };
    // A policy that shares the NIC can take switchdev away from one with vDPA.
    if !policies.iter().any(|it| it.uses_vdpa() || has_limit(it)) {
        return None;
    }
    // Only the merged settings count, because a stronger policy can replace those of a weaker one.
    let policies = applied(policies);
    merge(nics, &policies, &mut Vec::new())
        .iter()
        .find_map(|merged| {
            let nic = merged.nic;
            let limits = limits(merged.nic);
            let settings = merged.interface();
            let limit = limits.exceeded(PfRequest::from(&settings)).next()?;
            let policy = policies.iter().rev().find(|policy| {
                let mut exceeded = limits.exceeded(PfRequest::from(**policy));
                policy.nics().is_match(nic) && exceeded.any(|own| own == limit)
            });
            // Otherwise, the limit comes from the settings of two policies. The one with vDPA gives
            // way, because the other one works without it.
            let mut owners = merged.groups.iter().map(|group| group.policy);
            let is_vdpa = limit == PfLimit::VdpaMode;
            let overrider = policies.iter().rev().find(|it| {
                let mode = it.spec().e_switch_mode.as_deref();
                is_vdpa
                    && policy.is_none()
                    && it.nics().is_match(nic)
                    && mode == Some(E_SWITCH_LEGACY)
            });
            let policy = policy
                .copied()
                .or_else(|| owners.find(|it| !is_vdpa || it.uses_vdpa()))?;
            let request = if is_vdpa {
                PfRequest::from(&settings)
            } else {
                PfRequest::from(policy)
            };
            let origin =
                overrider.map(|it| format!(", so remove this value from policy {}", it.name()));
            let place = format!(
                "interface {} {}{}",
                nic.label(),
                limits.describe(limit, request),
                origin.unwrap_or_default()
            );
            Some(PolicyProblem {
                policy: policy.name().into(),
                error: limit.error(request, &place).with_effect(NOT_APPLIED),
            })
        })
}

/// Returns the policies that have an effect, with the weakest one first.
pub(super) fn applied<'a>(policies: &[&'a ParsedPolicy]) -> Vec<&'a ParsedPolicy> {
    let mut policies = policies.to_vec();
    policies.retain(|policy| policy.name() != DEFAULT_POLICY_NAME && policy.vf_count() > 0);
    policies.sort_by(|a, b| a.compare_strength(b));
    policies
}

/// Returns the policies that are not applied to a node with these NICs.
pub(crate) fn refused_policies(cluster: &Cluster, node: &str, nics: &[Nic]) -> Vec<PolicyProblem> {
    let Some(node) = cluster.nodes().get(node) else {
        return Vec::new();
    };
    remove_refused(
        &mut policies_of(cluster, node),
        nics,
        cluster.daemon_settings(),
    )
}

fn policies_of<'a>(cluster: &'a Cluster, node: &Node) -> Vec<&'a ParsedPolicy> {
    cluster
        .policies_of(node)
        .into_iter()
        .map(AsRef::as_ref)
        .collect()
}

/// Returns why no device plugin offers the resource of a policy.
pub(crate) fn resource_error(policy: &ParsedPolicy, prefix: &str) -> Option<FieldError> {
    Some(rejection(policy.spec(), prefix)?.with_effect(NOT_OFFERED))
}

/// The reason why a policy does not work on a node.
pub(crate) struct PolicyFault {
    pub(crate) text: String,
    /// True if the policy is not applied to the node. Otherwise, the node gets the VFs, but does
    /// not offer them.
    pub(crate) is_refusal: bool,
}

/// Returns the first reason why a policy does not work on one of the nodes that it selects, for its
/// condition.
pub(crate) fn find_fault(
    policy: &ParsedPolicy,
    nodes: &[&Node],
    cluster: &Cluster,
) -> Option<PolicyFault> {
    if let Some(error) = resource_error(policy, &cluster.installation().resource_prefix) {
        return Some(PolicyFault {
            text: error.to_string(),
            is_refusal: false,
        });
    }
    let settings = cluster.daemon_settings();
    let mut others = ClusterView::from(cluster).policies_except(policy.name());
    let depends_on_others =
        others.any(|other| policy.uses_vdpa() || filter_of(other, policy).is_some());
    nodes.iter().find_map(|node| {
        let nics = cluster.nics(node.name())?;
        let mut own = nics.iter().filter(|nic| policy.nics().is_match(nic));
        let has_limit = own.any(|nic| {
            let mut exceeded = PfLimits::of_nic(nic, settings).exceeded(policy.into());
            policy.is_externally_managed() || exceeded.next().is_some()
        });
        if !has_limit && !depends_on_others && !policy.may_wait_for_nodes() {
            return None;
        }
        let mut policies = policies_of(cluster, node);
        let refused = remove_refused(&mut policies, nics, settings)
            .into_iter()
            .find(|problem| &*problem.policy == policy.name());
        let is_refusal = refused.is_some();
        let fault = refused
            .map(|problem| problem.error.to_string())
            .or_else(|| {
                let policies = applied(&policies);
                describe_filter(policy, &merge(nics, &policies, &mut Vec::new()))
            })?;
        Some(PolicyFault {
            text: format!("node {}: {fault}", node.name()),
            is_refusal,
        })
    })
}

fn describe_filter(policy: &ParsedPolicy, merged: &[MergedNic<'_>]) -> Option<String> {
    let owners = || {
        merged
            .iter()
            .flat_map(|nic| &nic.groups)
            .map(|group| group.policy)
    };
    owners().find(|owner| owner.name() == policy.name())?;
    let sharing = owners().filter(|it| it.spec().resource_name == policy.spec().resource_name);
    let strongest = sharing.max_by(|a, b| a.compare_strength(b))?;
    let effect = filter_of(strongest, policy)?.effect();
    Some(format!(
        "the device plugin does not offer the VFs, because policy {} has the same resourceName, and {effect}",
        quote(strongest.name())
    ))
}
