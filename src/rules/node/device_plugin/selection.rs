//! Computes which devices of a node the device plugin v3.11.0 selects. A device must match all
//! fields of the selectors. In a list of names or addresses, the first entry that is equal to the
//! name decides.
//!
//! This file follows `pkg/netdevice/netDeviceProvider.go` and `pkg/resources/deviceSelectors.go`.

use serde::Serialize;

use crate::rules::model::{
    nic_selector::Nic,
    supported_nics::NicIds,
    vf_range::{VfRange, intersection, normalized},
};

/// Selects the devices of a resource. A device must match every field that is set, and one entry of
/// each list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Selectors {
    /// PCI vendor ids.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) vendors: Vec<String>,
    /// PCI device ids of virtual functions.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub devices: Vec<String>,
    /// PCI addresses of devices.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) pci_addresses: Vec<String>,
    /// Names of physical functions, with ranges: `ens1f0#0-1,4-5`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) pf_names: Vec<String>,
    /// PCI addresses of physical functions, with ranges.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) root_devices: Vec<String>,
    /// `ether` or `infiniband`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) link_types: Vec<String>,
    /// Selects only RDMA devices. `None` means false.
    #[serde(rename = "IsRdma", skip_serializing_if = "Option::is_none")]
    pub(crate) is_rdma: Option<bool>,
    /// True if pods get `/dev/vhost-net`. `None` means false.
    #[serde(rename = "NeedVhostNet", skip_serializing_if = "Option::is_none")]
    pub(crate) need_vhost_net: Option<bool>,
    /// The kind of vDPA device.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) vdpa_type: String,
}

impl Selectors {
    /// Returns true if the selectors can also match NICs that the node state does not list. The
    /// device plugin offers each PF that has no VFs and no default route, and only these fields
    /// exclude such a PF.
    pub(crate) fn can_select_unlisted_pfs(&self) -> bool {
        let lists = [
            &self.devices,
            &self.pci_addresses,
            &self.pf_names,
            &self.root_devices,
        ];
        lists.iter().all(|list| list.is_empty())
    }
}

/// A NIC as the device plugin finds it after the config daemon has configured the node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ConfiguredNic<'a> {
    pub(crate) nic: &'a Nic,
    pub(crate) num_vfs: i64,
    pub(crate) link_type: &'a str,
}

/// The selectors of a resource, which are parsed once for all NICs of a node.
pub(crate) struct ParsedSelectors<'a> {
    selectors: &'a Selectors,
    pf_names: Vec<SelectorEntry>,
    root_devices: Vec<SelectorEntry>,
}

/// An entry of `pfNames` or `rootDevices`.
struct SelectorEntry {
    /// The name or the address of the physical function.
    word: String,
    /// `None` selects all virtual functions.
    ranges: Option<Vec<VfRange>>,
}

impl<'a> ParsedSelectors<'a> {
    pub(crate) fn new(selectors: &'a Selectors) -> Self {
        let parse = |list: &[String]| -> Vec<SelectorEntry> {
            list.iter().map(|entry| SelectorEntry::new(entry)).collect()
        };
        Self {
            selectors,
            pf_names: parse(&selectors.pf_names),
            root_devices: parse(&selectors.root_devices),
        }
    }
}

impl SelectorEntry {
    fn new(entry: &str) -> Self {
        let (word, ranges) = match entry.split_once('#') {
            Some((word, ranges)) => (word, Some(ranges)),
            None => (entry, None),
        };
        Self {
            word: word.to_owned(),
            ranges: ranges.map(|ranges| ranges.split(',').filter_map(read_range).collect()),
        }
    }
}

