//! The NICs that node states list, and the NICs that the `nicSelector` of a policy selects.

use std::borrow::Cow;

use serde::{Deserialize, Deserializer};

use super::{
    net_filter::NetFilter,
    supported_nics::NicIds,
    vf_range::{NicEntry, PfName, VfClaim, VfClaims, VfRange},
};
use crate::{
    api::node_policy::NicSelector,
    base::{field_error::FieldError, text::non_empty},
};

/// The PCI vendor id of Mellanox.
pub(crate) const MELLANOX: &str = "15b3";
/// The most entries of `pfNames` and of `rootDevices`. The time to compare policies grows faster
/// than this number.
pub(crate) const MAX_ENTRIES: usize = 256;
/// The number to which a policy can raise `totalvfs` in the firmware of a Mellanox NIC. A NIC can
/// already have more.
pub(crate) const MELLANOX_MAX_VFS: i64 = 128;

/// A physical function of a node: the parts of an item of `status.interfaces` that admission and
/// the controllers need.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Nic {
    /// The name of the network device. It can be empty.
    pub name: Box<str>,
    pub(crate) alt_names: Box<[Box<str>]>,
    /// True if one of the alternative names is an old name, which the operator has added.
    #[serde(skip)]
    pub(crate) is_renamed: bool,
    /// The PCI address, which is unique on a node.
    pub(crate) pci_address: Box<str>,
    pub vendor: Box<str>,
    #[serde(rename = "deviceID")]
    pub(crate) device_id: Box<str>,
    /// The number of virtual functions that the NIC supports.
    #[serde(rename = "totalvfs")]
    pub(crate) total_vfs: i64,
    /// The number of virtual functions that exist.
    pub(crate) num_vfs: i64,
    pub mtu: i64,
    /// `ETH` or `IB`, in any letter case.
    pub(crate) link_type: Box<str>,
    /// `legacy` or `switchdev`. Empty if the NIC does not report a mode.
    pub(crate) e_switch_mode: Box<str>,
    /// The network of a NIC of a virtual machine. `None` if it is missing or invalid.
    #[serde(deserialize_with = "net_filter")]
    pub(crate) net_filter: Option<Box<NetFilter>>,
}

fn net_filter<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Box<NetFilter>>, D::Error> {
    let text = Option::<Cow<'de, str>>::deserialize(from)?;
    Ok(text.and_then(|t| NetFilter::parse(&t)).map(Box::new))
}

impl Nic {
    /// Returns the name for messages: the name of the network device, or the PCI address if the
    /// device has no name.
    pub fn label(&self) -> &str {
        if self.name.is_empty() {
            &self.pci_address
        } else {
            &self.name
        }
    }

    /// Returns the name and the alternative names of the network device.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        std::iter::once(&self.name)
            .chain(&self.alt_names)
            .map(AsRef::as_ref)
            .filter(|name: &&str| !name.is_empty())
    }

    /// Returns the highest `numVfs` that a policy may request.
    pub(crate) fn max_vfs(&self) -> i64 {
        if &*self.vendor == MELLANOX {
            MELLANOX_MAX_VFS.max(self.total_vfs)
        } else {
            self.total_vfs
        }
    }
}

/// A parsed `nicSelector`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NicQuery {
    vendor: Option<Box<str>>,
    device_id: Option<Box<str>>,
    net_filter: Option<NetFilter>,
    /// Sorted by address.
    root_devices: Vec<NamedClaims>,
    /// Sorted by name.
    pf_names: Vec<NamedClaims>,
    can_match: bool,
}

/// The claims of all entries of a selector with the same name or address.
#[derive(Clone, Debug, PartialEq, Eq)]
struct NamedClaims {
    name: Box<str>,
    first: NicEntry,
    claims: VfClaims,
}

