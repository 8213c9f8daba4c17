//! Checks that the pod of the device plugin or of the DRA driver runs.

use super::{
    crashes::explain_crashes,
    facts::{NodeFacts, name_of},
};
use crate::{
    cli::commands::explain::explanation::{Evidence, Explanation},
    rules::{
        model::allocation::AllocationMode,
        render::DEVICE_PLUGIN,
        workload::pod::{is_creating, why_not_running},
    },
};

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    answer(facts).into_iter().collect()
}

fn answer(facts: &NodeFacts) -> Option<Explanation> {
    let pod = facts.pod(DEVICE_PLUGIN)?;
    let mode = facts.judged()?.node.allocation().mode;
    let program = match mode {
        AllocationMode::DevicePlugin => "device plugin",
        AllocationMode::Dra => "DRA driver",
    };
    if let Some(crashes) = explain_crashes(facts, pod, program) {
        return Some(crashes);
    }
    let reason = why_not_running(pod).filter(|it| !is_creating(it) && !facts.is_new(pod))?;
    let name = name_of(pod);
    Some(Explanation::problem(
        &format!("The pod of the {program} does not run, so new pods get no VFs."),
        vec![Evidence::new(&format!("Pod {name}"), "status", reason)],
        facts.kubectl(&format!("describe pod {name}")),
    ))
}
