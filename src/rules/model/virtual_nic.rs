//! Decides if a NIC belongs to a virtual machine. Such a NIC is itself one VF, and has no PF.
//!
//! The config daemon gives such a NIC a `netFilter` if it knows the cloud. On other hypervisors,
//! only weaker signs exist, and each of them is enough for one question.

use super::nic_selector::Nic;
use crate::{api::node_state::InterfaceStatus, base::text::non_empty};

impl Nic {
    /// Returns true if the NIC has a valid `netFilter`, so that a policy can select its network.
    pub(crate) fn is_virtual(&self) -> bool {
        self.net_filter.is_some()
    }
}

impl InterfaceStatus {
    /// Returns true if the report has a `netFilter`, also one of a cloud that we do not know.
    pub(crate) fn is_virtual(&self) -> bool {
        non_empty(self.net_filter.as_ref()).is_some()
    }

    /// Returns true if the NIC is virtual, or if the report lists it as its own VF. Other devices
    /// on its bus are then no VFs of it.
    pub(crate) fn is_own_vf(&self) -> bool {
        let mut vfs = self.vfs.iter().flatten();
        self.is_virtual() || vfs.any(|vf| vf.pci_address == self.pci_address)
    }

    /// Returns true if the NIC is virtual, or has a virtio driver. It can then work without a link
    /// speed.
    pub(crate) fn can_lack_speed(&self) -> bool {
        let driver = self.driver.as_deref().unwrap_or_default();
        self.is_virtual() || driver.starts_with("virtio")
    }
}

/// Returns true if these are the NICs of a virtual machine.
pub(crate) fn is_virtual_machine(nics: &[Nic]) -> bool {
    nics.iter().any(Nic::is_virtual)
}
