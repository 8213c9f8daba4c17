//! Checks that the config daemon runs on the node.

use std::collections::BTreeMap;

use kube::ResourceExt;

use super::{
    crashes::explain_failure,
    facts::{NodeFacts, name_of},
    labels::explain_unselected,
};
use crate::{
    caches::node_selector,
    cli::{
        commands::explain::explanation::{Evidence, Explanation},
        input::cluster::{judged_node::NodeWithVerdict, node::is_pod_new},
    },
    rules::{
        model::Nodes, render::CONFIG_DAEMON, rollout::terms::NodePhase,
        workload::pod::why_not_running,
    },
};

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    answer(facts).into_iter().collect()
}

fn answer(facts: &NodeFacts) -> Option<Explanation> {
    let object = format!("DaemonSet {CONFIG_DAEMON}");
    let Some(daemon_set) = facts.daemon_set.read()? else {
        return Some(Explanation::problem(
            "The operator has not deployed the config daemon, which configures the NICs.",
            vec![Evidence::new(&object, "metadata.name", "missing")],
            "kubectl sriov status".to_owned(),
        ));
    };
    let labels = facts.node()?.labels();
    let selector = node_selector(daemon_set).into_iter().flatten();
    let unmatched: BTreeMap<&str, &str> = selector
        .filter(|(key, value)| labels.get(*key) != Some(*value))
        .map(|(key, value)| (&**key, &**value))
        .collect();
    if !unmatched.is_empty() {
        let wanted = unmatched
            .iter()
            .map(|(key, value)| format!("{key}={value}"));
        let wanted = wanted.collect::<Vec<_>>().join(",");
        let selector = Evidence::new(&object, "spec.template.spec.nodeSelector", wanted);
        let is_control_plane = labels
            .keys()
            .any(|key| Nodes::CONTROL_PLANE_LABELS.contains(&key.as_str()));
        if is_control_plane && facts.state().is_none() {
            return Some(Explanation::information(
                "The config daemon does not run on this node of the control plane, which is normal.",
                vec![selector],
                "kubectl sriov nics".to_owned(),
            ));
        }
        return Some(explain_unselected(facts, &unmatched, selector));
    }
    facts.pods.read()?;
    let Some(pod) = facts.pod(CONFIG_DAEMON) else {
        // The node state of a new node can be some seconds older than the pod.
        let is_new = facts
            .judged()
            .is_some_and(|node| node.verdict.phase == NodePhase::Starting && !node.is_quiet());
        return Some(Explanation::new(
            !is_new,
            "The node has the right labels, but no pod of the config daemon.",
            vec![Evidence::new(&object, "status", "no pod for this node")],
            facts.kubectl(&format!("describe daemonset {CONFIG_DAEMON}")),
        ));
    };
    if let Some(failure) = explain_failure(facts, pod, "config daemon", "") {
        return Some(failure);
    }
    let name = name_of(pod);
    let reason = why_not_running(pod)?;
    let is_new = is_pod_new(pod, facts.now);
    let is_starting = is_new || facts.judged().is_some_and(NodeWithVerdict::is_starting);

    let evidence = vec![Evidence::new(&format!("Pod {name}"), "status", reason)];
    let next = facts.kubectl(&format!("describe pod {name}"));
    Some(if is_starting {
        Explanation::information("The pod of the config daemon starts.", evidence, next)
            .with_wait("the node waits for the pod of its config daemon")
    } else {
        Explanation::problem("The pod of the config daemon does not run.", evidence, next)
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        cli::{
            commands::explain::node::tests::{facts, problem},
            input::cluster::Readable,
        },
        testing::object,
    };

    #[test]
    fn a_node_without_a_config_daemon_is_explained() {
        let mut none = facts();
        none.daemon_set = Readable::Read(None);
        problem(&explain(&none), &["not deployed", "kubectl sriov status"]);

        let mut unlabeled = facts();
        unlabeled.node = Readable::Read(Some(object(json!({
            "metadata": {"name": "worker-1", "labels": {"kubernetes.io/os": "linux"}},
        }))));
        unlabeled.judge();
        let said = [
            "lacks a label",
            "node-role.kubernetes.io/worker=",
            "kubectl label --overwrite node worker-1 node-role.kubernetes.io/worker=",
        ];
        problem(&explain(&unlabeled), &said);

        unlabeled.state = Readable::Read(None);
        let labels = json!({"node-role.kubernetes.io/control-plane": ""});
        unlabeled.node = Readable::Read(Some(object(json!({"metadata": {"labels": labels}}))));
        unlabeled.judge();
        let normal = explain(&unlabeled).remove(0);
        assert!(
            !normal.is_problem && !normal.next.contains("label"),
            "{normal:?}"
        );

        let mut missing = facts();
        missing.pods = Readable::Read(Vec::new());
        missing.judge();
        problem(
            &explain(&missing),
            &["no pod of the config daemon", "describe daemonset"],
        );

        let mut broken = facts();
        broken.pods = Readable::Read(vec![object(json!({
            "metadata": {"name": "daemon-x", "labels": {"app": CONFIG_DAEMON}},
            "spec": {"containers": [], "nodeName": "worker-1"},
            "status": {"containerStatuses": [{
                "name": "daemon", "image": "x", "imageID": "", "ready": false, "restartCount": 0,
                "state": {"waiting": {"reason": "ImagePullBackOff"}},
            }]},
        }))]);
        broken.judge();
        problem(
            &explain(&broken),
            &["ImagePullBackOff", "describe pod daemon-x"],
        );
    }
}
