//! Explains why no node fits a whole pod, although each of its resources exists on some node. More
//! VFs cost a drain, so they are advised only if they would let the pod start.

use std::collections::BTreeSet;

use super::facts::{OfferingNode, PodFacts, without_prefix};
use crate::{
    base::text::ShortList, cli::commands::explain::explanation::Evidence,
    rules::model::vf_use::DeviceCounts,
};

/// The words of the scheduler for a lack of devices, from a device plugin and from a DRA driver.
const DEVICE_SHORTAGES: [&str; 2] = ["Insufficient ", "cannot allocate all claims"];

/// Returns the reason, the fields and the next command, or `None` if the devices are no obstacle.
/// `message` is that of the scheduler.
pub(super) fn explain(
    facts: &PodFacts,
    nodes: &[OfferingNode],
    requested: &DeviceCounts,
    message: &str,
) -> Option<(String, Vec<Evidence>, String)> {
    let usable = nodes
        .iter()
        .filter(|node| node.can_run(&facts.pod, requested));
    let usable: Vec<&OfferingNode> = usable.collect();
    if usable.is_empty() {
        return Some(explain_obstacles(facts, nodes, requested));
    }
    // The scheduler counts no devices for a pod that waits for a volume or a scheduling gate.
    if !DEVICE_SHORTAGES.iter().any(|it| message.contains(it)) {
        return None;
    }
    // Without the permission to list pods, nobody knows which devices are free.
    let examined: Vec<(&OfferingNode, DeviceCounts)> = usable
        .iter()
        .filter_map(|node| Some((*node, find_shortage(node, requested)?)))
        .collect();
    let (first, _) = examined.first()?;
    if let Some((free, _)) = examined.iter().find(|(_, shortage)| shortage.is_empty()) {
        // With such rules, the shortages can be those of other nodes.
        return explain_other_shortages(free, requested, message).filter(|_| !has_pod_rules(facts));
    }
    let short: BTreeSet<&String> = examined.iter().flat_map(|it| it.1.keys()).collect();
    let needs = short.iter().map(|it| format!("{} of {it}", requested[*it]));
    let none = if examined.len() == usable.len() {
        "no node has".to_owned()
    } else {
        format!("none of the first {} nodes has", examined.len())
    };
    let evidence = examined.iter().flat_map(|(node, shortage)| {
        shortage.iter().map(|(resource, lacking)| {
            let offered = node.offered[resource];
            let used = offered + lacking - requested[resource];
            node.evidence(resource, &format!("of which pods use {used}"))
        })
    });
    let others = find_other_shortages(message, requested, usable.len());
    Some((
        format!(
            "The pod needs {}, and {none} so many free. {}",
            needs.collect::<ShortList>().join(" and "),
            advise(facts, requested, &examined, others)
        ),
        evidence.collect(),
        list_pods(first),
    ))
}

/// Explains why the pod does not get a node that has enough free devices.
fn explain_other_shortages(
    node: &OfferingNode,
    requested: &DeviceCounts,
    message: &str,
) -> Option<(String, Vec<Evidence>, String)> {
    let others = find_other_shortages(message, requested, 1);
    let text = format!(
        "{} has enough free devices for the pod, but nodes lack {}. Request less, or stop other \
         pods there.",
        node.name,
        others.join(" and ")
    );
    (!others.is_empty()).then(|| (text, Vec::new(), list_pods(node)))
}

fn list_pods(node: &OfferingNode) -> String {
    format!(
        "kubectl get pods --all-namespaces --field-selector spec.nodeName={}",
        node.name
    )
}

/// Names the obstacle of each node. The nodes with all resources come first.
fn explain_obstacles(
    facts: &PodFacts,
    nodes: &[OfferingNode],
    requested: &DeviceCounts,
) -> (String, Vec<Evidence>, String) {
    let mut nodes: Vec<&OfferingNode> = nodes.iter().collect();
    nodes.sort_by_cached_key(|node| node.lacking(requested).len());
    let all = requested.keys().collect::<ShortList>().join(" and ");
    let complete = nodes.iter().filter(|it| it.lacking(requested).is_empty());
    let obstacles = complete.filter_map(|it| Some((it.obstacle(&facts.pod)?, &it.name)));
    let text = if let Some((obstacle, node)) = obstacles.min_by_key(|it| !it.0.is_passing()) {
        format!(
            "The pod cannot run on the nodes that offer {all}. {}",
            obstacle.advise(node)
        )
    } else {
        format!(
            "No node offers {all} together. Remove a network or a request from the pod, or let \
             one node get all these resources."
        )
    };
    let evidence = nodes.iter().filter_map(|node| {
        let reason = match &node.lacking(requested)[..] {
            [] => node.obstacle(&facts.pod)?.describe(),
            lacking => format!("it does not offer {}", lacking.join(" and ")),
        };
        let offered = requested.keys().find(|it| node.offered.contains_key(*it))?;
        Some(node.evidence(offered, &format!("but {reason}")))
    });
    (
        text,
        evidence.collect(),
        "kubectl get nodes --show-labels".to_owned(),
    )
}

