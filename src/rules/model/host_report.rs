//! The parts of a node's report that only warnings need. They are no fields of [`Nic`], because a
//! link that comes and goes must not change a node's NICs.

use serde::Deserialize;

use super::{
    nic_selector::{MELLANOX, Nic},
    nics::MAX_NICS,
};

/// The RDMA mode of a node, and its ports with a link.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct HostReport {
    /// True for the reported RDMA mode `exclusive`, and false for `shared`.
    pub(crate) is_exclusive: Option<bool>,
    /// True if the spec sets the RDMA mode, so that the reported one ends with its pool.
    pub(crate) has_managed_mode: bool,
    /// The PCI addresses of the Mellanox ports with a link. No other port can change its type.
    linked_ports: Box<[Box<str>]>,
}

/// The link of an item of `status.interfaces`.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct ReportedLink {
    pci_address: Box<str>,
    link_speed: Box<str>,
}

/// Parses a `linkSpeed` such as `25000 Mb/s`. Without a link, the speed is missing, or -1 with or
/// without its sign.
pub(crate) fn speed_mbps(link_speed: &str) -> Option<i32> {
    let speed = link_speed.strip_suffix(" Mb/s")?.parse().ok()?;
    (speed > 0).then_some(speed)
}

impl HostReport {
    /// `nics` are the usable NICs of the node. `links` is called only if one of them needs it.
    pub(crate) fn new(
        reported_mode: Option<&str>,
        has_managed_mode: bool,
        nics: &[Nic],
        links: impl FnOnce() -> Vec<ReportedLink>,
    ) -> Self {
        let ports = || nics.iter().filter(|nic| &*nic.vendor == MELLANOX);
        let links = ports().next().map_or_default(|_| links());
        let linked = links
            .into_iter()
            .filter(|link| speed_mbps(&link.link_speed).is_some())
            .take(MAX_NICS)
            .filter(|link| ports().any(|nic| nic.pci_address == link.pci_address));
        Self {
            is_exclusive: match reported_mode {
                Some("exclusive") => Some(true),
                Some("shared") => Some(false),
                _ => None,
            },
            has_managed_mode,
            linked_ports: linked.map(|link| link.pci_address).collect(),
        }
    }

    /// Returns true if the NIC is a Mellanox port with a link.
    pub(crate) fn has_link(&self, nic: &Nic) -> bool {
        self.linked_ports.contains(&nic.pci_address)
    }
}
