//! Holds a node whose policy has become invalid. Without the policy, the config daemon would drain
//! the node and delete its virtual functions. The operator webhook denies such a change, but the
//! webhook is optional.

use super::reason::Hold;
use crate::{
    api::SriovNetworkNodeStateSpec,
    base::{field_error::FieldError, fingerprint::fingerprint},
    rules::{
        model::{Cluster, nic_selector::Nic},
        node_state::refusal::refused_policies,
    },
};

/// The policies that have virtual functions in the spec of a node state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UsedPolicies {
    /// The fingerprints of their names, which need less memory.
    names: Box<[u64]>,
    is_unknown: bool,
}

impl UsedPolicies {
    pub fn new(spec: &SriovNetworkNodeStateSpec) -> Self {
        let groups = spec.groups();
        let names = groups.filter_map(|group| group.policy_name.as_deref());
        let mut hashes: Vec<u64> = names.map(fingerprint).collect();
        hashes.sort_unstable();
        hashes.dedup();
        Self {
            names: hashes.into(),
            is_unknown: false,
        }
    }

    /// Returns true if a policy has virtual functions on both nodes.
    pub(crate) fn overlaps(&self, other: &Self) -> bool {
        self.names.iter().any(|name| other.names.contains(name))
    }

    /// The policies of a node state that was deleted before this leader saw it. It may have used
    /// each policy.
    pub fn unknown() -> Self {
        Self {
            is_unknown: true,
            ..Self::default()
        }
    }

    /// Returns true if the node has virtual functions of a policy, or may have some.
    pub(crate) fn contains(&self, policy: &str) -> bool {
        self.is_unknown || self.names.contains(&fingerprint(policy))
    }

    /// Returns the hold of the node if one of its policies is invalid.
    pub fn find_hold(&self, cluster: &Cluster) -> Option<Hold> {
        let mut invalid = cluster.invalid_policies();
        let (name, error) = invalid.find(|(name, _)| self.contains(name))?;
        Some(policy_hold(name, error))
    }

    /// Returns the hold of a node if one of its policies is invalid, or exceeds a limit of these
    /// NICs.
    pub(crate) fn find_node_hold(
        &self,
        cluster: &Cluster,
        node: &str,
        nics: &[Nic],
    ) -> Option<Hold> {
        self.find_hold(cluster).or_else(|| {
            let refused = refused_policies(cluster, node, nics);
            let problem = refused
                .iter()
                .find(|problem| self.contains(&problem.policy))?;
            Some(policy_hold(&problem.policy, &problem.error))
        })
    }
}

fn policy_hold(name: &str, error: &FieldError) -> Hold {
    Hold::paused(format!(
        "the rollout waits until you correct or delete SriovNetworkNodePolicy {name}: {error}"
    ))
}
