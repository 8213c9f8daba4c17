//! The resources that have lost VFs in a spec, because the spec has followed a report without their
//! NICs. Without this record, the judge would take the smaller spec for the wish of a user.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::{
    base::fingerprint::stable_hash_of,
    rules::{
        model::ParsedPolicy,
        node_state::{ConfiguredNics, ResourceNames},
    },
};

/// The shrunk resources by name. The origin of the spec stores them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct ShrunkResources(BTreeMap<Box<str>, ShrunkResource>);

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
struct ShrunkResource {
    /// The number of VFs in the spec before the loss.
    vfs: u32,
    /// The names of the missing NICs.
    nics: BTreeSet<Box<str>>,
    /// The new names of those that were only renamed, by their old names.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    renamed: BTreeMap<Box<str>, Box<str>>,
    /// The hash of the NIC selectors of its policies. With others, a user has chosen the NICs anew.
    selectors: u32,
}

/// Returns the policies that give a resource VFs.
pub(crate) fn policies_of<'a>(
    resource: &'a str,
    policies: &'a [&'a ParsedPolicy],
) -> impl Iterator<Item = &'a ParsedPolicy> {
    policies
        .iter()
        .copied()
        .filter(move |policy| policy.spec().resource_name == resource && policy.vf_count() > 0)
}

/// Returns `None` if no policy of the resource selects the node.
fn hash_selectors(resource: &str, policies: &[&ParsedPolicy]) -> Option<u32> {
    let selectors: BTreeSet<u32> = policies_of(resource, policies)
        .map(|policy| stable_hash_of(&policy.spec().nic_selector))
        .collect();
    (!selectors.is_empty()).then(|| stable_hash_of(&selectors))
}

impl ShrunkResources {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn contains(&self, resource: &str) -> bool {
        self.0.contains_key(resource)
    }

    /// Returns the names of the missing NICs of a resource.
    pub(crate) fn missing_nics(&self, resource: &str) -> impl Iterator<Item = &str> {
        let shrunk = self.0.get(resource).into_iter();
        shrunk.flat_map(|shrunk| &shrunk.nics).map(AsRef::as_ref)
    }

    /// Returns the old and the new name of each missing NIC that was only renamed.
    pub(crate) fn renamed_nics(&self) -> impl Iterator<Item = (&str, &str)> {
        let renamed = self.0.values().flat_map(|shrunk| &shrunk.renamed);
        renamed.map(|(old, new)| (&**old, &**new))
    }

    /// Records that a resource with `vfs` VFs loses a NIC. `policies` select the node.
    pub(crate) fn add(
        &mut self,
        resource: &str,
        vfs: u32,
        nic: &str,
        new_name: Option<&str>,
        policies: &[&ParsedPolicy],
    ) {
        let Some(selectors) = hash_selectors(resource, policies) else {
            return;
        };
        let shrunk = self.0.entry(resource.into()).or_default();
        shrunk.vfs = shrunk.vfs.max(vfs);
        shrunk.nics.insert(nic.into());
        shrunk
            .renamed
            .extend(new_name.map(|new| (nic.into(), new.into())));
        shrunk.selectors = selectors;
    }

    /// Forgets the resources that have their VFs or their NICs again, or for which a user has chosen
    /// other NICs.
    pub(crate) fn update(
        &mut self,
        resources: &ResourceNames,
        nics: &ConfiguredNics,
        policies: &[&ParsedPolicy],
    ) {
        self.0.retain(|resource, shrunk| {
            shrunk.nics.retain(|name| !nics.has_name(resource, name));
            shrunk.renamed.retain(|old, _| shrunk.nics.contains(old));
            !shrunk.nics.is_empty()
                && resources.settings(resource).vfs < shrunk.vfs
                && hash_selectors(resource, policies) == Some(shrunk.selectors)
        });
    }
}
