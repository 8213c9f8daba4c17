//! Computes which virtual functions of a node the device plugin selects. A device must match all fields of the selectors. In a list
//! of names or addresses, the first matching entry decides.

use serde::Serialize;

use crate::rules::{
    model::{nic_selector::Nic, supported_nics::NicIds, vf_range::VfRange},
    node_state::merge::MergedNic,
};

/// Selects the devices of a resource. A device must match every field that is set, and one entry of each list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Selectors {
    /// PCI vendor ids.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub vendors: Vec<String>,
    /// PCI device ids of virtual functions.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub devices: Vec<String>,
    /// PCI addresses of devices.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub pci_addresses: Vec<String>,
    /// Names of physical functions, with ranges: `ens1f0#0-1,4-5`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub pf_names: Vec<String>,
    /// PCI addresses of physical functions, with ranges.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub root_devices: Vec<String>,
    /// `ether` or `infiniband`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub link_types: Vec<String>,
    /// Selects only RDMA devices. `None` means false.
    #[serde(rename = "IsRdma", skip_serializing_if = "Option::is_none")]
    pub is_rdma: Option<bool>,
    /// True if pods get `/dev/vhost-net`. `None` means false.
    #[serde(rename = "NeedVhostNet", skip_serializing_if = "Option::is_none")]
    pub need_vhost_net: Option<bool>,
    /// The kind of vDPA device.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub vdpa_type: String,
}

/// The devices that the device plugin of a node will find.
pub(crate) struct NodeDevices<'a> {
    pub(crate) nics: &'a [Nic],
    pub(crate) merged: &'a [MergedNic<'a>],
    pub(crate) ids: &'a NicIds,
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
        let names = selectors.pf_names.iter();
        Self {
            selectors,
            pf_names: names
                .map(|entry| SelectorEntry::new(&entry.to_ascii_lowercase()))
                .collect(),
            root_devices: selectors
                .root_devices
                .iter()
                .map(|entry| SelectorEntry::new(entry))
                .collect(),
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

/// The way in which the device plugin compares an entry of `pfNames` with a name. This depends on its version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NameMatch {
    Exact,
    /// The entry is a regular expression, so that it also matches longer names.
    Expression,
}

impl NodeDevices<'_> {
    /// Returns all virtual functions that a NIC will have. In a virtual machine, the NIC itself is the only one.
    pub(crate) fn all_vfs(&self, nic: &Nic) -> Vec<VfRange> {
        let count = match self.configured(nic) {
            _ if nic.net_filter.is_some() => 1,
            Some(merged) => merged.num_vfs,
            None => nic.num_vfs,
        };
        let count = u32::try_from(count.max(0)).unwrap_or(u32::MAX);
        VfRange::whole(count).into_iter().collect()
    }

    /// Returns the virtual functions of a NIC that match the selectors, in order.
    pub(crate) fn selected_vfs(
        &self,
        parsed: &ParsedSelectors<'_>,
        nic: &Nic,
        name_match: NameMatch,
    ) -> Vec<VfRange> {
        let selectors = parsed.selectors;
        let any = |list: &[String], fits: &dyn Fn(&str) -> bool| {
            list.is_empty() || list.iter().any(|item| fits(item))
        };
        let link = self
            .configured(nic)
            .and_then(|merged| merged.link_type)
            .unwrap_or(&nic.link_type);
        let device = |id: &str| {
            self.ids
                .vfs_of_pf(Some(&nic.vendor), &nic.device_id)
                .contains(id)
        };
        let holds = any(&selectors.vendors, &|vendor| vendor == &*nic.vendor)
            && any(&selectors.devices, &device)
            && any(&selectors.pci_addresses, &|address| {
                nic.net_filter.is_some() && address == &*nic.pci_address
            })
            && any(&selectors.link_types, &|word| {
                word == plugin_link_type(link)
            });
        if !holds {
            return Vec::new();
        }
        let name = nic.name.to_ascii_lowercase();
        let by_name = allowed_vfs(&parsed.pf_names, |entry| {
            name == entry || name_match == NameMatch::Expression && name.contains(entry)
        });
        let by_address = allowed_vfs(&parsed.root_devices, |entry| entry == &*nic.pci_address);
        [by_name, by_address]
            .into_iter()
            .fold(self.all_vfs(nic), |vfs, allowed| match allowed {
                AllowedVfs::All => vfs,
                AllowedVfs::Ranges(ranges) => intersection(&vfs, &normalized(ranges)),
            })
    }

    fn configured(&self, nic: &Nic) -> Option<&MergedNic<'_>> {
        self.merged
            .iter()
            .find(|merged| std::ptr::eq(merged.nic, nic))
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

/// Sorts ranges, and joins those that overlap or meet.
pub(crate) fn normalized(mut ranges: Vec<VfRange>) -> Vec<VfRange> {
    ranges.sort_unstable();
    let mut joined: Vec<VfRange> = Vec::new();
    for range in ranges {
        let last = joined
            .last_mut()
            .filter(|last| last.end().saturating_add(1) >= range.start());
        match last {
            Some(last) => *last = last.joined(range),
            None => joined.push(range),
        }
    }
    joined
}

pub(crate) fn intersection(a: &[VfRange], b: &[VfRange]) -> Vec<VfRange> {
    let pairs = a.iter().flat_map(|a| b.iter().map(move |b| (a, b)));
    normalized(pairs.filter_map(|(a, b)| a.common(*b)).collect())
}

/// Returns the ranges as a text such as `0-1,4-5`.
pub(crate) fn range_list(ranges: &[VfRange]) -> String {
    let texts: Vec<String> = ranges.iter().map(ToString::to_string).collect();
    texts.join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ranges(list: &[(u32, u32)]) -> Vec<VfRange> {
        list.iter()
            .filter_map(|(start, end)| VfRange::new(*start, *end))
            .collect()
    }

    #[test]
    fn neighboring_ranges_are_joined() {
        assert_eq!(
            normalized(ranges(&[(4, 5), (0, 1), (2, 3), (8, 9), (9, 12)])),
            ranges(&[(0, 5), (8, 12)])
        );
        assert_eq!(
            intersection(&ranges(&[(0, 7)]), &ranges(&[(2, 3), (6, 9)])),
            ranges(&[(2, 3), (6, 7)])
        );
        assert_eq!(range_list(&ranges(&[(0, 1), (4, 4)])), "0-1,4-4");
    }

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
