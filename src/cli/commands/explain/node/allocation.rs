//! Explains if the node uses the DRA driver, how far its move is, and why it does not move.

use super::facts::{NodeFacts, name_of};
use crate::{
    base::field_error::annotation_path,
    cli::commands::explain::{
        events::last_event,
        explanation::{Evidence, Explanation},
    },
    k8s::pod::why_not_running,
    rules::{
        model::allocation::{
            ALLOCATION_MOVE, ALLOCATION_PROBLEM, AllocationMode, DEVICE_ALLOCATION, MoveStep,
            NodeAllocation,
        },
        render::DEVICE_PLUGIN,
    },
};

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    let Some(trouble) = facts.view(|view| view.trouble.clone()) else {
        return Vec::new();
    };
    let mode = trouble.allocation.mode;
    let kept = trouble.allocation_problem.map(|problem| {
        let text = format!(
            "The node does not follow its pool, and uses {}: {problem}",
            trouble.allocation.target()
        );
        Explanation::problem(
            &text,
            vec![show(facts, ALLOCATION_PROBLEM, &problem)],
            "sriov-operator plan".to_owned(),
        )
    });
    let state = match trouble.allocation.step {
        Some(step) => Some(explain_move(facts, trouble.allocation, step)),
        None => (mode == AllocationMode::Dra).then(|| {
            Explanation::information(
                "The DRA driver gives the VFs of the node to pods, so status.allocatable does not contain them.",
                vec![show(facts, DEVICE_ALLOCATION, mode.as_str())],
                format!("kubectl get resourceslices --field-selector spec.nodeName={}", facts.name),
            )
        }),
    };
    kept.into_iter().chain(state).collect()
}

fn show(facts: &NodeFacts, annotation: &str, value: &str) -> Evidence {
    Evidence::new(
        &format!("Node {}", facts.name),
        &annotation_path(annotation),
        value,
    )
}

fn explain_move(facts: &NodeFacts, allocation: NodeAllocation, step: MoveStep) -> Explanation {
    let mut evidence = vec![show(facts, ALLOCATION_MOVE, step.as_str())];
    let mut next = format!(
        "kubectl get pods --all-namespaces --field-selector spec.nodeName={}",
        facts.name
    );
    if let Some(pod) = facts.pod(DEVICE_PLUGIN).filter(|_| step != MoveStep::Drain) {
        let (name, reason) = (name_of(pod), why_not_running(pod));
        next = match reason {
            Some(_) => facts.kubectl(&format!("describe pod {name}")),
            None => facts.kubectl(&format!("logs {name} --all-containers --tail=100")),
        };
        evidence
            .extend(reason.map(|reason| Evidence::new(&format!("Pod {name}"), "status", reason)));
    }
    let event = last_event(&facts.events, |event| {
        event
            .reason
            .as_deref()
            .is_some_and(|reason| reason.starts_with("Drain") || reason == "NodeMoving")
    });
    let blocked = event.filter(|event| event.reason.as_deref() == Some("DrainBlocked"));
    let text = format!("The node moves to {}", allocation.target());
    match blocked.and_then(|event| event.message.as_deref()) {
        Some(message) => Explanation::problem(
            &format!("{text}, but is blocked: {message}"),
            evidence,
            next,
        ),
        None => Explanation::information(&format!("{text}."), evidence, next),
    }
}
