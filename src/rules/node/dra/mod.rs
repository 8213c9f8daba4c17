//! The SR-IOV driver for Dynamic Resource Allocation (DRA), and the way in which Multus finds its
//! VFs.
//!
//! These beliefs come from the source of `dra-driver-sriov` at `cd9404f` and of Multus at
//! `95a0932`, and from the recordings in `tests/data/dra`.
//!
//! - The driver has one pool for each node, and names a device after the PCI address of its VF.
//! - Multus gives a device to a network if the attribute `k8s.cni.cncf.io/resourceName` is the
//!   resource of the network.
//! - Multus finds claims in the status of the pod, so it misses a claim that the pod names in
//!   `resourceClaimName`.
//! - If a `VfConfig` has `netAttachDefName`, the driver can attach the VF without Multus.

mod claim;
mod driver_objects;
mod driver_pod;
mod limits;
mod objects;
mod selector;
mod slice;
#[cfg(test)]
mod tests;
mod upstream;

pub(crate) use self::{
    claim::{Allocation, ClaimTemplate, ClaimedVf, DeviceClass, ResourceClaim},
    driver_objects::{
        CLASS_PREFIX, base_class, device_attributes, device_class, object_name, resource_policy,
    },
    driver_pod::{DRIVER_DAEMON_SET, driver_daemon_set},
    limits::{CLASS_IGNORED_FROM, ClassSettings, find_unserved},
    objects::{ClaimGap, ClaimObjects},
    selector::DRIVER,
    slice::{PublishedSlice, count_published},
    upstream::{UPSTREAM_GATE, describe_upstream_driver, is_upstream_driver},
};
