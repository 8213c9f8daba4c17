//! The policies that the driver cannot serve.
//!
//! This file follows `pkg/driver/driver.go`, `pkg/devicestate/discovery.go` and
//! `pkg/devicestate/statehelpers.go` of the driver.

use crate::{
    api::{SriovNetworkNodeStateSpec, node_policy::DEFAULT_POLICY_NAME},
    base::text::non_empty,
    rules::model::{Cluster, ClusterView, ParsedPolicy, nic_selector::Nic, vf_range::VfRange},
};

/// The most devices in a slice. The driver writes only one.
const MAX_DEVICES: u32 = 128;
/// The longest value of an attribute.
const MAX_ATTRIBUTE: usize = 64;

/// From this minor version of Kubernetes, the driver ignores the [`ClassSettings`]. The scheduler
/// clears `requests` of a configuration that applies to all requests, and the driver skips such a
/// configuration.
pub(crate) const CLASS_IGNORED_FROM: u32 = 37;

/// Returns why the driver cannot offer the VFs of a spec.
pub(crate) fn find_unserved(
    spec: &SriovNetworkNodeStateSpec,
    nics: &[Nic],
    prefix: &str,
) -> Option<String> {
    let mut devices: u32 = 0;
    for interface in spec.interfaces.iter().flatten() {
        let is_virtual = nics
            .iter()
            .any(|nic| *nic.pci_address == *interface.pci_address && nic.is_virtual());
        for group in interface.groups() {
            let resource = group.resource_name.as_deref().unwrap_or_default();
            let limit = if non_empty(group.vdpa_type.as_ref()).is_some() {
                Some("has no vDPA")
            } else if is_virtual {
                Some("finds no VF without a PF, as in a virtual machine")
            } else if prefix.len() + 1 + resource.len() > MAX_ATTRIBUTE {
                Some("allows 64 characters for a resource name with its prefix")
            } else {
                None
            };
            if let Some(limit) = limit {
                let policy = group.policy_name.as_deref().unwrap_or_default();
                return Some(format!("policy {policy}: the DRA driver {limit}"));
            }
            let count = VfRange::of_group(group).map_or(0, |range| {
                range.end().saturating_sub(range.start()).saturating_add(1)
            });
            devices = devices.saturating_add(count);
        }
    }
    (devices > MAX_DEVICES).then(|| {
        format!("the node has {devices} VFs, but the DRA driver offers at most {MAX_DEVICES}")
    })
}

/// The settings of a resource that are in its class, and so apply on all nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ClassSettings {
    pub(super) is_vfio: bool,
    pub(super) needs_vhost_net: bool,
}

impl ClassSettings {
    /// Returns the settings of the policies of a resource, or `None` without a policy. Fails if the
    /// policies differ.
    pub(crate) fn of_resource(cluster: &Cluster, resource: &str) -> Result<Option<Self>, String> {
        let policies = ClusterView::from(cluster).policies_except(DEFAULT_POLICY_NAME);
        let mut own = policies.filter(|policy| policy.spec().resource_name == resource);
        let Some(first) = own.next() else {
            return Ok(None);
        };
        let settings = Self::of_policy(first);
        match own.find(|policy| Self::of_policy(policy) != settings) {
            None => Ok(Some(settings)),
            Some(other) => Err(format!(
                "the policies {} and {} differ in spec.deviceType or spec.needVhostNet, but the \
                 resource {resource} has only one DeviceClass",
                first.name(),
                other.name()
            )),
        }
    }

    fn of_policy(policy: &ParsedPolicy) -> Self {
        Self {
            is_vfio: policy.spec().device_type.as_deref() == Some("vfio-pci"),
            needs_vhost_net: policy.spec().need_vhost_net == Some(true),
        }
    }
}
