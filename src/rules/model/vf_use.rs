//! Counts the devices that nodes offer and pods hold, as the scheduler of Kubernetes 1.36 does.
//!
//! A device is one unit of an extended resource, such as a VF of `openshift.io/fast`. A pod holds
//! its devices from its binding to a node until it has finished. A pod that is being deleted still
//! holds them.

use std::collections::BTreeMap;

use k8s_openapi::{
    api::core::v1::{Container, Pod},
    apimachinery::pkg::api::resource::Quantity,
};

use super::{
    pod_claims::PodClaims,
    pod_fields::{ContainerFields, PodFields, PodSpecFields},
};
use crate::base::quantity::ParsedQuantity;

/// The field selector of the pods that can hold devices.
pub(crate) const HOLDING_PODS: &str =
    "spec.nodeName!=,status.phase!=Succeeded,status.phase!=Failed";

/// The number of devices, by the name of the resource with its prefix.
pub(crate) type DeviceCounts = BTreeMap<String, i64>;

impl PodFields {
    /// Returns the node of the pod and the devices that the pod holds there, or `None` if it holds
    /// none.
    pub(crate) fn held_devices(&self) -> Option<(&str, DeviceCounts)> {
        let node = self.holding_node()?;
        let requested = self.spec.requested();
        (!requested.is_empty()).then_some((node, requested))
    }

    /// Returns the node of the pod, unless the pod has finished.
    pub(crate) fn holding_node(&self) -> Option<&str> {
        self.spec
            .node_name
            .as_deref()
            .filter(|node| !node.is_empty() && !is_finished(self.status.phase.as_deref()))
    }

    pub(crate) fn claims(&self) -> PodClaims {
        PodClaims::new(
            self.spec.resource_claims.as_deref().unwrap_or_default(),
            self.status
                .resource_claim_statuses
                .as_deref()
                .unwrap_or_default(),
            self.status.extended_resource_claim_status.as_ref(),
        )
    }
}

impl PodSpecFields {
    /// The sidecars run beside the containers. Each other init container runs alone, beside the
    /// sidecars that are listed before it.
    pub(crate) fn requested(&self) -> DeviceCounts {
        let mut running = DeviceCounts::new();
        let mut most = DeviceCounts::new();
        for container in self.init_containers.iter().flatten() {
            if container.restart_policy.as_deref() == Some("Always") {
                add(&mut running, container.requested());
                continue;
            }
            for (resource, count) in container.requested() {
                let needed = count + running.get(&resource).copied().unwrap_or_default();
                raise(&mut most, resource, needed);
            }
        }
        for container in &self.containers {
            add(&mut running, container.requested());
        }
        for (resource, needed) in running {
            raise(&mut most, resource, needed);
        }
        add(&mut most, devices(self.overhead.iter().flatten()));
        most.retain(|_, count| *count > 0);
        most
    }
}

impl ContainerFields {
    /// The limits do not count, because the API server copies them to missing requests.
    fn requested(&self) -> DeviceCounts {
        let resources = self.resources.iter();
        devices(resources.flat_map(|resources| resources.requests.iter().flatten()))
    }
}

/// Returns true if a pod with this phase has ended for good.
pub(crate) fn is_finished(phase: Option<&str>) -> bool {
    matches!(phase, Some("Succeeded" | "Failed"))
}

/// Returns the devices that a pod needs on a node, even if it has no node or has finished.
pub(crate) fn requested_devices(pod: &Pod) -> DeviceCounts {
    let Some(spec) = &pod.spec else {
        return DeviceCounts::new();
    };
    let container = |container: &Container| ContainerFields {
        resources: container.resources.clone(),
        restart_policy: container.restart_policy.clone(),
    };
    let init_containers = spec.init_containers.iter().flatten();
    let spec = PodSpecFields {
        node_name: None,
        containers: spec.containers.iter().map(container).collect(),
        init_containers: Some(init_containers.map(container).collect()),
        overhead: spec.overhead.clone(),
        tolerations: None,
        resource_claims: None,
    };
    spec.requested()
}

/// Returns the devices in a list of resources, such as `status.allocatable` of a Node.
pub(crate) fn devices<'a>(
    resources: impl IntoIterator<Item = (&'a String, &'a Quantity)>,
) -> DeviceCounts {
    let extended = resources
        .into_iter()
        .filter(|(name, _)| name.contains('/') && !name.contains("kubernetes.io/"));
    extended
        .map(|(name, quantity)| (name.clone(), count(&quantity.0)))
        .collect()
}

