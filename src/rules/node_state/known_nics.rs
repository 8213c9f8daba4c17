//! Lets a NIC keep its settings through a rename, as after the upgrade of a host.
//!
//! A NIC with the same PCI address and the same model is the same NIC. Its old name becomes an
//! alternative name while no other NIC has it, so that all rules find the NIC by that name. The
//! origin of the spec stores the models, and each old name that a policy needs.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::ConfiguredNics;
use crate::{
    api::SriovNetworkNodeStateSpec,
    base::text::non_empty,
    rules::model::{ParsedPolicy, nic_selector::Nic, nics::MAX_NICS},
};

/// The NICs that the operator follows through a rename.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct KnownNics(Box<[KnownNic]>);

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct KnownNic {
    address: Box<str>,
    /// Such as `8086:158b`.
    model: Box<str>,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    old_names: Box<[Box<str>]>,
    /// True if a policy lists an old name without the present one.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_unlisted: bool,
}

/// An old name that a NIC has got as an alternative name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Rename {
    pub(crate) address: Box<str>,
    pub(crate) old: Box<str>,
    pub(crate) new: Box<str>,
    /// True if a policy selects the NIC only by an old name.
    pub(crate) is_unlisted: bool,
}

/// The facts from which the operator updates [`KnownNics`].
pub(crate) struct NicFacts<'a> {
    pub(crate) reported: &'a [Nic],
    pub(crate) renames: &'a [Rename],
    /// The NICs of the spec that the node has after this write.
    pub(crate) configured: &'a ConfiguredNics,
    pub(crate) policies: &'a [&'a ParsedPolicy],
    pub(crate) uses_systemd: bool,
    /// False while the node keeps settings that the policies may get back.
    pub(crate) follows_policies: bool,
}

fn model_of(nic: &Nic) -> Box<str> {
    format!("{}:{}", nic.vendor, nic.device_id).into()
}

impl KnownNics {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds the old names to the NICs of a report, and returns them. The name in `spec` is an old
    /// name too, until the operator has written the new one.
    pub(crate) fn add_old_names(
        &self,
        spec: &SriovNetworkNodeStateSpec,
        nics: &mut [Nic],
    ) -> Box<[Rename]> {
        let mut renames = Vec::new();
        for known in self.0.iter().take(MAX_NICS) {
            let mut entries = spec.interfaces.iter().flatten();
            let entry = entries.find(|it| *it.pci_address == *known.address);
            let in_spec = entry.and_then(|it| non_empty(it.name.as_ref()));
            let old_names = known.old_names.iter().map(AsRef::as_ref);
            for old in in_spec.into_iter().chain(old_names.take(MAX_OLD_NAMES)) {
                if nics.iter().flat_map(Nic::names).any(|name| name == old) {
                    continue;
                }
                let is_same = |nic: &&mut Nic| {
                    nic.pci_address == known.address
                        && model_of(nic) == known.model
                        && !nic.name.is_empty()
                };
                if let Some(nic) = nics.iter_mut().find(is_same) {
                    let others = nic.alt_names.iter().cloned();
                    nic.alt_names = std::iter::once(old.into()).chain(others).collect();
                    nic.is_renamed = true;
                    renames.push(Rename {
                        address: known.address.clone(),
                        old: old.into(),
                        new: nic.name.clone(),
                        is_unlisted: known.is_unlisted,
                    });
                }
            }
        }
        renames.into()
    }

    /// Records the models of the configured NICs, and the old names that are still needed.
    pub(crate) fn update(&mut self, facts: &NicFacts<'_>) {
        let mut all = std::mem::take(&mut self.0).into_vec();
        for nic in facts
            .reported
            .iter()
            .filter(|it| facts.configured.has_same(it))
        {
            let model = model_of(nic);
            all.retain(|it| it.address != nic.pci_address || it.model == model);
            if !nic.is_virtual() && all.iter().all(|it| it.address != nic.pci_address) {
                let address = nic.pci_address.clone();
                all.push(KnownNic {
                    address,
                    model,
                    ..KnownNic::default()
                });
            }
        }
        // In these cases a new name in the spec costs a drain, or the config daemon pins the name.
        let can_follow = !facts.uses_systemd && !facts.configured.has_external();
        all.retain_mut(|known| {
            known.update_names(facts);
            !known.old_names.is_empty() || can_follow && facts.configured.is_legacy(&known.address)
        });
        all.sort_by(|a, b| a.address.cmp(&b.address));
        self.0 = all.into();
    }
}

/// The most old names of one NIC.
const MAX_OLD_NAMES: usize = 4;

impl KnownNic {
    fn update_names(&mut self, facts: &NicFacts<'_>) {
        let nic = facts
            .reported
            .iter()
            .find(|it| it.pci_address == self.address);
        let present = nic.map_or("", |it| &*it.name);
        let mut names = std::mem::take(&mut self.old_names).into_vec();
        for rename in facts.renames.iter().filter(|it| it.address == self.address) {
            if !names.contains(&rename.old) {
                names.push(rename.old.clone());
            }
        }
        let needing = |old: &str| find_needing(facts.policies, old, present);
        names.retain(|old| {
            **old != *present && (!facts.follows_policies || !needing(old).is_empty())
        });
        names.truncate(MAX_OLD_NAMES);
        let mut policies = names.iter().flat_map(|old| needing(old));
        self.is_unlisted = policies.any(|it| entries(it).all(|(name, _)| name != present));
        self.old_names = names.into();
    }
}

