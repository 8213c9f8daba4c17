//! Checks if the node rejected the pod because its device was missing. This happens after a restart of the node.

use super::facts::PodFacts;
use crate::cli::commands::explain::explanation::{Evidence, Explanation};

pub(super) fn explain(facts: &PodFacts) -> Vec<Explanation> {
    let status = facts.pod.status.as_ref();
    let reason = status.and_then(|status| status.reason.as_deref());
    if reason != Some("UnexpectedAdmissionError") {
        return Vec::new();
    }
    let message = status.and_then(|status| status.message.as_deref());
    vec![Explanation::problem(
        "The node rejected the pod, because a device was not available. The pod does not start again. Delete it, so that its controller \
         creates a new one.",
        vec![
            Evidence::new(&facts.object(), "status.reason", "UnexpectedAdmissionError"),
            Evidence::new(
                &facts.object(),
                "status.message",
                message.unwrap_or_default(),
            ),
        ],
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
    }
}
