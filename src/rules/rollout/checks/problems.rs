//! The checks whose findings the operator stores.

use super::{
    facts::CheckedNode,
    finding::{Finding, Severity},
    lost_pods::LostPod,
};
use crate::{
    api::{
        DEVICE_PLUGIN_LABEL,
        annotations::{ALLOCATION_MOVE, ALLOCATION_PROBLEM, DESIRED_STATE, DEVICE_ALLOCATION},
    },
    base::{field_error::annotation_path, text::one_line},
    rules::{
        model::{NodeSummary, allocation::AllocationMode},
        node::config_daemon::failures::SETTLING,
        rollout::{
            drain_decision::drain_request::{HIGHER_LIMIT, UNREACHABLE},
            terms::{NodePhase, moved_names::MovedName},
        },
    },
};

pub(crate) const RETIRED: &str = "Retired";
pub(super) const NODE: &str = "Node";
pub(super) const STATE: &str = "SriovNetworkNodeState";

/// Returns true if the report describes the NICs after the last change.
fn has_finished(it: &CheckedNode<'_>) -> bool {
    matches!(it.verdict.activity, NodePhase::Offering | NodePhase::Ready)
}

pub(super) fn find_outage(it: &CheckedNode<'_>) -> Vec<Finding> {
    let name = it.name;
    // A node with a failed config daemon is `Degraded` already, and its stored phase does not tell
    // a new leader if a reboot explains the outage.
    let is_missed = it.verdict.is_missed(it.state) && !it.verdict.phase.is_stall();
    Vec::from_iter(is_missed.then(|| Finding {
        headline: "nodes are NotReady, so they get no change:".into(),
        subject: if it.verdict.awaits_return(it.node, it.state) {
            format!("{name} ({UNREACHABLE})")
        } else {
            name.into()
        },
        // `explain node` has a question about each Node that is NotReady.
        ..Finding::default()
    }))
}

pub(super) fn find_lost_pods(it: &CheckedNode<'_>) -> Vec<Finding> {
    let finding = |pod: &LostPod| Finding {
        headline: "pods run without their VFs:".into(),
        subject: format!("{pod} on {}", it.name),
        text: pod.text(None),
        evidence: (STATE, "status.conditions[Impaired]".into(), pod.to_string()),
        fix: Some(pod.restart_command()),
        ..Finding::default()
    };
    it.lost_pods.iter().map(finding).collect()
}

pub(super) fn find_wait_without_vfs(it: &CheckedNode<'_>) -> Vec<Finding> {
    let waits = it.verdict.phase == NodePhase::WaitingWithoutVfs
        && !it.is_drain_blocked
        && !it.state.view().external;
    let request = it.state.drain_request(Some(it.node)).unwrap_or_default();
    Vec::from_iter(waits.then(|| Finding {
        headline: "nodes have lost their VFs, and wait for their turn to drain:".into(),
        subject: it.name.into(),
        text: format!(
            "The node has lost its VFs, and waits for its turn to drain. Wait, or {HIGHER_LIMIT}."
        ),
        evidence: (STATE, annotation_path(DESIRED_STATE), request.into()),
        remedy: Some(HIGHER_LIMIT.into()),
        inspect: Some("kubectl sriov status".into()),
        ..Finding::default()
    }))
}

pub(super) fn find_lost_links(it: &CheckedNode<'_>) -> Vec<Finding> {
    // The config daemon reports a NIC before its link is negotiated, and reports again only after
    // 30 seconds.
    let is_settled = has_finished(it) && it.verdict.has_lasted(SETTLING, it.now);
    let nics = it.state.details.without_link.iter().filter(|_| is_settled);
    let mut resources = it.state.vfs.iter();
    let is_offered = resources.any(|(name, _)| it.node.offered(None, name) != Some(0));
    let finding = |nics| Finding {
        severity: if is_offered {
            Severity::Problem
        } else {
            Severity::Warning
        },
        headline: "pods cannot reach other nodes:".into(),
        subject: format!("{} ({nics} has no link)", it.name),
        text: format!(
            "{nics} has no link, so pods cannot reach other nodes. Check the cable and the port \
             of the switch, and that the PF is up."
        ),
        evidence: (
            STATE,
            format!("status.interfaces[{nics}].linkSpeed"),
            "unknown".into(),
        ),
        ..Finding::default()
    };
    nics.map(finding).collect()
}

