//! Explains a pod that has failed. After a reboot, a node rejects a pod whose device is still
//! missing.

use super::{crash_log, facts::PodFacts, starting::stopped_containers};
use crate::cli::commands::explain::explanation::{Evidence, Explanation};

pub(super) fn explain(facts: &PodFacts) -> Vec<Explanation> {
    let status = facts.pod.status.as_ref();
    let reason = status.and_then(|status| status.reason.as_deref());
    if facts.phase() != "Failed" {
        return Vec::new();
    }
    // A pod with a reason was stopped by its node, and not by its program.
    let logs = crash_log::command(facts).filter(|_| reason.is_none());
    let text = match reason {
        Some("UnexpectedAdmissionError") => {
            "The node rejected the pod, because a device was not available."
        }
        Some("TopologyAffinityError") => {
            "The node rejected the pod, because no NUMA node has its VFs together with its CPUs and \
             memory. The scheduler does not know this, so a new pod can fail too. Request less, or \
             offer VFs on each NUMA node. If the pod can use the VFs of any NUMA node, set \
             excludeTopology: true in the policy."
        }
        _ if logs.is_some() => "The pod has failed. Read its log for the cause first.",
        _ => "The pod has failed.",
    };
    let mut owners = facts.pod.metadata.owner_references.iter().flatten();
    let remedy = if owners.any(|owner| owner.controller == Some(true)) {
        "Its controller replaces it if it still needs a pod, so you can delete this one."
    } else {
        "It has no controller, so delete it and create it again."
    };
    let message = status.and_then(|status| status.message.as_deref());
    let fields = [("status.reason", reason), ("status.message", message)]
        .into_iter()
        .filter_map(|(field, value)| Some(Evidence::message(&facts.object(), field, value?)));
    vec![Explanation::problem(
        &format!("{text} This pod does not start again. {remedy}"),
        fields.chain(stopped_containers(facts)).collect(),
        logs.unwrap_or_else(|| facts.kubectl(&format!("delete pod {}", facts.name))),
    )]
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cli::commands::explain::pod::tests::{change_pod, facts, problem};

    #[test]
    fn a_rejected_pod_has_to_be_deleted() {
        let mut facts = facts();
        assert_eq!(explain(&facts), []);
        change_pod(&mut facts, |pod| {
            pod["status"] = json!({"phase": "Failed", "reason": "UnexpectedAdmissionError", "message": "no devices"});
        });
        problem(
            &explain(&facts),
            &["no devices", "create it again", "delete pod app"],
        );
        change_pod(&mut facts, |pod| {
            pod["status"]["reason"] = json!("OutOfopenshift.io/fast");
        });
        problem(&explain(&facts), &["has failed", "OutOfopenshift.io/fast"]);
    }

    #[test]
    fn a_pod_that_fits_no_numa_node_needs_more_than_a_successor() {
        let mut facts = facts();
        change_pod(&mut facts, |pod| {
            pod["status"] = json!({"phase": "Failed", "reason": "TopologyAffinityError"});
            pod["metadata"]["ownerReferences"] = json!([
                {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "a", "uid": "1", "controller": true},
            ]);
        });
        problem(
            &explain(&facts),
            &["NUMA", "excludeTopology", "Its controller"],
        );
    }

    #[test]
    fn the_log_of_a_failed_program_comes_before_the_deletion() {
        let mut facts = facts();
        change_pod(&mut facts, |pod| {
            let container = json!({"name": "a", "state": {"terminated": {"exitCode": 1}}});
            pod["status"] = json!({"phase": "Failed", "containerStatuses": [container]});
        });
        problem(&explain(&facts), &["Read its log", "logs app -c a"]);
    }
}
