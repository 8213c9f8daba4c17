//! The state that the config daemon reports, cut down to the parts that decide about drains and
//! restarts. A node state has a kilobyte for each virtual function, and a plan needs the states of
//! all nodes.
//!
//! This file follows `pkg/host/internal/sriov/sriov.go` and `pkg/daemon/status.go`.

use crate::{
    api::{
        SriovNetworkNodeStateStatus,
        node_policy::E_SWITCH_LEGACY,
        node_state::{Interface, InterfaceStatus, VirtualFunction},
    },
    base::text::non_empty,
    rules::model::{
        nic_selector::{MELLANOX, Nic},
        vf_range::VfRange,
    },
};

/// The device type of virtual functions with a kernel driver.
const NETDEVICE: &str = "netdevice";
/// The driver and device type of virtual functions for user space.
pub(crate) const VFIO: &str = "vfio-pci";
/// The vDPA type of virtual functions for user space.
pub(crate) const VHOST: &str = "vhost";

/// Returns true if a process can have a VF open. Linux removes no such VF before the process has
/// closed it.
pub(crate) fn can_be_open(driver: &str, vdpa_type: &str) -> bool {
    driver == VFIO || vdpa_type == VHOST
}

/// The reported state of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ReportedNode {
    /// The physical functions. The list is empty before the first report.
    pub(crate) pfs: Vec<ReportedPf>,
    pub(crate) rdma_mode: Option<Box<str>>,
    /// True if the config daemon has applied the stored spec.
    pub(crate) is_synced: bool,
}

/// The reported state of a physical function.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ReportedPf {
    /// The name, or the PCI address if there is none.
    pub name: Box<str>,
    pub(crate) pci_address: Box<str>,
    pub(crate) is_mellanox: bool,
    /// True if the node is a virtual machine. There, the config daemon changes no number of virtual
    /// functions.
    pub(crate) is_virtual: bool,
    pub(crate) is_down: bool,
    pub(crate) total_vfs: i64,
    pub(crate) num_vfs: i64,
    pub mtu: i64,
    pub(crate) link_type: Box<str>,
    pub(crate) e_switch_mode: Box<str>,
    pub vfs: Vec<ReportedVfs>,
}

/// Neighboring virtual functions with the same settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ReportedVfs {
    pub range: VfRange,
    /// Empty if there is no driver.
    pub driver: Box<str>,
    pub mtu: i64,
    pub(crate) vdpa_type: Box<str>,
    /// True if the MAC differs from the admin MAC. A VF in a pod reports no MAC.
    pub(crate) has_other_mac: bool,
}

impl From<&SriovNetworkNodeStateStatus> for ReportedNode {
    fn from(status: &SriovNetworkNodeStateStatus) -> Self {
        let rdma_mode = status
            .system
            .as_ref()
            .and_then(|system| system.rdma_mode.as_ref());
        Self {
            pfs: status.interfaces.iter().flatten().map(Into::into).collect(),
            rdma_mode: non_empty(rdma_mode).map(Box::from),
            is_synced: status.sync_status.as_deref() == Some("Succeeded"),
        }
    }
}

impl ReportedNode {
    /// Returns the probable state of a node with these NICs that the config daemon has configured
    /// with these interfaces.
    pub(crate) fn assumed(nics: &[Nic], interfaces: &[Interface]) -> Self {
        let pfs = nics.iter().map(|nic| {
            let settings = interfaces
                .iter()
                .find(|it| *it.pci_address == *nic.pci_address);
            ReportedPf::assumed(nic, settings)
        });
        Self {
            pfs: pfs.collect(),
            rdma_mode: None,
            is_synced: true,
        }
    }

    /// Leaves out the virtual functions that had no driver when the config daemon reported success,
    /// and the MACs. It never corrects these parts of its report, but begins another attempt if the
    /// difference stays.
    pub(crate) fn without_unbound_vfs(mut self) -> Self {
        for pf in &mut self.pfs {
            pf.vfs.retain(|vfs| !vfs.driver.is_empty());
            for vfs in &mut pf.vfs {
                vfs.has_other_mac = false;
            }
        }
        self
    }

    /// Returns the physical function to which these settings apply.
    pub(crate) fn pf_of(&self, settings: &Interface) -> Option<&ReportedPf> {
        self.pfs
            .iter()
            .find(|pf| *pf.pci_address == *settings.pci_address)
    }

    /// Returns true if the node is a virtual machine.
    pub(crate) fn is_virtual(&self) -> bool {
        self.pfs.iter().any(|pf| pf.is_virtual)
    }
}

