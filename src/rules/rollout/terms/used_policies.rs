//! The policies that have VFs in a stored spec, with the facts that decide if a hold keeps them.

use crate::{
    api::{SriovNetworkNodeStateSpec, node_state::VfGroup},
    base::fingerprint::fingerprint,
    rules::node::device_plugin::{device_settings, max_name_length, rdma_error, rejects_group},
};

/// The policies that have virtual functions in the spec of a node state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct UsedPolicies {
    vfs: Box<[StoredVfs]>,
    is_unknown: bool,
}

/// The VFs of one policy on one NIC, small enough for thousands of nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct StoredVfs {
    /// The fingerprint of the name of the policy.
    policy: u64,
    /// The fingerprint of the resource name.
    resource: u64,
    /// The position of the NIC in the spec.
    pub(crate) nic: u16,
    /// The length of the resource name, whose limit depends on the prefix.
    name_length: u8,
    is_always_rejected: bool,
    pub(crate) has_rdma_with_vfio: bool,
}

impl StoredVfs {
    fn new(nic: u16, group: &VfGroup) -> Option<Self> {
        let resource = group.resource_name.as_deref().unwrap_or_default();
        Some(Self {
            policy: fingerprint(group.policy_name.as_deref()?),
            resource: fingerprint(resource),
            nic,
            name_length: resource.len().try_into().unwrap_or(u8::MAX),
            is_always_rejected: rejects_group(group),
            has_rdma_with_vfio: rdma_error(&device_settings(group)).is_some(),
        })
    }

    /// Returns true if the device plugin would reject the resource of these VFs.
    pub(crate) fn is_rejected(self, prefix: &str) -> bool {
        self.is_always_rejected || usize::from(self.name_length) > max_name_length(prefix)
    }
}

impl UsedPolicies {
    pub(crate) fn new(spec: &SriovNetworkNodeStateSpec) -> Self {
        let mut vfs = Vec::new();
        for (position, nic) in (0..=u16::MAX).zip(spec.interfaces.iter().flatten()) {
            vfs.extend(nic.groups().filter_map(|it| StoredVfs::new(position, it)));
        }
        vfs.sort_unstable();
        vfs.dedup();
        Self {
            vfs: vfs.into(),
            is_unknown: false,
        }
    }

    /// Returns true if a policy has virtual functions on both nodes.
    pub(crate) fn overlaps(&self, other: &Self) -> bool {
        self.vfs
            .iter()
            .any(|own| other.vfs.iter().any(|it| it.policy == own.policy))
    }

    /// The policies of a node state that was deleted before this leader saw it. It may have used
    /// each policy.
    pub(crate) fn unknown() -> Self {
        Self {
            is_unknown: true,
            ..Self::default()
        }
    }

    /// Returns true if the node has virtual functions of a policy, or may have some.
    pub(crate) fn contains(&self, policy: &str) -> bool {
        self.is_unknown || self.vfs_of(policy).next().is_some()
    }

    /// Returns the VFs that the node is known to have of a policy.
    pub(crate) fn vfs_of(&self, policy: &str) -> impl Iterator<Item = &StoredVfs> {
        let policy = fingerprint(policy);
        self.vfs.iter().filter(move |it| it.policy == policy)
    }

    /// Returns true if the node has VFs of a policy in this resource.
    pub(crate) fn has_resource(&self, policy: &str, resource: &str) -> bool {
        let resource = fingerprint(resource);
        self.vfs_of(policy).any(|it| it.resource == resource)
    }
}