/// Returns the name and the range of each entry of `pfNames`.
fn entries(policy: &ParsedPolicy) -> impl Iterator<Item = (&str, &str)> {
    let entries = policy.spec().nic_selector.pf_names.iter().flatten();
    entries.map(|entry| entry.split_once('#').unwrap_or((entry, "")))
}

/// Returns the policies that list an old name. An entry does not count if another policy has the
/// same entry for the present name, because both would claim the same VFs.
fn find_needing<'a>(
    policies: &[&'a ParsedPolicy],
    old: &str,
    present: &str,
) -> Vec<&'a ParsedPolicy> {
    let needs = |policy: &&ParsedPolicy| {
        let others = policies.iter().filter(|it| it.name() != policy.name());
        let is_replaced = |range| {
            let mut listed = others.clone().flat_map(|it| entries(it));
            listed.any(|entry| entry == (present, range))
        };
        entries(policy).any(|(name, range)| name == old && !is_replaced(range))
    };
    policies.iter().copied().filter(needs).collect()
}

/// Gives the NICs of a spec their new names. Returns false if the spec has no old name, or would
/// have one name twice.
pub(crate) fn rename_nics(spec: &mut SriovNetworkNodeStateSpec, renames: &[Rename]) -> bool {
    let mut has_changed = false;
    for entry in spec.interfaces.iter_mut().flatten() {
        let is_own = |it: &&Rename| {
            *it.address == *entry.pci_address && Some(&*it.old) == entry.name.as_deref()
        };
        if let Some(rename) = renames.iter().find(is_own) {
            entry.name = Some(rename.new.to_string());
            has_changed = true;
        }
    }
    let names = spec.interfaces.iter().flatten().map(|it| &it.name);
    has_changed && names.clone().collect::<BTreeSet<_>>().len() == names.count()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::testing::{merged, object, policy_spec};

    fn nic(name: &str, address: &str, device: &str) -> Nic {
        object(json!({"name": name, "pciAddress": address, "vendor": "8086", "deviceID": device}))
    }

    fn policy(name: &str, pf: &str) -> ParsedPolicy {
        ParsedPolicy::parse(name, &object(policy_spec(pf, &json!({})))).0
    }

    /// Records the NIC `ens1` with these settings. Returns the old names in a later report, and the
    /// record after the spec has followed it.
    fn follow(
        settings: &Value,
        uses_systemd: bool,
        policies: &[&ParsedPolicy],
        mut later: Vec<Nic>,
    ) -> (usize, String) {
        let entry = json!({"pciAddress": "a", "name": "ens1", "numVfs": 4});
        let mut spec = object(json!({"interfaces": [merged(entry, settings)]}));
        let mut known = KnownNics::default();
        let update = |known: &mut KnownNics, spec: &_, reported: &[Nic], renames: &[Rename]| {
            known.update(&NicFacts {
                reported,
                renames,
                configured: &ConfiguredNics::new(spec),
                policies,
                uses_systemd,
                follows_policies: true,
            });
        };
        update(&mut known, &spec, &[nic("ens1", "a", "158b")], &[]);
        let renames = known.add_old_names(&spec, &mut later);
        assert_eq!(rename_nics(&mut spec, &renames), !renames.is_empty());
        update(&mut known, &spec, &later, &renames);
        (renames.len(), json!(known).to_string())
    }

    #[test]
    fn only_the_same_card_keeps_a_name_that_no_other_nic_has() {
        let policies = [&policy("p", "ens1")];
        let renamed = || nic("ens1np0", "a", "158b");
        let stored = json!([{"address": "a", "model": "8086:158b", "oldNames": ["ens1"], "isUnlisted": true}]);
        let usual = json!({});
        assert_eq!(
            follow(&usual, false, &policies, vec![renamed()]),
            (1, stored.to_string())
        );
        for (settings, uses_systemd, later) in [
            (&usual, false, vec![nic("ens1np0", "a", "1572")]),
            (&usual, false, vec![nic("ens1np0", "b", "158b")]),
            (&usual, false, vec![renamed(), nic("ens1", "b", "158b")]),
            (&usual, true, vec![renamed()]),
            (&json!({"externallyManaged": true}), false, vec![renamed()]),
            (&json!({"eSwitchMode": "switchdev"}), false, vec![renamed()]),
        ] {
            assert_eq!(
                follow(settings, uses_systemd, &policies, later).0,
                0,
                "{settings}"
            );
        }
    }

    #[test]
    fn a_held_spec_gets_no_name_that_a_missing_nic_has_in_it() {
        let entries = [("a", "eth0"), ("gone", "ens1")];
        let entries = entries.map(|(address, name)| json!({"pciAddress": address, "name": name}));
        let rename = Rename {
            address: "a".into(),
            old: "eth0".into(),
            new: "ens1".into(),
            is_unlisted: false,
        };
        assert!(!rename_nics(
            &mut object(json!({"interfaces": entries})),
            &[rename]
        ));
    }

    #[test]
    fn an_old_name_ends_if_another_policy_has_its_vfs_under_the_new_name() {
        for (other, stays) in [("ens1np0#0-1", false), ("ens1np0#2-3", true)] {
            let policies = [&policy("p", "ens1#0-1"), &policy("q", other)];
            let later = vec![nic("ens1np0", "a", "158b")];
            let (_, stored) = follow(&json!({}), false, &policies, later);
            assert_eq!(stored.contains("oldNames"), stays, "{stored}");
        }
    }
}
