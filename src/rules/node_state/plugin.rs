//! The resources that the device plugin of a node offers, in the `ConfigMap`
//! `device-plugin-config`.
//!
//! A resource has the selectors of its policies if the device plugin finds exactly the virtual
//! functions of the resource with them. The upstream operator writes the same selectors, so that a
//! migration does not restart the device plugin. Otherwise, the selectors name each NIC with its
//! ranges.

use serde::Serialize;

use super::merge::{MergedNic, MergedVfGroup};
use crate::{
    base::names::check_resource_name,
    rules::{
        model::{
            ParsedPolicy,
            net_filter::NetFilter,
            nic_selector::Nic,
            supported_nics::NicIds,
            vf_range::{VfRange, intersection, normalized, range_list},
        },
        node::device_plugin::{
            selection::{self, ConfiguredNic, ParsedSelectors, Selectors},
            selector_error,
        },
    },
};

/// A resource in the format of the device plugin.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Resource {
    /// The name without the prefix.
    pub(crate) resource_name: String,
    /// True if the device plugin does not report the NUMA nodes of the devices.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) exclude_topology: bool,
    pub(crate) selectors: Selectors,
    #[serde(rename = "SelectorObj", skip_serializing_if = "PluginFormat::is_terse")]
    format: PluginFormat,
}

/// The format of a configuration.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum PluginFormat {
    /// With fields that have no effect, as the upstream operator writes it.
    #[default]
    Full,
    /// Without these fields, for a `ConfigMap` that would be too large.
    Terse,
}

impl PluginFormat {
    #[allow(
        clippy::trivially_copy_pass_by_ref,
        reason = "serde passes a reference"
    )]
    fn is_terse(&self) -> bool {
        *self == Self::Terse
    }
}

impl Serialize for PluginFormat {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_unit()
    }
}

/// Returns the configuration of a node, which is the value of its key in the `ConfigMap`.
pub(crate) fn format_config(resources: &[Resource], format: PluginFormat) -> String {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct PluginResourceList<'a> {
        resource_list: Option<Vec<std::borrow::Cow<'a, Resource>>>,
    }
    let spelled = |resource| match format {
        PluginFormat::Full => std::borrow::Cow::Borrowed(resource),
        PluginFormat::Terse => std::borrow::Cow::Owned(terse(resource)),
    };
    let list = (!resources.is_empty()).then(|| resources.iter().map(spelled).collect());
    let config = PluginResourceList {
        resource_list: list,
    };
    serde_json::to_string(&config).unwrap_or_default()
}

fn terse(resource: &Resource) -> Resource {
    let mut resource = resource.clone();
    resource.format = PluginFormat::Terse;
    let selectors = &mut resource.selectors;
    selectors.is_rdma = selectors.is_rdma.filter(|is| *is);
    selectors.need_vhost_net = selectors.need_vhost_net.filter(|is| *is);
    resource
}

/// Returns the resources of a node, in the order of their weakest policies. Leaves out the policies
/// that would stop the device plugin.
pub(crate) fn resources(nics: &[Nic], merged: &[MergedNic<'_>], ids: &NicIds) -> Vec<Resource> {
    let mut parts: Vec<ResourceVfs<'_>> = Vec::new();
    for merged in merged {
        for group in &merged.groups {
            let spec = group.policy.spec();
            let name = spec.resource_name.as_str();
            if check_resource_name(name).is_err() || selector_error(spec).is_some() {
                continue;
            }
            match parts.iter_mut().find(|part| part.name == name) {
                Some(part) => part.add(merged.nic, group),
                None => parts.push(ResourceVfs::new(name, merged.nic, group)),
            }
        }
    }
    for part in &mut parts {
        part.policies.sort_by(|a, b| a.compare_strength(b));
    }
    parts.sort_by(|a, b| match (a.policies.first(), b.policies.first()) {
        (Some(a_weakest), Some(b_weakest)) => a_weakest
            .compare_strength(b_weakest)
            .then_with(|| a.name.cmp(b.name)),
        _ => a.name.cmp(b.name),
    });
    let devices = NodeDevices { nics, merged, ids };
    parts.iter().map(|part| part.resource(&devices)).collect()
}

/// The NICs of a node with their future settings.
struct NodeDevices<'a> {
    nics: &'a [Nic],
    merged: &'a [MergedNic<'a>],
    ids: &'a NicIds,
}

impl NodeDevices<'_> {
    fn settings(&self, nic: &Nic) -> Option<&MergedNic<'_>> {
        self.merged.iter().find(|it| std::ptr::eq(it.nic, nic))
    }

    /// Returns the ranges that a resource must not leave on an externally managed NIC, whose other
    /// VFs can belong to the host. Returns `None` for other NICs, and if a policy of the resource
    /// names the NIC without a range.
    fn external_bounds(&self, nic: &Nic, resource: &str) -> Option<Vec<VfRange>> {
        let external = self.settings(nic).filter(|it| it.externally_managed)?;
        let groups = external.groups.iter();
        let own = groups.filter(|group| group.policy.spec().resource_name == resource);
        let ranges: Option<Vec<VfRange>> = own.map(MergedVfGroup::explicit_range).collect();
        ranges.map(normalized)
    }

    fn configured<'n>(&'n self, nic: &'n Nic) -> ConfiguredNic<'n> {
        let merged = self.settings(nic);
        ConfiguredNic {
            nic,
            num_vfs: merged.map_or(nic.num_vfs, |merged| merged.num_vfs),
            // A policy with a link type that the NIC cannot get is not applied.
            link_type: merged.and_then(|it| it.link_type).unwrap_or(&nic.link_type),
        }
    }
}

