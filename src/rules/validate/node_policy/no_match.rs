//! Errors for a policy that selects no node or no NIC. They name what exists instead, and the field
//! that does not match.

use std::collections::BTreeMap;

use super::nic_place::NicPlace;
use crate::{
    api::{SriovNetworkNodePolicySpec, annotations::WAIT_FOR_NODES},
    base::{
        field_error::FieldError,
        text::{ShortList, quote},
    },
    rules::{
        model::{
            Node, Nodes, ParsedPolicy,
            nic_selector::{Nic, NicMismatch, NicQuery},
            supported_nics::{CONFIG_MAP, NicIds},
            vf_range::NicEntry,
        },
        validate::Validation,
    },
};

/// The most NICs or labels in an error.
const MAX_ITEMS: usize = 8;

/// A selected node with the NICs that it reports.
pub(crate) type NodeWithNics<'a> = (&'a Node, &'a [Nic]);

/// The reason why a node selector selects no node that can get VFs.
pub(super) const NO_NODE_STATE: &str =
    "no selected node has a SriovNetworkNodeState, because the config daemon does not run there";

/// Returns the error for a node selector that selects no node.
pub(crate) fn no_node_error(selector: &BTreeMap<String, String>, nodes: &Nodes) -> FieldError {
    selector_error(selector, &describe_no_node(selector, nodes))
}

fn selector_error(selector: &BTreeMap<String, String>, cause: &str) -> FieldError {
    let detail =
        format!("{cause}; if the nodes join later, set the annotation {WAIT_FOR_NODES}: \"true\"");
    FieldError::invalid("spec.nodeSelector", selector, detail)
}

/// Returns why a node selector selects no node.
pub(crate) fn describe_no_node(selector: &BTreeMap<String, String>, nodes: &Nodes) -> String {
    let unknown = selector
        .iter()
        .filter(|(key, value)| !nodes.has_label(key, value));
    let mut details = ShortList::new(MAX_ITEMS);
    for (key, value) in unknown {
        details.add(|| {
            let values: ShortList = nodes.label_values(key).map(quote).collect();
            if values.is_empty() {
                format!("no node has the label {}", quote(key))
            } else {
                let values = values.join(", ");
                format!("no node has the label {key}={value}; existing values are {values}")
            }
        });
    }
    if nodes.is_empty() {
        "the cluster has no nodes".into()
    } else if details.is_empty() {
        "no node has all of these labels".into()
    } else {
        details.join("; ")
    }
}