/// Adds `more` to `sum`.
pub(crate) fn add(sum: &mut DeviceCounts, more: DeviceCounts) {
    for (resource, count) in more {
        *sum.entry(resource).or_default() += count;
    }
}

fn raise(most: &mut DeviceCounts, resource: String, needed: i64) {
    let most = most.entry(resource).or_default();
    *most = needed.max(*most);
}

/// Parses a number of devices. The API server writes 2000 as `2k`. The result is small enough that
/// no sum overflows.
fn count(quantity: &str) -> i64 {
    let count = ParsedQuantity::parse(quantity).and_then(ParsedQuantity::count);
    count.map_or(0, |count| u32::try_from(count).unwrap_or(u32::MAX).into())
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;
    use serde_json::{Value, json};

    use super::*;

    const FAST: &str = "openshift.io/fast";

    fn container(requests: &Value) -> Value {
        json!({"name": "c", "resources": {"requests": requests}})
    }

    fn plain(count: u32) -> Value {
        container(&json!({FAST: count.to_string()}))
    }

    fn sidecar(count: u32) -> Value {
        let mut sidecar = plain(count);
        sidecar["restartPolicy"] = "Always".into();
        sidecar
    }

    fn held(pod: &Value) -> Option<DeviceCounts> {
        let pod = PodFields::deserialize(pod).unwrap();
        pod.held_devices().map(|(_, devices)| devices)
    }

    #[test]
    fn a_pod_holds_the_most_devices_that_it_needs_at_one_time() {
        for (init, containers, expected) in [
            (vec![], vec![plain(1), plain(2)], 3),
            (vec![plain(1)], vec![plain(2)], 2),
            (vec![plain(4), plain(3)], vec![plain(2)], 4),
            (vec![sidecar(1), sidecar(2)], vec![plain(2)], 5),
            (vec![sidecar(1), plain(4)], vec![plain(2)], 5),
            (vec![plain(4), sidecar(1)], vec![plain(2)], 4),
            (vec![sidecar(1), plain(4), sidecar(2)], vec![plain(1)], 5),
            (vec![plain(2)], vec![json!({"name": "c"})], 2),
        ] {
            let spec = json!({"nodeName": "a", "initContainers": init, "containers": containers});
            let pod = json!({"metadata": {}, "spec": spec});
            let expected = DeviceCounts::from([(FAST.to_owned(), expected)]);
            let whole = Pod::deserialize(&pod).unwrap();
            assert_eq!(requested_devices(&whole), expected, "{spec}");
            assert_eq!(held(&pod), Some(expected), "{spec}");
        }
    }

    #[test]
    fn each_extended_resource_is_counted_with_the_overhead() {
        let requests = json!({
            "cpu": "1", "hugepages-1Gi": "2Gi", "x.kubernetes.io/a": "1", "a.io/none": "0", "a.io/many": "2k", FAST: "1",
        });
        let spec = json!({
            "nodeName": "a", "overhead": {"memory": "1Mi", FAST: "1"},
            "containers": [container(&requests)], "initContainers": [container(&json!({"a.io/init": "4"}))],
        });
        let expected = [("a.io/init", 4), ("a.io/many", 2000), (FAST, 2)];
        let expected = expected.map(|(name, count)| (name.to_owned(), count));
        assert_eq!(held(&json!({"spec": spec})), Some(expected.into()));
    }

    #[test]
    fn a_pod_holds_devices_from_its_binding_until_it_has_finished() {
        for (node, phase, count, holds) in [
            (Some("a"), None, 1, true),
            (Some("a"), Some("Pending"), 1, true),
            (Some("a"), Some("Running"), 1, true),
            (Some("a"), Some("Unknown"), 1, true),
            (Some("a"), Some("Running"), 0, false),
            (Some("a"), Some("Succeeded"), 1, false),
            (Some("a"), Some("Failed"), 1, false),
            (Some(""), Some("Pending"), 1, false),
            (None, Some("Pending"), 1, false),
        ] {
            // The library for times cannot decode this time, which the API server accepts.
            let pod = json!({
                "metadata": {"name": "p", "deletionTimestamp": "9999-12-31T23:59:59Z"},
                "spec": {"nodeName": node, "containers": [plain(count)]}, "status": {"phase": phase},
            });
            assert_eq!(held(&pod).is_some(), holds, "{pod}");
        }
    }
}
