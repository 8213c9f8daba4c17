//! The number of VFs of each resource in the whole cluster: those that nodes offer, and those that
//! pods hold.

use std::collections::{BTreeMap, HashMap};

use super::{NodeSummary, ParsedPolicy, pod_fields::PodFields};
use crate::{
    api::node_policy::DEFAULT_POLICY_NAME,
    base::{fingerprint::fingerprint, names::check_resource_name},
};

/// The most resources of one pod that are counted, because a user can bind a pod with thousands of
/// them to a node.
const MAX_POD_RESOURCES: usize = 64;

/// A number of VFs for each resource, by its name with the prefix.
pub(crate) type VfTotals = BTreeMap<String, i64>;

/// Returns the allocatable VFs of each resource that a policy defines. `prefix` has no slash.
pub(crate) fn capacities<'a, 'b>(
    prefix: &str,
    policies: impl IntoIterator<Item = &'a ParsedPolicy>,
    nodes: impl IntoIterator<Item = &'b NodeSummary>,
) -> VfTotals {
    let names = policies
        .into_iter()
        .filter(|policy| policy.name() != DEFAULT_POLICY_NAME)
        .map(|policy| &policy.spec().resource_name);
    // An invalid name is no resource, and could break the text format of the metrics.
    let valid = names.filter(|name| check_resource_name(name).is_ok());
    let mut totals: VfTotals = valid.map(|name| (format!("{prefix}/{name}"), 0)).collect();
    for node in nodes {
        for (resource, count) in node.devices.iter().flatten() {
            if let Some(total) = totals.get_mut(&**resource) {
                *total += i64::from(*count);
            }
        }
    }
    totals
}

/// The facts that a watch keeps about the pods with VFs.
pub(crate) trait PodIndex: Default + Send + 'static {
    /// Adds a pod that the index does not contain. Returns true if the pod holds VFs.
    fn add(&mut self, pod: &PodFields, prefix: &str) -> bool;

    /// Removes a pod. Returns true if it held VFs.
    fn remove(&mut self, namespace: &str, name: &str) -> bool;

    /// Returns the number of entries.
    fn len(&self) -> usize;
}

/// Returns false for the JSON text of most pods without VFs, which is much faster than decoding.
pub(crate) fn may_hold_vfs(pod: &str, prefix: &str) -> bool {
    pod.contains(prefix) || pod.contains(r#""resourceClaims""#)
}

/// Returns the fingerprint of each resource that a pod holds, with its number of VFs. All resources
/// with the prefix count, because a policy can define one later.
pub(super) fn held_vfs(pod: &PodFields, prefix: &str) -> impl Iterator<Item = (u64, u32)> {
    let held = pod.held_devices().into_iter().flat_map(|(_, held)| held);
    held.filter(move |(resource, _)| resource.split_once('/').is_some_and(|it| it.0 == prefix))
        .take(MAX_POD_RESOURCES)
        .map(|(resource, count)| (fingerprint(&resource), count.try_into().unwrap_or(u32::MAX)))
}

/// The VFs that pods hold, by the fingerprints of the pod and the resource. An entry has 20 bytes,
/// and other pods have none.
#[derive(Debug, Default)]
pub(crate) struct HeldVfs(BTreeMap<(u64, u64), u32>);

impl PodIndex for HeldVfs {
    fn add(&mut self, pod: &PodFields, prefix: &str) -> bool {
        let key = pod_key(&pod.metadata.namespace, &pod.metadata.name);
        let before = self.len();
        let held = held_vfs(pod, prefix).map(|(resource, count)| ((key, resource), count));
        self.0.extend(held);
        self.len() > before
    }

    fn remove(&mut self, namespace: &str, name: &str) -> bool {
        let key = pod_key(namespace, name);
        let before = self.len();
        while let Some((&entry, _)) = self.0.range((key, 0)..=(key, u64::MAX)).next() {
            self.0.remove(&entry);
        }
        self.len() < before
    }

    fn len(&self) -> usize {
        self.0.len()
    }
}

impl HeldVfs {
    /// Returns the held VFs of these resources.
    pub(crate) fn totals<'a>(&self, resources: impl IntoIterator<Item = &'a String>) -> VfTotals {
        let mut sums: HashMap<u64, i64> = HashMap::new();
        for ((_, resource), count) in &self.0 {
            *sums.entry(*resource).or_default() += i64::from(*count);
        }
        let sum = |resource: &String| sums.get(&fingerprint(resource)).copied();
        resources
            .into_iter()
            .map(|resource| (resource.clone(), sum(resource).unwrap_or_default()))
            .collect()
    }
}

fn pod_key(namespace: &str, name: &str) -> u64 {
    fingerprint((namespace, name))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    fn totals(counts: &[(&str, i64)]) -> VfTotals {
        counts
            .iter()
            .map(|(name, count)| ((*name).to_owned(), *count))
            .collect()
    }

    fn pod(namespace: &str, requests: &Value) -> PodFields {
        let spec = json!({"nodeName": "a", "containers": [{"resources": {"requests": requests}}]});
        from_value(json!({"metadata": {"namespace": namespace, "name": "p"}, "spec": spec}))
            .unwrap()
    }

    #[test]
    fn each_resource_of_a_policy_has_the_sum_of_the_nodes() {
        let policies = [
            ("a", "fast"),
            ("b", "fast"),
            ("c", "idle"),
            ("d", "x\"y"),
            ("e", ""),
            ("default", "unused"),
        ];
        let policies = policies.map(|(name, resource)| {
            let spec = json!({"resourceName": resource, "numVfs": 4, "nodeSelector": {}, "nicSelector": {}});
            ParsedPolicy::parse(name, &from_value(spec).unwrap()).0
        });
        let nodes = [
            json!({"a.io/fast": "8", "a.io/gpu": "2", "cpu": "4"}),
            json!({"a.io/fast": "1k", "b.io/fast": "5", "a.io/idle": "0"}),
            Value::Null,
        ];
        let nodes: [NodeSummary; 3] = nodes.map(|allocatable| {
            from_value(json!({"metadata": {}, "status": {"allocatable": allocatable}})).unwrap()
        });
        assert_eq!(
            capacities("a.io", &policies, &nodes),
            totals(&[("a.io/fast", 1008), ("a.io/idle", 0)])
        );
    }

    #[test]
    fn only_the_vfs_of_pods_are_kept_and_summed() {
        let mut held = HeldVfs::default();
        assert!(held.add(
            &pod("x", &json!({"a.io/fast": "2", "a.io/dpdk": "1"})),
            "a.io"
        ));
        assert!(held.add(&pod("y", &json!({"a.io/fast": "3", "cpu": "1"})), "a.io"));
        assert!(!held.add(&pod("z", &json!({"a.io.example/fast": "1"})), "a.io"));
        assert_eq!(held.len(), 3);
        let expected = totals(&[("a.io/dpdk", 1), ("a.io/fast", 5), ("a.io/idle", 0)]);
        assert_eq!(held.totals(expected.keys()), expected);

        assert!(held.remove("x", "p"));
        assert!(!held.remove("x", "p"));
        assert!(!held.remove("z", "p"));
        let expected = totals(&[("a.io/dpdk", 0), ("a.io/fast", 3)]);
        assert_eq!(held.totals(expected.keys()), expected);
    }

    #[test]
    fn one_pod_has_a_limited_number_of_entries() {
        let requests: Value = (0..1000).map(|it| (format!("a.io/r{it}"), "1")).collect();
        let mut held = HeldVfs::default();
        held.add(&pod("x", &requests), "a.io");
        assert_eq!(held.len(), MAX_POD_RESOURCES);
    }
}
