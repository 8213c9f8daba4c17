//! Checks that the fields of a policy fit together. From the cluster, only the supported NICs and
//! the settings are used.

use crate::{
    api::{
        SriovNetworkNodePolicySpec,
        node_policy::{E_SWITCH_LEGACY, E_SWITCH_SWITCHDEV, NicSelector},
    },
    base::{
        field_error::{FieldError, label_errors},
        names::{MAX_LABEL, check_resource_name, has_resource_prefix},
        text::{ShortList, non_empty, quote},
    },
    rules::{
        model::{
            Cluster, ParsedPolicy,
            node_policy::{bridge_errors, has_bridge, is_ethernet},
            supported_nics::{CONFIG_MAP, NicIds, is_pci_id},
            vf_range::NicEntry,
        },
        node::device_plugin::{rdma_error, selector_error, socket_error},
        validate::{Validation, ValidationSettings, WarningKind},
    },
};

/// The description of `spec.resourceName`.
pub(crate) const RESOURCE_NAME: &str =
    "the name of the resource that provides the virtual functions";
/// The description of `spec.nicSelector`.
pub(crate) const NIC_SELECTOR: &str =
    "at least one of vendor, deviceID, pfNames, rootDevices and netFilter must be set";
/// The warning about a bridge that the config daemon does not manage.
const BRIDGE_WITHOUT_GATE: &str = "spec.bridge: has no effect without the feature gate \
    manageSoftwareBridges in the SriovOperatorConfig";
/// The most PCI ids in an error.
const MAX_IDS: usize = 12;

pub(crate) fn check(
    spec: &SriovNetworkNodePolicySpec,
    policy: &ParsedPolicy,
    errors: &[FieldError],
    cluster: &Cluster,
    settings: &ValidationSettings,
    validation: &mut Validation,
) {
    let prefix = &cluster.installation().resource_prefix;
    check_resource(&spec.resource_name, prefix, validation);
    validation.add_errors(label_errors("spec.nodeSelector", &spec.node_selector));
    if spec.num_vfs < 1 {
        let detail = "must be at least 1; to remove the virtual functions, delete the policy";
        validation.add_error(FieldError::invalid("spec.numVfs", spec.num_vfs, detail));
    }
    check_selector(spec, errors, validation);
    check_ids(&spec.nic_selector, cluster.nic_ids(), settings, validation);
    check_ranges(spec, policy, validation);
    check_net_filter(spec, validation);
    check_modes(spec, validation);
    warn_about_bridge(policy, cluster, validation);
}

/// Warns about the parts of `bridge` that have no effect.
fn warn_about_bridge(policy: &ParsedPolicy, cluster: &Cluster, validation: &mut Validation) {
    let Some(ovs) = policy.spec().bridge.as_ref().and_then(|it| it.ovs.as_ref()) else {
        return;
    };
    if !cluster.daemon_settings().manages_bridges {
        validation.add_warning_of(WarningKind::BridgeGate, BRIDGE_WITHOUT_GATE);
    }
    let uplink = ovs.uplink.as_ref().and_then(|it| it.interface.as_ref());
    if let Some((requested, mtu)) = uplink.and_then(|it| it.mtu_request).zip(policy.mtu())
        && requested != mtu
    {
        validation.add_warning(format!(
            "spec.bridge.ovs.uplink.interface.mtuRequest: has no effect, because the uplink gets \
             spec.mtu, which is {mtu}"
        ));
    }
}

fn is_set(list: Option<&Vec<String>>) -> bool {
    list.is_some_and(|list| !list.is_empty())
}

fn check_resource(name: &str, prefix: &str, validation: &mut Validation) {
    let field = "spec.resourceName";
    if name.is_empty() {
        validation.add_error(FieldError::required(field, RESOURCE_NAME));
    } else if name.len() > MAX_LABEL && !has_resource_prefix(name) {
        validation.add_error(FieldError::too_long(field, MAX_LABEL));
    } else if let Err(reason) = check_resource_name(name) {
        validation.add_error(FieldError::invalid(field, name, reason));
    } else {
        validation.add_errors(socket_error(prefix, name));
    }
}

