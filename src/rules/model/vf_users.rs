//! The pods that hold VFs, by their node.

use std::collections::{BTreeMap, HashMap};

use super::{
    pod_fields::PodFields,
    vf_totals::{PodIndex, held_vfs},
};
use crate::{api::annotations::NETWORK_STATUS, base::fingerprint::fingerprint};

/// The namespace and the name of a pod, with a slash between them.
type PodName = Box<str>;

#[derive(Clone, Debug, Default)]
pub(crate) struct VfUsers {
    /// The pods of each node, with the fingerprints of their resources. A pod with a VF from a
    /// claim has none, because only the claim knows its resource.
    by_node: HashMap<Box<str>, BTreeMap<PodName, Box<[u64]>>>,
    nodes: HashMap<PodName, Box<str>>,
}

impl VfUsers {
    /// Returns the first pod of a node that can use a resource, which has its prefix.
    pub(crate) fn find(&self, node: &str, resource: &str) -> Option<&str> {
        let resource = fingerprint(resource);
        let mut pods = self.by_node.get(node)?.iter();
        let (pod, _) = pods.find(|(_, held)| held.is_empty() || held.contains(&resource))?;
        Some(pod)
    }
}

impl PodIndex for VfUsers {
    fn add(&mut self, pod: &PodFields, prefix: &str) -> bool {
        let held: Box<[u64]> = held_vfs(pod, prefix).map(|(it, _)| it).collect();
        let Some(node) = pod
            .holding_node()
            .filter(|_| !held.is_empty() || has_claimed_vf(pod))
        else {
            return false;
        };
        let name: PodName = format!("{}/{}", pod.metadata.namespace, pod.metadata.name).into();
        self.nodes.insert(name.clone(), node.into());
        self.by_node
            .entry(node.into())
            .or_default()
            .insert(name, held);
        true
    }

    fn remove(&mut self, namespace: &str, name: &str) -> bool {
        let Some((name, node)) = self.nodes.remove_entry(&*format!("{namespace}/{name}")) else {
            return false;
        };
        self.by_node.entry(node).or_default().remove(&name);
        true
    }

    fn len(&self) -> usize {
        self.nodes.len()
    }
}

fn has_claimed_vf(pod: &PodFields) -> bool {
    let annotations = pod.metadata.annotations.as_ref();
    let networks = annotations.and_then(|it| it.get(NETWORK_STATUS));
    pod.spec.resource_claims.is_some() && networks.is_some_and(|it| it.contains(r#""pci-address""#))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::testing::object;

    #[test]
    fn a_pod_counts_on_its_node_until_it_has_finished_or_is_gone() {
        let mut users = VfUsers::default();
        for (name, node, resource, phase, is_user) in [
            ("b", "n", "a.io/fast", "Running", true),
            ("c", "n", "a.io/fast", "Pending", true),
            ("a", "n", "a.io/fast", "Succeeded", false),
            ("gpu", "n", "b.io/fast", "Running", false),
            ("other", "m", "a.io/slow", "Running", true),
        ] {
            let containers = [json!({"resources": {"requests": {resource: "1"}}})];
            let pod = object(json!({
                "metadata": {"namespace": "ns", "name": name}, "status": {"phase": phase},
                "spec": {"nodeName": node, "containers": containers},
            }));
            assert_eq!(users.add(&pod, "a.io"), is_user, "{name}");
        }
        assert_eq!(users.find("n", "a.io/fast"), Some("ns/b"));
        assert_eq!(users.find("n", "a.io/slow"), None);
        assert_eq!(users.find("m", "a.io/fast"), None);
        assert!(users.remove("ns", "b") && !users.remove("ns", "b"));
        assert_eq!(users.find("n", "a.io/fast"), Some("ns/c"));
        assert_eq!(users.len(), 2);
    }

    #[test]
    fn a_pod_with_a_claim_counts_if_it_has_a_vf() {
        let vf = r#"[{"device-info": {"pci": {"pci-address": "0000:01:10.0"}}}]"#;
        for (networks, user) in [("[]", None), (vf, Some("ns/a"))] {
            let pod = json!({
                "metadata": {"namespace": "ns", "name": "a", "annotations": {NETWORK_STATUS: networks}},
                "spec": {"nodeName": "n", "resourceClaims": [{"name": "vf"}]},
            });
            assert!(super::super::vf_totals::may_hold_vfs(
                &pod.to_string(),
                "a.io"
            ));
            let mut users = VfUsers::default();
            users.add(&object(pod), "a.io");
            assert_eq!(users.find("n", "a.io/fast"), user);
        }
    }
}