/// Returns how many free devices of each resource a node lacks, or `None` if its pods are unknown.
fn find_shortage(node: &OfferingNode, requested: &DeviceCounts) -> Option<DeviceCounts> {
    let used = node.used.as_ref()?;
    let lacking = requested.iter().map(|(resource, count)| {
        let free = node.offered[resource] - used.get(resource).copied().unwrap_or_default();
        (resource.clone(), count.saturating_sub(free))
    });
    Some(lacking.filter(|(_, count)| *count > 0).collect())
}

/// Returns the shortages other than devices, if they can be those of all usable nodes. The
/// scheduler counts the nodes for each one, as in `3 Insufficient cpu`, but does not name them.
fn find_other_shortages<'a>(
    message: &'a str,
    devices: &DeviceCounts,
    nodes: usize,
) -> Vec<&'a str> {
    // The later sentences are about claims and preemption. No name has a blank after a period.
    let reasons = message.split(". ").next().unwrap_or_default();
    let reasons = reasons
        .split([':', ','])
        .map(|it| it.trim().trim_end_matches('.'));
    let found = reasons.filter_map(|reason| {
        let (count, reason) = reason.split_once(' ')?;
        let resource = match reason {
            "Too many pods" => "room for pods",
            _ if reason.contains("free ports") => "free ports",
            _ => reason.strip_prefix("Insufficient ")?,
        };
        Some((count.parse::<u32>().ok()? as usize, resource))
    });
    let (counts, resources): (Vec<usize>, Vec<&str>) =
        found.filter(|(_, it)| !devices.contains_key(*it)).unzip();
    if counts.iter().sum::<usize>() < nodes {
        return Vec::new();
    }
    resources
}

/// Returns the way out. `others` are the shortages that each node can have too.
fn advise<'a>(
    facts: &PodFacts,
    requested: &DeviceCounts,
    examined: &'a [(&OfferingNode, DeviceCounts)],
    mut others: Vec<&'a str>,
) -> String {
    let prefix = format!("{}/", facts.resource_prefix);
    let is_vf = |resource: &&String| resource.starts_with(&prefix);
    let has_enough =
        |node: &OfferingNode| requested.iter().all(|(it, count)| node.offer(it) >= *count);
    let (first_way, second_way) = if examined.iter().any(|it| has_enough(it.0)) {
        ("Stop other pods", "stop other pods")
    } else {
        ("Request fewer devices", "request fewer")
    };
    if !examined
        .iter()
        .flat_map(|it| it.1.keys())
        .any(|it| is_vf(&it))
    {
        return format!("{first_way}. More VFs would not help.");
    }
    let of_vfs = examined
        .iter()
        .filter(|it| it.1.keys().all(|it| is_vf(&it)));
    let mut of_vfs = of_vfs.peekable();
    if of_vfs.peek().is_none() {
        let short = examined.iter().flat_map(|it| it.1.keys());
        let foreign: BTreeSet<&str> = short.filter(|it| !is_vf(it)).map(String::as_str).collect();
        others.extend(foreign);
    }
    if !others.is_empty() {
        return format!(
            "{first_way}. More VFs alone may not help, because nodes also lack {}.",
            others.join(" and ")
        );
    }
    let can_grow = |(node, shortage): &(&OfferingNode, DeviceCounts)| {
        let mut short = shortage.iter();
        node.spare.as_ref().is_none_or(|spare| {
            short.all(|(resource, count)| spare.get(without_prefix(resource)) >= Some(count))
        })
    };
    if !of_vfs.any(can_grow) {
        return format!("{first_way}, or add a NIC, because the NICs support no more VFs.");
    }
    // The scheduler checks these rules only for a node that has enough devices.
    let condition = if has_pod_rules(facts) {
        " First check that the pod's affinity to other pods and its spread allow these nodes."
    } else {
        ""
    };
    format!(
        "Increase numVfs in the policy, and extend its range in pfNames if it has one. This \
         drains its nodes. Or {second_way}.{condition}"
    )
}

/// Returns true if other pods decide about the nodes of the pod.
fn has_pod_rules(facts: &PodFacts) -> bool {
    facts.pod.spec.as_ref().is_some_and(|spec| {
        let affinity = spec.affinity.as_ref();
        affinity.is_some_and(|it| it.pod_affinity.is_some() || it.pod_anti_affinity.is_some())
            || spec.topology_spread_constraints.is_some()
    })
}
