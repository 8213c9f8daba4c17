//! Chooses and words the rows of the text.

use std::{cmp::Reverse, collections::BTreeMap};

use serde::Serialize;

use super::{
    daemon_set_pods::{DaemonSetPod, blocking_advice, restart_advice},
    evicted_pods::count_by_namespace,
    listed_pods::VfHolder,
    nodes::PlannedNode,
    pace::PlannedDrains,
    protected_pods::ProtectedPod,
    report::{EffectCounts, PlanReport},
    resources::ShrinkingResource,
};
use crate::{
    base::text::node_count,
    cli::output::{ColoredText, Report, Shortened, join_names},
    rules::node::config_daemon::{NodeChange, NodeEffect},
};

/// The most items of each list that the default output shows.
const MAX_ITEMS: usize = 5;

#[derive(Serialize)]
struct PlanScreen<'a> {
    groups: Vec<ChangeTable<'a>>,
    /// The number of nodes in the groups that are not shown.
    hidden_nodes: usize,
    /// The list is complete, because a hidden resource would be hidden harm.
    resources: Vec<String>,
    drains: Vec<DrainRow<'a>>,
    /// The reasons why pools drain no node.
    blocked: Vec<&'a str>,
    waits: Vec<String>,
    /// The number of evicted pods of each namespace.
    evictions: Shortened<(&'a str, String)>,
    is_wide: bool,
    protected_pods: Shortened<&'a ProtectedPod>,
    daemon_set_pods: Shortened<&'a DaemonSetPod>,
    blocking_advice: Option<&'static str>,
    restart_advice: Option<String>,
    moved_vf_pods: Shortened<&'a VfHolder>,
    notes: Shortened<&'a String>,
    counts: String,
}

#[derive(Serialize)]
struct ChangeTable<'a> {
    label: String,
    nodes: String,
    rows: Vec<ChangeRow<'a>>,
}

#[derive(Serialize)]
struct ChangeRow<'a> {
    /// The word before an effect that is not certain.
    prefix: &'static str,
    effect: ColoredText,
    nic: Option<&'a str>,
    text: &'a str,
}

#[derive(Serialize)]
struct DrainRow<'a> {
    pool: Option<&'a str>,
    at_once: String,
    nodes: String,
}

/// Nodes with equal changes.
struct EqualNodes<'a> {
    nodes: Vec<String>,
    changes: &'a [NodeChange],
}

impl Report for PlanReport {
    fn template(_: bool) -> &'static str {
        include_str!("report.txt")
    }

    fn screen(&self, is_wide: bool) -> impl Serialize {
        let groups = Shortened::new(group_nodes(&self.nodes), MAX_ITEMS, is_wide).shown;
        let shown_nodes: usize = groups.iter().map(|group| group.nodes.len()).sum();
        PlanScreen {
            groups: groups
                .iter()
                .map(|group| change_table(group, is_wide))
                .collect(),
            hidden_nodes: self.nodes.len() - shown_nodes,
            resources: self
                .shrinking_resources
                .iter()
                .map(|it| resource_text(it, is_wide))
                .collect(),
            drains: self
                .drains
                .iter()
                .map(|drains| drain_row(drains, is_wide))
                .collect(),
            blocked: self
                .drains
                .iter()
                .filter_map(|drains| drains.blocked.as_deref())
                .collect(),
            waits: self
                .held
                .iter()
                .map(|group| format!("{}: {}", join_names(&group.nodes, is_wide), group.text))
                .collect(),
            evictions: Shortened::new(
                count_by_namespace(self.evicted_pods.as_deref().unwrap_or_default()),
                MAX_ITEMS,
                is_wide,
            ),
            is_wide,
            protected_pods: Shortened::new(&self.protected_pods, MAX_ITEMS, is_wide),
            daemon_set_pods: Shortened::new(&self.daemon_set_pods, MAX_ITEMS, is_wide),
            blocking_advice: blocking_advice(&self.daemon_set_pods),
            restart_advice: restart_advice(&self.daemon_set_pods),
            moved_vf_pods: Shortened::new(&self.moved_vf_pods, MAX_ITEMS, is_wide),
            notes: Shortened::new(&self.notes, MAX_ITEMS, is_wide),
            counts: counts_text(&self.summary),
        }
    }
}

/// Groups the nodes by their changes. The order is: failures, reboots, possible reboots, drains.
fn group_nodes(nodes: &[PlannedNode]) -> Vec<EqualNodes<'_>> {
    let mut groups = BTreeMap::new();
    for node in nodes {
        let is_reboot = |effect| effect == Some(NodeEffect::Restart);
        let rank = (
            node.effect == NodeEffect::Fail,
            is_reboot(Some(node.effect)),
            is_reboot(node.possible_effect),
            node.effect,
        );
        let changes = node
            .changes
            .iter()
            .map(|it| (&it.nic, it.effect, it.is_certain, &it.text));
        let group = groups
            .entry((Reverse(rank), changes.collect::<Vec<_>>()))
            .or_insert_with(|| EqualNodes {
                nodes: Vec::new(),
                changes: &node.changes,
            });
        group.nodes.push(node.name.clone());
    }
    groups.into_values().collect()
}

fn change_table<'a>(group: &EqualNodes<'a>, is_wide: bool) -> ChangeTable<'a> {
    ChangeTable {
        label: format!("{}: ", node_count(group.nodes.len())),
        nodes: join_names(&group.nodes, is_wide),
        rows: group.changes.iter().map(change_row).collect(),
    }
}

fn change_row(change: &NodeChange) -> ChangeRow<'_> {
    ChangeRow {
        prefix: if change.is_certain { "" } else { "maybe " },
        effect: match change.effect {
            NodeEffect::Nothing => ColoredText::plain(""),
            NodeEffect::Configure => ColoredText::good("configure"),
            NodeEffect::Drain => ColoredText::warn("drain"),
            NodeEffect::Restart => ColoredText::bad("reboot"),
            NodeEffect::Fail => ColoredText::bad("fail"),
        },
        nic: change.nic.as_deref(),
        text: &change.text,
    }
}

pub(super) fn resource_text(shrinking: &ShrinkingResource, is_wide: bool) -> String {
    let ShrinkingResource {
        resource,
        before,
        after,
        condition,
        ..
    } = shrinking;
    let names: Vec<String> = shrinking.nodes.iter().map(|it| it.name.clone()).collect();
    let nodes = join_names(&names, is_wide);
    if shrinking.is_certain {
        format!("{resource}: {before} -> {after} VFs, with fewer on {nodes}")
    } else {
        format!("maybe {resource}: {before} -> {after} VFs, {condition} on {nodes}")
    }
}

fn drain_row(drains: &PlannedDrains, is_wide: bool) -> DrainRow<'_> {
    DrainRow {
        pool: drains.pool.as_deref(),
        at_once: match drains.at_once {
            _ if drains.unlimited.is_some() => "all".to_owned(),
            Some(count) => count.to_string(),
            None => "none".to_owned(),
        },
        nodes: join_names(&drains.nodes, is_wide),
    }
}

pub(super) fn counts_text(counts: &EffectCounts) -> String {
    let mut text = format!(
        "{} reboot, {} drain, {} change without a drain, {} stay",
        counts.restart, counts.drain, counts.configure, counts.nothing
    );
    if counts.fail > 0 {
        text = format!("{text}, {} fail", counts.fail);
    }
    if counts.unclear > 0 {
        text = format!("{text}, {} unclear", counts.unclear);
    }
    text
}
