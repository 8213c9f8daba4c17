//! Chooses and words the rows of the text.

use std::collections::BTreeSet;

use serde::Serialize;

use super::report::{NamespaceUse, NodeResource, PodProblem, PodUse, PodVf, VfReport};
use crate::{
    base::text::ShortList,
    cli::output::{ColoredText, Report, Shortened},
};

/// The most rows of nodes that the default output shows.
const MAX_ROWS: usize = 10;
/// The most rows of namespaces that the default output shows.
const MAX_NAMESPACES: usize = 5;
/// The most pods that the default output names below a row.
const MAX_PODS: usize = 2;
/// The most pods without their VFs that the default output names.
const MAX_LOST_PODS: usize = 5;

#[derive(Serialize)]
struct VfScreen<'a> {
    sums: Vec<SumRow<'a>>,
    namespaces: Shortened<&'a NamespaceUse>,
    rows: Shortened<ResourceOfNodeRow<'a>>,
    /// A node that does not offer the wanted number of VFs.
    differing_node: Option<&'a str>,
    lost_pods: Shortened<&'a PodProblem>,
}

#[derive(Serialize)]
struct SumRow<'a> {
    resource: &'a str,
    nodes: usize,
    capacity: i64,
    used: String,
    free: ColoredText,
}

#[derive(Serialize)]
struct ResourceOfNodeRow<'a> {
    node: &'a str,
    /// The resource without its prefix, which leaves room for the name of the node.
    resource: &'a str,
    capacity: i64,
    used: String,
    free: ColoredText,
    status: ColoredText,
    pod_lines: Vec<String>,
}

impl Report for VfReport {
    fn template(_: bool) -> &'static str {
        include_str!("report.txt")
    }

    fn screen(&self, is_wide: bool) -> impl Serialize {
        // The kubelet keeps the name of a resource that has left its node.
        let is_present =
            |row: &&NodeResource| row.counts.capacity > 0 || row.wanted > 0 || !row.pods.is_empty();
        let mut rows: Vec<&NodeResource> = self.nodes.iter().filter(is_present).collect();
        let present: BTreeSet<&str> = rows.iter().map(|row| &*row.resource).collect();
        let sums = self.resources.iter();
        let sums = sums.filter(|sum| !self.has_chosen_nodes || present.contains(&*sum.resource));
        let sums = sums.map(|sum| SumRow {
            resource: &sum.resource,
            nodes: sum.nodes,
            capacity: sum.counts.capacity,
            used: count_text(sum.counts.used),
            free: free_text(sum.counts.free),
        });
        if !is_wide && rows.len() > MAX_ROWS {
            rows.sort_by_key(|row| (row.ready, !differs(row), !row.cordoned, row.counts.free));
        }
        let pods = self.nodes.iter().flat_map(|row| &row.pods);
        let lost: BTreeSet<_> = pods.filter_map(|pod| pod.problem.as_ref()).collect();
        VfScreen {
            lost_pods: Shortened::new(Vec::from_iter(lost), MAX_LOST_PODS, is_wide),
            sums: sums.collect(),
            namespaces: Shortened::new(&self.namespaces, MAX_NAMESPACES, is_wide),
            rows: Shortened::new(rows, MAX_ROWS, is_wide).map(|row| node_row(row, is_wide)),
            differing_node: self
                .nodes
                .iter()
                .find(|row| differs(row))
                .map(|row| row.node.as_str()),
        }
    }
}

fn differs(row: &NodeResource) -> bool {
    row.wanted != row.counts.capacity
}

fn node_row(row: &NodeResource, is_wide: bool) -> ResourceOfNodeRow<'_> {
    ResourceOfNodeRow {
        node: &row.node,
        resource: row.resource.rsplit('/').next().unwrap_or_default(),
        capacity: row.counts.capacity,
        used: count_text(row.counts.used),
        free: free_text(row.counts.free),
        status: status_text(row),
        pod_lines: pod_lines(&row.pods, is_wide),
    }
}

fn count_text(count: Option<i64>) -> String {
    count.map_or_else(|| "?".to_owned(), |count| count.to_string())
}

fn free_text(free: Option<i64>) -> ColoredText {
    match free {
        Some(0) => ColoredText::warn("0"),
        _ => ColoredText::plain(count_text(free)),
    }
}

fn status_text(row: &NodeResource) -> ColoredText {
    let mut details = String::new();
    if row.cordoned {
        details.push_str(", cordoned");
    }
    if differs(row) {
        details = format!("{details}, {} wanted", row.wanted);
    }
    if !row.ready {
        ColoredText::bad(format!("NotReady{details}"))
    } else if details.is_empty() {
        ColoredText::plain("Ready")
    } else {
        ColoredText::warn(format!("Ready{details}"))
    }
}

/// Returns one line with the first pods, or a line for each VF in the wide output.
fn pod_lines(pods: &[PodUse], is_wide: bool) -> Vec<String> {
    let mut lines = Vec::new();
    if is_wide {
        for pod in pods {
            if pod.devices.is_empty() {
                lines.push(format!("{}: the pod names no VF", pod_text(pod)));
            }
            for vf in &pod.devices {
                lines.push(format!("{}/{}: {}", pod.namespace, pod.name, vf_text(vf)));
            }
        }
    } else if !pods.is_empty() {
        let mut names = ShortList::new(MAX_PODS);
        names.extend(pods.iter().map(pod_text));
        lines.push(names.join(", "));
    }
    lines
}

fn pod_text(pod: &PodUse) -> String {
    match pod.vfs {
        ..=1 => format!("{}/{}", pod.namespace, pod.name),
        count => format!("{}/{} ({count})", pod.namespace, pod.name),
    }
}

/// Describes a VF, such as `net1, VF 1 of ens1f0, 0000:18:02.1`.
fn vf_text(vf: &PodVf) -> String {
    let place = match (vf.vf_id, &vf.pf) {
        (Some(id), Some(pf)) => format!("VF {id} of {pf}"),
        _ => "unknown PF".to_owned(),
    };
    match &vf.interface {
        Some(interface) => format!("{interface}, {place}, {}", vf.pci_address),
        None => format!("{place}, {}", vf.pci_address),
    }
}
