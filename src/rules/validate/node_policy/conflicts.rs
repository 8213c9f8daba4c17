//! Conflicts between policies, and between the entries of one policy.
//!
//! The node state resolves names to NICs, so that a conflict does not depend on the name or address
//! that a policy uses. A policy that selects a NIC only by vendor, device or network does not claim
//! the NIC by name. There, the priority decides.

use std::{borrow::Cow, collections::BTreeMap};

use super::{consistency::entry_text, nic_place::NicPlace};
use crate::{
    api::SriovNetworkNodePolicySpec,
    base::{
        field_error::FieldError,
        text::{ShortList, quote},
    },
    rules::{
        model::{
            ParsedPolicy,
            node_policy::has_bridge,
            policy_rules::{AgreedSetting, overlap_detail, overlaps},
            vf_range::{NicEntry, VfClaim, VfClaims, VfRange},
        },
        validate::{Validation, WarningKind},
    },
};

/// The most overlaps that are compared. One overlap denies the policy, so that more of them do not
/// change the decision. In a large cluster, a hostile policy can have millions.
const MAX_OVERLAPS: usize = 20_000;

/// A setting that applies to a whole NIC, so that policies that share the NIC should agree. They
/// need not agree on `numVfs`, because the larger number applies.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum SharedSetting {
    Mtu,
    LinkType,
    ESwitchMode,
    ExternallyManaged,
    Bridge,
}

