//! Merges the policies that select one NIC into the settings of its physical function and its
//! groups of virtual functions.

use crate::{
    api::node_state::{Interface, VfGroup},
    base::{field_error::FieldError, text::non_empty},
    rules::model::{
        ParsedPolicy,
        nic_selector::Nic,
        vf_range::{NicEntry, PfName, VfClaim, VfRange},
    },
};

/// A NIC that at least one policy selects.
#[derive(Clone, Debug)]
pub(crate) struct MergedNic<'a> {
    pub(crate) nic: &'a Nic,
    pub(crate) num_vfs: i64,
    pub(crate) mtu: Option<i64>,
    pub(crate) link_type: Option<&'a str>,
    pub(crate) e_switch_mode: Option<&'a str>,
    pub(crate) externally_managed: bool,
    /// The groups of the strongest policy come first. The ranges do not overlap.
    pub(crate) groups: Vec<MergedVfGroup<'a>>,
    /// The priority of the strongest policy.
    priority: i64,
}

/// Virtual functions that belong to one policy.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MergedVfGroup<'a> {
    pub(crate) policy: &'a ParsedPolicy,
    pub(crate) range: VfRange,
    /// The entry of the NIC selector that names the NIC, if there is one.
    entry: Option<NicEntry>,
}

impl MergedVfGroup<'_> {
    /// Returns the range of an entry such as `ens1#0-3`, or `None` if the policy names the whole
    /// NIC. Some of these VFs may not exist.
    pub(crate) fn explicit_range(&self) -> Option<VfRange> {
        let NicEntry::PfName(index) = self.entry? else {
            return None;
        };
        let names = self.policy.spec().nic_selector.pf_names.as_ref()?;
        PfName::parse(names.get(index)?).ok()?.range
    }
}

/// A part of a policy that has no effect on a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PolicyProblem {
    /// The name of the policy.
    pub policy: Box<str>,
    pub error: FieldError,
}

/// Merges the policies, of which the weakest comes first. Returns the NICs in the order in which
/// the policies select them.
pub(crate) fn merge<'a>(
    nics: &'a [Nic],
    policies: &[&'a ParsedPolicy],
    problems: &mut Vec<PolicyProblem>,
) -> Vec<MergedNic<'a>> {
    let mut merged: Vec<MergedNic<'a>> = Vec::new();
    for policy in policies {
        for nic in nics.iter().filter(|nic| policy.nics().is_match(nic)) {
            let groups = groups(policy, nic, problems);
            match merged.iter_mut().find(|m| std::ptr::eq(m.nic, nic)) {
                Some(weaker) => weaker.apply(policy, groups, problems),
                None => merged.push(MergedNic::new(nic, policy, groups)),
            }
        }
    }
    merged
        .into_iter()
        .filter_map(MergedNic::limit_to_existing)
        .collect()
}

/// Returns the virtual functions of a NIC that a policy names, in order.
fn groups<'a>(
    policy: &'a ParsedPolicy,
    nic: &Nic,
    problems: &mut Vec<PolicyProblem>,
) -> Vec<MergedVfGroup<'a>> {
    let group = |range, entry| MergedVfGroup {
        policy,
        range,
        entry,
    };
    let mut groups: Vec<MergedVfGroup<'a>> = Vec::new();
    match policy.nics().claimed_vfs(nic) {
        None => groups.extend(VfRange::whole(policy.vf_count()).map(|all| group(all, None))),
        Some(claims) => {
            let mut claims: Vec<&VfClaim> = claims.iter().collect();
            claims.sort_unstable_by_key(|claim| claim.entry);
            for claim in claims {
                if groups.iter().any(|it| it.range.has_overlap(claim.range)) {
                    problems.push(PolicyProblem {
                        policy: policy.name().into(),
                        error: FieldError::forbidden(claim.entry.path(), format!(
                            "the entry has no effect, because an earlier entry contains some of \
                             the VFs {} of interface {}",
                            claim.range,
                            nic.label()
                        )),
                    });
                } else {
                    groups.push(group(claim.range, Some(claim.entry)));
                }
            }
            groups.sort_unstable_by_key(|group| group.range);
        }
    }
    groups
}

