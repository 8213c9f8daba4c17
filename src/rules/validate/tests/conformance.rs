//! The recorded admission cases of the custom resources: decisions, warnings and defaults.

use serde_json::Value;

use super::support::{TestObject, rules, world};
use crate::{
    rules::validate::{ResourceKind, default_node_policy},
    testing::{read_conformance, world_objects},
};

/// Sets the defaults of the CRD, as the API server does before it calls the webhooks.
fn apply_schema_defaults(kind: ResourceKind, object: &mut Value) {
    let Some(spec) = object.get_mut("spec").and_then(Value::as_object_mut) else {
        return;
    };
    match kind {
        ResourceKind::NodePolicy => {
            spec.entry("deviceType")
                .or_insert_with(|| "netdevice".into());
        }
        ResourceKind::Network => {
            spec.entry("logLevel").or_insert_with(|| "info".into());
        }
        _ => {}
    }
}

/// Returns the object of a case with all defaults, and its stored version.
fn object_of(case: &Value) -> TestObject {
    let mut object = case["object"].clone();
    let kind = ResourceKind::parse(object["kind"].as_str().unwrap()).unwrap();
    apply_schema_defaults(kind, &mut object);
    let old = (case["operation"] != "CREATE").then(|| {
        let identity = |o: &Value| {
            (
                o["kind"].clone(),
                o["metadata"]["namespace"].clone(),
                o["metadata"]["name"].clone(),
            )
        };
        let mut stored = world_objects()
            .into_iter()
            .find(|stored| identity(stored) == identity(&object))
            .unwrap();
        apply_schema_defaults(kind, &mut stored);
        stored
    });
    let mut object = TestObject { kind, object, old };
    let patch = default_node_policy(&object.subject());
    if let Some(patch) = patch {
        let patch: json_patch::Patch = serde_json::from_slice(&patch).unwrap();
        json_patch::patch(&mut object.object, &patch).unwrap();
    }
    object
}

fn run(file: &str) {
    let cluster = world();
    let mut wrong = Vec::new();
    let cases = read_conformance(file);
    for case in cases.as_array().unwrap() {
        let id = case["id"].as_str().unwrap();
        let expect = &case["expect"];
        // The API server does not call the webhooks for deletions.
        if case["operation"] == "DELETE" {
            assert_eq!(expect["allowed"], true, "{id}");
            continue;
        }
        let object = object_of(case);
        let validation = object.validation(&cluster, &rules());
        // The API server denies these objects before it calls the webhooks, so that only a panic
        // would be wrong.
        if expect["by"] == "apiserver" {
            continue;
        }
        if validation.is_allowed() != expect["allowed"].as_bool().unwrap() {
            wrong.push(format!(
                "{id}: allowed {}: {}",
                validation.is_allowed(),
                validation.status_message()
            ));
        }
        if let Some(error) = validation.errors().iter().find(|error| {
            !["spec.", "metadata."]
                .iter()
                .any(|start| error.field().starts_with(start))
        }) {
            wrong.push(format!("{id}: no field path in {error}"));
        }
        if expect["warns"] == true && validation.warnings().is_empty() {
            wrong.push(format!("{id}: no warning"));
        }
        if object.kind == ResourceKind::NodePolicy
            && let Some(result) = expect.get("result")
            && object.object["spec"] != result["spec"]
        {
            wrong.push(format!("{id}: results in {}", object.object["spec"]));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn policies() {
    run("policy.json");
}

#[test]
fn configs() {
    run("config.json");
}

#[test]
fn pools() {
    run("pool.json");
}

#[test]
fn networks() {
    run("net-sn.json");
    run("net-ib.json");
    run("net-ovs.json");
}
