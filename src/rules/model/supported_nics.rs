//! The supported NICs: the ConfigMap `supported-nic-ids`, with a line
//! `<vendor> <PF device> <VF device>` per NIC.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use serde::Deserialize;

use super::ignored_object::IgnoredObject;
use crate::base::field_error::{FieldError, entry_path};

/// The name of the ConfigMap, in the operator's namespace.
pub(crate) const CONFIG_MAP: &str = "supported-nic-ids";

/// The PCI ids of the supported NICs, as lower-case hexadecimal text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NicIds {
    /// Clones share the list, because each reconcile of a node takes one.
    vendors: Arc<BTreeMap<Box<str>, VendorDevices>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct VendorDevices {
    pfs: BTreeSet<Box<str>>,
    /// The PF devices of each VF device.
    vfs: BTreeMap<Box<str>, BTreeSet<Box<str>>>,
}

impl NicIds {
    /// Parses the data of the ConfigMap. Ignores and returns invalid lines.
    pub fn parse(data: &BTreeMap<String, String>) -> (Self, Vec<IgnoredObject>) {
        let mut vendors: BTreeMap<Box<str>, VendorDevices> = BTreeMap::new();
        let mut ignored = Vec::new();
        for (key, line) in data {
            match parse_line(line) {
                Ok([vendor, pf, vf]) => {
                    let devices = vendors.entry(vendor.into()).or_default();
                    devices.pfs.insert(pf.into());
                    devices.vfs.entry(vf.into()).or_default().insert(pf.into());
                }
                Err(reason) => ignored.push(IgnoredObject {
                    kind: "ConfigMap".into(),
                    name: CONFIG_MAP.into(),
                    error: FieldError::invalid(entry_path("data", key), line, reason),
                }),
            }
        }
        let vendors = Arc::new(vendors);
        (Self { vendors }, ignored)
    }

    pub fn is_empty(&self) -> bool {
        self.vendors.is_empty()
    }

    pub(crate) fn has_vendor(&self, vendor: &str) -> bool {
        self.vendors.contains_key(vendor)
    }

    /// Returns true if the list contains a physical function with this device id, of any vendor.
    pub(crate) fn has_device(&self, device: &str) -> bool {
        self.vendors.values().any(|d| d.pfs.contains(device))
    }

    /// Returns true if the list contains this physical function.
    pub(crate) fn has_pf(&self, vendor: &str, device: &str) -> bool {
        self.vendors
            .get(vendor)
            .is_some_and(|d| d.pfs.contains(device))
    }

    /// Returns true if the list contains this virtual function.
    pub(crate) fn has_vf(&self, vendor: &str, device: &str) -> bool {
        self.vendors
            .get(vendor)
            .is_some_and(|d| d.vfs.contains_key(device))
    }

    /// Returns true if the list contains a NIC. The NIC of a virtual machine can be listed as a VF.
    pub(crate) fn has_nic(&self, vendor: &str, device: &str, is_virtual: bool) -> bool {
        self.has_pf(vendor, device) || (is_virtual && self.has_vf(vendor, device))
    }

    /// Returns the device ids of the physical functions of one vendor, or of all vendors.
    pub fn devices<'a>(&'a self, vendor: Option<&'a str>) -> BTreeSet<&'a str> {
        self.devices_of(vendor)
            .flat_map(|d| &d.pfs)
            .map(AsRef::as_ref)
            .collect()
    }

    /// Returns the device ids of the virtual functions of a physical function, of one vendor or of
    /// all vendors.
    pub(crate) fn vfs_of_pf<'a>(&'a self, vendor: Option<&'a str>, pf: &str) -> BTreeSet<&'a str> {
        self.devices_of(vendor)
            .flat_map(|d| &d.vfs)
            .filter(|(_, pfs)| pfs.contains(pf))
            .map(|(vf, _)| vf.as_ref())
            .collect()
    }

    /// Returns the device ids of the physical functions of a virtual function, of one vendor or of
    /// all vendors.
    pub(crate) fn pfs_of_vf<'a>(&'a self, vendor: Option<&'a str>, vf: &str) -> BTreeSet<&'a str> {
        self.devices_of(vendor)
            .filter_map(|d| d.vfs.get(vf))
            .flatten()
            .map(AsRef::as_ref)
            .collect()
    }

