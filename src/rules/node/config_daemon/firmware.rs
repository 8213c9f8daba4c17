//! The rules for the firmware of Mellanox NICs. A change of the firmware applies when the node
//! restarts.

use std::collections::BTreeMap;

use super::{
    change::{
        NodeChange,
        NodeEffect::{Fail, Restart},
    },
    reported::ReportedPf,
    view::{RolloutView, settings_of},
};
use crate::{api::node_state::Interface, base::text::non_empty};

/// Returns the changes of the firmware. All ports of a card have the same number of virtual
/// functions.
pub(super) fn changes(view: &RolloutView<'_>) -> Vec<NodeChange> {
    if view.settings.disables_mellanox_plugin {
        return Vec::new();
    }
    let mut cards: BTreeMap<&str, Vec<(&ReportedPf, &Interface)>> = BTreeMap::new();
    let pfs = view.reported.pfs.iter();
    for pf in pfs.filter(|pf| pf.is_mellanox && !pf.is_virtual) {
        if let Some(settings) = settings_of(view.after, pf) {
            let ports = cards.entry(card(&pf.pci_address)).or_default();
            ports.push((pf, settings));
        }
    }
    cards
        .values()
        .flat_map(|ports| card_changes(ports))
        .collect()
}

/// Returns the changes of a card by its ports that a policy selects.
fn card_changes(ports: &[(&ReportedPf, &Interface)]) -> Vec<NodeChange> {
    let mut changes = Vec::new();
    let Some((first, _)) = ports.first() else {
        return changes;
    };
    let mut settings = ports.iter().map(|(_, settings)| settings);
    let is_external = settings.any(|settings| settings.externally_managed == Some(true));
    let num_vfs = ports.iter().filter_map(|(_, settings)| settings.num_vfs);
    let old = first.total_vfs;
    let new = num_vfs.max().unwrap_or_default();
    let (effect, reason) = if is_external {
        (Fail, ", but the NIC is externally managed")
    } else {
        (Restart, "")
    };
    // For an externally managed NIC, the firmware may support more virtual functions.
    if old < new || (old > new && !is_external) {
        let text = format!("ConnectX firmware: {old} -> {new} VFs{reason}");
        changes.push(NodeChange::of_nic(first, effect, text));
    }
    for (pf, settings) in ports {
        let link_type = non_empty(settings.link_type.as_ref());
        if let Some(new) = link_type.filter(|new| !new.eq_ignore_ascii_case(&pf.link_type)) {
            let text = format!("linkType: {} -> {new}{reason}", pf.link_type);
            changes.push(NodeChange::of_nic(pf, effect, text));
        }
    }
    changes
}

/// Returns the PCI address of a card without the number of the port.
fn card(pci_address: &str) -> &str {
    let mut address = pci_address.chars();
    address.next_back();
    address.as_str()
}
