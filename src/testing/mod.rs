//! The code that the unit tests of several modules share. This file builds and reads JSON objects.
//! `fake_api` is an API server in the process of a test, and `simulation` runs the controllers
//! against it. The other modules are fixtures.

pub(crate) mod certificates;
pub(crate) mod claims;
pub(crate) mod commands;
pub(crate) mod controllers;
pub(crate) mod fake_api;
pub(crate) mod logs;
pub(crate) mod messages;
pub(crate) mod recordings;
mod simulation;

use std::{
    fs,
    path::{Path, PathBuf},
};

use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::{api::API_VERSION, rules::model::Cluster};
// The integration tests compile `fake_api` with their own clock.
use crate::base::time;

/// The namespace of the operator in the files of `tests/data`.
pub(crate) const NAMESPACE: &str = "sriov-network-operator";

/// Decodes JSON into the type that the caller needs.
pub(crate) fn object<T: DeserializeOwned>(value: Value) -> T {
    serde_json::from_value(value).unwrap()
}

/// Returns `value` with a JSON merge patch applied. Null removes a field, and a list replaces the
/// whole list.
pub(crate) fn merged(mut value: Value, patch: &Value) -> Value {
    json_patch::merge(&mut value, patch);
    value
}

/// Returns a custom resource without a namespace, as in the file of a user.
pub(crate) fn custom_resource(kind: &str, name: &str, spec: Value) -> Value {
    let mut resource = json!({"apiVersion": API_VERSION, "kind": kind, "metadata": {"name": name}});
    resource["spec"] = spec;
    resource
}

/// Returns a custom resource in a namespace.
pub(crate) fn custom_resource_in(namespace: &str, kind: &str, name: &str, spec: Value) -> Value {
    let mut resource = custom_resource(kind, name, spec);
    resource["metadata"]["namespace"] = namespace.into();
    resource
}

/// Returns the spec of a policy that creates 4 VFs of the resource `fast` on one PF of all nodes.
/// `patch` is a merge patch of the spec.
pub(crate) fn policy_spec(pf_name: &str, patch: &Value) -> Value {
    let spec = json!({
        "resourceName": "fast",
        "numVfs": 4,
        "nodeSelector": {},
        "nicSelector": {"pfNames": [pf_name]},
    });
    merged(spec, patch)
}

/// Returns a Node with these labels.
pub(crate) fn node(name: &str, labels: &Value) -> Value {
    json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "labels": labels}})
}

/// Returns a node state with this spec and this status.
pub(crate) fn node_state(namespace: &str, name: &str, spec: &Value, status: &Value) -> Value {
    let mut state = custom_resource_in(namespace, "SriovNetworkNodeState", name, spec.clone());
    state["status"] = status.clone();
    state
}

/// Returns the Intel NIC `ens1f0` as the status of a node state lists it. The NIC supports 64 VFs.
/// `patch` is a merge patch of the NIC.
pub(crate) fn reported_nic(patch: &Value) -> Value {
    let nic = json!({
        "name": "ens1f0",
        "pciAddress": "0000:18:00.0",
        "vendor": "8086",
        "deviceID": "158b",
        "totalvfs": 64,
    });
    merged(nic, patch)
}

/// Returns the pod `p` with one container `c`. `networks` is the value of its annotation for
/// Multus.
pub(crate) fn pod_with_networks(networks: &str) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "p", "annotations": {"k8s.v1.cni.cncf.io/networks": networks}},
        "spec": {"containers": [{"name": "c"}]},
    })
}

/// Returns the path of a file in `tests/data`.
pub(crate) fn data_path(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/data")
        .join(file)
}

fn read_json(file: &str) -> Value {
    serde_json::from_slice(&fs::read(data_path(file)).unwrap()).unwrap()
}

/// Reads a recording of `tests/data/recordings`, such as `01-first-policy`.
pub(crate) fn read_recording(name: &str) -> Value {
    read_json(&format!("recordings/{name}.json"))
}

/// Reads a file of `tests/data/conformance`, such as `world.json`.
pub(crate) fn read_conformance(file: &str) -> Value {
    read_json(&format!("conformance/{file}"))
}

/// Reads one subject of `tests/data/released/hashes.json`.
pub(crate) fn released_hashes(subject: &str) -> Value {
    read_json("released/hashes.json")[subject].take()
}

/// Returns the objects of the recorded cluster in `world.json`.
pub(crate) fn world_objects() -> Vec<Value> {
    object(read_conformance("world.json")["objects"].take())
}

impl Cluster {
    /// Adds a node state with this status, and without a spec.
    pub(crate) fn insert_state(&mut self, name: &str, status: Value) {
        let mut state = json!({});
        state["status"] = status;
        self.add_state(name, &state).unwrap();
    }
}
