//! Holds a node whose policy has become invalid. Without the policy, the config daemon would drain the node and delete its virtual
//! functions. The operator webhook denies such a change, but the webhook is optional.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use super::hold::Hold;
use crate::{api::SriovNetworkNodeStateSpec, cluster::Cluster};

/// The policies that have virtual functions in the spec of a node state. It stores hashes of their names, which need less memory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UsedPolicies(Box<[u64]>);

impl UsedPolicies {
    pub fn new(spec: &SriovNetworkNodeStateSpec) -> Self {
        let interfaces = spec.interfaces.iter().flatten();
        let groups = interfaces.flat_map(|interface| interface.vf_groups.iter().flatten());
        let names = groups.filter_map(|group| group.policy_name.as_deref());
        let mut hashes: Vec<u64> = names.map(hash_name).collect();
        hashes.sort_unstable();
        hashes.dedup();
        Self(hashes.into())
    }

    /// Returns the hold of the node if one of its policies is invalid.
    pub fn find_hold(&self, cluster: &Cluster) -> Option<Hold> {
        let mut invalid = cluster.invalid_policies();
        let (name, error) = invalid.find(|(name, _)| self.0.contains(&hash_name(name)))?;
        Some(Hold::paused(format!(
            "the rollout waits until you correct or delete SriovNetworkNodePolicy {name}: {error}"
        )))
    }
}

fn hash_name(name: &str) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(name)
}
