//! The origin of a spec, which is stored with it: the objects and labels that selected the node,
//! and the versions of the policies. With it, a new leader sees that something is missing.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{moved_names::MovedNames, shrunk::ShrunkResources, versions::Versions};
use crate::{
    api::SriovNetworkNodeStateSpec,
    base::fingerprint::stable_hash_of,
    rules::{
        model::{
            LabelList, ParsedPolicy,
            pool::{Pool, selecting_pools},
        },
        node_state::known_nics::KnownNics,
    },
};

/// The longest annotation that is read, because a compromised node can write a longer one.
const MAX_BYTES: usize = 64 * 1024;

/// The origin of the spec of a node state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct SpecOrigin {
    /// This part also follows the cluster while a change is held.
    pub(crate) selected_by: SelectedBy,
    pub(crate) versions: Versions,
    /// The hash of the spec.
    spec: Option<u32>,
    /// The hash of the last earlier spec that the node has applied.
    applied_before: Option<u32>,
    /// The hash of the previous spec, if it had no result yet. The node can still finish it.
    #[serde(skip_serializing_if = "Option::is_none")]
    unfinished: Option<u32>,
    /// True if the last spec that the node applied before the stored one had VFs.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) had_vfs: bool,
    /// True if the spec is from the upstream operator 1.7, and has switchdev without `ovsConfig`.
    /// Such a node works without hardware offload, and the default would reboot it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    without_offload: bool,
    /// The resources that have left the spec, as in the annotation `former-resources`. A Node that
    /// registers again loses that annotation, and its pods keep their VFs.
    #[serde(skip_serializing_if = "str::is_empty")]
    pub(crate) former_resources: Box<str>,
    #[serde(skip_serializing_if = "ShrunkResources::is_empty")]
    pub(crate) shrunk: ShrunkResources,
    #[serde(skip_serializing_if = "KnownNics::is_empty")]
    pub(crate) nics: KnownNics,
    #[serde(skip_serializing_if = "MovedNames::is_empty")]
    pub(crate) moved_names: MovedNames,
    /// The labels that have left `selected_by` with their keys, while the node keeps its spec.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) lost_labels: BTreeMap<Box<str>, Box<str>>,
}

/// The objects that select a node, and the labels by which they do it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct SelectedBy {
    /// A hash of the uids of the config and of the CRDs of policies and pools.
    pub(crate) installation: Option<u32>,
    pub(crate) policies: BTreeSet<Box<str>>,
    pub(crate) pools: BTreeSet<Box<str>>,
    /// The pool that gives its host settings to a node without `pools`.
    #[serde(rename = "namedPool", skip_serializing_if = "Option::is_none")]
    pub(crate) named_pool: Option<Box<str>>,
    pub(crate) labels: BTreeMap<Box<str>, Box<str>>,
}

