//! Checks that Multus has added the interfaces of the networks to a running pod, and that the pod
//! still has their VFs.

use super::facts::{PodFacts, annotation};
use crate::{
    api::annotations::NETWORK_STATUS,
    base::{field_error::annotation_path, text::ShortList},
    cli::commands::explain::{
        explanation::{Evidence, Explanation},
        pod_vfs,
    },
    rules::workload::pod::node_of,
};

pub(super) fn explain(facts: &PodFacts) -> Vec<Explanation> {
    let vf_problem = facts
        .node_state
        .as_ref()
        .and_then(|state| pod_vfs::explain(&facts.pod, state, facts.now));
    explain_missing(facts)
        .into_iter()
        .chain(vf_problem)
        .collect()
}

/// Explains why the pod lacks the interface of a network.
fn explain_missing(facts: &PodFacts) -> Option<Explanation> {
    if facts.networks.is_empty() {
        return None;
    }
    if facts.uses_host_network() {
        return Some(Explanation::problem(
            "The pod uses the network of its node, so no CNI plugin adds an interface to it. \
             Remove hostNetwork or the networks \
             from the manifest of the pod.",
            vec![Evidence::new(&facts.object(), "spec.hostNetwork", true)],
            facts.kubectl(&format!("get pod {} -o yaml", facts.name)),
        ));
    }
    if facts.phase() != "Running" {
        return None;
    }
    let field = annotation_path(NETWORK_STATUS);
    if annotation(&facts.pod, NETWORK_STATUS).is_empty() {
        let node = node_of(&facts.pod).unwrap_or_default();
        return Some(Explanation::problem(
            &format!(
                "Multus has not added the networks to the pod. Check that Multus runs on the node \
                 {node}. With Cilium, set its \
                 Helm value cni.exclusive to false, because Cilium otherwise disables a running \
                 Multus. Then create the pod again."
            ),
            vec![Evidence::new(&facts.object(), &field, "missing")],
            format!("kubectl get pods --all-namespaces --field-selector spec.nodeName={node}"),
        ));
    }
    let missing: ShortList = facts
        .unattached_networks()
        .iter()
        .filter(|(namespace, name)| !is_without_resource(facts, namespace, name))
        .map(|(namespace, name)| format!("{namespace}/{name}"))
        .collect();
    if missing.is_empty() {
        return None;
    }
    let missing = missing.join(", ");
    Some(Explanation::problem(
        &format!(
            "The pod lacks an interface of {missing}. Multus reads the networks only when a pod \
             starts. If you added a network \
             later, create the pod again with it."
        ),
        vec![Evidence::new(
            &facts.object(),
            &field,
            format!("without {missing}"),
        )],
        facts.kubectl(&format!("describe pod {}", facts.name)),
    ))
}

/// Returns true if a network is known to need no device. Its CNI plugin may add no interface.
fn is_without_resource(facts: &PodFacts, namespace: &str, name: &str) -> bool {
    facts
        .networks
        .iter()
        .filter(|network| network.namespace == namespace && network.name == name)
        .filter_map(|network| network.nad.read()?.as_ref())
        .any(|nad| nad.resources().next().is_none())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        api::annotations::NETWORKS,
        cli::commands::explain::pod::tests::{change_pod, facts, problem},
    };

    #[test]
    fn a_pod_that_runs_without_its_networks_is_a_problem() {
        let mut facts = facts();
        assert_eq!(explain(&facts), []);
        change_pod(&mut facts, |pod| {
            pod["metadata"]["annotations"][NETWORK_STATUS] = json!("");
        });
        problem(
            &explain(&facts),
            &["Multus", "cni.exclusive", "spec.nodeName=worker-1"],
        );
        change_pod(&mut facts, |pod| pod["spec"]["hostNetwork"] = json!(true));
        let answers = explain(&facts);
        problem(&answers, &["spec.hostNetwork"]);
        assert!(!format!("{answers:?}").contains("Multus"));
    }

    #[test]
    fn each_selection_needs_its_own_interface() {
        assert!(facts().runs_with_all_interfaces());
        for (networks, said) in [
            ("fast,late", "without default/late"),
            ("fast,fast", "without default/fast"),
            ("other/fast", "without other/fast"),
        ] {
            let mut facts = facts();
            change_pod(&mut facts, |pod| {
                pod["metadata"]["annotations"][NETWORKS] = json!(networks);
            });
            problem(&explain(&facts), &[said]);
            assert!(!facts.runs_with_all_interfaces());
        }
    }
}