impl NicQuery {
    /// Parses the selector of a policy with `num_vfs`. Returns the invalid parts, which the query
    /// ignores. If a field has no valid part, the query matches no NIC, because it would match too
    /// many NICs without the field.
    pub fn new(selector: &NicSelector, num_vfs: u32) -> (Self, Vec<FieldError>) {
        for (field, list) in [
            ("pfNames", &selector.pf_names),
            ("rootDevices", &selector.root_devices),
        ] {
            let count = list.as_ref().map_or(0, Vec::len);
            if count > MAX_ENTRIES {
                let detail = format!("must have at most {MAX_ENTRIES} entries");
                let error = FieldError::invalid(format!("spec.nicSelector.{field}"), count, detail);
                return (Self::default(), vec![error]);
            }
        }
        let mut errors = Vec::new();
        let is_set = |list: &Option<Vec<String>>| list.as_deref().is_some_and(|l| !l.is_empty());

        let all_vfs = VfRange::whole(num_vfs);
        let mut pfs = Vec::new();
        for (index, text) in selector.pf_names.iter().flatten().enumerate() {
            match PfName::parse(text) {
                Ok(pf) => pfs.push((pf.name, NicEntry::PfName(index), pf.range.or(all_vfs))),
                Err(error) => errors.push(FieldError::invalid(
                    NicEntry::PfName(index).path(),
                    text,
                    error.to_string(),
                )),
            }
        }
        let pf_names = group(pfs);

        // With PF names, the addresses only filter the NICs. Without them, an address claims the
        // whole NIC.
        let by_address = if is_set(&selector.pf_names) {
            None
        } else {
            all_vfs
        };
        let root_devices = selector.root_devices.iter().flatten().enumerate();
        let root_devices = group(
            root_devices
                .map(|(index, address)| (address.as_str(), NicEntry::RootDevice(index), by_address))
                .collect(),
        );

        let net_filter_text = non_empty(selector.net_filter.as_ref());
        let net_filter = net_filter_text.and_then(NetFilter::parse);
        let is_filter_invalid = net_filter_text.is_some() && net_filter.is_none();
        if is_filter_invalid {
            errors.push(FieldError::invalid(
                "spec.nicSelector.netFilter",
                net_filter_text,
                "must be openstack/NetworkID:<id> or aws/NetworkID:<id>",
            ));
        }

        let vendor = non_empty(selector.vendor.as_ref()).map(Box::from);
        let device_id = non_empty(selector.device_id.as_ref()).map(Box::from);
        let has_criterion = vendor.is_some()
            || device_id.is_some()
            || net_filter.is_some()
            || !root_devices.is_empty()
            || !pf_names.is_empty();
        let are_names_invalid = is_set(&selector.pf_names) && pf_names.is_empty();
        let query = Self {
            vendor,
            device_id,
            net_filter,
            root_devices,
            pf_names,
            can_match: has_criterion && !is_filter_invalid && !are_names_invalid,
        };
        (query, errors)
    }

    /// Returns false if the selector matches no NIC at all, because it is empty or a field has no
    /// valid part.
    pub(crate) fn can_match(&self) -> bool {
        self.can_match
    }

    /// Returns true if the selector matches the NIC. The NIC may still be unsupported.
    pub(crate) fn is_match(&self, nic: &Nic) -> bool {
        self.can_match && self.mismatch(nic).is_none()
    }

    /// Returns the first field of the selector that does not match the NIC.
    pub(crate) fn mismatch(&self, nic: &Nic) -> Option<NicMismatch> {
        let differs =
            |wanted: &Option<Box<str>>, is: &str| wanted.as_deref().is_some_and(|w| w != is);
        if differs(&self.vendor, &nic.vendor) {
            Some(NicMismatch::Vendor)
        } else if differs(&self.device_id, &nic.device_id) {
            Some(NicMismatch::Device)
        } else if !self.root_devices.is_empty()
            && find(&self.root_devices, &nic.pci_address).is_none()
        {
            Some(NicMismatch::RootDevices)
        } else if !self.pf_names.is_empty() && self.pf_claims(nic).next().is_none() {
            Some(NicMismatch::PfNames)
        } else if self.net_filter.is_some() && self.net_filter.as_ref() != nic.net_filter.as_deref()
        {
            Some(NicMismatch::NetFilter)
        } else {
            None
        }
    }

    /// Returns true if the operator supports the NIC for this selector. The list must contain the
    /// NIC as a physical function. On a virtual machine, the NIC can also be a virtual function in
    /// the list, if the `netFilter` selects the NIC and `provider_id` of the node names the
    /// platform.
    pub(crate) fn is_nic_supported(&self, nic: &Nic, provider_id: &str, ids: &NicIds) -> bool {
        ids.has_pf(&nic.vendor, &nic.device_id)
            || self.net_filter.as_ref().is_some_and(|filter| {
                Some(filter) == nic.net_filter.as_deref()
                    && ids.has_vf(&nic.vendor, &nic.device_id)
                    && filter.provider.is_named_by(provider_id)
            })
    }