    pub(crate) fn vendors(&self) -> impl Iterator<Item = &str> {
        self.vendors.keys().map(AsRef::as_ref)
    }

    fn devices_of<'a>(
        &'a self,
        vendor: Option<&'a str>,
    ) -> impl Iterator<Item = &'a VendorDevices> {
        self.vendors
            .iter()
            .filter(move |(name, _)| vendor.is_none_or(|v| v == name.as_ref()))
            .map(|(_, devices)| devices)
    }
}

fn parse_line(line: &str) -> Result<[&str; 3], &'static str> {
    let mut fields = line.split_ascii_whitespace();
    let (Some(vendor), Some(pf), Some(vf), None) =
        (fields.next(), fields.next(), fields.next(), fields.next())
    else {
        return Err("is not <vendor> <PF device> <VF device>");
    };
    let ids = [vendor, pf, vf];
    if ids.into_iter().all(is_pci_id) {
        Ok(ids)
    } else {
        Err("has an id that is not lower-case hexadecimal without 0x")
    }
}

/// Returns true if a text is a PCI id in the format of node states: lower-case hexadecimal digits.
pub(crate) fn is_pci_id(text: &str) -> bool {
    !text.is_empty()
        && text
            .bytes()
            .all(|b| b.is_ascii_digit() || (b'a'..=b'f').contains(&b))
}

/// The part of a `ConfigMap` that is used.
#[derive(Deserialize)]
struct ConfigMapData {
    data: Option<BTreeMap<String, String>>,
}

/// The `ConfigMap` with the supported NICs.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(from = "ConfigMapData")]
pub(crate) struct SupportedNics {
    pub ids: NicIds,
    /// The errors of the lines that are ignored.
    pub ignored: Vec<String>,
}

impl From<ConfigMapData> for SupportedNics {
    fn from(ConfigMapData { data }: ConfigMapData) -> Self {
        let (ids, ignored) = NicIds::parse(&data.unwrap_or_default());
        let ignored = ignored
            .into_iter()
            .map(|line| line.error.to_string())
            .collect();
        Self { ids, ignored }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn data(lines: &[&str]) -> BTreeMap<String, String> {
        lines
            .iter()
            .enumerate()
            .map(|(i, line)| (format!("NIC_{i}"), (*line).to_owned()))
            .collect()
    }

    #[test]
    fn lines_name_physical_and_virtual_functions() {
        let (ids, ignored) = NicIds::parse(&data(&["8086 158b 154c", "15b3  1017 1018 "]));
        assert!(ignored.is_empty());
        assert!(ids.has_pf("8086", "158b") && !ids.has_pf("8086", "154c"));
        assert!(ids.has_vf("8086", "154c") && !ids.has_vf("15b3", "154c"));
        assert!(ids.has_pf("15b3", "1017") && !ids.has_pf("8086", "1017"));
        assert!(ids.has_vendor("15b3") && !ids.has_vendor("15B3"));
        assert!(ids.has_device("158b") && !ids.has_device("1018"));
        assert_eq!(
            ids.devices(Some("15b3")).into_iter().collect::<Vec<_>>(),
            ["1017"]
        );
        assert_eq!(
            ids.pfs_of_vf(None, "1018").into_iter().collect::<Vec<_>>(),
            ["1017"]
        );
        assert_eq!(
            ids.vfs_of_pf(None, "1017").into_iter().collect::<Vec<_>>(),
            ["1018"]
        );
        assert!(ids.vfs_of_pf(Some("8086"), "1017").is_empty());
    }

    #[test]
    fn an_invalid_line_is_ignored_and_the_others_apply() {
        for bad in [
            "8086 158b",
            "",
            "8086 158b 154c 1",
            "0x8086 158b 154c",
            "15B3 1017 1018",
            "8086,158b,154c",
        ] {
            let (ids, ignored) = NicIds::parse(&data(&["15b3 1017 1018", bad]));
            assert!(ids.has_pf("15b3", "1017"), "{bad}");
            assert_eq!(ids.vendors().count(), 1, "{bad}");
            let [only] = &ignored[..] else {
                panic!("{bad}: {ignored:?}")
            };
            assert!(only.error.field().contains("NIC_1"), "{bad}: {only:?}");
        }
    }
}
