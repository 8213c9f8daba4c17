//! Explains why the pod does not start on its node.

use super::facts::PodFacts;
use crate::{
    cli::commands::explain::{
        events::last_event,
        explanation::{Evidence, Explanation},
    },
    rules::node::sandbox_errors,
};

/// The error of the SR-IOV CNI plugin for a pod without a device.
const WITHOUT_DEVICE: &str = "VF pci addr is required";

pub(super) fn explain(facts: &PodFacts) -> Vec<Explanation> {
    let spec = facts.pod.spec.as_ref();
    let node = spec.and_then(|spec| spec.node_name.as_deref());
    let warning = last_event(&facts.events, |event| {
        event.type_.as_deref() == Some("Warning")
    });
    let (Some(node), Some(warning), "Pending") = (node, warning, facts.phase()) else {
        return Vec::new();
    };
    let reason = warning.reason.as_deref().unwrap_or_default();
    let message = warning.message.as_deref().unwrap_or_default();
    let (text, next) = if message.contains(WITHOUT_DEVICE) {
        (
            "The pod does not start, because it has no device for one of its networks. Its containers must request the resource of the \
             network, and the NetworkAttachmentDefinition must name the resource.",
            facts.kubectl(&format!("get pod {} -o yaml", facts.name)),
        )
    } else {
        (
            "The pod does not start on its node.",
            format!("sriov-operator explain node/{node}"),
        )
    };
    let text = sandbox_errors::find(message).map_or_else(
        || text.to_owned(),
        |known| format!("{text} {}.", known.advice()),
    );
    let field = format!("the Event {reason}");
    vec![Explanation::problem(
        &text,
        vec![
            Evidence::new(&facts.object(), &field, message),
            Evidence::new(&facts.object(), "spec.nodeName", node),
        ],
        next,
    )]
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cli::{
        commands::explain::pod::tests::{change_pod, facts, object, problem},
        snapshot::readable::Readable,
    };

    #[test]
    fn the_last_warning_says_why_a_pod_does_not_start() {
        let mut facts = facts();
        let event = |time: &str, message: &str| {
            object(json!({
                "metadata": {}, "involvedObject": {}, "type": "Warning", "reason": "FailedCreatePodSandBox",
                "message": message, "lastTimestamp": format!("2027-01-15T{time}Z"),
            }))
        };
        let old = event("07:00:00", "no link");
        facts.events = Readable::Read(vec![event("07:30:00", "no address"), old]);
        assert_eq!(explain(&facts), [], "the pod runs");
        change_pod(&mut facts, |pod| pod["status"]["phase"] = json!("Pending"));
        let said = [
            "FailedCreatePodSandBox",
            "no address",
            "explain node/worker-1",
        ];
        problem(&explain(&facts), &said);
        facts.events = Readable::Read(vec![event("07:40:00", "load: VF pci addr is required")]);
        problem(&explain(&facts), &["has no device", "get pod app"]);
        facts.events = Readable::Read(vec![event(
            "07:50:00",
            r#"failed to find plugin "whereabouts" in path"#,
        )]);
        problem(&explain(&facts), &["lacks a plugin", "spec.ipam"]);
    }
}
