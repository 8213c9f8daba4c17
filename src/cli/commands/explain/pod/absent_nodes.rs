//! Names the nodes that are meant for a waiting pod, but have lost their VFs or are out of service.
//! Their return harms no other pod, so it is the first advice.

use super::facts::{Obstacle, OfferingNode, PodFacts};
use crate::{
    base::text::ShortList, cli::commands::explain::explanation::Evidence,
    rules::model::vf_use::DeviceCounts,
};

pub(super) struct AbsentNodes {
    /// The reason, the fields and the next command.
    pub(super) answer: (String, Vec<Evidence>, String),
    /// True if the return of the first node lets the pod start, so that no other pod has to stop.
    pub(super) is_cause: bool,
}

/// Returns the nodes that should offer more VFs of the pod's resources than they do.
pub(super) fn find_without_vfs(
    facts: &PodFacts,
    nodes: &[OfferingNode],
    requested: &DeviceCounts,
) -> Option<AbsentNodes> {
    let prefix = format!("{}/", facts.resource_prefix);
    let of_vfs = || requested.keys().filter(|it| it.starts_with(&prefix));
    let mut short: Vec<(&OfferingNode, &String, i64)> = nodes
        .iter()
        .filter_map(|node| of_vfs().find_map(|it| Some((node, it, node.unmet(it)?))))
        .collect();
    let is_cause = |node: &OfferingNode| {
        node.obstacle(&facts.pod).is_none()
            && !has_room(node, requested, |it| node.offer(it))
            && has_room(node, requested, |it| {
                node.unmet(it).unwrap_or_else(|| node.offer(it))
            })
    };
    short.sort_by_key(|(node, ..)| !is_cause(node));
    let (first, resource, wanted) = *short.first()?;
    let is_cause = is_cause(first);
    let others: ShortList = short[1..].iter().map(|it| &it.0.name).collect();
    let mut text = format!(
        "The node {} should offer {wanted} of {resource}, but offers {}.",
        first.name,
        first.offer(resource)
    );
    if !others.is_empty() {
        text = format!("{text} VFs are also missing on {}.", others.join(", "));
    }
    if is_cause {
        text.push_str(" With its VFs, the node has enough free devices for the pod, so no other pod has to stop.");
    }
    let evidence = short.iter().map(|(node, resource, wanted)| {
        node.evidence(resource, &format!("but its node state has {wanted}"))
    });
    let next = format!("kubectl sriov explain node/{}", first.name);
    Some(AbsentNodes {
        answer: (text, evidence.collect(), next),
        is_cause,
    })
}

/// Returns a cordoned or unready node with enough free devices.
pub(super) fn find_out_of_service(
    facts: &PodFacts,
    nodes: &[OfferingNode],
    requested: &DeviceCounts,
) -> Option<AbsentNodes> {
    let complete = nodes.iter().filter(|it| it.lacking(requested).is_empty());
    let with_room = complete.filter_map(|node| {
        let obstacle = node
            .obstacle(&facts.pod)
            .filter(|it| Obstacle::is_passing(*it))?;
        has_room(node, requested, |it| node.offer(it)).then_some((node, obstacle))
    });
    let is_cordon = |obstacle| matches!(obstacle, Obstacle::Cordon);
    let (node, obstacle) = with_room.min_by_key(|(_, obstacle)| !is_cordon(*obstacle))?;
    let (name, reason) = (&node.name, obstacle.describe());
    let answer = (
        format!(
            "{name} has enough free devices for the pod, but {reason}. {}",
            obstacle.advise(name)
        ),
        vec![node.evidence(requested.keys().next()?, &format!("but {reason}"))],
        format!("kubectl sriov explain node/{name}"),
    );
    Some(AbsentNodes {
        answer,
        is_cause: is_cordon(obstacle),
    })
}

/// Returns true if the node has enough free devices with these offers.
fn has_room(node: &OfferingNode, requested: &DeviceCounts, offer: impl Fn(&str) -> i64) -> bool {
    let Some(used) = &node.used else {
        return false;
    };
    requested.iter().all(|(resource, count)| {
        offer(resource) - used.get(resource).copied().unwrap_or_default() >= *count
    })
}
