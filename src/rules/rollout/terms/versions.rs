//! Names the versions of the policies and pool settings in a spec, and the changes between two
//! specs. A canary tests these changes.

use std::{collections::BTreeMap, fmt};

use serde::{Deserialize, Serialize};

use crate::{
    api::SriovNetworkNodeStateSpec,
    rules::model::{
        Cluster, ParsedPolicy,
        allocation::AllocationMode,
        host_settings::{HostSettings, OVS_CONFIG},
    },
};

/// The prefix of the subject of a policy.
const POLICY: &str = "policy/";
const BRIDGES: &str = "bridges";
const ALLOCATION: &str = "deviceAllocation";
/// The version of a subject that a node loses. The version of a policy that still exists follows.
const REMOVED: &str = "removed";
/// The version of a policy in a spec that was written without an origin.
const UNKNOWN: &str = "unknown";

/// A new version of one subject, which is a policy or a setting of a pool. Trials store it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(crate) struct Change {
    pub(crate) subject: Box<str>,
    version: Box<str>,
}

impl Change {
    pub(crate) fn new(subject: &str, version: &str) -> Self {
        Self {
            subject: subject.into(),
            version: version.into(),
        }
    }

    pub(crate) fn removal(subject: &str) -> Self {
        Self::new(subject, REMOVED)
    }

    pub(crate) fn move_to(mode: AllocationMode) -> Self {
        Self::new(ALLOCATION, mode.as_str())
    }

    /// Returns the name of the policy, if the subject is one.
    pub(crate) fn policy(&self) -> Option<&str> {
        self.subject.strip_prefix(POLICY)
    }

    pub(crate) fn is_move(&self) -> bool {
        *self.subject == *ALLOCATION
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the change of {}", self.subject)
    }
}

/// The version of each subject that has an effect on a spec.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Versions(BTreeMap<Box<str>, Box<str>>);

impl Versions {
    /// Returns the versions in a spec. A policy that `policies` lacks has an unknown version.
    pub(crate) fn new(spec: &SriovNetworkNodeStateSpec, policies: &[&ParsedPolicy]) -> Self {
        let mut versions = BTreeMap::new();
        for name in spec.groups().filter_map(|it| it.policy_name.as_deref()) {
            versions.insert([POLICY, name].concat().into(), UNKNOWN.into());
        }
        for policy in policies {
            let subject = [POLICY, policy.name()].concat();
            versions.insert(subject.into(), policy.version().into());
        }
        for (setting, version) in HostSettings::of_spec(spec).versions() {
            versions.extend(version.map(|it| (setting.into(), it.into())));
        }
        if !spec.ovs_bridges().is_empty() {
            versions.insert(BRIDGES.into(), "managed".into());
        }
        Self(versions)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn has_ovs_config(&self) -> bool {
        self.0.contains_key(OVS_CONFIG)
    }

    /// Returns the names of the policies.
    pub(crate) fn policies(&self) -> impl Iterator<Item = &str> {
        self.0.keys().filter_map(|key| key.strip_prefix(POLICY))
    }

    /// Returns true if the spec is known to come from this version of a policy.
    pub(crate) fn has_version(&self, policy: &ParsedPolicy) -> bool {
        let subject = [POLICY, policy.name()].concat();
        self.has(&Change::new(&subject, &policy.version()))
    }

    /// Gives a policy the version that it has in `earlier`.
    pub(crate) fn keep_version(&mut self, policy: &str, earlier: &Self) {
        let subject = [POLICY, policy].concat();
        if let Some((own, kept)) = self.0.get_mut(&*subject).zip(earlier.0.get(&*subject)) {
            own.clone_from(kept);
        }
    }

    /// Returns true if a policy has an effect on the spec, in another version than this one.
    pub(crate) fn has_earlier_version(&self, policy: &ParsedPolicy) -> bool {
        let subject = [POLICY, policy.name()].concat();
        self.has_other_version(&Change::new(&subject, &policy.version()))
    }

    /// Returns the known versions, as the changes that lead to them.
    pub(crate) fn known(&self) -> impl Iterator<Item = Change> {
        // A node that works without a host setting proves its revert.
        let lacked = HostSettings::none()
            .versions()
            .map(|(setting, _)| setting)
            .filter(|setting| !self.is_empty() && !self.0.contains_key(*setting));
        self.0
            .iter()
            .filter(|(_, version)| ***version != *UNKNOWN)
            .map(|(subject, version)| Change::new(subject, version))
            .chain(lacked.map(Change::removal))
    }

    /// Returns true if the spec contains the result of a change.
    pub(crate) fn has(&self, change: &Change) -> bool {
        match self.0.get(&change.subject) {
            Some(version) => *version == change.version,
            None => change.version.starts_with(REMOVED),
        }
    }

    /// Returns true if the spec contains the subject of a change in another version.
    pub(crate) fn has_other_version(&self, change: &Change) -> bool {
        self.0.contains_key(&change.subject) && !self.has(change)
    }

    /// Returns the changes that lead to `wanted`. The loss of an unchanged policy is none of them,
    /// because its cause is a label of the node, or another policy that has its own change.
    pub(crate) fn changes_to(&self, wanted: &Self, cluster: &Cluster) -> Vec<Change> {
        let mut changes = Vec::new();
        for (subject, version) in &wanted.0 {
            if self.0.get(subject) != Some(version) {
                changes.push(Change::new(subject, version));
            }
        }
        for (subject, version) in &self.0 {
            if wanted.0.contains_key(subject) {
                continue;
            }
            let current = subject
                .strip_prefix(POLICY)
                .and_then(|name| cluster.policy(name))
                .map(|policy| policy.version());
            match current {
                None => changes.push(Change::removal(subject)),
                Some(current) if *current == **version => {}
                // A node that only loses the policy must not prove its new content.
                Some(current) => {
                    changes.push(Change::new(subject, &format!("{REMOVED} by {current}")));
                }
            }
        }
        changes
    }
}

/// The content of a change that waits for the holds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct ChangeContent {
    /// Empty if only the hardware or the labels of the node have changed.
    pub(crate) changes: Vec<Change>,
    /// True if the node gets back the spec that it last applied.
    pub(crate) is_restoration: bool,
}
