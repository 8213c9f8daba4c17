//! Explains why the scheduler finds no node for the pod.

use super::{
    absent_nodes,
    facts::{OfferingNode, PodFacts, without_prefix},
    fit,
};
use crate::{
    cli::commands::explain::explanation::{Evidence, Explanation, MAX_EVIDENCE},
    rules::{
        model::vf_use::{DeviceCounts, requested_devices},
        node::dra::CLASS_PREFIX,
        workload::pod::{node_of, unscheduled},
    },
};

pub(super) fn explain(facts: &PodFacts) -> Vec<Explanation> {
    let Some(condition) = unscheduled(&facts.pod) else {
        return explain_unseen(facts).into_iter().collect();
    };
    let message = condition.message.as_deref().unwrap_or_default();
    let scheduler = Evidence::message(&facts.object(), "status.conditions[PodScheduled]", message);
    let requested = requested_devices(&facts.pod);
    let mut answers = Vec::new();
    if let Some(nodes) = facts.nodes.read() {
        answers = explain_devices(facts, nodes, &requested, message);
    }
    let missing = answers.into_iter().map(|(text, mut evidence, next)| {
        // The message of the scheduler must not be cut off after many nodes.
        evidence.truncate(MAX_EVIDENCE - 1);
        evidence.push(scheduler.clone());
        Explanation::problem(&text, evidence, next)
    });
    let missing: Vec<Explanation> = missing.collect();
    if !missing.is_empty() {
        return missing;
    }
    vec![Explanation::problem(
        &format!("The pod waits for a node. The scheduler says: {message}"),
        vec![scheduler],
        facts.kubectl(&format!("describe pod {}", facts.name)),
    )]
}

/// Returns the reason, the fields and the next command of each answer. The advice to stop pods or
/// to drain nodes is left out if an uncordon or the missing VFs of a node are enough.
fn explain_devices(
    facts: &PodFacts,
    nodes: &[OfferingNode],
    requested: &DeviceCounts,
    message: &str,
) -> Vec<(String, Vec<Evidence>, String)> {
    let of_resource = |it: &String| explain_resource(facts, nodes, it);
    let mut answers: Vec<_> = requested.keys().filter_map(of_resource).collect();
    if answers.is_empty() && !requested.is_empty() {
        answers.extend(fit::explain(facts, nodes, requested, message));
    }
    if answers.is_empty() {
        return answers;
    }
    if nodes.iter().any(|it| it.can_run(&facts.pod, requested))
        && let Some(nodes) = absent_nodes::find_out_of_service(facts, nodes, requested)
    {
        if nodes.is_cause {
            answers.clear();
        }
        answers.insert(0, nodes.answer);
    }
    if let Some(nodes) = absent_nodes::find_without_vfs(facts, nodes, requested) {
        if nodes.is_cause {
            answers.clear();
        }
        answers.push(nodes.answer);
    }
    answers
}

/// Explains a pod about which no scheduler has decided.
fn explain_unseen(facts: &PodFacts) -> Option<Explanation> {
    if facts.phase() != "Pending" || node_of(&facts.pod).is_some() {
        return None;
    }
    let answer = Explanation::information(
        "The pod has no node yet.",
        vec![Evidence::new(&facts.object(), "spec.nodeName", "missing")],
        facts.kubectl(&format!("describe pod {}", facts.name)),
    );
    Some(answer.with_wait("the pod waits for the scheduler"))
}

/// Explains why no node offers a resource: the reason, the fields and the next command.
fn explain_resource(
    facts: &PodFacts,
    nodes: &[OfferingNode],
    resource: &str,
) -> Option<(String, Vec<Evidence>, String)> {
    // The devices of a DRA driver are not in `status.allocatable`. Only those of DRA pools are
    // known.
    let mut classes = facts
        .extended_classes
        .iter()
        .filter(|class| !class.name.starts_with(CLASS_PREFIX));
    if let Some(class) = classes.find(|class| class.extended_resource.as_deref() == Some(resource))
    {
        let object = format!("DeviceClass {}", class.name);
        return Some((
            format!(
                "The pod waits for a node. A DRA driver can offer {resource} through the \
                 {object}, so check its devices too."
            ),
            vec![Evidence::new(
                &object,
                "spec.extendedResourceName",
                resource,
            )],
            "kubectl get resourceslices".to_owned(),
        ));
    }
    if nodes.iter().any(|node| node.offered.contains_key(resource)) {
        return None;
    }
    explain_prefix(facts, nodes, resource).or_else(|| Some(explain_missing(facts, resource)))
}

