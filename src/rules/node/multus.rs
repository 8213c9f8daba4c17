//! The interfaces that Multus has added to a pod, and what has happened to their VFs since then.
//!
//! This file follows `pkg/multus/multus.go` of Multus, and `pkg/daemon/status.go` of
//! sriov-network-operator.

use std::{collections::BTreeSet, time::Duration};

use jiff::Timestamp;
use serde::Deserialize;
use serde_json::Value;

use super::resources::resources_by_address;
use crate::{
    api::{SriovNetworkNodeState, node_state::InterfaceStatus},
    base::{
        text::{MAX_LINE, ShortList, non_empty, one_line, shorten},
        time::span,
    },
    rules::model::vf_use::DeviceCounts,
};

/// The time that can pass between the config daemon's look at the VFs and its report. It also
/// covers a small difference between the clocks of the node and the API server.
const REPORT_DELAY: Duration = Duration::from_secs(15);
/// The most PCI addresses that the operator keeps of a pod.
const MAX_ADDRESSES: usize = 32;
/// The length of a PCI address with the longest domain.
const MAX_ADDRESS_BYTES: usize = 16;

/// An entry of [`NETWORK_STATUS`].
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub(crate) struct Attachment {
    /// The network as `namespace/name`.
    name: String,
    pub(crate) interface: String,
    pub(crate) ips: Option<Vec<String>>,
    device_info: Value,
}

/// The reason why a running pod must be created again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum VfFault {
    /// The VF was deleted, or created again on the host.
    Lost,
    /// The VF now belongs to this resource. The kubelet counts devices for each resource, so it
    /// gives the VF to a second pod.
    Moved(String),
}

impl Attachment {
    /// Parses the annotation. An invalid one has no entries.
    pub(crate) fn all(annotation: &str) -> Vec<Self> {
        serde_json::from_str(annotation).unwrap_or_default()
    }

    /// Returns true if the entry belongs to this network. An entry may omit the namespace.
    pub(crate) fn is_of(&self, namespace: &str, name: &str) -> bool {
        self.name == name || self.name.split_once('/') == Some((namespace, name))
    }

    pub(crate) fn pci_address(&self) -> Option<&str> {
        let address = |kind: &str| self.device_info[kind]["pci-address"].as_str();
        address("pci").or_else(|| address("vdpa"))
    }
}

/// Returns the PCI addresses in the annotation of a pod, each of them once.
pub(crate) fn attached_addresses(annotation: &str) -> Box<[Box<str>]> {
    let attached = Attachment::all(annotation);
    let addresses = attached.iter().filter_map(Attachment::pci_address);
    let valid: BTreeSet<_> = addresses
        .filter(|it| it.len() <= MAX_ADDRESS_BYTES)
        .collect();
    valid
        .into_iter()
        .take(MAX_ADDRESSES)
        .map(Box::from)
        .collect()
}

/// Describes a VF of a pod, such as `VF 0000:3b:02.0 of the network default/fast on ens1f0`.
pub(crate) fn describe_vf(
    address: &str,
    network: Option<&str>,
    state: &SriovNetworkNodeState,
) -> String {
    let nics = || state.status.iter().flat_map(|it| &it.interfaces).flatten();
    let has_vf =
        |nic: &&InterfaceStatus| nic.vfs.iter().flatten().any(|it| it.pci_address == address);
    let mut owners: Vec<&InterfaceStatus> = nics().filter(has_vf).collect();
    if owners.is_empty() {
        // A VF that no longer exists was on the bus of its PF.
        owners.extend(nics().filter(|it| bus(&it.pci_address) == bus(address)));
    }
    let names = owners
        .iter()
        .map(|it| non_empty(it.name.as_ref()).unwrap_or(&it.pci_address));
    let names: ShortList = names.collect();
    let network = network.map_or_default(|it| format!(" of the network {it}"));
    let nic = (!names.is_empty()).then(|| format!(" on {}", names.join(" or ")));
    one_line(&format!("VF {address}{network}{}", nic.unwrap_or_default()))
}

/// Returns the network for each of these addresses in the annotation of a pod.
pub(crate) fn attached_networks(
    annotation: &str,
    addresses: &[Box<str>],
) -> Box<[Option<Box<str>>]> {
    let attached = Attachment::all(annotation);
    let network = |address: &str| {
        let own = attached
            .iter()
            .find(|it| it.pci_address() == Some(address))?;
        (!own.name.is_empty()).then(|| shorten(&own.name, MAX_LINE).into())
    };
    addresses.iter().map(|it| network(it)).collect()
}

/// Returns true if a report shows the VFs as they were after a pod got its own. The config daemon
/// writes no report if only VFs change, so an earlier report can show a used VF on the host
/// forever.
pub(crate) fn is_report_newer(reported_at: Timestamp, attached_at: Timestamp) -> bool {
    span(attached_at, reported_at) >= REPORT_DELAY
}

/// Compares the device of a pod with a report for which [`is_report_newer`] is true. `requested`
/// has the resources of the pod.
pub(crate) fn find_vf_fault(
    address: &str,
    requested: &DeviceCounts,
    state: &SriovNetworkNodeState,
) -> Option<VfFault> {
    // During an attempt, the report shows the VFs before it.
    let status = state
        .status
        .as_ref()
        .filter(|it| it.sync_status.as_deref() == Some("Succeeded"))?;
    let mut nics = status.interfaces.iter().flatten();
    let mut vfs = nics.clone().flat_map(|nic| nic.vfs.iter().flatten());
    let Some(vf) = vfs.find(|vf| vf.pci_address == address) else {
        // A device on another bus can belong to another device plugin. In a virtual machine, all
        // devices share a bus.
        let is_pf = nics.clone().any(|nic| nic.pci_address == address);
        let has_pf = nics.any(|nic| !nic.is_own_vf() && bus(&nic.pci_address) == bus(address));
        return (has_pf && !is_pf).then_some(VfFault::Lost);
    };
    // The config daemon sees only the interfaces of the host.
    if non_empty(vf.name.as_ref()).is_some() && non_empty(vf.vdpa_type.as_ref()).is_none() {
        return Some(VfFault::Lost);
    }
    let resource = resources_by_address(&state.spec, status).remove(address)?;
    let mut names = requested.keys().filter_map(|it| it.rsplit('/').next());
    let is_requested = requested.is_empty() || names.any(|name| name == resource);
    (!is_requested).then_some(VfFault::Moved(resource))
}

fn bus(address: &str) -> Option<&str> {
    address.rsplit_once(':').map(|(bus, _)| bus)
}
