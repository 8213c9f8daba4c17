//! Checks that Multus has added the interfaces of the networks to a running pod, and that the pod still has their VFs.

use super::facts::{PodFacts, annotation};
use crate::{
    base::field_error::annotation_path,
    cli::commands::explain::{
        explanation::{Evidence, Explanation},
        pod_vfs,
    },
    k8s::pod::node_of,
    rules::node::multus::NETWORK_STATUS,
};

pub(super) fn explain(facts: &PodFacts) -> Vec<Explanation> {
    if !annotation(&facts.pod, NETWORK_STATUS).is_empty() {
        let state = facts.node_state.iter();
        return state
            .filter_map(|it| pod_vfs::explain(&facts.pod, it, facts.now))
            .collect();
    }
    if facts.networks.is_empty() || facts.phase() != "Running" {
        return Vec::new();
    }
    let node = node_of(&facts.pod).unwrap_or_default();
    vec![Explanation::problem(
        &format!(
            "Multus has not added the networks to the pod. Check that Multus runs on the node {node}, and create the pod again."
        ),
        vec![Evidence::new(
            &facts.object(),
            &annotation_path(NETWORK_STATUS),
            "missing",
        )],
        format!("kubectl get pods --all-namespaces --field-selector spec.nodeName={node}"),
    )]
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cli::commands::explain::pod::tests::{change_pod, facts, problem};

    #[test]
    fn a_pod_that_runs_without_its_networks_is_a_problem() {
        let mut facts = facts();
        assert_eq!(explain(&facts), []);
        change_pod(&mut facts, |pod| {
            pod["metadata"]["annotations"][NETWORK_STATUS] = json!("");
        });
        problem(&explain(&facts), &["Multus", "spec.nodeName=worker-1"]);
    }
}