/// Names the resource that the nodes offer with another prefix.
fn explain_prefix(
    facts: &PodFacts,
    nodes: &[OfferingNode],
    resource: &str,
) -> Option<(String, Vec<Evidence>, String)> {
    let (node, (offered, count)) = nodes.iter().find_map(|node| {
        let mut offered = node.offered.iter();
        Some((
            node,
            offered.find(|(it, _)| without_prefix(it) == without_prefix(resource))?,
        ))
    })?;
    Some((
        format!(
            "The pod requests {resource}, but the nodes offer {offered}. Correct the prefix in the pod or in its \
             NetworkAttachmentDefinition, and create the pod again."
        ),
        vec![Evidence::new(
            &format!("Node {}", node.name),
            &format!("status.allocatable[{offered}]"),
            count,
        )],
        facts.kubectl(&format!("get pod {} -o yaml", facts.name)),
    ))
}

/// Explains why no node offers a resource.
fn explain_missing(facts: &PodFacts, resource: &str) -> (String, Vec<Evidence>, String) {
    let nodes = Evidence::new(
        "Nodes",
        &format!("status.allocatable[{resource}]"),
        "missing",
    );
    let name = without_prefix(resource);
    let policies = facts.policies.read();
    let policy = policies
        .into_iter()
        .flatten()
        .find(|policy| {
            policy
                .spec
                .as_ref()
                .is_some_and(|spec| spec.resource_name == name)
        })
        .and_then(|policy| policy.metadata.name.as_deref());
    match (policies, policy) {
        (_, Some(policy)) => (
            format!(
                "No node offers {resource}. The policy {policy} creates it, but selects no node or is not applied yet."
            ),
            vec![
                nodes,
                Evidence::new(
                    &format!("SriovNetworkNodePolicy {policy}"),
                    "spec.resourceName",
                    name,
                ),
            ],
            "kubectl sriov status".to_owned(),
        ),
        (Some(_), None) => (
            format!("No node offers {resource}, and no policy creates it."),
            vec![
                nodes,
                Evidence::new(
                    "SriovNetworkNodePolicies",
                    "spec.resourceName",
                    format!("without {name}"),
                ),
            ],
            facts.operator_kubectl("get sriovnetworknodepolicies -o yaml"),
        ),
        (None, None) => (
            format!("No node offers {resource}."),
            vec![nodes],
            "kubectl sriov status".to_owned(),
        ),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::{Value, json};

    use super::*;
    use crate::{
        api::annotations::{DEVICE_ALLOCATION, DRA_DEVICES},
        cli::{
            commands::explain::pod::tests::{change_pod, facts, problem},
            input::cluster::Readable,
        },
        rules::model::allocation::AllocationMode,
        testing::{messages, object},
    };

    const RESOURCE: &str = "openshift.io/fast";

    /// Returns facts about a pod without a node, and about a node with 4 devices.
    fn pending(used: i64) -> PodFacts {
        let mut facts = facts();
        assert_eq!(explain(&facts), []);
        change_pod(&mut facts, |pod| {
            let condition = json!({"type": "PodScheduled", "status": "False", "message": messages::newest("vfs")});
            pod["status"] = json!({"phase": "Pending", "conditions": [condition]});
        });
        let node = json!({
            "metadata": {"name": "worker-1", "labels": {"rack": "a"}},
            "status": {"allocatable": {RESOURCE: "4"}},
        });
        let mut node =
            OfferingNode::new(object(node), &requested_devices(&facts.pod), &[]).unwrap();
        node.used = Some(DeviceCounts::from([(RESOURCE.to_owned(), used)]));
        facts.nodes = Readable::Read(vec![node]);
        facts
    }

    #[test]
    fn a_pod_waits_for_a_device() {
        let said = [
            "no node has so many free",
            "extend its range in pfNames",
            "4, of which pods use 4",
            "spec.nodeName=worker-1",
        ];
        problem(&explain(&pending(4)), &said);
        problem(
            &explain(&pending(3)),
            &["The scheduler says: 0/2", "0/2 nodes"],
        );
    }

    #[test]
    fn a_pod_cannot_run_where_the_devices_are() {
        let mut facts = pending(0);
        change_pod(&mut facts, |pod| {
            pod["spec"]["nodeSelector"] = json!({"rack": "b"});
        });
        problem(
            &explain(&facts),
            &["cannot run on the nodes", "spec.nodeSelector"],
        );
    }

    /// Returns the answer for a pod of which each node uses all 4 devices of its resources.
    fn answer(pod: &Value, nodes: &[(&[&str], Value)], spare: i64) -> String {
        let mut facts = pending(0);
        change_pod(&mut facts, |it| json_patch::merge(it, pod));
        let node = |(resources, spec): &(&[&str], Value)| {
            let all: BTreeMap<&str, &str> = resources.iter().map(|it| (*it, "4")).collect();
            let node = json!({"metadata": {"name": "a", "labels": {"size": "8"}}, "spec": spec, "status": {"allocatable": all}});
            let mut node = OfferingNode::new(object(node), &requested_devices(&facts.pod), &[])?;
            node.used = Some(node.offered.clone());
            node.spare = Some([("fast".into(), spare), ("slow".into(), spare)].into());
            Some(node)
        };
        facts.nodes = Readable::Read(nodes.iter().filter_map(node).collect());
        json!(explain(&facts)).to_string()
    }

    #[test]
    fn more_vfs_are_advised_only_if_they_let_the_whole_pod_start() {
        const SLOW: &str = "openshift.io/slow";
        const GPU: &str = "nvidia.com/gpu";
        let also = |other: &str| json!({"spec": {"containers": [{"name": "a", "resources": {"requests": {RESOURCE: "1", other: "1"}}}]}});
        let affinity = |operator: &str| {
            let term = json!({"matchExpressions": [{"key": "size", "operator": operator, "values": ["4"]}]});
            let required = json!({"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}});
            json!({"spec": {"affinity": {"nodeAffinity": required}}})
        };
        let plain = || vec![(&[RESOURCE][..], json!({}))];
        let tainted = || {
            vec![(
                &[RESOURCE][..],
                json!({"taints": [{"key": "ran", "effect": "NoSchedule"}]}),
            )]
        };
        let cordoned = || vec![(&[RESOURCE][..], json!({"unschedulable": true}))];
        let tolerating = || json!({"spec": {"tolerations": [{"operator": "Exists"}]}});
        let apart = vec![(&[RESOURCE][..], json!({})), (&[SLOW][..], json!({}))];
        let advice = "Increase numVfs";
        for (pod, nodes, spare, said) in [
            (json!({}), plain(), 1, advice),
            (json!({}), plain(), 0, "support no more VFs"),
            (also(SLOW), apart, 9, "it does not offer openshift.io/slow"),
            (
                also(SLOW),
                vec![(&[RESOURCE, SLOW][..], json!({}))],
                9,
                advice,
            ),
            (
                also(GPU),
                vec![(&[RESOURCE, GPU][..], json!({}))],
                9,
                "also lack nvidia.com/gpu",
            ),
            (json!({}), tainted(), 9, "the taint ran"),
            (tolerating(), tainted(), 9, advice),
            (json!({}), cordoned(), 9, "cordoned"),
            (tolerating(), cordoned(), 9, advice),
            (affinity("Lt"), plain(), 9, "node affinity"),
            (affinity("Gt"), plain(), 9, advice),
        ] {
            let answer = answer(&pod, &nodes, spare);
            assert!(answer.contains(said), "{said} in {answer}");
            assert_eq!(answer.contains(advice), said == advice, "{answer}");
        }
    }

    #[test]
    fn the_messages_of_each_recorded_scheduler_give_the_same_advice() {
        for (situation, said) in [
            ("vfs", "Increase numVfs"),
            ("vfs-beside-a-taint", "Increase numVfs"),
            ("vfs-beside-a-cordon", "Increase numVfs"),
            ("vfs-and-cpus", "nodes also lack cpu.\""),
            ("vfs-and-gpus", "nodes also lack nvidia.com/gpu.\""),
            ("vfs-and-room", "nodes also lack room for pods.\""),
            ("vfs-and-ports", "nodes also lack free ports.\""),
            ("volume", "The scheduler says"),
            ("gate", "The scheduler says"),
        ] {
            for message in messages::all(situation) {
                let condition =
                    json!({"type": "PodScheduled", "status": "False", "message": message});
                let pod = json!({"status": {"conditions": [condition]}});
                let answer = answer(&pod, &[(&[RESOURCE], json!({}))], 9);
                assert!(answer.contains(said), "{said} in {answer}");
            }
        }
    }

    #[test]
    fn no_node_offers_the_resource() {
        let mut facts = pending(0);
        facts.nodes = Readable::Read(Vec::new());
        problem(&explain(&facts), &["no policy creates it"]);
        facts.policies = Readable::Read(vec![object(json!({
            "metadata": {"name": "p"},
            "spec": {"resourceName": "fast", "numVfs": 4, "nicSelector": {}, "nodeSelector": {}},
        }))]);
        problem(
            &explain(&facts),
            &["The policy p creates it", "kubectl sriov status"],
        );
    }

    #[test]
    fn a_wrong_prefix_is_named_and_unknown_nodes_do_not_hide_the_scheduler() {
        let mut facts = pending(0);
        let node = json!({"metadata": {"name": "a"}, "status": {"allocatable": {"example.com/fast": "4", "example.com/x": "1"}}});
        let node = OfferingNode::new(object(node), &requested_devices(&facts.pod), &[]);
        facts.nodes = Readable::Read(node.into_iter().collect());
        problem(
            &explain(&facts),
            &["requests openshift.io/fast, but the nodes offer example.com/fast"],
        );
        facts.nodes = Readable::from_failure("denied");
        problem(&explain(&facts), &["The scheduler says: 0/2"]);
    }

    #[test]
    fn a_resource_of_a_dra_driver_is_not_judged_by_the_nodes() {
        let mut facts = pending(0);
        facts.nodes = Readable::Read(Vec::new());
        let class =
            json!({"metadata": {"name": "fast"}, "spec": {"extendedResourceName": RESOURCE}});
        facts.extended_classes = vec![object(class)];
        let answers = explain(&facts);
        problem(&answers, &["DeviceClass fast", "0/2 nodes"]);
        assert!(!format!("{answers:?}").contains("allocatable"));
    }

    #[test]
    fn devices_that_a_node_reported_earlier_are_not_offered() {
        let published = format!("{RESOURCE}=4");
        for (mode, ready, said) in [
            (AllocationMode::Dra, "True", "The scheduler says"),
            (AllocationMode::DevicePlugin, "True", "No node offers"),
            (
                AllocationMode::Dra,
                "Unknown",
                "4, but the node is NotReady",
            ),
        ] {
            let annotations = json!({DEVICE_ALLOCATION: mode.as_str(), DRA_DEVICES: published});
            let node = json!({
                "metadata": {"name": "a", "annotations": annotations},
                "status": {"conditions": [{"type": "Ready", "status": ready}]},
            });
            let mut facts = pending(0);
            let node = OfferingNode::new(object(node), &requested_devices(&facts.pod), &[]);
            facts.nodes = Readable::Read(node.into_iter().collect());
            problem(&explain(&facts), &[said]);
        }
    }
}