impl From<&InterfaceStatus> for ReportedPf {
    fn from(pf: &InterfaceStatus) -> Self {
        let name = non_empty(pf.name.as_ref()).unwrap_or(&pf.pci_address);
        let mode = non_empty(pf.e_switch_mode.as_ref()).unwrap_or(E_SWITCH_LEGACY);
        let mut vfs: Vec<ReportedVfs> = Vec::new();
        for next in pf.vfs.iter().flatten().filter_map(ReportedVfs::new) {
            match vfs.last_mut() {
                Some(last) if last.is_followed_by(&next) => {
                    last.range = last.range.joined(next.range);
                }
                _ => vfs.push(next),
            }
        }
        Self {
            name: name.into(),
            pci_address: pf.pci_address.as_str().into(),
            is_mellanox: pf.vendor.as_deref() == Some(MELLANOX),
            is_virtual: pf.is_virtual(),
            is_down: pf.link_admin_state.as_deref() == Some("down"),
            total_vfs: pf.total_vfs.unwrap_or_default(),
            num_vfs: pf.num_vfs.unwrap_or_default(),
            mtu: pf.mtu.unwrap_or_default(),
            link_type: pf.link_type.as_deref().unwrap_or_default().into(),
            e_switch_mode: mode.into(),
            vfs,
        }
    }
}

impl ReportedPf {
    /// Returns true if the NIC has a VF with the driver `vfio-pci`.
    pub(crate) fn has_vfio(&self) -> bool {
        self.vfs.iter().any(|vfs| &*vfs.driver == VFIO)
    }

    /// Returns true if a process can have a VF of the NIC open.
    pub(crate) fn has_open_vfs(&self) -> bool {
        self.vfs.iter().any(ReportedVfs::can_be_open)
    }

    fn assumed(nic: &Nic, settings: Option<&Interface>) -> Self {
        let mode = settings.and_then(|settings| non_empty(settings.e_switch_mode.as_ref()));
        let mode = Some(&*nic.e_switch_mode)
            .filter(|mode| !mode.is_empty())
            .or(mode);
        let groups = settings.into_iter().flat_map(Interface::groups);
        let vfs = groups.filter_map(|group| {
            let driver = non_empty(group.device_type.as_ref()).unwrap_or(NETDEVICE);
            Some(ReportedVfs {
                range: VfRange::of_group(group)?,
                driver: driver.into(),
                mtu: group.mtu.unwrap_or_default(),
                vdpa_type: group.vdpa_type.as_deref().unwrap_or_default().into(),
                has_other_mac: false,
            })
        });
        Self {
            name: nic.label().into(),
            pci_address: nic.pci_address.clone(),
            is_mellanox: &*nic.vendor == MELLANOX,
            is_virtual: nic.is_virtual(),
            is_down: false,
            total_vfs: nic.total_vfs,
            num_vfs: nic.num_vfs,
            mtu: nic.mtu,
            link_type: nic.link_type.clone(),
            e_switch_mode: mode.unwrap_or(E_SWITCH_LEGACY).into(),
            vfs: with_unassigned(vfs.collect(), nic.num_vfs),
        }
    }
}

/// Returns the `count` virtual functions of a NIC in order. Those without a group have the driver
/// of the kernel.
fn with_unassigned(mut assigned: Vec<ReportedVfs>, count: i64) -> Vec<ReportedVfs> {
    let Some(all) = u32::try_from(count).ok().and_then(VfRange::whole) else {
        return Vec::new();
    };
    let unassigned = |start: u32, next: u32| {
        Some(ReportedVfs {
            range: VfRange::new(start, next.checked_sub(1)?)?.common(all)?,
            driver: NETDEVICE.into(),
            mtu: 0,
            vdpa_type: Box::default(),
            has_other_mac: false,
        })
    };
    assigned.sort_unstable_by_key(|vfs| vfs.range);
    let mut vfs = Vec::new();
    let mut start = 0;
    for group in assigned {
        vfs.extend(unassigned(start, group.range.start()));
        start = group.range.end().saturating_add(1);
        vfs.push(group);
    }
    vfs.extend(unassigned(start, u32::MAX));
    vfs
}

fn range_of(vf: &VirtualFunction) -> Option<VfRange> {
    let id = u32::try_from(vf.vf_id).ok()?;
    VfRange::new(id, id)
}

impl ReportedVfs {
    fn new(vf: &VirtualFunction) -> Option<Self> {
        let macs = non_empty(vf.mac.as_ref()).zip(non_empty(vf.admin_mac.as_ref()));
        Some(Self {
            has_other_mac: macs.is_some_and(|(mac, admin)| !mac.eq_ignore_ascii_case(admin)),
            range: range_of(vf)?,
            driver: vf.driver.as_deref().unwrap_or_default().into(),
            mtu: vf.mtu.unwrap_or_default(),
            vdpa_type: vf.vdpa_type.as_deref().unwrap_or_default().into(),
        })
    }

    pub(crate) fn can_be_open(&self) -> bool {
        can_be_open(&self.driver, &self.vdpa_type)
    }

    fn is_followed_by(&self, next: &Self) -> bool {
        self.range.end().checked_add(1) == Some(next.range.start())
            && (&self.driver, self.mtu, &self.vdpa_type, self.has_other_mac)
                == (&next.driver, next.mtu, &next.vdpa_type, next.has_other_mac)
    }
}