    /// Returns the virtual functions that the selector claims on a selected NIC. Returns `None` if
    /// no entry names the NIC, because the selector matches it only by vendor, device or network.
    pub(crate) fn claimed_vfs(&self, nic: &Nic) -> Option<Cow<'_, VfClaims>> {
        if self.pf_names.is_empty() {
            return find(&self.root_devices, &nic.pci_address).map(|n| Cow::Borrowed(&n.claims));
        }
        let mut named = self.pf_claims(nic);
        let first = named.next()?;
        Some(match named.next() {
            None => Cow::Borrowed(&first.claims),
            Some(second) => {
                let mut all = vec![first, second];
                all.extend(named);
                // A NIC can list the same name twice.
                all.sort_unstable_by_key(|n| n.first);
                all.dedup_by_key(|n| n.first);
                Cow::Owned(all.into_iter().flat_map(|n| &n.claims).copied().collect())
            }
        })
    }

    /// Returns the distinct PF names with their first entries, or the PCI addresses if there are no
    /// PF names.
    pub fn names(&self) -> impl Iterator<Item = (&str, NicEntry)> {
        let named = if self.pf_names.is_empty() {
            &self.root_devices
        } else {
            &self.pf_names
        };
        named.iter().map(|n| (n.name.as_ref(), n.first))
    }

    /// Returns true if a name from [`Self::names`] is a name or the address of the NIC.
    pub(crate) fn is_name_of(name: &str, entry: NicEntry, nic: &Nic) -> bool {
        match entry {
            NicEntry::PfName(_) => nic.names().any(|n| n == name),
            NicEntry::RootDevice(_) => &*nic.pci_address == name,
        }
    }

    /// Returns true if two entries name a NIC by the same text.
    pub(crate) fn has_same_name(&self, one: NicEntry, other: NicEntry) -> bool {
        self.claims().any(|claims| {
            let has = |entry| claims.iter().any(|claim| claim.entry == entry);
            has(one) && has(other)
        })
    }

    /// Returns the claims of each distinct name and address.
    pub fn claims(&self) -> impl Iterator<Item = &VfClaims> {
        self.pf_names
            .iter()
            .chain(&self.root_devices)
            .map(|named| &named.claims)
    }

    /// Returns the overlaps with another selector if both use the same names: the own claim and the
    /// range of the other one. Use this for a node whose NICs are unknown. There, selectors with
    /// different vendors, devices or addresses do not overlap.
    pub(crate) fn common_claims<'a>(
        &'a self,
        other: &'a Self,
    ) -> impl Iterator<Item = (VfClaim, VfRange)> {
        let differ =
            |a: &Option<Box<str>>, b: &Option<Box<str>>| a.is_some() && b.is_some() && a != b;
        let can_overlap = self.can_match
            && other.can_match
            && !differ(&self.vendor, &other.vendor)
            && !differ(&self.device_id, &other.device_id)
            && self.can_share_address(other);
        let (own, others) = if self.pf_names.is_empty() {
            (&self.root_devices, &other.root_devices)
        } else {
            (&self.pf_names, &other.pf_names)
        };
        own.iter()
            .filter(move |_| can_overlap)
            .filter_map(|own| Some((own, find(others, &own.name)?)))
            .flat_map(|(own, other)| {
                other.claims.iter().flat_map(move |other| {
                    own.claims
                        .overlapping(other.range)
                        .map(move |own| (*own, other.range))
                })
            })
    }

    fn can_share_address(&self, other: &Self) -> bool {
        self.root_devices.is_empty()
            || other.root_devices.is_empty()
            || self
                .root_devices
                .iter()
                .any(|own| find(&other.root_devices, &own.name).is_some())
    }

    pub(crate) fn net_filter(&self) -> Option<&NetFilter> {
        self.net_filter.as_ref()
    }

    /// Returns the claims of the PF names that the NIC has.
    fn pf_claims<'a>(&'a self, nic: &Nic) -> impl Iterator<Item = &'a NamedClaims> {
        nic.names().filter_map(|name| find(&self.pf_names, name))
    }
}

/// A field of a NIC selector that does not match a NIC.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NicMismatch {
    Vendor,
    Device,
    RootDevices,
    PfNames,
    NetFilter,
}

fn find<'a>(sorted: &'a [NamedClaims], name: &str) -> Option<&'a NamedClaims> {
    let index = sorted
        .binary_search_by(|n| n.name.as_ref().cmp(name))
        .ok()?;
    sorted.get(index)
}

/// Groups entries by name, and sorts the groups by name.
fn group(mut entries: Vec<(&str, NicEntry, Option<VfRange>)>) -> Vec<NamedClaims> {
    entries.sort_unstable_by_key(|(name, entry, _)| (*name, *entry));
    entries
        .chunk_by(|a, b| a.0 == b.0)
        .filter_map(|same| {
            let (name, first, _) = same.first()?;
            let claims = same.iter().filter_map(|(_, entry, range)| {
                let entry = *entry;
                let range = (*range)?;
                Some(VfClaim { range, entry })
            });
            Some(NamedClaims {
                name: (*name).into(),
                first: *first,
                claims: claims.collect(),
            })
        })
        .collect()
}

#[cfg(test)]
mod tests;
