//! The rules about a policy and a NIC, and about two policies.
//!
//! Admission applies them to all nodes of a policy. `node_state::misfit` applies them to a node
//! that joins after a policy with `wait-for-nodes`. The callers name the nodes and the NICs.

use super::{
    ParsedPolicy,
    nic_selector::MELLANOX,
    vf_range::{NicEntry, VfClaims, VfRange},
};
use crate::base::{field_error::FieldError, text::quote};

/// Returns true if a policy needs vDPA, and the NICs of this vendor lack it.
pub(crate) fn lacks_vdpa(policy: &ParsedPolicy, vendor: &str) -> bool {
    policy.uses_vdpa() && vendor != MELLANOX
}

/// Returns the error for [`lacks_vdpa`]. `nics` names the NICs with their vendors.
pub(crate) fn vdpa_error(policy: &ParsedPolicy, nics: &str) -> FieldError {
    let detail = format!("vDPA needs Mellanox NICs (vendor {MELLANOX}): {nics}");
    FieldError::invalid("spec.vdpaType", &policy.spec().vdpa_type, detail)
}

/// Returns the entries of a policy that overlap the claims of another one on a NIC, each with the
/// range of the other policy.
pub(crate) fn overlaps<'a>(
    own: &'a VfClaims,
    others: &'a VfClaims,
) -> impl Iterator<Item = (NicEntry, VfRange)> {
    others.iter().flat_map(move |other| {
        own.overlapping(other.range)
            .map(move |claim| (claim.entry, other.range))
    })
}

/// Returns the detail of the error for [`overlaps`]. `vfs` names the VFs of the other policy.
pub(crate) fn overlap_detail(other: &str, vfs: &str) -> String {
    format!("overlaps policy {}, which uses {vfs}", quote(other))
}

/// A setting in which two policies must agree.
#[derive(Clone, Copy)]
pub(crate) enum AgreedSetting {
    /// It applies to a NIC that both policies name.
    ExternallyManaged,
    /// It applies to a resource, for which the device plugin has one setting.
    ExcludeTopology,
}

impl AgreedSetting {
    pub(crate) fn has_conflict(self, policy: &ParsedPolicy, other: &ParsedPolicy) -> bool {
        let is_shared = match self {
            Self::ExternallyManaged => true,
            Self::ExcludeTopology => policy.spec().resource_name == other.spec().resource_name,
        };
        is_shared && self.value(policy) != self.value(other)
    }

    /// Returns the error for [`Self::has_conflict`]. `shared` names the NIC or the resource.
    pub(crate) fn error(self, policy: &ParsedPolicy, other: &str, shared: &str) -> FieldError {
        let field = match self {
            Self::ExternallyManaged => "spec.externallyManaged",
            Self::ExcludeTopology => "spec.excludeTopology",
        };
        let own = self.value(policy);
        let detail = format!("policy {} has {} for {shared}", quote(other), !own);
        FieldError::invalid(field, own, detail)
    }

    fn value(self, policy: &ParsedPolicy) -> bool {
        match self {
            Self::ExternallyManaged => policy.is_externally_managed(),
            Self::ExcludeTopology => policy.is_topology_excluded(),
        }
    }
}
