//! Finds a policy that may wait for nodes, and does not fit a node that has joined.
//!
//! Admission allowed the policy without this node, so the rules that need NICs run here. In a
//! conflict, the policy gives way to a policy without the annotation, whatever the priorities are.
//! Of two policies with the annotation, the weaker one gives way.

use super::merge::{PolicyProblem, merge};
use crate::{
    base::{field_error::FieldError, text::quote},
    rules::{
        model::{
            ParsedPolicy,
            nic_selector::Nic,
            policy_rules::{AgreedSetting, lacks_vdpa, overlap_detail, overlaps, vdpa_error},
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
        let error = nic_error(policy, nics)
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

fn nic_error(policy: &ParsedPolicy, nics: &[Nic]) -> Option<FieldError> {
    let mut own = nics.iter().filter(|nic| policy.nics().is_match(nic));
    let nic = own.find(|nic| lacks_vdpa(policy, &nic.vendor))?;
    let nic = format!("interface {} has vendor {}", nic.label(), nic.vendor);
    Some(vdpa_error(policy, &nic))
}

/// Compares two policies that both name a NIC. If one selects it only by vendor, device or network,
/// the priority decides.
fn nic_conflict(policy: &ParsedPolicy, other: &ParsedPolicy, nic: &Nic) -> Option<FieldError> {
    let own = policy.nics().claimed_vfs(nic)?;
    let others = other.nics().claimed_vfs(nic)?;
    let name = other.name();
    let nic = nic.label();
    if let Some((entry, range)) = overlaps(&own, &others).next() {
        let detail = overlap_detail(name, &format!("VFs {range} of interface {nic}"));
        return Some(FieldError::forbidden(entry.path(), detail));
    }
    let setting = AgreedSetting::ExternallyManaged;
    setting
        .has_conflict(policy, other)
        .then(|| setting.error(policy, name, &format!("interface {nic}")))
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
    let setting = AgreedSetting::ExcludeTopology;
    let error = match filter_conflict(policy, other) {
        Some((field, cause)) => FieldError::forbidden(field, cause),
        None if setting.has_conflict(policy, other) => {
            setting.error(policy, other.name(), "the same resourceName")
        }
        None => return None,
    };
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