impl SpecOrigin {
    /// Reads the annotation. Returns `None` if it is malformed.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        if text.len() > MAX_BYTES {
            return None;
        }
        serde_json::from_str(text).ok()
    }

    /// Returns the facts that a spec without the annotation shows about its origin.
    pub(crate) fn of_spec(spec: &SriovNetworkNodeStateSpec, is_upstream_1_7: bool) -> Self {
        let versions = Versions::new(spec, &[]);
        Self {
            selected_by: SelectedBy {
                policies: versions.policies().map(Box::from).collect(),
                ..SelectedBy::default()
            },
            versions,
            without_offload: is_upstream_1_7 && spec.has_switchdev() && spec.ovs_config().is_none(),
            ..Self::default()
        }
    }

    /// Returns true if a spec without `ovsConfig` gets the default only with its next change. A
    /// spec that has lost other entries gets those back, so the default would be a needless step.
    pub(crate) fn defers_offload(&self) -> bool {
        self.without_offload || self.versions.has_ovs_config()
    }

    /// Returns the value of the annotation. A node without settings needs none.
    pub(crate) fn annotation(&self) -> Option<String> {
        if *self == Self::default() {
            return None;
        }
        serde_json::to_string(self).ok()
    }

    /// Returns true if the spec has settings, and the operator has compared it with the policies.
    pub(crate) fn has_known_versions(&self) -> bool {
        self.spec.is_some()
    }

    /// Records that the stored spec is the result of these versions.
    pub(crate) fn confirm(&mut self, spec: &SriovNetworkNodeStateSpec, versions: Versions) {
        if self.versions != versions || (self.spec.is_none() && !versions.is_empty()) {
            self.spec = hash(spec, &versions);
            self.versions = versions;
        }
    }

    /// Records that the stored spec has got the new names of its NICs.
    pub(crate) fn rename(&mut self, spec: &SriovNetworkNodeStateSpec) {
        self.spec = self.spec.and(hash(spec, &self.versions));
    }

    /// Returns the value that a label had before the node lost its key.
    pub(crate) fn former_label(&self, key: &str) -> Option<&str> {
        let stored = self.selected_by.labels.get(key);
        stored.or(self.lost_labels.get(key)).map(AsRef::as_ref)
    }

    /// Records a new spec. `is_applied` is true if the node has applied the stored one.
    pub(crate) fn replace(
        &mut self,
        spec: &SriovNetworkNodeStateSpec,
        versions: Versions,
        is_applied: bool,
    ) {
        let stored = if self.versions.is_empty() {
            Some(EMPTY_SPEC)
        } else {
            self.spec
        };
        if is_applied {
            self.applied_before = stored;
            self.had_vfs = self.versions.policies().next().is_some();
        }
        self.unfinished = stored.filter(|_| !is_applied && !self.is_first_and_empty());
        self.without_offload = false;
        self.spec = hash(spec, &versions);
        self.versions = versions;
    }

    /// Records that the node has applied the stored spec, so that no earlier one is a restoration.
    pub(crate) fn forget_earlier_spec(&mut self) {
        self.applied_before = None;
        self.unfinished = None;
    }

    /// Records that the node has applied the previous spec after it got the stored one.
    pub(crate) fn finish_previous_spec(&mut self) {
        self.had_vfs &= self.unfinished != Some(EMPTY_SPEC);
        self.applied_before = self.unfinished.take().or(self.applied_before);
    }

    /// Returns true if the spec has no settings, and no earlier spec is known.
    pub(crate) fn is_first_and_empty(&self) -> bool {
        self.versions.is_empty() && self.applied_before.is_none() && self.unfinished.is_none()
    }

    /// Returns true if the node had applied this spec before it got the stored one.
    pub(crate) fn was_applied(
        &self,
        spec: &SriovNetworkNodeStateSpec,
        versions: &Versions,
    ) -> bool {
        self.applied_before == Some(hash(spec, versions).unwrap_or(EMPTY_SPEC))
    }
}

/// Stands for the hash of a spec without settings.
const EMPTY_SPEC: u32 = 0;

fn hash(spec: &SriovNetworkNodeStateSpec, versions: &Versions) -> Option<u32> {
    (!versions.is_empty()).then(|| stable_hash_of(&spec.without_default_offload()))
}

impl SelectedBy {
    /// Describes a node with these labels. `policies` select it, and `pools` are all pools.
    pub(crate) fn new(
        installation: Option<u32>,
        labels: &LabelList,
        policies: &[&ParsedPolicy],
        pools: &[Pool],
    ) -> Self {
        // The keys of all pools count, because a pool can select the nodes that lack a label.
        let keys = policies
            .iter()
            .flat_map(|policy| policy.node_selector().keys())
            .map(String::as_str)
            .chain(pools.iter().flat_map(Pool::label_keys));
        Self {
            installation,
            policies: policies.iter().map(|policy| policy.name().into()).collect(),
            pools: pools
                .iter()
                .filter(|pool| pool.is_match(|key| labels.get(key)))
                .map(|pool| Box::from(&**pool.name()))
                .collect(),
            named_pool: None,
            labels: keys
                .filter_map(|key| Some((key.into(), labels.get(key)?.into())))
                .collect(),
        }
    }

    /// Returns the value of a label of the node, or the stored value if the key is missing.
    pub(crate) fn kept_label<'a>(&'a self, labels: &'a LabelList, key: &str) -> Option<&'a str> {
        labels
            .get(key)
            .or_else(|| self.labels.get(key).map(AsRef::as_ref))
    }

    /// Returns the pools of the node that do not exist.
    pub(crate) fn missing_pools<'a>(&'a self, pools: &'a [Pool]) -> impl Iterator<Item = &'a str> {
        self.pools
            .iter()
            .map(AsRef::as_ref)
            .filter(|name: &&str| pools.iter().all(|pool| **pool.name() != **name))
    }

    /// Returns the indexes of the pools that the node keeps while labels are missing. Returns
    /// `None` if one of its pools is missing, because the holds of the node are unknown then.
    pub(crate) fn kept_pools(&self, labels: &LabelList, pools: &[Pool]) -> Option<Vec<usize>> {
        if self.missing_pools(pools).next().is_some() {
            return None;
        }
        Some(selecting_pools(pools, |key| self.kept_label(labels, key)))
    }

    /// Returns true if a missing pool or label gives the node other pools. This needs no clock,
    /// because the operator stores the new pools at the end of the wait.
    pub(crate) fn awaits_pool(&self, labels: &LabelList, pools: &[Pool]) -> bool {
        self.kept_pools(labels, pools) != Some(selecting_pools(pools, |key| labels.get(key)))
    }
}
