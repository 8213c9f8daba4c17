//! Explains if the node uses the DRA driver, and how far its move is.

use super::facts::{NodeFacts, name_of};
use crate::{
    api::annotations::{ALLOCATION_MOVE, DEVICE_ALLOCATION},
    base::field_error::annotation_path,
    cli::{
        commands::explain::explanation::{Evidence, Explanation},
        input::cluster::judged_node::NodeWithVerdict,
    },
    rules::{
        model::allocation::{AllocationMode, MoveStep},
        render::DEVICE_PLUGIN,
        workload::pod::why_not_running,
    },
};

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    let Some(judged) = facts.judged() else {
        return Vec::new();
    };
    let allocation = judged.node.allocation();
    let mode = allocation.mode;
    let state = match allocation.step {
        Some(step) => Some(explain_move(facts, judged, step)),
        None => (mode == AllocationMode::Dra).then(|| {
            Explanation::information(
                "The DRA driver gives the VFs of the node to pods, so status.allocatable does not contain them.",
                vec![show(facts, DEVICE_ALLOCATION, mode.as_str())],
                format!("kubectl get resourceslices --field-selector spec.nodeName={}", facts.name),
            )
        }),
    };
    Vec::from_iter(state)
}

fn show(facts: &NodeFacts, annotation: &str, value: &str) -> Evidence {
    Evidence::new(&facts.node_name(), &annotation_path(annotation), value)
}

fn explain_move(facts: &NodeFacts, judged: &NodeWithVerdict, step: MoveStep) -> Explanation {
    let mut evidence = vec![show(facts, ALLOCATION_MOVE, step.as_str())];
    let mut next = format!(
        "kubectl get pods --all-namespaces --field-selector spec.nodeName={}",
        facts.name
    );
    if let Some(pod) = facts.pod(DEVICE_PLUGIN)
        && step != MoveStep::Drain
    {
        let name = name_of(pod);
        let reason = why_not_running(pod);
        next = match reason {
            Some(_) => facts.kubectl(&format!("describe pod {name}")),
            None => facts.kubectl(&format!("logs {name} --all-containers --tail=100")),
        };
        evidence
            .extend(reason.map(|reason| Evidence::new(&format!("Pod {name}"), "status", reason)));
    }
    let text = format!("The node moves to {}", judged.node.allocation().target());
    match judged.blocked_drain() {
        Some(message) => Explanation::problem(
            &format!("{text}, but is blocked: {message}"),
            evidence,
            next,
        ),
        None => Explanation::information(&format!("{text}."), evidence, next),
    }
}
