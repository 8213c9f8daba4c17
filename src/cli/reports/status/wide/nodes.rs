//! Words the table of the nodes, and the lines about the nodes that wait.

use jiff::Timestamp;

use super::section::{Section, join_or, not_shown};
use crate::{
    base::text::non_empty,
    cli::{
        input::cluster::Readable,
        output::ColoredText,
        preview::operator::held_nodes::HeldGroup,
        reports::status::{
            nodes::{ConfiguredNicStatus, NodeStatus, NodesStatus},
            summary::time_since,
        },
    },
};

/// Returns the headings and a row for each node. The unfinished nodes come first.
pub(super) fn table(status: &NodesStatus, now: Timestamp) -> Section<Vec<ColoredText>> {
    let mut nodes: Vec<&NodeStatus> = status.states.iter().collect();
    nodes.sort_by_key(|node| node.sync_status == "Succeeded" && node.drain.is_none());
    let has_offers = nodes
        .iter()
        .filter_map(|node| node.offered.as_ref())
        .any(|offered| !offered.is_empty());
    let has_dra = nodes.iter().any(|node| node.allocation.is_some());
    let mut rows: Vec<Vec<ColoredText>> = Vec::new();
    for node in nodes {
        let mut cells = vec![
            ("NODE", ColoredText::plain(&node.name)),
            ("WANTED", nics_cell(node, wanted_text)),
            ("VFS REPORTED", nics_cell(node, reported_text)),
            ("SYNC", sync_cell(&node.sync_status)),
            ("PHASE", ColoredText::plain(phase_text(node, now))),
            ("DRAIN", ColoredText::plain(drain_text(node))),
        ];
        if has_offers {
            cells.push(("OFFERED", ColoredText::plain(offered_text(node))));
        }
        if has_dra {
            cells.push(("ALLOCATION", ColoredText::plain(allocation_text(node))));
        }
        cells.push(("PCI ADDRESSES", addresses_cell(node)));
        cells.push(("POLICIES", nics_cell(node, policy_names)));
        if rows.is_empty() {
            rows.push(
                cells
                    .iter()
                    .map(|(heading, _)| ColoredText::plain(*heading))
                    .collect(),
            );
        }
        rows.push(cells.into_iter().map(|(_, cell)| cell).collect());
    }
    Section {
        summary: counts_text(status),
        rows,
    }
}

fn counts_text(nodes: &NodesStatus) -> String {
    let total = format!("{} with a node state", nodes.total);
    if nodes.by_sync_status.is_empty() {
        return total;
    }
    let counts: Vec<String> = nodes
        .by_sync_status
        .iter()
        .map(|(status, count)| format!("{count} {status}"))
        .collect();
    format!("{total}: {}", counts.join(", "))
}

/// Returns a cell with one text for each NIC of the node.
fn nics_cell(node: &NodeStatus, describe: fn(&ConfiguredNicStatus) -> String) -> ColoredText {
    ColoredText::plain(join_or(node.interfaces.iter().map(describe), "; ", "-"))
}

fn addresses_cell(node: &NodeStatus) -> ColoredText {
    match node.interfaces.as_slice() {
        [nic] if nic.pci_address.is_empty() => ColoredText::plain("-"),
        _ => nics_cell(node, |nic| nic.pci_address.clone()),
    }
}

fn wanted_text(nic: &ConfiguredNicStatus) -> String {
    let groups: Vec<String> = nic
        .vf_groups
        .iter()
        .map(|group| format!("{} {}", group.resource_name, group.vf_range))
        .collect();
    format!("{} {}: {}", nic.name, nic.num_vfs, groups.join(", "))
}

fn reported_text(nic: &ConfiguredNicStatus) -> String {
    match nic.reported_vfs {
        Some(count) => format!("{} {count}", nic.name),
        None => format!("{} not listed", nic.name),
    }
}

fn policy_names(nic: &ConfiguredNicStatus) -> String {
    let mut names: Vec<&str> = Vec::new();
    for group in &nic.vf_groups {
        if !names.contains(&group.policy_name.as_str()) {
            names.push(&group.policy_name);
        }
    }
    names.join(", ")
}

fn sync_cell(status: &str) -> ColoredText {
    match status {
        "Succeeded" => ColoredText::good(status),
        "Failed" => ColoredText::bad(status),
        _ => ColoredText::plain(status),
    }
}

fn phase_text(node: &NodeStatus, now: Timestamp) -> String {
    let Some(phase) = &node.phase else {
        return "?".to_owned();
    };
    let mut text = phase.name.to_owned();
    if phase.name != "Ready"
        && let Some(since) = non_empty(phase.since.as_ref())
    {
        text = format!("{text} for {}", time_since(since, now));
    }
    if !phase.current {
        text.push_str(" (no current conditions)");
    }
    text
}

fn drain_text(node: &NodeStatus) -> String {
    let Some(drain) = &node.drain else {
        return "-".to_owned();
    };
    let mut text = format!("{}, requested {}", drain.current, drain.asked);
    if let Some(since) = non_empty(drain.since.as_ref()) {
        text = format!("{text}, since {since}");
    }
    if drain.external {
        text.push_str(", by another drainer");
    }
    text
}

fn offered_text(node: &NodeStatus) -> String {
    let Some(offered) = &node.offered else {
        return "?".to_owned();
    };
    let resources = offered
        .iter()
        .map(|(resource, count)| format!("{resource} {count}"));
    join_or(resources, ", ", "-")
}

fn allocation_text(node: &NodeStatus) -> String {
    let Some(allocation) = &node.allocation else {
        return "device-plugin".to_owned();
    };
    match allocation.step {
        Some(step) => format!("to {} ({step})", allocation.target),
        None => allocation.mode.to_owned(),
    }
}

pub(super) fn waits(groups: &Readable<Vec<HeldGroup>>) -> Vec<String> {
    match groups {
        Readable::Read(groups) => groups.iter().map(HeldGroup::summary).collect(),
        Readable::Unreadable(unreadable) => vec![not_shown(unreadable)],
    }
}