fn check_selector(
    spec: &SriovNetworkNodePolicySpec,
    errors: &[FieldError],
    validation: &mut Validation,
) {
    let selector = &spec.nic_selector;
    let texts = [&selector.vendor, &selector.device_id, &selector.net_filter];
    let has_criterion = texts
        .into_iter()
        .any(|text| non_empty(text.as_ref()).is_some())
        || is_set(selector.pf_names.as_ref())
        || is_set(selector.root_devices.as_ref());
    if !has_criterion {
        validation.add_error(FieldError::required("spec.nicSelector", NIC_SELECTOR));
    }
    validation.add_errors(errors.iter().cloned());
}

/// Checks that the vendor and the device are PCI ids, and that the NIC is supported unless the
/// operator is in development mode.
fn check_ids(
    selector: &NicSelector,
    ids: &NicIds,
    settings: &ValidationSettings,
    validation: &mut Validation,
) {
    let vendor_field = "spec.nicSelector.vendor";
    let device_field = "spec.nicSelector.deviceID";
    let mut valid_id = |field: &str, id: &Option<String>| {
        let id = non_empty(id.as_ref())?.to_owned();
        match pci_id_error(&id) {
            Some(detail) => {
                validation.add_error(FieldError::invalid(field, id, detail));
                None
            }
            None => Some(id),
        }
    };
    let vendor = valid_id(vendor_field, &selector.vendor);
    let device = valid_id(device_field, &selector.device_id);
    if settings.dev_mode {
        return;
    }
    let known_vendor = vendor.as_deref().filter(|vendor| ids.has_vendor(vendor));
    if let Some(vendor) = &vendor
        && known_vendor.is_none()
    {
        let vendors = listed(ids.vendors());
        let detail = format!("the ConfigMap {CONFIG_MAP} does not list this vendor; {vendors}");
        validation.add_error(FieldError::invalid(vendor_field, vendor, detail));
    }
    let Some(device) = device else {
        return;
    };
    let is_supported = match known_vendor {
        Some(vendor) => ids.has_pf(vendor, &device),
        None => ids.has_device(&device),
    };
    if is_supported {
        return;
    }
    let of_vendor = known_vendor.map(|vendor| format!(" of vendor {vendor}"));
    let mut detail = format!(
        "the ConfigMap {CONFIG_MAP} does not list this PF{}; {}",
        of_vendor.unwrap_or_default(),
        listed(ids.devices(known_vendor))
    );
    let pfs = first_ids(ids.pfs_of_vf(known_vendor, &device));
    if !pfs.is_empty() {
        detail = format!("{detail}; {device} is the VF of {pfs}");
    }
    validation.add_error(FieldError::invalid(device_field, device, detail));
}

fn listed<'a>(ids: impl IntoIterator<Item = &'a str>) -> String {
    let ids = first_ids(ids);
    if ids.is_empty() {
        "the list is empty".into()
    } else {
        format!("the list contains {ids}")
    }
}

fn first_ids<'a>(ids: impl IntoIterator<Item = &'a str>) -> String {
    let mut list = ShortList::new(MAX_IDS);
    list.extend(ids);
    list.join(", ")
}

/// Returns why a text is not a PCI id, with the id that the user probably means.
fn pci_id_error(id: &str) -> Option<String> {
    if is_pci_id(id) {
        return None;
    }
    let lower = id.trim().to_ascii_lowercase();
    let suggestion = lower.strip_prefix("0x").unwrap_or(&lower);
    Some(if is_pci_id(suggestion) {
        format!(
            "must be in lower case and without 0x: {}",
            quote(suggestion)
        )
    } else {
        "must be a PCI id of four hexadecimal digits in lower case".into()
    })
}