/// The virtual functions of one resource.
struct ResourceVfs<'a> {
    name: &'a str,
    /// The policies that name the resource, with the weakest one first.
    policies: Vec<&'a ParsedPolicy>,
    /// The NICs with their virtual functions.
    nics: Vec<(&'a Nic, Vec<VfRange>)>,
}

impl<'a> ResourceVfs<'a> {
    fn new(name: &'a str, nic: &'a Nic, group: &MergedVfGroup<'a>) -> Self {
        Self {
            name,
            policies: vec![group.policy],
            nics: vec![(nic, vec![group.range])],
        }
    }

    fn add(&mut self, nic: &'a Nic, group: &MergedVfGroup<'a>) {
        if !self
            .policies
            .iter()
            .any(|p| p.name() == group.policy.name())
        {
            self.policies.push(group.policy);
        }
        match self.nics.iter_mut().find(|(n, _)| std::ptr::eq(*n, nic)) {
            Some((_, ranges)) => ranges.push(group.range),
            None => self.nics.push((nic, vec![group.range])),
        }
    }

    fn resource(&self, devices: &NodeDevices<'_>) -> Resource {
        let selectors = [self.policy_selectors(devices), self.name_selectors(devices)]
            .into_iter()
            .find(|selectors| {
                self.is_exact(selectors, devices) && self.is_bounded(selectors, devices)
            })
            .unwrap_or_else(|| self.address_selectors(devices));
        // If policies contradict each other, the strongest one decides.
        let strongest = self.policies.last().map(|policy| policy.spec());
        Resource {
            resource_name: self.name.to_owned(),
            exclude_topology: strongest.and_then(|s| s.exclude_topology) == Some(true),
            selectors: Selectors {
                is_rdma: Some(strongest.and_then(|s| s.is_rdma) == Some(true)),
                need_vhost_net: Some(strongest.and_then(|s| s.need_vhost_net) == Some(true)),
                vdpa_type: strongest
                    .and_then(|s| s.vdpa_type.clone())
                    .unwrap_or_default(),
                ..selectors
            },
            format: PluginFormat::Full,
        }
    }

    /// Merges the selectors of the policies, with those of the weakest policy first.
    fn policy_selectors(&self, devices: &NodeDevices<'_>) -> Selectors {
        let mut all = Selectors::default();
        for policy in &self.policies {
            let one = selectors_of(policy, devices);
            add_missing(&mut all.vendors, one.vendors);
            add_missing(&mut all.devices, one.devices);
            add_missing(&mut all.pci_addresses, one.pci_addresses);
            add_missing(&mut all.pf_names, one.pf_names);
            add_missing(&mut all.root_devices, one.root_devices);
            add_missing(&mut all.link_types, one.link_types);
        }
        all
    }

    fn name_selectors(&self, devices: &NodeDevices<'_>) -> Selectors {
        Selectors {
            pf_names: self.entries(devices, |nic| &nic.name),
            link_types: self.link_types(),
            ..Selectors::default()
        }
    }

    /// Returns selectors that also work for a NIC without a name. In a virtual machine, the NIC
    /// itself is the device.
    fn address_selectors(&self, devices: &NodeDevices<'_>) -> Selectors {
        let mut selectors = Selectors {
            link_types: self.link_types(),
            ..Selectors::default()
        };
        if self.nics.iter().all(|(nic, _)| nic.is_virtual()) {
            let address = |(nic, _): &(&Nic, _)| nic.pci_address.clone().into();
            selectors.pci_addresses = self.nics.iter().map(address).collect();
        } else {
            selectors.root_devices = self.entries(devices, |nic| &nic.pci_address);
        }
        selectors
    }

    fn entries<'n>(
        &self,
        devices: &NodeDevices<'_>,
        word: impl Fn(&'n Nic) -> &'n str,
    ) -> Vec<String>
    where
        'a: 'n,
    {
        self.nics
            .iter()
            .map(|(nic, ranges)| {
                let ranges = normalized(ranges.clone());
                let word = word(nic);
                let is_whole = ranges == devices.configured(nic).all_vfs();
                if is_whole && devices.external_bounds(nic, self.name).is_none() {
                    word.to_owned()
                } else {
                    format!("{word}#{}", range_list(&ranges))
                }
            })
            .collect()
    }

    /// Returns the link type of the policies, if all have the same.
    fn link_types(&self) -> Vec<String> {
        let mut policies = self.policies.iter();
        let first = policies.next().and_then(|policy| link_type(policy));
        first
            .filter(|first| policies.all(|policy| link_type(policy) == Some(first)))
            .map(str::to_owned)
            .into_iter()
            .collect()
    }

