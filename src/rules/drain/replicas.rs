//! Decides about the operator's own pods on a node that drains for a reboot.
//!
//! One replica must survive to end the drain, and the disruption budget of the operator must not
//! wait for a successor that cannot start. Nodes that each keep a replica reboot in turn, so that
//! one replica serves the webhooks. A node does not wait for one that is `Degraded` or whose drain
//! is blocked, or beyond the time limit of its own drain.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{NodeSelectorRequirement, NodeSelectorTerm, PodSpec};

use crate::rules::model::{NodeSummary, taint::NodeTaint};

/// The place of a replica, as seen from the draining node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReplicaPlace {
    Here,
    /// The replica is on another node that does not drain, or the scheduler has yet to place it.
    Elsewhere,
    /// The replica is on another draining node, which reboots before this one.
    Ahead,
    /// The scheduler has found no node.
    Nowhere,
}

/// A pod of the operator that runs or is about to start.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Replica<'a> {
    pub(crate) uid: &'a str,
    pub(crate) place: ReplicaPlace,
    pub(crate) is_ready: bool,
    /// True if its successor can start on a cordoned node.
    pub(crate) tolerates_cordon: bool,
}

/// The action of a drain for a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReplicaStep {
    Evict,
    /// Delete the pod, because the disruption budget may never allow its eviction.
    Delete,
    /// Wait until another replica is ready.
    Wait,
    /// Leave the pod on the node during the reboot.
    Stay,
}

/// Returns the step for each replica on the draining node, by uid. `has_other_node` is true if a
/// successor can run somewhere, and `is_late` if the drain waits no longer for one.
pub(crate) fn replica_steps(
    replicas: &[Replica<'_>],
    has_other_node: bool,
    is_late: bool,
) -> BTreeMap<Box<str>, ReplicaStep> {
    let at = |place| {
        replicas
            .iter()
            .filter(move |replica| replica.place == place)
    };
    let lacks_successor = is_late || at(ReplicaPlace::Nowhere).next().is_some();
    let leave = if lacks_successor {
        ReplicaStep::Delete
    } else {
        ReplicaStep::Evict
    };
    let step = |replica: &Replica<'_>| {
        // An eviction would only start the successor on this node.
        if replica.tolerates_cordon && !has_other_node {
            ReplicaStep::Stay
        } else {
            leave
        }
    };
    let mut steps: BTreeMap<Box<str>, _> = at(ReplicaPlace::Here)
        .map(|replica| (replica.uid.into(), step(replica)))
        .collect();
    if at(ReplicaPlace::Elsewhere).any(|replica| replica.is_ready) {
        return steps;
    }
    if let Some(last) = at(ReplicaPlace::Here).max_by_key(|replica| (replica.is_ready, replica.uid))
    {
        let ahead = at(ReplicaPlace::Ahead).count();
        let cannot_leave = lacks_successor || !has_other_node;
        let step = if cannot_leave && ahead == 0 {
            ReplicaStep::Stay
        } else if cannot_leave || replicas.len() - ahead > 1 {
            ReplicaStep::Wait
        } else {
            ReplicaStep::Evict
        };
        steps.insert(last.uid.into(), step);
    }
    steps
}

/// Returns true if the scheduler can place a pod on a cordoned node.
pub(crate) fn tolerates_cordon(pod: &PodSpec) -> bool {
    NodeTaint::of_cordon().allows(pod.tolerations.as_deref().unwrap_or_default())
}

/// Returns true if the scheduler can place a replica on a node now.
pub(crate) fn can_run_on(pod: &PodSpec, name: &str, node: &NodeSummary) -> bool {
    let tolerations = pod.tolerations.as_deref().unwrap_or_default();
    !node.is_down
        && !node.is_cordoned()
        && node.taints.iter().all(|taint| taint.allows(tolerations))
        && fits(pod, name, node)
}

/// Returns true if a node can run a replica, apart from a cordon, an outage or another temporary
/// state. An affinity to other pods counts as unmet. Resources do not count, because the priority
/// of the operator preempts pods.
pub(crate) fn fits(pod: &PodSpec, name: &str, node: &NodeSummary) -> bool {
    let tolerations = pod.tolerations.as_deref().unwrap_or_default();
    let mut lasting = node.taints.iter().filter(|taint| !taint.is_temporary());
    let affinity = pod.affinity.as_ref();
    let neighbors = affinity
        .and_then(|it| it.pod_affinity.as_ref())
        .and_then(|it| {
            it.required_during_scheduling_ignored_during_execution
                .as_ref()
        });
    !node.has_more_taints
        && lasting.all(|taint| taint.allows(tolerations))
        && pod
            .node_selector
            .iter()
            .flatten()
            .all(|(key, value)| node.labels.get(key) == Some(value))
        && has_node_affinity(pod, name, node)
        && neighbors.is_none_or(Vec::is_empty)
}