/// Checks that the ranges are within `numVfs`, and that the ranges of one name do not overlap.
fn check_ranges(
    spec: &SriovNetworkNodePolicySpec,
    policy: &ParsedPolicy,
    validation: &mut Validation,
) {
    if spec.num_vfs < 1 {
        return;
    }
    for claims in policy.nics().claims() {
        for claim in claims {
            if claim.range.end() >= policy.vf_count() {
                validation.add_error_with(|| {
                    let detail = format!(
                        "the last VF must be at most {}, because numVfs is {}",
                        spec.num_vfs - 1,
                        spec.num_vfs
                    );
                    FieldError::invalid(claim.entry.path(), entry_text(spec, claim.entry), detail)
                });
            }
        }
        for (earlier, later) in claims.overlaps() {
            validation.add_error_with(|| {
                let detail = format!(
                    "VFs {} overlap VFs {} of {} ({})",
                    later.range,
                    earlier.range,
                    earlier.entry.path(),
                    quote(entry_text(spec, earlier.entry))
                );
                FieldError::invalid(later.entry.path(), entry_text(spec, later.entry), detail)
            });
        }
    }
}

/// Checks a policy with a `netFilter`. On virtual machines, the network is the only criterion, and
/// the config daemon cannot change the embedded switch.
fn check_net_filter(spec: &SriovNetworkNodePolicySpec, validation: &mut Validation) {
    let selector = &spec.nic_selector;
    if non_empty(selector.net_filter.as_ref()).is_none() {
        return;
    }
    let has_text = |text: &Option<String>| non_empty(text.as_ref()).is_some();
    for (field, is_set) in [
        ("spec.nicSelector.vendor", has_text(&selector.vendor)),
        ("spec.nicSelector.deviceID", has_text(&selector.device_id)),
        (
            "spec.nicSelector.pfNames",
            is_set(selector.pf_names.as_ref()),
        ),
        (
            "spec.nicSelector.rootDevices",
            is_set(selector.root_devices.as_ref()),
        ),
        ("spec.eSwitchMode", has_text(&spec.e_switch_mode)),
        ("spec.vdpaType", has_text(&spec.vdpa_type)),
        ("spec.bridge.ovs", has_bridge(spec)),
    ] {
        if is_set {
            let detail = "must not be set together with netFilter";
            validation.add_error(FieldError::forbidden(field, detail));
        }
    }
    if let Some(link) = non_empty(spec.link_type.as_ref()).filter(|link| !is_ethernet(link)) {
        let detail = "must be eth or ETH together with netFilter";
        validation.add_error(FieldError::invalid("spec.linkType", link, detail));
    }
}

fn check_modes(spec: &SriovNetworkNodePolicySpec, validation: &mut Validation) {
    let device_type = non_empty(spec.device_type.as_ref()).unwrap_or("netdevice");
    let e_switch_mode = non_empty(spec.e_switch_mode.as_ref()).unwrap_or(E_SWITCH_LEGACY);
    let is_switchdev = e_switch_mode == E_SWITCH_SWITCHDEV;
    validation.add_errors(rdma_error(spec).or_else(|| selector_error(spec)));
    let link_type = non_empty(spec.link_type.as_ref());
    if let Some(link) = link_type.filter(|link| is_switchdev && !is_ethernet(link)) {
        let detail = "must be eth or ETH with eSwitchMode switchdev";
        validation.add_error(FieldError::invalid("spec.linkType", link, detail));
    }
    // With a netFilter, `check_net_filter` already denies vDPA and the bridge.
    if non_empty(spec.nic_selector.net_filter.as_ref()).is_some() {
        return;
    }
    if let Some(vdpa) = non_empty(spec.vdpa_type.as_ref()) {
        if device_type != "netdevice" {
            let detail = format!("must be netdevice with vdpaType {vdpa}");
            validation.add_error(FieldError::invalid("spec.deviceType", device_type, detail));
        }
        if !is_switchdev {
            let detail = format!("must be switchdev with vdpaType {vdpa}");
            let error = FieldError::invalid("spec.eSwitchMode", e_switch_mode, detail);
            validation.add_error(error);
        }
    }
    for error in bridge_errors(spec) {
        if !validation.has_error_at(error.field()) {
            validation.add_error(error);
        }
    }
}

/// Returns the text of an entry of the NIC selector.
pub(super) fn entry_text(spec: &SriovNetworkNodePolicySpec, entry: NicEntry) -> &str {
    let (list, index) = match entry {
        NicEntry::PfName(index) => (&spec.nic_selector.pf_names, index),
        NicEntry::RootDevice(index) => (&spec.nic_selector.root_devices, index),
    };
    list.iter().flatten().nth(index).map_or("", String::as_str)
}
