//! The warnings about running pods that a change harms in another way than by an eviction.

use std::collections::HashSet;

use super::{
    daemon_set_pods::PodOutcome, listed_pods::ListedPods, nodes::PlannedNode, report::PlanReport,
};
use crate::{base::text::ShortList, rules::node::config_daemon::NodeEffect};

/// Returns the warnings that the files add. `pods` is `None` if they are unknown, and each harm
/// that no drain announces is then a warning.
pub(super) fn find(report: &PlanReport, pods: Option<&ListedPods>) -> Vec<String> {
    let nodes = |is_wanted: &dyn Fn(&PlannedNode) -> bool| -> HashSet<&str> {
        let all = report.nodes.iter().filter(|it| is_wanted(it));
        all.map(|it| &*it.name).collect()
    };
    let drained = nodes(&PlannedNode::can_evict);
    let disturbed = nodes(&|node| {
        let mut added = report.pending.added_changes(node);
        node.disturbs_pods && added.any(|it| it.nic.is_some() || it.effect != NodeEffect::Configure)
    });
    let mut warnings = describe_shrinking(report, pods, &drained);
    warnings.extend(describe_moves(report, pods.is_some()));
    let staying = report.daemon_set_pods.iter();
    let restarting: ShortList = staying
        .filter(|it| it.outcome != PodOutcome::KeepsVf && disturbed.contains(&*it.node))
        .map(|it| format!("{}/{}", it.namespace, it.name))
        .collect();
    if !restarting.is_empty() {
        warnings.push(format!(
            "these pods can restart or lose their VFs: {}",
            restarting.join(", ")
        ));
    }
    let undrained = &disturbed - &drained;
    let harmed = pods.map(|pods| {
        let all = pods.disturbed.iter().map(|(pod, _)| pod);
        let running = all.filter(|it| undrained.contains(&*it.node) && !it.view(false).is_finished);
        let with_vfs = running.filter(|it| it.view_with_claims(false).has_virtual_functions);
        with_vfs
            .map(|it| format!("{}/{}", it.namespace, it.name))
            .collect()
    });
    if !undrained.is_empty() {
        warnings.extend(describe(
            "spec.disableDrain lets VFs change under running pods",
            harmed,
        ));
    }
    warnings
}

fn describe_shrinking(
    report: &PlanReport,
    pods: Option<&ListedPods>,
    drained: &HashSet<&str>,
) -> Vec<String> {
    let warnings = report.shrinking_resources.iter().filter_map(|row| {
        let nodes = report.pending.added_losses(row);
        let users = match pods {
            None if nodes.is_subset(drained) || !row.is_certain => return None,
            None => None,
            Some(pods) => {
                let all = pods.holders.iter();
                let own = all
                    .filter(|it| it.resource_name() == row.resource && nodes.contains(&*it.node));
                Some(
                    own.map(|it| format!("{}/{}", it.namespace, it.name))
                        .collect(),
                )
            }
        };
        let verb = match (row.is_certain, row.after) {
            (false, _) => "can shrink",
            (true, 0) => "disappears",
            (true, _) => "shrinks",
        };
        describe(&format!("the resource {} {verb}", row.resource), users)
    });
    warnings.collect()
}

/// Describes the VFs that leave a resource which does not shrink, as when two ranges are swapped.
fn describe_moves(report: &PlanReport, knows_pods: bool) -> Option<String> {
    let mut shrinking = HashSet::new();
    for row in report.shrinking_resources.iter().filter(|it| it.is_certain) {
        shrinking.extend(row.nodes.iter().map(|it| (&*it.name, &*row.resource)));
    }
    let is_added = |node: &str, resource: &str| {
        !shrinking.contains(&(node, resource)) && !report.pending.has_move(node, resource)
    };
    let mut nodes = report.nodes.iter();
    nodes.find(|node| {
        node.moved_resources
            .iter()
            .any(|it| is_added(&node.name, it))
    })?;
    let pods = report
        .moved_vf_pods
        .iter()
        .filter(|it| is_added(&it.node, it.resource_name()));
    let names = pods.map(|it| format!("{}/{}", it.namespace, it.name));
    describe(
        "VFs leave their resource without a drain",
        knows_pods.then(|| names.collect()),
    )
}

/// Returns no warning if the harm is known to reach no pod.
fn describe(harm: &str, pods: Option<ShortList>) -> Option<String> {
    match pods {
        None => Some(format!(
            "{harm}, and the plan cannot see which pods use the VFs"
        )),
        Some(pods) if pods.is_empty() => None,
        Some(pods) => Some(format!(
            "{harm}, and these pods use the VFs: {}",
            pods.join(", ")
        )),
    }
}