/// Adds the errors for a policy that matches no NIC of a selected node. `nodes` are the selected
/// nodes that have reported.
pub(crate) fn add_no_nic_errors(
    spec: &SriovNetworkNodePolicySpec,
    policy: &ParsedPolicy,
    nodes: &[NodeWithNics<'_>],
    ids: &NicIds,
    validation: &mut Validation,
) {
    let Some(first) = nodes.first() else {
        validation.add_error(selector_error(&spec.node_selector, NO_NODE_STATE));
        return;
    };
    let Some(first) = nodes.iter().find(|(_, nics)| !nics.is_empty()) else {
        let detail = format!(
            "no selected node has an SR-IOV NIC; the config daemon of node {} reports none, and \
             lists only the NICs of the ConfigMap {CONFIG_MAP}",
            first.0.name()
        );
        let selector = &spec.nic_selector;
        validation.add_error(FieldError::invalid("spec.nicSelector", selector, detail));
        return;
    };
    let mut names: Vec<(&str, NicEntry)> = policy.nics().names().collect();
    names.sort_unstable_by_key(|(_, entry)| *entry);
    for (name, entry) in &names {
        validation.add_error_with(|| {
            let named = find_nic(nodes, |nic| NicQuery::is_name_of(name, *entry, nic));
            let detail = match named {
                Some((node, nic)) => mismatch(policy, node, nic, ids),
                None => format!("no selected node has this NIC; {}", nics_of(first, *entry)),
            };
            FieldError::invalid(entry.path(), name, detail)
        });
    }
    if !names.is_empty() {
        return;
    }
    // A NIC that the selector matches, but the operator does not support.
    let unsupported = find_nic(nodes, |nic| policy.nics().is_match(nic));
    let unsupported = unsupported.map(|(node, nic)| mismatch(policy, node, nic, ids));
    validation.add_error(match policy.nics().net_filter() {
        Some(filter) => FieldError::invalid(
            "spec.nicSelector.netFilter",
            filter.to_string(),
            unsupported.unwrap_or_else(|| networks_of(nodes)),
        ),
        None => FieldError::invalid(
            "spec.nicSelector",
            &spec.nic_selector,
            unsupported.unwrap_or_else(|| {
                let ids = ids_of(first);
                format!("no NIC of the selected nodes has these ids; {ids}")
            }),
        ),
    });
}

fn find_nic<'a>(
    nodes: &[NodeWithNics<'a>],
    wanted: impl Fn(&Nic) -> bool,
) -> Option<(&'a Node, &'a Nic)> {
    nodes
        .iter()
        .find_map(|(node, nics)| nics.iter().find(|nic| wanted(nic)).map(|nic| (*node, nic)))
}

/// Explains why a policy does not match a NIC, or why the operator does not support the NIC.
fn mismatch(policy: &ParsedPolicy, node: &Node, nic: &Nic, ids: &NicIds) -> String {
    let place = NicPlace {
        node: node.name(),
        nic,
    };
    let Nic {
        vendor, device_id, ..
    } = nic;
    match policy.nics().mismatch(nic) {
        Some(NicMismatch::Vendor) => format!("{place} has vendor {vendor}"),
        Some(NicMismatch::Device) => format!("{place} has deviceID {device_id}"),
        Some(NicMismatch::RootDevices) => format!(
            "{place} has PCI address {}, which is not in rootDevices",
            nic.pci_address
        ),
        Some(NicMismatch::PfNames) => format!("{place} is not in pfNames"),
        Some(NicMismatch::NetFilter) => format!("{place} has another network"),
        None if !ids.has_vf(vendor, device_id) => format!(
            "{place} has the ids {vendor} {device_id}, which are not a PF in the ConfigMap {CONFIG_MAP}"
        ),
        None => match policy.nics().net_filter() {
            None => format!(
                "{place} has the ids {vendor} {device_id}, which are a VF in the ConfigMap \
                 {CONFIG_MAP}; on virtual machines, select NICs by netFilter"
            ),
            Some(filter) => format!(
                "{place} is a VF, but the providerID {} of the node does not contain {}",
                quote(node.provider_id()),
                filter.provider.as_str()
            ),
        },
    }
}

fn nics_of((node, nics): &NodeWithNics<'_>, entry: NicEntry) -> String {
    let shown = first_nics(nics, |nic| match entry {
        NicEntry::PfName(_) if nic.alt_names.is_empty() => nic.label().to_owned(),
        NicEntry::PfName(_) => {
            let names: ShortList = nic.alt_names.iter().collect();
            format!("{} ({})", nic.label(), names.join(", "))
        }
        NicEntry::RootDevice(_) => format!("{} ({})", nic.pci_address, nic.label()),
    });
    format!("node {} has {shown}", node.name())
}

fn ids_of((node, nics): &NodeWithNics<'_>) -> String {
    let shown = first_nics(nics, |nic| {
        format!("{} {} ({})", nic.vendor, nic.device_id, nic.label())
    });
    format!("node {} has {shown}", node.name())
}

fn networks_of(nodes: &[NodeWithNics<'_>]) -> String {
    let mut networks = ShortList::default();
    for (node, nics) in nodes {
        for nic in *nics {
            if let Some(filter) = &nic.net_filter {
                let node = node.name();
                networks.add(|| format!("{} has {filter}", NicPlace { node, nic }));
            }
        }
    }
    if networks.is_empty() {
        "no NIC of the selected nodes has a network; only NICs of virtual machines have one".into()
    } else {
        let networks = networks.join("; ");
        format!("no NIC of the selected nodes has this network; {networks}")
    }
}

/// Describes only the NICs that the list shows, because a node can report hundreds.
fn first_nics(nics: &[Nic], describe: impl Fn(&Nic) -> String) -> String {
    let mut list = ShortList::new(MAX_ITEMS);
    for nic in nics {
        list.add(|| describe(nic));
    }
    list.join(", ")
}