impl ConfiguredNic<'_> {
    /// Returns all virtual functions of the NIC. In a virtual machine, the NIC itself is the only
    /// one.
    pub(crate) fn all_vfs(&self) -> Vec<VfRange> {
        let count = if self.is_virtual() { 1 } else { self.num_vfs };
        let count = u32::try_from(count.max(0)).unwrap_or(u32::MAX);
        VfRange::whole(count).into_iter().collect()
    }

    pub(crate) fn is_virtual(&self) -> bool {
        self.nic.is_virtual()
    }

    /// Returns the virtual functions that match the selectors, in order.
    pub(crate) fn selected_vfs(&self, parsed: &ParsedSelectors<'_>, ids: &NicIds) -> Vec<VfRange> {
        let nic = self.nic;
        let selectors = parsed.selectors;
        let is_virtual = self.is_virtual();
        let any = |list: &[String], fits: &dyn Fn(&str) -> bool| {
            list.is_empty() || list.iter().any(|item| fits(item))
        };
        let device = |id: &str| {
            if is_virtual {
                id == &*nic.device_id
            } else {
                ids.vfs_of_pf(Some(&nic.vendor), &nic.device_id)
                    .contains(id)
            }
        };
        let holds = any(&selectors.vendors, &|vendor| vendor == &*nic.vendor)
            && any(&selectors.devices, &device)
            && any(&selectors.pci_addresses, &|address| {
                is_virtual && address == &*nic.pci_address
            })
            && any(&selectors.link_types, &|word| {
                word == plugin_link_type(self.link_type)
            });
        if !holds {
            return Vec::new();
        }
        // The device of a virtual machine has no PF, so that no name and no address of a PF selects
        // it.
        let is_pf = |entry: &str, word: &str| {
            !is_virtual && !word.is_empty() && entry.eq_ignore_ascii_case(word)
        };
        let by_name = allowed_vfs(&parsed.pf_names, |entry| is_pf(entry, &nic.name));
        let by_address = allowed_vfs(&parsed.root_devices, |entry| is_pf(entry, &nic.pci_address));
        [by_name, by_address]
            .into_iter()
            .fold(self.all_vfs(), |vfs, allowed| match allowed {
                AllowedVfs::All => vfs,
                AllowedVfs::Ranges(ranges) => intersection(&vfs, &normalized(ranges)),
            })
    }
}

/// Returns the name of a link type in the configuration of the device plugin.
pub(crate) fn plugin_link_type(link: &str) -> &'static str {
    if link.eq_ignore_ascii_case("ib") {
        "infiniband"
    } else {
        "ether"
    }
}

/// The virtual functions that a list of names or addresses allows.
enum AllowedVfs {
    All,
    Ranges(Vec<VfRange>),
}

fn allowed_vfs(entries: &[SelectorEntry], fits: impl Fn(&str) -> bool) -> AllowedVfs {
    if entries.is_empty() {
        return AllowedVfs::All;
    }
    match entries.iter().find(|entry| fits(&entry.word)) {
        None => AllowedVfs::Ranges(Vec::new()),
        Some(entry) => match &entry.ranges {
            None => AllowedVfs::All,
            Some(ranges) => AllowedVfs::Ranges(ranges.clone()),
        },
    }
}

fn read_range(text: &str) -> Option<VfRange> {
    let (start, end) = text.split_once('-').unwrap_or((text, text));
    VfRange::new(start.parse().ok()?, end.parse().ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::model::vf_range::range_list;

    #[test]
    fn the_first_matching_entry_decides() {
        let list = |entries: &[&str]| {
            entries
                .iter()
                .map(|entry| SelectorEntry::new(entry))
                .collect::<Vec<_>>()
        };
        let of = |entries: &[&str]| match allowed_vfs(&list(entries), |word| word == "e0") {
            AllowedVfs::All => None,
            AllowedVfs::Ranges(ranges) => Some(range_list(&ranges)),
        };
        assert_eq!(of(&[]), None);
        assert_eq!(of(&["e0"]), None);
        assert_eq!(of(&["e1"]), Some(String::new()));
        assert_eq!(of(&["e0#0-1", "e0#4-5"]), Some("0-1".into()));
        assert_eq!(of(&["e0#0-1,4,6-7"]), Some("0-1,4-4,6-7".into()));
    }
}