/// The conflicts of a policy, each with the nodes and NICs where it occurs.
pub(crate) struct Conflicts<'a> {
    policy: &'a ParsedPolicy,
    /// The number of overlaps that were compared.
    compared: usize,
    /// Entries of the policy that overlap, as (later, earlier).
    own_overlaps: BTreeMap<(NicEntry, NicEntry), ShortList>,
    /// Entries of the policy that overlap another policy.
    overlaps: BTreeMap<(NicEntry, &'a str), ShortList>,
    externally_managed: BTreeMap<&'a str, ShortList>,
    exclude_topology: BTreeMap<&'a str, ShortList>,
    settings: BTreeMap<(&'a str, SharedSetting), ShortList>,
    /// The policies whose VFs overlap without a name of the NIC, each with true if that policy
    /// wins.
    overruled: BTreeMap<(&'a str, bool), ShortList>,
}

impl<'a> Conflicts<'a> {
    pub(crate) fn new(policy: &'a ParsedPolicy) -> Self {
        Self {
            policy,
            compared: 0,
            own_overlaps: BTreeMap::new(),
            overlaps: BTreeMap::new(),
            externally_managed: BTreeMap::new(),
            exclude_topology: BTreeMap::new(),
            settings: BTreeMap::new(),
            overruled: BTreeMap::new(),
        }
    }

    /// Returns true if a comparison has found a conflict.
    pub(crate) fn has_finding(&self) -> bool {
        !(self.own_overlaps.is_empty()
            && self.overlaps.is_empty()
            && self.externally_managed.is_empty()
            && self.exclude_topology.is_empty()
            && self.settings.is_empty()
            && self.overruled.is_empty())
    }

    /// Counts an overlap towards [`MAX_OVERLAPS`].
    fn count_overlap(&mut self) {
        #[cfg(test)]
        crate::rules::model::work::count();
        self.compared += 1;
    }

    fn has_too_many_overlaps(&self) -> bool {
        self.compared > MAX_OVERLAPS
    }

    /// Compares `excludeTopology` with the policies of the same resource on a node, because the
    /// device plugin has one setting for each resource.
    pub(crate) fn compare_resources(&mut self, node: &str, others: &[&'a ParsedPolicy]) {
        for other in others {
            if AgreedSetting::ExcludeTopology.has_conflict(self.policy, other) {
                let places = self.exclude_topology.entry(other.name()).or_default();
                places.add(|| format!("node {node}"));
            }
        }
    }

    /// Compares the policy with itself and with the others on a NIC that it selects.
    pub(crate) fn compare_nic(&mut self, place: &NicPlace<'_>, others: &[&'a ParsedPolicy]) {
        if self.has_too_many_overlaps() {
            return;
        }
        let selector = self.policy.nics();
        let own = selector.claimed_vfs(place.nic);
        // `consistency` already compares the entries with the same name. The claims are
        // `Cow::Owned` only if several names of the NIC match.
        if let Some(Cow::Owned(claims)) = &own {
            for (earlier, later) in claims.overlaps() {
                self.count_overlap();
                if self.has_too_many_overlaps() {
                    return;
                }
                // A policy lists the old and the new name of a renamed NIC with the same VFs.
                let has_both_names = place.nic.is_renamed && earlier.range == later.range;
                if has_both_names || selector.has_same_name(earlier.entry, later.entry) {
                    continue;
                }
                let entries = (later.entry, earlier.entry);
                let places = self.own_overlaps.entry(entries).or_default();
                places.add(|| place.to_string());
            }
        }
        for other in others
            .iter()
            .filter(|other| other.nics().is_match(place.nic))
        {
            let others = other.nics().claimed_vfs(place.nic);
            if let (Some(own), Some(others)) = (&own, &others) {
                self.compare_claims(place, own, other, others);
            }
            if has_shared_nic(self.policy, own.as_deref(), other, others.as_deref()) {
                self.compare_settings(place, other);
            } else if (own.is_none() || others.is_none()) && other.vf_count() > 0 {
                let wins = other.compare_strength(self.policy).is_gt();
                let places = self.overruled.entry((other.name(), wins)).or_default();
                places.add(|| place.to_string());
            }
        }
    }

    fn compare_claims(
        &mut self,
        place: &NicPlace<'_>,
        own: &VfClaims,
        other: &'a ParsedPolicy,
        others: &VfClaims,
    ) {
        if AgreedSetting::ExternallyManaged.has_conflict(self.policy, other) {
            let places = self.externally_managed.entry(other.name()).or_default();
            places.add(|| place.to_string());
        }
        for (entry, range) in overlaps(own, others) {
            self.count_overlap();
            if self.has_too_many_overlaps() {
                return;
            }
            let places = self.overlaps.entry((entry, other.name())).or_default();
            places.add(|| format!("VFs {range} of {place}"));
        }
    }

    fn compare_settings(&mut self, place: &NicPlace<'_>, other: &'a ParsedPolicy) {
        let own = self.policy;
        let mtus = own.mtu().zip(other.mtu());
        let link_types = own.link_type().zip(other.link_type());
        for (setting, differs) in [
            (SharedSetting::Mtu, mtus.is_some_and(|(a, b)| a != b)),
            (
                SharedSetting::Bridge,
                (has_bridge(own.spec()) || has_bridge(other.spec()))
                    && own.spec().bridge != other.spec().bridge,
            ),
            (
                SharedSetting::LinkType,
                link_types.is_some_and(|(a, b)| !a.eq_ignore_ascii_case(b)),
            ),
            (
                SharedSetting::ESwitchMode,
                own.e_switch_mode() != other.e_switch_mode(),
            ),
            (
                SharedSetting::ExternallyManaged,
                // If both policies name the NIC, this is an error.
                own.is_externally_managed() != other.is_externally_managed()
                    && !self.externally_managed.contains_key(other.name()),
            ),
        ] {
            if differs {
                let places = self.settings.entry((other.name(), setting)).or_default();
                places.add(|| place.to_string());
            }
        }
    }

    /// Compares the names of NICs on a node that has not reported its NICs. Equal names mean the
    /// same NIC there.
    pub(crate) fn compare_names(&mut self, node: &str, others: &[&'a ParsedPolicy]) {
        for other in others {
            for (own, range) in self.policy.nics().common_claims(other.nics()) {
                self.count_overlap();
                if self.has_too_many_overlaps() {
                    return;
                }
                let places = self.overlaps.entry((own.entry, other.name())).or_default();
                places.add(|| format!("VFs {range} of this NIC on node {node}"));
            }
        }
    }

    /// Adds an error or a warning for each conflict.
    pub(crate) fn report(&self, spec: &SriovNetworkNodePolicySpec, validation: &mut Validation) {
        for ((later, earlier), places) in &self.own_overlaps {
            validation.add_error_with(|| {
                let detail = format!(
                    "overlaps {} ({}), which names the same NIC: {}",
                    earlier.path(),
                    quote(entry_text(spec, *earlier)),
                    places.join("; ")
                );
                FieldError::invalid(later.path(), entry_text(spec, *later), detail)
            });
        }
        for ((entry, other), places) in &self.overlaps {
            validation.add_conflict(|| {
                let detail = overlap_detail(other, &places.join("; "));
                FieldError::invalid(entry.path(), entry_text(spec, *entry), detail)
            });
        }
        for (other, places) in &self.externally_managed {
            let shared = format!("the same NIC: {}", places.join("; "));
            validation.add_conflict(|| {
                AgreedSetting::ExternallyManaged.error(self.policy, other, &shared)
            });
        }
        for (other, places) in &self.exclude_topology {
            let shared = format!("the same resourceName: {}", places.join("; "));
            validation
                .add_conflict(|| AgreedSetting::ExcludeTopology.error(self.policy, other, &shared));
        }
        for ((other, wins), places) in &self.overruled {
            let kind = WarningKind::pair_with(other);
            let own = quote(self.policy.name());
            let other = quote(other);
            let (winner, loser) = if *wins { (other, own) } else { (own, other) };
            let warning = format!(
                "spec.priority: policy {winner} gets the VFs that both select, and policy {loser} \
                 gets none of them: {}",
                places.join("; ")
            );
            validation.add_warning_of(kind, warning);
        }
        for ((other, setting), places) in &self.settings {
            let field = match setting {
                SharedSetting::Mtu => "spec.mtu",
                SharedSetting::LinkType => "spec.linkType",
                SharedSetting::ESwitchMode => "spec.eSwitchMode",
                SharedSetting::ExternallyManaged => "spec.externallyManaged",
                SharedSetting::Bridge => "spec.bridge",
            };
            validation.add_warning_of(
                WarningKind::pair_with(other),
                format!(
                    "{field}: policy {} has another value for the same NIC: {}",
                    quote(other),
                    places.join("; ")
                ),
            );
        }
    }
}

/// Returns true if both policies get virtual functions of a NIC. If their claims overlap, only one
/// of the policies gets any.
fn has_shared_nic(
    policy: &ParsedPolicy,
    own: Option<&VfClaims>,
    other: &ParsedPolicy,
    others: Option<&VfClaims>,
) -> bool {
    let own = own.map_or_else(|| all_vfs(policy), Cow::Borrowed);
    let others = others.map_or_else(|| all_vfs(other), Cow::Borrowed);
    let overlap = overlaps(&own, &others).next().is_some();
    !overlap && own.iter().next().is_some() && others.iter().next().is_some()
}

/// Returns the claim of a policy on a NIC that it does not name.
fn all_vfs<'a>(policy: &ParsedPolicy) -> Cow<'a, VfClaims> {
    let claim = VfRange::whole(policy.vf_count()).map(|range| VfClaim {
        range,
        entry: NicEntry::PfName(0),
    });
    Cow::Owned(claim.into_iter().collect())
}