impl<'a> MergedNic<'a> {
    fn new(nic: &'a Nic, policy: &'a ParsedPolicy, groups: Vec<MergedVfGroup<'a>>) -> Self {
        let spec = policy.spec();
        Self {
            nic,
            num_vfs: spec.num_vfs,
            mtu: spec.mtu.filter(|mtu| *mtu != 0),
            link_type: non_empty(spec.link_type.as_ref()),
            e_switch_mode: non_empty(spec.e_switch_mode.as_ref()),
            externally_managed: spec.externally_managed.unwrap_or_default(),
            groups,
            priority: policy.priority(),
        }
    }

    /// Limits an externally managed NIC to the virtual functions that exist, because the config
    /// daemon fails if some are missing. Returns `None` if none remain.
    fn limit_to_existing(mut self) -> Option<Self> {
        if !self.externally_managed || self.num_vfs <= self.nic.num_vfs {
            return Some(self);
        }
        self.num_vfs = self.nic.num_vfs.max(0);
        let existing = u32::try_from(self.num_vfs).ok().and_then(VfRange::whole);
        self.groups.retain_mut(|group| {
            let common = existing.and_then(|existing| group.range.common(existing));
            group.range = common.unwrap_or(group.range);
            common.is_some()
        });
        (!self.groups.is_empty()).then_some(self)
    }

    /// Applies a stronger policy.
    fn apply(
        &mut self,
        policy: &'a ParsedPolicy,
        mut groups: Vec<MergedVfGroup<'a>>,
        problems: &mut Vec<PolicyProblem>,
    ) {
        let taken: Vec<VfRange> = groups.iter().map(|group| group.range).collect();
        self.groups
            .retain(|old| !taken.iter().any(|range| range.has_overlap(old.range)));
        let shares = !self.groups.is_empty() || self.priority == policy.priority();
        let mut next = Self::new(self.nic, policy, Vec::new());
        if shares {
            let nic = self.nic;
            let mut inherit = |field: &str, own: &mut Option<&'a str>, other: Option<&'a str>| {
                if let (Some(own), Some(other)) = (*own, other)
                    && !own.eq_ignore_ascii_case(other)
                {
                    problems.push(PolicyProblem {
                        policy: policy.name().into(),
                        error: FieldError::invalid(
                            format!("spec.{field}"),
                            own,
                            format!(
                                "it overrides {other} of another policy on interface {}",
                                nic.label()
                            ),
                        ),
                    });
                }
                *own = own.or(other);
            };
            inherit("linkType", &mut next.link_type, self.link_type);
            inherit("eSwitchMode", &mut next.e_switch_mode, self.e_switch_mode);
            next.num_vfs = next.num_vfs.max(self.num_vfs);
            next.mtu = next.mtu.max(self.mtu);
        }
        groups.append(&mut self.groups);
        next.groups = groups;
        *self = next;
    }
}

impl MergedNic<'_> {
    /// Returns the settings of the NIC in the spec of a node state.
    pub(super) fn interface(&self) -> Interface {
        let set = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        Interface {
            e_switch_mode: self.e_switch_mode.map(str::to_owned),
            externally_managed: self.externally_managed.then_some(true),
            link_type: self.link_type.map(str::to_owned),
            mtu: self.mtu,
            name: set(&self.nic.name),
            num_vfs: Some(self.num_vfs),
            pci_address: self.nic.pci_address.clone().into(),
            vf_groups: Some(self.groups.iter().map(vf_group).collect()),
        }
    }
}

fn vf_group(group: &MergedVfGroup<'_>) -> VfGroup {
    let spec = group.policy.spec();
    let set = |text: &str| (!text.is_empty()).then(|| text.to_owned());
    VfGroup {
        device_type: spec.device_type.as_deref().and_then(set),
        is_rdma: spec.is_rdma.filter(|rdma| *rdma),
        mtu: spec.mtu.filter(|mtu| *mtu != 0),
        policy_name: Some(group.policy.name().to_owned()),
        resource_name: set(&spec.resource_name),
        vdpa_type: spec.vdpa_type.as_deref().and_then(set),
        vf_range: Some(group.range.to_string()),
    }
}
