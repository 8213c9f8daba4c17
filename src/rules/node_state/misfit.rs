//! Finds a policy that may wait for nodes, and does not fit a node that has joined.
//!
//! Admission allowed the policy without this node, so the rules that need NICs run here. In a
//! conflict, the policy gives way to a policy without the annotation, whatever the priorities are.
//! Of two policies with the annotation, the weaker one gives way.

use super::merge::{PolicyProblem, merge};
use crate::{
    base::{
        field_error::FieldError,
        text::{non_empty, quote},
    },
    rules::{
        model::{
            ParsedPolicy,
            nic_selector::{MELLANOX, Nic},
        },
        node::device_plugin::{DeviceFilter, selector_error},
    },
};

/// Returns the strongest policy that does not fit the NICs or the other policies of a node. The
/// weakest of the `policies` comes first.
pub(super) fn first_misfit(policies: &[&ParsedPolicy], nics: &[Nic]) -> Option<PolicyProblem> {
    let waiting = policies.iter().rev().filter(|it| it.may_wait_for_nodes());
    waiting.copied().find_map(|policy| {
        let mut others = policies.iter();
        let error = vdpa_error(policy, nics)
            .or_else(|| others.find_map(|other| yielding_conflict(policy, other, nics)))?;
        Some(PolicyProblem {
            policy: policy.name().into(),
            error,
        })
    })
}

/// Returns the conflict for which `policy` gives way to `other` on a node that both select.
pub(crate) fn yielding_conflict(
    policy: &ParsedPolicy,
    other: &ParsedPolicy,
    nics: &[Nic],
) -> Option<FieldError> {
    let gives_way = policy.may_wait_for_nodes()
        && (!other.may_wait_for_nodes() || other.compare_strength(policy).is_gt());
    if !gives_way {
        return None;
    }
    let mut common = nics
        .iter()
        .filter(|nic| policy.nics().is_match(nic) && other.nics().is_match(nic));
    common
        .find_map(|nic| nic_conflict(policy, other, nic))
        .or_else(|| resource_conflict(policy, other, nics))
}

fn vdpa_error(policy: &ParsedPolicy, nics: &[Nic]) -> Option<FieldError> {
    let vdpa_type = non_empty(policy.spec().vdpa_type.as_ref())?;
    let mut own = nics.iter().filter(|nic| policy.nics().is_match(nic));
    let nic = own.find(|nic| &*nic.vendor != MELLANOX)?;
    let detail = format!(
        "vDPA needs Mellanox NICs (vendor {MELLANOX}): interface {} has vendor {}",
        nic.label(),
        nic.vendor
    );
    Some(FieldError::invalid("spec.vdpaType", vdpa_type, detail))
}

/// Compares two policies that both name a NIC. If one selects it only by vendor, device or network,
/// the priority decides.
fn nic_conflict(policy: &ParsedPolicy, other: &ParsedPolicy, nic: &Nic) -> Option<FieldError> {
    let own = policy.nics().claimed_vfs(nic)?;
    let others = other.nics().claimed_vfs(nic)?;
    let name = other.name();
    let nic = nic.label();
    let overlap = others
        .iter()
        .find_map(|claim| Some((own.overlapping(claim.range).next()?.entry, claim.range)));
    if let Some((entry, range)) = overlap {
        let name = quote(name);
        let detail = format!("overlaps policy {name}, which uses VFs {range} of interface {nic}");
        return Some(FieldError::forbidden(entry.path(), detail));
    }
    let is_external = policy.is_externally_managed();
    (other.is_externally_managed() != is_external).then(|| {
        let name = quote(name);
        let detail = format!("policy {name} has {} for interface {nic}", !is_external);
        FieldError::invalid("spec.externallyManaged", is_external, detail)
    })
}

/// Compares two policies of one resource, for which the device plugin has only one setting.
fn resource_conflict(
    policy: &ParsedPolicy,
    other: &ParsedPolicy,
    nics: &[Nic],
) -> Option<FieldError> {
    if policy.spec().resource_name != other.spec().resource_name {
        return None;
    }
    let is_excluded = policy.is_topology_excluded();
    let filter = filter_conflict(policy, other);
    let error = filter
        .map(|(field, cause)| FieldError::forbidden(field, cause))
        .or_else(|| {
            (other.is_topology_excluded() != is_excluded).then(|| {
                let name = quote(other.name());
                let detail = format!(
                    "policy {name} has {} for the same resourceName",
                    !is_excluded
                );
                FieldError::invalid("spec.excludeTopology", is_excluded, detail)
            })
        })?;
    have_vfs([policy, other], nics).then_some(error)
}

/// Returns the field of `policy` and the cause if the resource would lose the VFs of one of the two
/// policies.
pub(crate) fn filter_conflict(
    policy: &ParsedPolicy,
    other: &ParsedPolicy,
) -> Option<(&'static str, String)> {
    let filter = filter_of(policy, other).or_else(|| filter_of(other, policy))?;
    let field = match filter {
        DeviceFilter::Vdpa => "spec.vdpaType",
        DeviceFilter::Rdma if policy.spec().is_rdma == Some(true) => "spec.isRdma",
        DeviceFilter::Rdma => "spec.deviceType",
    };
    let name = quote(other.name());
    let effect = filter.effect();
    Some((
        field,
        format!("policy {name} has the same resourceName, and {effect}"),
    ))
}

/// Returns the filter with which a stronger policy of the same resource removes the VFs of a weaker
/// one.
pub(super) fn filter_of(stronger: &ParsedPolicy, weaker: &ParsedPolicy) -> Option<DeviceFilter> {
    let is_same_resource = stronger.spec().resource_name == weaker.spec().resource_name;
    let is_offered = selector_error(stronger.spec()).is_none();
    (is_same_resource && is_offered && stronger.compare_strength(weaker).is_gt())
        .then(|| DeviceFilter::removing(stronger.spec(), weaker.spec()))?
}

/// Returns true if both policies get VFs. A policy gets none if it selects no NIC, or if the other
/// one takes its NICs.
pub(crate) fn have_vfs(mut policies: [&ParsedPolicy; 2], nics: &[Nic]) -> bool {
    policies.sort_by(|a, b| a.compare_strength(b));
    let merged = merge(nics, &policies, &mut Vec::new());
    policies.iter().all(|policy| {
        let mut groups = merged.iter().flat_map(|nic| &nic.groups);
        policy.vf_count() > 0 && groups.any(|group| group.policy.name() == policy.name())
    })
}
