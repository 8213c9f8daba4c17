//! Explains a node that the selector of the config daemon does not select.

use std::collections::BTreeMap;

use super::facts::NodeFacts;
use crate::{
    base::{
        names::{check_label_key, check_label_value},
        text::quote,
    },
    cli::commands::explain::explanation::{Evidence, Explanation},
    rules::{model::pool::Pool, rollout::stored::StoredPool},
};

/// NVIDIA's Network Operator sets this label to `true` until the driver of a node is ready.
const NVIDIA_DRIVER_WAIT: &str = "network.nvidia.com/operator.mofed.wait";

/// `unmatched` has the labels of the selector that the node lacks, and `selector` quotes them.
pub(super) fn explain_unselected(
    facts: &NodeFacts,
    unmatched: &BTreeMap<&str, &str>,
    selector: Evidence,
) -> Explanation {
    // The label of a driver container is missing after each boot, and the rollout waits for its
    // return.
    let is_away = facts
        .judged()
        .is_some_and(|node| node.state.is_daemon_away() && node.verdict.is_in_rollout());
    let mut evidence = vec![selector];
    evidence.extend(unmatched.keys().map(|key| {
        let field = format!("metadata.labels[{key}]");
        let value = label(facts, key).map_or_else(|| "missing".to_owned(), quote);
        Evidence::new(&facts.node_name(), &field, value)
    }));
    let node = &facts.name;
    let has_value = |key: &str| unmatched.contains_key(key) && label(facts, key).is_some();
    let (cause, next) = if has_value(NVIDIA_DRIVER_WAIT) {
        (
            "NVIDIA's driver is not ready. Do not change the label, because the Network Operator \
             does. Check the pod of the driver.",
            format!("kubectl get pods --all-namespaces --field-selector spec.nodeName={node}"),
        )
    } else if unmatched.keys().any(|key| has_value(key)) {
        (
            "a label has another value. Find out who has set this value before you change it, or \
             change spec.configDaemonNodeSelector of the SriovOperatorConfig.",
            format!("kubectl get node {node} -o yaml --show-managed-fields"),
        )
    } else {
        let mut labels = lost_labels(facts);
        labels.retain(|key, _| !unmatched.contains_key(key.as_str()));
        let cause = if labels.is_empty() {
            "the node lacks a label. Label the node, or change spec.configDaemonNodeSelector of \
             the SriovOperatorConfig."
        } else {
            "the node lacks a label. It also lacks labels of its policies or its pool. Add all of \
             them at once, or the node can be drained and lose its VFs."
        };
        let lost = labels.iter().map(|(key, value)| (&**key, &**value));
        let all = unmatched
            .iter()
            .map(|(key, value)| (*key, *value))
            .chain(lost);
        let all: Vec<String> = all.map(|(key, value)| format!("{key}={value}")).collect();
        let all = all.join(" ");
        (
            cause,
            format!("kubectl label --overwrite node {node} {all}"),
        )
    };
    let text = format!("The config daemon does not run on the node, because {cause}");
    Explanation::new(!is_away, &text, evidence, next)
}

fn label<'a>(facts: &'a NodeFacts, key: &str) -> Option<&'a str> {
    facts.labels()?.get(key).map(String::as_str)
}

/// Returns the missing labels by which the policies in the spec and a pool have selected the node.
/// A node can write its node state, so only the keys of selectors count.
fn lost_labels(facts: &NodeFacts) -> BTreeMap<String, String> {
    let Some(state) = facts.judged().map(|node| &node.state) else {
        return BTreeMap::new();
    };
    let mut labels = BTreeMap::new();
    let selected_by = &state.origin.selected_by;
    for pool in facts.pools.read().into_iter().flatten() {
        let pool = StoredPool::from(pool.clone()).nodes;
        let own = pool.filter(|pool| selected_by.pools.contains(&**pool.name()));
        for key in own.iter().flat_map(Pool::label_keys) {
            let value = selected_by.labels.get(key);
            labels.extend(value.map(|value| (key.to_owned(), value.to_string())));
        }
    }
    for policy in facts.policies.read().into_iter().flatten() {
        let name = policy.metadata.name.as_deref().unwrap_or_default();
        if let Some(spec) = &policy.spec
            && state.written.policies.contains(name)
        {
            labels.extend(spec.node_selector.clone());
        }
    }
    labels.retain(|key, value| {
        let is_valid = check_label_key(key).is_ok() && check_label_value(value).is_ok();
        is_valid && label(facts, key).is_none()
    });
    labels
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        api::annotations::SPEC_ORIGIN,
        cli::commands::explain::node::{
            explain,
            tests::{change_node, change_state, facts, policy, problem},
        },
        testing::object,
    };

    #[test]
    fn a_node_that_registers_again_gets_all_its_labels_at_once() {
        let mut facts = facts();
        let mut fast = policy("fast", 10, &json!({"pfNames": ["ens1f0"]}));
        fast["spec"]["nodeSelector"] = json!({"sriov": "true", "$(reboot)": ""});
        let mut unused = policy("unused", 10, &json!({"vendor": "15b3"}));
        unused["spec"]["nodeSelector"] = json!({"gpu": "true"});
        facts.policies = facts.policies.map(|_| object(json!([fast, unused])));
        let spec = json!({"nodeSelector": {"matchLabels": {"rack": "a"}}});
        let pool = json!({"metadata": {"name": "p"}, "spec": spec});
        facts.pools = facts.pools.map(|_| vec![object(pool)]);
        let origin = json!({"selectedBy": {"pools": ["p"], "labels": {"rack": "a", "other": ""}}});
        change_state(&mut facts, |state| {
            state["metadata"]["annotations"][SPEC_ORIGIN] = origin.to_string().into();
        });
        change_node(&mut facts, |node| {
            node["metadata"]["labels"] = json!({"kubernetes.io/os": "linux"});
        });
        let answers = explain(&facts);
        problem(&answers, &["all of them at once"]);
        assert_eq!(
            answers[0].next,
            "kubectl label --overwrite node worker-1 node-role.kubernetes.io/worker= rack=a sriov=true"
        );
    }

    #[test]
    fn a_label_with_another_value_is_shown_and_not_overwritten() {
        for (key, said) in [
            (NVIDIA_DRIVER_WAIT, "driver is not ready"),
            ("a", "another value"),
        ] {
            let mut facts = facts();
            let pod = json!({"containers": [], "nodeSelector": {key: "false"}});
            let spec = json!({"selector": {}, "template": {"spec": pod}});
            facts.daemon_set = facts.daemon_set.map(|_| object(json!({"spec": spec})));
            change_node(&mut facts, |node| {
                node["metadata"]["labels"][key] = json!("true");
            });
            let answers = explain(&facts);
            problem(&answers, &[said, &format!("labels[{key}]"), r#"\"true\""#]);
            assert!(answers[0].next.starts_with("kubectl get"), "{answers:?}");
        }
    }
}
