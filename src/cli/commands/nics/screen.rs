//! Chooses and words the rows of the text.

use serde::Serialize;

use super::report::{ListedNic, NicReport, SimilarNodes};
use crate::{
    base::text::node_count,
    cli::{
        input::cluster::node::{ALLOW_NIC, LinkState},
        output::{ColoredText, Report, Shortened, join_names},
    },
};

/// The most groups of nodes that the default output shows.
const MAX_GROUPS: usize = 5;

#[derive(Serialize)]
struct NicScreen<'a> {
    groups: Shortened<GroupTable<'a>>,
    /// The lines about the nodes that report no NIC.
    other_nodes: Vec<String>,
    /// The steps for a NIC that is missing.
    help: Option<&'static str>,
    /// True if no config daemon has reported yet, so that a missing NIC means nothing.
    is_early: bool,
}

#[derive(Serialize)]
struct GroupTable<'a> {
    title: String,
    rows: Vec<NicRow<'a>>,
    notes: Vec<ColoredText>,
}

#[derive(Serialize)]
struct NicRow<'a> {
    nic: &'a ListedNic,
    name: &'a str,
    ids: String,
    link: ColoredText,
    speed: Option<String>,
    vfs: String,
    policies: String,
}

impl Report for NicReport {
    fn template(_: bool) -> &'static str {
        include_str!("report.txt")
    }

    fn screen(&self, is_wide: bool) -> impl Serialize {
        let mut groups: Vec<&SimilarNodes> = self.groups.iter().collect();
        // A node with a problem differs from the others, so its group is among the smallest.
        if !is_wide && groups.len() > MAX_GROUPS {
            groups.sort_by_key(|group| {
                (
                    !group.nics.iter().any(fails_its_policy),
                    !group.nics.iter().any(is_unusable),
                )
            });
        }
        let is_early = self.groups.is_empty() && self.nodes_without_nics.is_empty();
        NicScreen {
            is_early,
            groups: Shortened::new(groups, MAX_GROUPS, is_wide)
                .map(|group| group_table(group, is_wide)),
            other_nodes: other_nodes(self, is_wide),
            help: (is_wide || self.groups.is_empty()).then_some(ALLOW_NIC),
        }
    }
}

/// Returns true if a policy uses the NIC, but the NIC lacks its VFs or its link.
fn fails_its_policy(nic: &ListedNic) -> bool {
    let has_no_link = matches!(nic.link, LinkState::NoCarrier | LinkState::Down);
    nic.wanted_vfs
        .is_some_and(|wanted| wanted != nic.num_vfs || has_no_link)
}

fn is_unusable(nic: &ListedNic) -> bool {
    nic.supported == Some(false)
        || nic.link == LinkState::NoCarrier
        || (nic.total_vfs == 0 && nic.net_filter.is_none())
}

fn other_nodes(report: &NicReport, is_wide: bool) -> Vec<String> {
    let mut lines = Vec::new();
    for (nodes, missing) in [
        (&report.nodes_without_nics, "a supported NIC"),
        (&report.nodes_without_daemon, "a config daemon"),
        (
            &report.nodes_without_report,
            "a report of the config daemon",
        ),
    ] {
        if !nodes.is_empty() {
            let count = node_count(nodes.len());
            lines.push(format!(
                "{count} without {missing}: {}",
                join_names(nodes, is_wide)
            ));
        }
    }
    lines
}

fn group_table(group: &SimilarNodes, is_wide: bool) -> GroupTable<'_> {
    GroupTable {
        title: format!(
            "{}: {}",
            node_count(group.nodes.len()),
            join_names(&group.nodes, is_wide)
        ),
        rows: group.nics.iter().map(|nic| nic_row(nic, is_wide)).collect(),
        notes: group.nics.iter().flat_map(notes).collect(),
    }
}

fn name_of(nic: &ListedNic) -> &str {
    nic.name.as_ref().unwrap_or(&nic.pci_address)
}

fn nic_row(nic: &ListedNic, is_wide: bool) -> NicRow<'_> {
    let speed = nic.speed_mbps.map(|mbps| match mbps {
        ..1000 => format!("{mbps} Mb/s"),
        _ => format!("{} Gb/s", f64::from(mbps) / 1000.0),
    });
    let link = match (nic.link, &speed) {
        // Only the wide output has a column for the speed.
        (LinkState::Up, Some(speed)) if !is_wide => ColoredText::good(speed),
        (LinkState::Up, _) => ColoredText::good("up"),
        (LinkState::NoCarrier, _) => ColoredText::bad("no carrier"),
        (LinkState::Down, _) => ColoredText::plain("down"),
        (LinkState::Unknown, _) => ColoredText::plain("?"),
    };
    let mut vfs = format!("{}/{}", nic.num_vfs, nic.total_vfs);
    if let Some(wanted) = nic.wanted_vfs
        && wanted != nic.num_vfs
    {
        vfs = format!("{vfs} ({wanted} wanted)");
    }
    let policies = nic.policies.iter().map(|policy| {
        let name = policy.name.as_deref().unwrap_or("?");
        let range = policy.vf_range.as_deref().unwrap_or("?");
        format!("{name} ({range})")
    });
    NicRow {
        nic,
        name: name_of(nic),
        ids: format!("{}:{}", nic.vendor, nic.device_id),
        link,
        speed,
        vfs,
        policies: policies.collect::<Vec<_>>().join(", "),
    }
}

fn notes(nic: &ListedNic) -> Vec<ColoredText> {
    let name = name_of(nic);
    let mut notes = Vec::new();
    if nic.supported == Some(false) {
        notes.push(ColoredText::warn(format!(
            "{name} is not in the list of supported NICs."
        )));
    }
    if let Some(network) = &nic.net_filter {
        notes.push(ColoredText::plain(format!(
            "{name} is a VF of a virtual machine, in the network {network}."
        )));
    } else if nic.total_vfs == 0 {
        notes.push(ColoredText::warn(format!(
            "{name} offers no VFs. Enable SR-IOV in the BIOS and in the firmware of the NIC."
        )));
    } else if nic.num_vfs > 0 && nic.wanted_vfs.is_none() {
        notes.push(ColoredText::plain(format!(
            "{name} has VFs that no policy uses."
        )));
    }
    if nic.e_switch_mode.as_deref() == Some("switchdev") {
        notes.push(ColoredText::plain(format!("{name} is in switchdev mode.")));
    }
    notes
}