    /// Returns whether selectors match exactly these virtual functions of the node.
    fn is_exact(&self, selectors: &Selectors, devices: &NodeDevices<'_>) -> bool {
        // The node state of a virtual machine lists the NICs of all its networks.
        let is_virtual = devices.nics.iter().all(Nic::is_virtual);
        if !is_virtual && selectors.can_select_unlisted_pfs() {
            return false;
        }
        let parsed = ParsedSelectors::new(selectors);
        devices.nics.iter().all(|nic| {
            let mine = self.nics.iter().find(|(n, _)| std::ptr::eq(*n, nic));
            let ranges = mine.map_or_default(|(_, ranges)| ranges.clone());
            // A policy can name virtual functions that the NIC will not have.
            let nic = devices.configured(nic);
            let wanted = intersection(&nic.all_vfs(), &normalized(ranges));
            nic.selected_vfs(&parsed, devices.ids) == wanted
        })
    }

    /// Returns whether selectors stay within the explicit ranges on externally managed NICs,
    /// however many VFs the host creates.
    fn is_bounded(&self, selectors: &Selectors, devices: &NodeDevices<'_>) -> bool {
        self.nics.iter().all(|(nic, _)| {
            let Some(bounds) = devices.external_bounds(nic, self.name) else {
                return true;
            };
            let largest = ConfiguredNic {
                num_vfs: i64::MAX,
                ..devices.configured(nic)
            };
            let selected = largest.selected_vfs(&ParsedSelectors::new(selectors), devices.ids);
            intersection(&selected, &bounds) == selected
        })
    }
}

/// Translates the NIC selector of a policy for the device plugin.
fn selectors_of(policy: &ParsedPolicy, devices: &NodeDevices<'_>) -> Selectors {
    let selector = &policy.spec().nic_selector;
    let set = |text: &Option<String>| text.clone().filter(|t| !t.is_empty());
    let vendor = set(&selector.vendor);
    let vf_ids = set(&selector.device_id).map(|device| {
        let vfs = devices.ids.vfs_of_pf(vendor.as_deref(), &device);
        vfs.into_iter().map(str::to_owned).collect()
    });
    let filter: Option<&NetFilter> = policy.nics().net_filter();
    Selectors {
        devices: vf_ids.unwrap_or_default(),
        pci_addresses: devices
            .nics
            .iter()
            .filter(|nic| filter.is_some() && nic.net_filter.as_deref() == filter)
            .map(|nic| nic.pci_address.clone().into())
            .collect(),
        pf_names: selector
            .pf_names
            .iter()
            .flatten()
            .map(|entry| with_current_name(entry, devices.nics))
            .collect(),
        root_devices: selector.root_devices.clone().unwrap_or_default(),
        link_types: link_type(policy).map(str::to_owned).into_iter().collect(),
        vendors: vendor.into_iter().collect(),
        ..Selectors::default()
    }
}

/// Replaces an alternative name in an entry of `pfNames` by the name of the NIC.
fn with_current_name(entry: &str, nics: &[Nic]) -> String {
    let (name, range) = match entry.split_once('#') {
        Some((name, range)) => (name, Some(range)),
        None => (entry, None),
    };
    let current = nics
        .iter()
        .find(|nic| nic.names().any(|n| n == name))
        .map(|nic| &*nic.name)
        .filter(|current| !current.is_empty())
        .unwrap_or(name);
    match range {
        Some(range) => format!("{current}#{range}"),
        None => current.to_owned(),
    }
}

fn link_type(policy: &ParsedPolicy) -> Option<&'static str> {
    let spec = policy.spec();
    let link = spec.link_type.as_deref().filter(|link| !link.is_empty())?;
    (spec.device_type.as_deref() != Some("vfio-pci")).then_some(selection::plugin_link_type(link))
}

/// Adds the entries that are not in the list. A policy can name one NIC by several names, which
/// [`with_current_name`] makes equal.
fn add_missing(all: &mut Vec<String>, more: Vec<String>) {
    for one in more {
        if !all.contains(&one) {
            all.push(one);
        }
    }
}

/// Returns whether a resource selects exactly the groups with its name.
#[cfg(test)]
pub(crate) fn is_exact_selection(
    resource: &Resource,
    nics: &[Nic],
    merged: &[MergedNic<'_>],
    ids: &NicIds,
) -> bool {
    let devices = NodeDevices { nics, merged, ids };
    let parsed = ParsedSelectors::new(&resource.selectors);
    nics.iter().all(|nic| {
        let groups = merged.iter().filter(|m| std::ptr::eq(m.nic, nic));
        let ranges = groups
            .flat_map(|m| &m.groups)
            .filter(|g| g.policy.spec().resource_name == resource.resource_name)
            .map(|g| g.range);
        let nic = devices.configured(nic);
        let wanted = intersection(&nic.all_vfs(), &normalized(ranges.collect()));
        nic.selected_vfs(&parsed, ids) == wanted
    })
}
