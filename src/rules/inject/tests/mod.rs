//! Tests of the whole injection: the recorded cases, examples for each rule, and properties for all
//! pods.

mod claims;
mod conformance;
mod injections;
mod model;
mod networks;
mod properties;
mod resources;
mod volume;

use crate::api::annotations::{DEFAULT_NETWORK, NETWORKS, NODE_SELECTOR};
use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::*;
use crate::{base::field_error::join_errors, settings::MULTUS_NAMESPACE};

/// The NADs and the ConfigMap `nri-control-switches` of a small cluster, and the namespace of new
/// pods.
struct World {
    nads: Nads,
    control_switches: ControlSwitches,
    namespace: &'static str,
}

impl World {
    /// Creates the NADs `foo` and `foo2` (resource `example.com/foo`), `bar`, `plain` without a
    /// resource, `tenant/foo` (`example.com/tenant`) and `kube-system/cluster-wide`
    /// (`example.com/wide`). Enables hugepages.
    fn new() -> Self {
        let mut world = Self {
            nads: Nads::default(),
            control_switches: ControlSwitches {
                hugepages: true,
                ..ControlSwitches::default()
            },
            namespace: "default",
        };
        for (key, resource) in [
            ("default/foo", "example.com/foo"),
            ("default/foo2", "example.com/foo"),
            ("default/bar", "example.com/bar"),
            ("default/plain", ""),
            ("tenant/foo", "example.com/tenant"),
            ("kube-system/cluster-wide", "example.com/wide"),
        ] {
            world.nad(key, &[("k8s.v1.cni.cncf.io/resourceName", resource)]);
        }
        world
    }

    fn nad(&mut self, key: &str, annotations: &[(&'static str, &str)]) {
        let (namespace, name) = key.split_once('/').unwrap();
        let resource_keys = [
            "k8s.v1.cni.cncf.io/resourceName".to_owned(),
            "example.com/second".to_owned(),
        ];
        let nad = Nad::new(&resource_keys, |wanted| {
            let found = annotations.iter().find(|(key, _)| *key == wanted);
            found.map(|(_, value)| *value)
        });
        self.nads.insert(namespace, name, nad);
    }

    fn selecting(mut self, name: &str, selector: &str) -> Self {
        self.nad(&format!("default/{name}"), &[(NODE_SELECTOR, selector)]);
        self
    }

    fn honoring(mut self) -> Self {
        self.control_switches.honor_existing = true;
        self
    }

    fn injecting(mut self, label: &str, key: &str, value: &str) -> Self {
        let annotations = BTreeMap::from([(key.to_owned(), value.to_owned())]);
        self.control_switches
            .injections
            .insert(label.to_owned(), annotations);
        self
    }

    /// Returns the decision before a list of the NADs.
    fn decide_without_list(&self, pod: &Value) -> Injection {
        let object = pod.to_string();
        let review = PodReview::new(self.namespace, &object).unwrap();
        decide(
            &review,
            KnownNads::watched(&self.nads),
            &self.control_switches,
            MULTUS_NAMESPACE,
        )
    }

    /// Returns the decision if no other NAD exists.
    fn decide(&self, pod: &Value) -> Injection {
        let object = pod.to_string();
        let review = PodReview::new(self.namespace, &object).unwrap();
        let nads = KnownNads::listed(&self.nads, &self.nads);
        decide(&review, nads, &self.control_switches, MULTUS_NAMESPACE)
    }

    /// Returns the admitted pod and the warnings.
    fn admit(&self, pod: &Value) -> (Value, Vec<String>) {
        match self.decide(pod) {
            Injection::Unchanged { warnings } => (pod.clone(), warnings),
            Injection::Patched { patch, warnings } => (patched(pod, &patch), warnings),
            other => panic!("{pod} is not admitted: {other:?}"),
        }
    }

    /// Returns the admitted pod. Fails if there is a warning.
    fn admitted(&self, pod: &Value) -> Value {
        let (pod, warnings) = self.admit(pod);
        assert_eq!(warnings, Vec::<String>::new());
        pod
    }

    /// Returns the message of a denial.
    fn denied(&self, pod: &Value) -> String {
        match self.decide(pod) {
            Injection::Denied { errors, .. } => join_errors(&errors, 0),
            other => panic!("{pod} is not denied: {other:?}"),
        }
    }
}

fn patched(pod: &Value, patch: &[u8]) -> Value {
    let patch: json_patch::Patch = serde_json::from_slice(patch).unwrap();
    assert!(!patch.is_empty(), "the patch is empty");
    let mut pod = pod.clone();
    json_patch::patch(&mut pod, &patch).unwrap();
    pod
}

/// Creates a pod with these networks and one container `c`.
fn pod(networks: &str) -> Value {
    pod_with(networks, &json!({"containers": [{"name": "c"}]}))
}

/// Creates a pod with these networks and this spec.
fn pod_with(networks: &str, spec: &Value) -> Value {
    json!({"metadata": {"annotations": {NETWORKS: networks}}, "spec": spec})
}

fn warnings(world: &World, pod: &Value) -> Vec<String> {
    world.admit(pod).1
}

/// Returns the limits of the first container.
fn limits(pod: &Value) -> &Value {
    &pod["spec"]["containers"][0]["resources"]["limits"]
}

#[test]
fn a_list_instead_of_an_object_is_an_error() {
    let world = World::new();
    let spec = json!({"containers": [{"name": "c"}]});
    for (pod, has_valid_metadata) in [
        (json!([{"annotations": {NETWORKS: "foo"}}, spec]), false),
        (
            json!({"metadata": [null, null, {NETWORKS: "foo"}], "spec": spec}),
            false,
        ),
        (pod_with("foo", &json!([null, null, [{"name": "c"}]])), true),
        (pod_with("foo", &json!({"containers": [["c"]]})), true),
        (
            pod_with(
                "foo",
                &json!({"containers": [{"name": "c", "resources": [{}, {}]}]}),
            ),
            true,
        ),
        (
            pod_with(
                "foo",
                &json!({"containers": [{"name": "c", "volumeMounts": [["A"]]}]}),
            ),
            true,
        ),
    ] {
        let object = pod.to_string();
        assert_eq!(
            PodReview::new("default", &object).is_ok(),
            has_valid_metadata,
            "{pod}"
        );
        if has_valid_metadata {
            assert!(world.denied(&pod).contains("is malformed"), "{pod}");
        }
    }
}