pub(super) fn find_missing_guids(it: &CheckedNode<'_>) -> Vec<Finding> {
    let nics = it.state.details.without_guids.iter();
    let finding = |nics| Finding {
        headline: "pods cannot start with InfiniBand VFs that have no GUID:".into(),
        subject: format!("{} ({nics})", it.name),
        // `explain node` has the remedy for each NIC.
        ..Finding::default()
    };
    nics.filter(|_| has_finished(it)).map(finding).collect()
}

pub(super) fn find_short_resources(it: &CheckedNode<'_>) -> Vec<Finding> {
    // A device plugin that has just started is still searching for the VFs. The failure of a node
    // already says why it offers too few.
    if it.command.has_new_plugin || it.verdict.phase.is_failure() {
        return Vec::new();
    }
    let findings = it.verdict.short.iter().map(|short| Finding {
        headline: "VFs exist, but pods cannot use all of them:".into(),
        subject: format!(
            "{} (offers {} of {} VFs of {})",
            it.name, short.offered, short.existing, short.resource
        ),
        // `explain node` searches for the cause in the pod and the ConfigMap of the device plugin.
        ..Finding::default()
    });
    findings.collect()
}

pub(super) fn find_refused_move(it: &CheckedNode<'_>) -> Vec<Finding> {
    let problem = it.node.allocation_problem();
    let problem = problem.filter(|_| it.verdict.activity != NodePhase::Unselected);
    Vec::from_iter(problem.map(|problem| Finding {
        headline: "nodes do not follow the device allocation of their pool:".into(),
        subject: format!("{} ({})", it.name, one_line(problem)),
        text: format!(
            "The node does not follow its pool, and uses {}: {problem}",
            it.node.allocation().target()
        ),
        evidence: (NODE, annotation_path(ALLOCATION_PROBLEM), problem.into()),
        inspect: Some("kubectl sriov plan".into()),
        ..Finding::default()
    }))
}

pub(super) fn find_moved_names(it: &CheckedNode<'_>) -> Vec<Finding> {
    const REMEDY: &str = "select the port with rootDevices in the policy. To accept the new port, \
        delete the SriovNetworkNodeState";
    let findings = it.state.origin.moved_names.iter().map(|moved| {
        let MovedName {
            name,
            resource,
            from,
            to,
        } = moved;
        let fact = one_line(&format!(
            "{resource} has followed the name {name} from {from} to {to}"
        ));
        Finding {
            headline: "resources have moved to other ports, so new pods use other cables:".into(),
            subject: format!("{} ({fact})", it.name),
            text: format!(
                "The resource {fact}, so new pods use another cable. To undo that, {REMEDY}."
            ),
            evidence: (STATE, "status.interfaces[*].name".into(), name.to_string()),
            remedy: Some(REMEDY.into()),
            inspect: Some(format!("kubectl sriov nics {}", it.name)),
            ..Finding::default()
        }
    });
    findings.collect()
}

/// Checks a Node that has no node state.
pub(crate) fn find_retired(name: &str, node: &NodeSummary) -> Option<Finding> {
    let mode = node.allocation().mode;
    if mode != AllocationMode::Dra || node.labels.get(DEVICE_PLUGIN_LABEL).is_some() {
        return None;
    }
    let fix = format!("kubectl annotate node {name} {DEVICE_ALLOCATION}- {ALLOCATION_MOVE}-");
    Some(Finding {
        check: RETIRED,
        node: name.into(),
        headline: "nodes without a config daemon keep the DRA driver and its classes deployed:"
            .into(),
        subject: name.into(),
        text: "The node has no config daemon, but keeps the DRA driver and its classes deployed. \
               Remove its annotations when no pod of the node has a VF."
            .into(),
        evidence: (
            NODE,
            annotation_path(DEVICE_ALLOCATION),
            mode.as_str().into(),
        ),
        remedy: Some(format!("when no pod of the node has a VF: {fix}")),
        fix: Some(fix),
        ..Finding::default()
    })
}