/// Returns true if a node meets the required node affinity of a pod.
pub(crate) fn has_node_affinity(pod: &PodSpec, name: &str, node: &NodeSummary) -> bool {
    let affinity = pod.affinity.iter().flat_map(|it| &it.node_affinity);
    let mut required =
        affinity.flat_map(|it| &it.required_during_scheduling_ignored_during_execution);
    required.all(|it| {
        it.node_selector_terms
            .iter()
            .any(|term| selects(term, name, node))
    })
}

fn selects(term: &NodeSelectorTerm, name: &str, node: &NodeSummary) -> bool {
    let labels = term.match_expressions.as_deref().unwrap_or_default();
    let fields = term.match_fields.as_deref().unwrap_or_default();
    labels.len() + fields.len() > 0
        && labels.iter().all(|it| is_met(it, node.labels.get(&it.key)))
        && fields.iter().all(|it| is_met(it, Some(name)))
}

fn is_met(requirement: &NodeSelectorRequirement, value: Option<&str>) -> bool {
    let is_listed = requirement
        .values
        .iter()
        .flatten()
        .any(|it| value == Some(it));
    match &*requirement.operator {
        "In" => is_listed,
        "NotIn" => !is_listed,
        "Exists" => value.is_some(),
        "DoesNotExist" => value.is_none(),
        operator => {
            let number = |text: &str| text.parse::<i64>().ok();
            let bound = requirement.values.iter().flatten().next();
            let numbers = value.and_then(number).zip(bound.and_then(|it| number(it)));
            numbers.is_some_and(|(value, bound)| match operator {
                "Gt" => value > bound,
                _ => operator == "Lt" && value < bound,
            })
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{
        ReplicaPlace::{Ahead, Elsewhere, Here, Nowhere},
        ReplicaStep::{Delete, Evict, Stay, Wait},
        *,
    };

    #[test]
    fn one_replica_survives_and_none_waits_without_end() {
        let here = (Here, true);
        let starting = (Elsewhere, false);
        let ready = (Elsewhere, true);
        let pending = (Nowhere, false);
        for (pods, has_other_node, is_late, expected) in [
            (vec![here], true, false, vec![Evict]),
            (vec![here], false, false, vec![Stay]),
            (vec![here, here], false, false, vec![Evict, Stay]),
            (vec![here, (Here, false)], true, false, vec![Wait, Evict]),
            (vec![here, starting], true, false, vec![Wait]),
            (vec![here, starting], true, true, vec![Stay]),
            (vec![here, pending], true, false, vec![Stay]),
            (vec![here, (Ahead, false)], false, true, vec![Wait]),
            (vec![here, (Ahead, true)], true, false, vec![Evict]),
            (vec![here, ready], false, false, vec![Evict]),
            (vec![here, ready, pending], true, false, vec![Delete]),
            (vec![here, here, pending], false, false, vec![Delete, Stay]),
        ] {
            let replicas: Vec<_> = pods
                .iter()
                .zip(["a", "b", "c"])
                .map(|(&(place, is_ready), uid)| Replica {
                    uid,
                    place,
                    is_ready,
                    tolerates_cordon: false,
                })
                .collect();
            let steps: Vec<_> = replica_steps(&replicas, has_other_node, is_late)
                .into_values()
                .collect();
            assert_eq!(steps, expected, "{pods:?} {has_other_node} {is_late}");
        }
    }

    #[test]
    fn no_replica_leaves_if_its_successor_would_return_to_the_node() {
        let replicas = ["a", "b"].map(|uid| Replica {
            uid,
            place: Here,
            is_ready: true,
            tolerates_cordon: true,
        });
        for (has_other_node, expected) in [(false, [Stay, Stay]), (true, [Evict, Wait])] {
            let steps = replica_steps(&replicas, has_other_node, false);
            assert_eq!(steps.into_values().collect::<Vec<_>>(), expected);
        }
    }

    #[test]
    fn taints_selectors_and_cordons_keep_a_replica_from_a_node() {
        let tainted =
            |effect| json!({"taints": [{"key": "etcd", "value": "true", "effect": effect}]});
        let tolerant =
            json!({"tolerations": [{"key": "etcd", "operator": "Exists", "effect": "NoSchedule"}]});
        let affinity = |operator| {
            let rule = json!({"key": "role", "operator": operator, "values": ["server"]});
            let terms = json!({"nodeSelectorTerms": [{"matchExpressions": [rule]}]});
            json!({"affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}}})
        };
        for (pod, spec, expected) in [
            (json!({}), json!({"unschedulable": true}), false),
            (json!({}), tainted("PreferNoSchedule"), true),
            (tolerant.clone(), tainted("NoSchedule"), true),
            (tolerant, tainted("NoExecute"), false),
            (
                json!({"nodeSelector": {"role": "worker"}}),
                json!({}),
                false,
            ),
            (affinity("In"), json!({}), true),
            (affinity("NotIn"), json!({}), false),
        ] {
            let node = json!({"metadata": {"labels": {"role": "server"}}, "spec": spec});
            let node = serde_json::from_value(node).unwrap();
            let decoded = serde_json::from_value(pod.clone()).unwrap();
            assert_eq!(can_run_on(&decoded, "a", &node), expected, "{pod} {spec}");
        }
    }
}
