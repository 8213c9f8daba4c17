//! The rules of sriov-network-device-plugin v3.11.0: the configurations that end its process, and
//! the devices that it selects.
//!
//! One process offers all resources of a node. If it rejects one resource, the node loses all of
//! them.
//!
//! This file follows `pkg/resources/server.go` and `pkg/netdevice/netDeviceProvider.go`.

pub(crate) mod restart;
pub(crate) mod selection;

use self::selection::Selectors;
use crate::{
    api::{SriovNetworkNodePolicySpec, node_state::VfGroup},
    base::{field_error::FieldError, names::check_resource_name, text::non_empty},
};

/// The longest path of a Unix socket, in bytes.
const MAX_SOCKET_PATH: usize = 107;
/// The path of the socket of a resource, without the prefix before the `_` and the name after it.
const SOCKET_PATH: &str = "/var/lib/kubelet/plugins_registry/_.sock";

/// Returns the length of the longest resource name that fits into the path of a socket.
pub(crate) fn max_name_length(prefix: &str) -> usize {
    (MAX_SOCKET_PATH - SOCKET_PATH.len()).saturating_sub(prefix.len())
}

/// Returns an error if the device plugin cannot create the socket of a resource
/// (`NewResourceServer`).
pub(crate) fn socket_error(prefix: &str, name: &str) -> Option<FieldError> {
    let max = max_name_length(prefix);
    (name.len() > max).then(|| {
        let detail = format!(
            "may have at most {max} characters with the prefix {prefix:?}, because the device \
             plugin puts both into the path of a socket"
        );
        FieldError::invalid("spec.resourceName", name, detail)
    })
}

/// Returns an error if the device plugin rejects the selectors of a policy (`ValidConfig`).
pub(crate) fn selector_error(spec: &SriovNetworkNodePolicySpec) -> Option<FieldError> {
    let vdpa_type = non_empty(spec.vdpa_type.as_ref())?;
    (spec.is_rdma == Some(true)).then(|| {
        let detail = format!(
            "must be false with vdpaType {vdpa_type}, because the device plugin rejects a resource with both"
        );
        FieldError::invalid("spec.isRdma", true, detail)
    })
}

/// Returns an error if the device plugin would stop because of the resource of a policy.
pub(crate) fn rejection(spec: &SriovNetworkNodePolicySpec, prefix: &str) -> Option<FieldError> {
    let name = &spec.resource_name;
    check_resource_name(name)
        .err()
        .map(|reason| FieldError::invalid("spec.resourceName", name, reason))
        .or_else(|| socket_error(prefix, name))
        .or_else(|| selector_error(spec))
}

/// Returns true if the device plugin would stop because of this group, whatever the prefix is.
pub(crate) fn rejects_group(group: &VfGroup) -> bool {
    let name = group.resource_name.as_deref().unwrap_or_default();
    check_resource_name(name).is_err() || selector_error(&device_settings(group)).is_some()
}

/// Returns an error if the RDMA filter of a policy removes its own VFs from the resource.
pub(crate) fn rdma_error(spec: &SriovNetworkNodePolicySpec) -> Option<FieldError> {
    let detail = "must be false with deviceType vfio-pci, because vfio-pci replaces the driver that \
        RDMA needs";
    DeviceFilter::removing(spec, spec).map(|_| FieldError::invalid("spec.isRdma", true, detail))
}

/// Returns the settings of a group that decide about the kind of its devices, as those of a policy.
pub(crate) fn device_settings(group: &VfGroup) -> SriovNetworkNodePolicySpec {
    SriovNetworkNodePolicySpec {
        device_type: group.device_type.clone(),
        is_rdma: group.is_rdma,
        vdpa_type: group.vdpa_type.clone(),
        ..SriovNetworkNodePolicySpec::default()
    }
}

/// A setting of a resource with which the device plugin offers only some VFs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum DeviceFilter {
    Rdma,
    Vdpa,
}

impl DeviceFilter {
    /// Returns the filter that removes all VFs of `other` from a resource with the settings of
    /// `resource` (`GetFilteredDevices`).
    pub(crate) fn removing(
        resource: &SriovNetworkNodePolicySpec,
        other: &SriovNetworkNodePolicySpec,
    ) -> Option<Self> {
        let vdpa_type = non_empty(resource.vdpa_type.as_ref());
        if vdpa_type.is_some() && vdpa_type != non_empty(other.vdpa_type.as_ref()) {
            return Some(Self::Vdpa);
        }
        let is_vfio = other.device_type.as_deref() == Some("vfio-pci");
        (resource.is_rdma == Some(true) && is_vfio).then_some(Self::Rdma)
    }

    /// Like [`Self::removing`], for the selectors of a resource and a group of a node state.
    pub(crate) fn removing_group(selectors: &Selectors, group: &VfGroup) -> Option<Self> {
        let resource = SriovNetworkNodePolicySpec {
            is_rdma: selectors.is_rdma,
            vdpa_type: Some(selectors.vdpa_type.clone()),
            ..SriovNetworkNodePolicySpec::default()
        };
        Self::removing(&resource, &device_settings(group))
    }

    /// Returns the effect of the filter, as a part of a message.
    pub(crate) fn effect(self) -> &'static str {
        match self {
            Self::Rdma => "a resource with isRdma contains no VFs with deviceType vfio-pci",
            Self::Vdpa => "a resource with a vdpaType contains only VFs of this type",
        }
    }
}
