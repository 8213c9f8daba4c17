//! Builds and reads the JSON objects that the unit tests of several modules need.

use std::{
    fs,
    path::{Path, PathBuf},
};

use serde::de::DeserializeOwned;
use serde_json::Value;

/// The namespace of the operator in the files of `tests/data`.
pub(crate) const NAMESPACE: &str = "sriov-network-operator";

/// Decodes JSON into the type that the caller needs.
pub(crate) fn object<T: DeserializeOwned>(value: Value) -> T {
    serde_json::from_value(value).unwrap()
}

/// Returns `value` with a JSON merge patch applied. Null removes a field, and a list replaces the whole list.
pub(crate) fn merged(mut value: Value, patch: &Value) -> Value {
    json_patch::merge(&mut value, patch);
    value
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

/// Returns the objects of the recorded cluster in `world.json`.
pub(crate) fn world_objects() -> Vec<Value> {
    object(read_conformance("world.json")["objects"].take())
}
