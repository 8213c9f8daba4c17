//! The SR-IOV driver for Dynamic Resource Allocation (DRA), and the way in which Multus finds its VFs.
//!
//! These beliefs come from the source of `dra-driver-sriov` at `cd9404f` and of Multus at `95a0932`. No recording confirms them.
//!
//! - The driver has one pool for each node, and names a device after the PCI address of its VF.
//! - Multus gives a device to a network if the attribute `k8s.cni.cncf.io/resourceName` is the resource of the network.
//! - Multus finds claims in the status of the pod, so it misses a claim that the pod names in `resourceClaimName`.
//! - If a `VfConfig` has `netAttachDefName`, the driver can attach the VF without Multus.

mod claim;
mod objects;
mod selector;
#[cfg(test)]
pub(crate) mod testing;
#[cfg(test)]
mod tests;

pub(crate) use self::{
    claim::{Allocation, ClaimTemplate, ClaimedVf, DeviceClass, ResourceClaim},
    objects::{ClaimGap, ClaimObjects},
    selector::DRIVER,
};
