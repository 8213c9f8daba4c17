//! The rules for the firmware of Mellanox NICs. A change of the firmware applies when the node
//! restarts.
//!
//! This file follows `pkg/plugins/mellanox/mellanox_plugin.go` and
//! `pkg/vendors/mellanox/mellanox.go`.

use std::collections::BTreeMap;

use super::{
    change::{
        NodeChange,
        NodeEffect::{Fail, Restart},
    },
    reported::{ReportedNode, ReportedPf},
    view::{RolloutView, settings_of},
};
use crate::{
    api::{SriovNetworkNodeStateSpec, node_state::Interface},
    base::text::non_empty,
    rules::model::{
        daemon_settings::DaemonSettings,
        nic_selector::{MELLANOX, Nic},
    },
};

/// The device ids of the BlueField-2 and the BlueField-3.
const BLUEFIELDS: [&str; 2] = ["a2d6", "a2dc"];

/// Returns the changes of the firmware. All ports of a card have the same number of virtual
/// functions.
pub(super) fn changes(view: &RolloutView<'_>) -> Vec<NodeChange> {
    if !view.settings.disables_mellanox_plugin {
        return changes_with_plugin(view);
    }
    if view.settings_before.disables_mellanox_plugin || !view.is_spec_changed {
        return Vec::new();
    }
    let changes = changes_with_plugin(view).into_iter();
    let reboots = changes.filter(|it| it.effect == Restart).map(|mut it| {
        it.text.push_str(", if the old config daemon still runs");
        it.uncertain()
    });
    reboots.collect()
}

fn changes_with_plugin(view: &RolloutView<'_>) -> Vec<NodeChange> {
    let mut cards: BTreeMap<&str, Vec<(&ReportedPf, &Interface)>> = BTreeMap::new();
    let pfs = view.reported.pfs.iter();
    for pf in pfs.filter(|pf| pf.is_mellanox && !pf.is_virtual) {
        if let Some(settings) = settings_of(view.after, pf) {
            let ports = cards.entry(card(&pf.pci_address)).or_default();
            ports.push((pf, settings));
        }
    }
    // A summary names the first change, and a new link type is the worse one.
    let links = cards.values().flat_map(|ports| link_changes(ports));
    let counts = cards.values().filter_map(|ports| count_change(ports));
    links.chain(counts).collect()
}

/// The ports of a card that a policy selects.
type SelectedPorts<'a> = [(&'a ReportedPf, &'a Interface)];

/// Returns the new link type of a port, if it has another one.
fn new_link_type<'a>(reported: &str, settings: &'a Interface) -> Option<&'a str> {
    non_empty(settings.link_type.as_ref()).filter(|new| !new.eq_ignore_ascii_case(reported))
}

fn link_changes(ports: &SelectedPorts<'_>) -> Vec<NodeChange> {
    let changes = ports.iter().filter_map(|(pf, settings)| {
        let new = new_link_type(&pf.link_type, settings)?;
        let text = format!("linkType: {} -> {new}", pf.link_type);
        Some(card_change(ports, pf, text))
    });
    changes.collect()
}

fn count_change(ports: &SelectedPorts<'_>) -> Option<NodeChange> {
    let (first, _) = ports.first()?;
    let num_vfs = ports.iter().filter_map(|(_, settings)| settings.num_vfs);
    let old = first.total_vfs;
    let new = num_vfs.max().unwrap_or_default();
    // For an externally managed NIC, the firmware may support more virtual functions.
    (old < new || (old > new && !is_external(ports))).then(|| {
        let text = format!("ConnectX firmware: {old} -> {new} VFs");
        card_change(ports, first, text)
    })
}

fn card_change(ports: &SelectedPorts<'_>, pf: &ReportedPf, text: String) -> NodeChange {
    if is_external(ports) {
        NodeChange::of_nic(pf, Fail, text + ", but the NIC is externally managed")
    } else {
        NodeChange::of_nic(pf, Restart, text)
    }
}

fn is_external(ports: &SelectedPorts<'_>) -> bool {
    let mut settings = ports.iter().map(|(_, settings)| settings);
    settings.any(|settings| settings.externally_managed == Some(true))
}

/// Returns true if `changes` write the firmware of a card that has a VF with the driver `vfio-pci`.
/// A reset of that firmware removes the VFs of all ports before the reboot (`MlxResetFW`).
pub(crate) fn writes_card_with_vfio(reported: &ReportedNode, changes: &[NodeChange]) -> bool {
    let is_written = |pf: &&ReportedPf| {
        let mut reboots = changes.iter().filter(|it| it.effect == Restart);
        reboots.any(|it| it.nic.as_ref() == Some(&pf.name))
    };
    reported.pfs.iter().filter(is_written).any(|written| {
        let mut ports = reported.pfs.iter();
        ports.any(|pf| card(&pf.pci_address) == card(&written.pci_address) && pf.has_open_vfs())
    })
}

/// A port for which the config daemon writes the firmware of its card.
pub(crate) struct FirmwareWrite<'a> {
    pub(crate) nic: &'a Nic,
    /// `None` if the port keeps its link type.
    pub(crate) new_link_type: Option<&'a str>,
}

/// Returns the ports of a node whose firmware a spec changes.
pub(crate) fn firmware_writes<'a>(
    nics: &'a [Nic],
    spec: &'a SriovNetworkNodeStateSpec,
    settings: DaemonSettings,
) -> Vec<FirmwareWrite<'a>> {
    // Each validation asks this, and the assumed report is expensive.
    if nics.iter().all(|nic| &*nic.vendor != MELLANOX) {
        return Vec::new();
    }
    let changes = changes(&RolloutView {
        reported: &ReportedNode::assumed(nics, &[]),
        before: spec,
        after: spec,
        is_spec_changed: true,
        settings_before: settings,
        settings,
    });
    let writes = spec.interfaces.iter().flatten().filter_map(|wanted| {
        let nic = nics
            .iter()
            .find(|it| *it.pci_address == *wanted.pci_address)?;
        let mut own = changes
            .iter()
            .filter(|it| it.nic.as_deref() == Some(nic.label()));
        own.any(|it| it.effect == Restart).then(|| FirmwareWrite {
            nic,
            new_link_type: new_link_type(&nic.link_type, wanted),
        })
    });
    writes.collect()
}

impl FirmwareWrite<'_> {
    /// Returns true if the write fails after the drain while the card is in DPU mode
    /// (`MlxConfigFW`). No report shows the mode.
    pub(crate) fn fails_in_dpu_mode(&self) -> bool {
        BLUEFIELDS.contains(&&*self.nic.device_id)
    }
}

/// Returns the PCI address of a card without the number of the port.
fn card(pci_address: &str) -> &str {
    let mut address = pci_address.chars();
    address.next_back();
    address.as_str()
}
