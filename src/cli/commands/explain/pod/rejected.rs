//! Explains a pod that has failed. After a reboot, a node rejects a pod whose device is still
//! missing.

use super::{facts::PodFacts, starting::stopped_containers};
use crate::cli::commands::explain::explanation::{Evidence, Explanation};

pub(super) fn explain(facts: &PodFacts) -> Vec<Explanation> {
    let status = facts.pod.status.as_ref();
    let reason = status.and_then(|status| status.reason.as_deref());
    if facts.phase() != "Failed" {
        return Vec::new();
    }
    let text = if reason == Some("UnexpectedAdmissionError") {
        "The node rejected the pod, because a device was not available."
    } else {
        "The pod has failed."
    };
    let message = status.and_then(|status| status.message.as_deref());
    let fields = [("status.reason", reason), ("status.message", message)]
        .into_iter()
        .filter_map(|(field, value)| Some(Evidence::message(&facts.object(), field, value?)));
    vec![Explanation::problem(
        &format!(
            "{text} It does not start again. Delete it, so that its controller creates a new one."
        ),
        fields.chain(stopped_containers(facts)).collect(),
        facts.kubectl(&format!("delete pod {}", facts.name)),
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
        problem(&explain(&facts), &["no devices", "delete pod app"]);
        change_pod(&mut facts, |pod| {
            pod["status"]["reason"] = json!("OutOfopenshift.io/fast");
        });
        problem(&explain(&facts), &["has failed", "OutOfopenshift.io/fast"]);
    }
}
