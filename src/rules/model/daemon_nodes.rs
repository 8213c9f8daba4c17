//! The node selector of the config daemon.

use std::collections::BTreeMap;

use super::{Cluster, ClusterView, Nodes, nic_selector::Nic};
use crate::{
    api::{labels::WORKER_LABEL, node_policy::DEFAULT_POLICY_NAME},
    base::text::ShortList,
};

/// Returns the node selector of the upstream operator: Linux nodes with the worker label.
pub(crate) fn linux_workers() -> BTreeMap<String, String> {
    let mut labels = linux_nodes();
    labels.insert(WORKER_LABEL.to_owned(), String::new());
    labels
}

fn linux_nodes() -> BTreeMap<String, String> {
    BTreeMap::from([("kubernetes.io/os".to_owned(), "linux".to_owned())])
}

/// Returns the node selector of the config daemon if the config sets none: the Linux workers, or
/// all Linux nodes if no node has the worker label. The label is missing with kubeadm, kind and
/// most managed clusters.
///
/// `deployed` is the node selector of the existing DaemonSet. A default that is in use stays, so
/// that a new worker label does not remove the config daemon from the other nodes.
pub(crate) fn default_daemon_nodes(
    nodes: &Nodes,
    deployed: Option<&BTreeMap<String, String>>,
) -> BTreeMap<String, String> {
    let choices = [linux_workers(), linux_nodes()];
    if let Some(deployed) = deployed.filter(|deployed| choices.contains(deployed)) {
        return deployed.clone();
    }
    let [workers, all] = choices;
    if nodes.is_empty() || nodes.has_label(WORKER_LABEL, "") {
        workers
    } else {
        all
    }
}

/// Returns a warning if the cluster has nodes, and the selector of the config daemon selects none.
pub(crate) fn describe_empty_selection(
    nodes: &Nodes,
    selector: &BTreeMap<String, String>,
) -> Option<String> {
    if nodes.is_empty() || nodes.iter().any(|node| node.has_labels(selector)) {
        return None;
    }
    let labels: Vec<String> = selector
        .iter()
        .map(|(key, value)| format!("{key}={value}"))
        .collect();
    Some(format!(
        "spec.configDaemonNodeSelector: the config daemon runs on no node, because no node has the \
         labels {}",
        labels.join(",")
    ))
}

/// Returns true if a policy wants VFs on one of the NICs of a node.
pub(crate) fn is_wanted_by_policy(cluster: &Cluster, node: &str, nics: &[Nic]) -> bool {
    let Some(node) = cluster.nodes().get(node) else {
        return false;
    };
    ClusterView::from(cluster)
        .policies_except(DEFAULT_POLICY_NAME)
        .any(|policy| {
            policy.vf_count() > 0
                && node.has_labels(policy.node_selector())
                && nics.iter().any(|nic| policy.nics().is_match(nic))
        })
}

/// Returns a warning about the nodes that a policy selects, and that the config daemon has left.
pub(crate) fn describe_left_nodes(names: &[Box<str>]) -> Option<String> {
    let names: ShortList = names.iter().collect();
    (!names.is_empty()).then(|| {
        format!(
            "these nodes of a policy have no config daemon and no allocatable VFs: {}. Give them \
             the labels of spec.configDaemonNodeSelector, or delete their SriovNetworkNodeStates \
             to retire them",
            names.join(", ")
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_workers_all_linux_nodes_are_selected_and_the_default_stays() {
        let mut nodes = Nodes::default();
        assert_eq!(default_daemon_nodes(&nodes, None), linux_workers());
        nodes.insert(
            "a",
            [("kubernetes.io/os", "linux")].into_iter().collect(),
            "",
        );
        assert_eq!(default_daemon_nodes(&nodes, None), linux_nodes());
        assert_eq!(
            default_daemon_nodes(&nodes, Some(&linux_workers())),
            linux_workers()
        );
        nodes.insert(
            "b",
            [("kubernetes.io/os", "linux"), (WORKER_LABEL, "")]
                .into_iter()
                .collect(),
            "",
        );
        assert_eq!(default_daemon_nodes(&nodes, None), linux_workers());
        assert_eq!(
            default_daemon_nodes(&nodes, Some(&linux_nodes())),
            linux_nodes()
        );
        // The config had a node selector before.
        let other = BTreeMap::from([("a".to_owned(), "b".to_owned())]);
        assert_eq!(default_daemon_nodes(&nodes, Some(&other)), linux_workers());
    }
}
