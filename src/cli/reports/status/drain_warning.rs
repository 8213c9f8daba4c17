//! Finds out if the replicas of the operator are in the way of `kubectl drain`, kured or an upgrade
//! of the cluster. Their PodDisruptionBudget allows the second eviction only after the first
//! replica has a ready successor, and these programs wait without a time limit.

use k8s_openapi::{
    api::core::v1::{PodSpec, PodTemplateSpec},
    apimachinery::pkg::apis::meta::v1::LabelSelector,
};
use kube::core::{Selector, SelectorExt};

use super::gather::StatusObjects;
use crate::{
    cli::input::cluster::operator_settings::is_operator,
    rules::{
        drain::replicas::{fits, tolerates_cordon},
        model::taint::CORDON_TAINT,
    },
};

/// Returns the warning about the drains of other programs, and its remedy.
pub(super) fn find(gathered: &StatusObjects) -> Option<(String, String)> {
    let deployments = gathered.deployments.read()?;
    let spec = deployments
        .iter()
        .find(|it| is_operator(it))?
        .spec
        .as_ref()?;
    let pod = spec.template.spec.as_ref()?;
    let replicas = usize::try_from(spec.replicas.unwrap_or(1)).ok()?;
    let nodes = gathered.nodes.read()?.iter();
    let fitting: Vec<&String> = nodes
        .filter_map(|(name, node)| fits(pod, name, node).then_some(name))
        .collect();
    let first = fitting.first()?;
    let count = fitting.len();
    let tolerates_cordon = tolerates_cordon(pod);
    let tolerate = format!(
        "add {{key: {CORDON_TAINT}, operator: Exists}} to operator.tolerations of the chart. \
         Without the chart, see docs/install/helm.md"
    );

    let has_budget = replicas > 1 && has_budget(gathered, &spec.template);
    if has_budget && count < replicas && needs_own_node(&spec.template, pod) {
        let mut remedy = format!("set the chart value operator.replicas to {count}");
        // Without the toleration, an evicted replica cannot return to end a cordon of its own.
        if count == 1 && !tolerates_cordon {
            remedy = format!("{remedy}, and {tolerate}");
        }
        let what = format!(
            "the PodDisruptionBudget of the operator blocks kubectl drain of node {first}, because \
             each of the {replicas} replicas needs its own node, and they fit only {count}"
        );
        return Some((what, remedy));
    }
    if has_budget && count == 1 && !tolerates_cordon {
        let what = format!(
            "the PodDisruptionBudget of the operator blocks kubectl drain of node {first}, because \
             the replicas fit no other node"
        );
        let remedy = format!("let them fit a second node, or {tolerate}");
        return Some((what, remedy));
    }
    (replicas > 0 && count > 1 && tolerates_cordon).then(|| {
        let what = format!(
            "the replicas of the operator fit {count} nodes, but tolerate a cordon. So an evicted \
             replica can return to the drained node, and stop with its reboot"
        );
        let remedy = format!(
            "upgrade the Helm release, so that the chart counts the nodes again. If \
             operator.tolerations covers {CORDON_TAINT}, change that value"
        );
        (what, remedy)
    })
}

/// Returns true if a budget selects the replicas. For a user who may not list the budgets, assumes
/// that of the chart.
fn has_budget(gathered: &StatusObjects, template: &PodTemplateSpec) -> bool {
    gathered.budgets.read().is_none_or(|budgets| {
        let mut specs = budgets.iter().filter_map(|budget| budget.spec.as_ref());
        specs.any(|spec| selects(spec.selector.as_ref(), template))
    })
}

/// Returns true if two replicas cannot share a node, because of their ports or an anti-affinity.
fn needs_own_node(template: &PodTemplateSpec, pod: &PodSpec) -> bool {
    let apart = pod.affinity.iter().flat_map(|it| &it.pod_anti_affinity);
    let mut terms = apart
        .flat_map(|it| &it.required_during_scheduling_ignored_during_execution)
        .flatten();
    pod.host_network == Some(true)
        || terms.any(|term| selects(term.label_selector.as_ref(), template))
}

fn selects(selector: Option<&LabelSelector>, template: &PodTemplateSpec) -> bool {
    let labels = template.metadata.as_ref().and_then(|it| it.labels.as_ref());
    let selector = selector.and_then(|it| Selector::try_from(it.clone()).ok());
    selector
        .zip(labels)
        .is_some_and(|(selector, labels)| selector.matches(labels))
}
