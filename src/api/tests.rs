//! Compares the CRDs with those of the upstream operator, and decodes objects of upstream clients.

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use serde_json::{Value, json};

use super::{
    SriovNetwork, SriovNetworkNodePolicy, SriovNetworkNodeState, SriovOperatorConfig, crd,
};

/// The schemas of the upstream operator in a compact form:
/// `{crd name: {columns, names, scope, spec, status, subresources, version}}`.
const UPSTREAM: &str = include_str!("../../tests/data/crd-schemas.json");

/// Returns a schema without descriptions and with sorted lists, so that equivalent schemas are
/// equal.
fn normalized(schema: &Value) -> Value {
    match schema {
        Value::Object(object) => Value::Object(
            object
                .iter()
                .filter(|(key, value)| !(key.as_str() == "description" && value.is_string()))
                .map(|(key, value)| {
                    let value = match (key.as_str(), value) {
                        ("enum" | "required", Value::Array(items)) => {
                            let mut items = items.clone();
                            items.sort_by_key(ToString::to_string);
                            Value::Array(items)
                        }
                        // The compact form replaces the type with the format.
                        ("anyOf", _) if object.contains_key("x-kubernetes-int-or-string") => {
                            json!("int-or-string")
                        }
                        ("type", Value::String(type_))
                            if type_ == "string" && object.get("format").is_some() =>
                        {
                            object["format"].clone()
                        }
                        _ => normalized(value),
                    };
                    (key.clone(), value)
                })
                .filter(|(key, _)| !matches!(key.as_str(), "format" | "x-kubernetes-map-type"))
                .collect(),
        ),
        Value::Array(items) => Value::Array(items.iter().map(normalized).collect()),
        other => other.clone(),
    }
}

/// The fields that the recorded schemas of the upstream operator do not contain: resource, part and
/// names.
const ADDITIONS: &[(&str, &str, &[&str])] = &[
    (
        "sriovnetworknodepolicies",
        "status",
        &["conditions", "matchedNodeCount", "readyNodeCount"],
    ),
    ("sriovnetworknodestates", "spec", &["system.ovsConfig"]),
    (
        "sriovnetworknodestates",
        "status",
        &["conditions", "interfaces.Vfs.adminMac", "system.ovsConfig"],
    ),
    (
        "sriovnetworkpoolconfigs",
        "spec",
        &["ovsHardwareOffloadConfig.otherConfig"],
    ),
    (
        "sriovnetworkpoolconfigs",
        "status",
        &["conditions", "matchedNodeCount", "readyNodeCount"],
    ),
];

fn remove_additions(crd: &str, part: &str, schema: &mut Value) {
    for (resource, added_to, fields) in ADDITIONS {
        if crd.split('.').next() == Some(resource) && part == *added_to {
            for field in *fields {
                remove_field(schema, field);
            }
        }
    }
}

fn make_strict(schema: &mut Value) {
    if let Value::Object(fields) = schema {
        fields.remove("x-kubernetes-preserve-unknown-fields");
        fields.values_mut().for_each(make_strict);
    }
}

/// Removes a field from a schema. Dots separate the parts of a path, such as `interfaces.mtu`.
fn remove_field(schema: &mut Value, path: &str) {
    if let Some(items) = schema.get_mut("items") {
        return remove_field(items, path);
    }
    let properties = schema["properties"].as_object_mut().unwrap();
    if let Some((parent, rest)) = path.split_once('.') {
        return remove_field(&mut properties[parent], rest);
    }
    properties.remove(path).unwrap();
    if properties.is_empty() {
        schema.as_object_mut().unwrap().remove("properties");
    }
}

#[test]
fn several_field_managers_can_own_conditions_of_each_status() {
    for crd in crd::all() {
        let version = &crd["spec"]["versions"][0];
        let status = &version["schema"]["openAPIV3Schema"]["properties"]["status"];
        let conditions = &status["properties"]["conditions"];
        assert_eq!(conditions["x-kubernetes-list-type"], "map");
        assert_eq!(conditions["x-kubernetes-list-map-keys"], json!(["type"]));
        let columns = version["additionalPrinterColumns"].as_array().unwrap();
        assert!(columns.iter().any(|column| column["name"] == "Ready"));
    }
}

#[test]
fn the_crds_are_equivalent_to_those_of_the_upstream_operator() {
    let upstream: Value = serde_json::from_str(UPSTREAM).unwrap();
    assert_eq!(crd::all().len(), upstream.as_object().unwrap().len());
    for crd in crd::all() {
        let name = crd["metadata"]["name"].as_str().unwrap();
        let expected = &upstream[name];
        let version = &crd["spec"]["versions"][0];
        let schema = &version["schema"]["openAPIV3Schema"];
        for part in ["spec", "status"] {
            let mut schema = schema["properties"][part].clone();
            remove_additions(name, part, &mut schema);
            if name.starts_with("sriovnetworknodestates.") && part == "status" {
                make_strict(&mut schema);
            }
            assert_eq!(
                serde_json::to_string_pretty(&normalized(&schema)).unwrap(),
                serde_json::to_string_pretty(&normalized(&expected[part])).unwrap(),
                "{part} of {name}"
            );
        }
        let mut columns: Vec<&str> = version["additionalPrinterColumns"]
            .as_array()
            .map_or_default(|columns| {
                columns
                    .iter()
                    .map(|column| column["name"].as_str().unwrap())
                    .collect()
            });
        columns.sort_unstable();
        for column in expected["columns"].as_array().unwrap() {
            assert!(columns.contains(&column.as_str().unwrap()), "{name}");
        }
        for key in ["kind", "plural", "singular"] {
            assert_eq!(crd["spec"]["names"][key], expected["names"][key], "{name}");
        }
        assert_eq!(crd["spec"]["scope"], expected["scope"]);
        assert_eq!(version["name"], expected["version"]);
        assert!(version["subresources"]["status"].is_object());
    }
    for crd in crd::all() {
        serde_json::from_value::<CustomResourceDefinition>(crd).unwrap();
    }
}

#[test]
fn every_field_has_a_description() {
    fn walk(path: &str, schema: &Value) {
        for (name, property) in schema["properties"].as_object().into_iter().flatten() {
            let path = format!("{path}.{name}");
            let described = property["description"]
                .as_str()
                .is_some_and(|text| !text.is_empty());
            assert!(
                described || name == "metadata" || path.ends_with("apiVersion"),
                "{path} has no description"
            );
            walk(&path, property);
            walk(&path, &property["items"]);
        }
    }
    for crd in crd::all() {
        walk("", &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]);
    }
}

#[test]
fn objects_decode_without_a_spec_and_with_unknown_fields() {
    let config: SriovOperatorConfig = serde_json::from_value(json!({
        "apiVersion": "sriovnetwork.openshift.io/v1", "kind": "SriovOperatorConfig", "metadata": {"name": "default"},
        "surprise": {"a": 1}
    }))
    .unwrap();
    assert_eq!(config.spec.log_level, None);
    let policy: SriovNetworkNodePolicy =
        serde_json::from_value(json!({"metadata": {"name": "p"}})).unwrap();
    assert!(policy.spec.is_none());
    let network: SriovNetwork = serde_json::from_value(
        json!({"metadata": {}, "spec": {"resourceName": "r", "logLevel": ""}, "status": {}}),
    )
    .unwrap();
    assert_eq!(network.spec.unwrap().log_level.as_deref(), Some(""));
    let state: SriovNetworkNodeState = serde_json::from_value(json!({
        "metadata": {"name": "n"}, "spec": {"bridges": {}, "system": {}},
        "status": {"bridges": {}, "system": {}, "interfaces": [{"pciAddress": "0000:18:00.0", "totalvfs": 64, "new": true}]}
    }))
    .unwrap();
    assert_eq!(
        state.status.unwrap().interfaces.unwrap()[0].total_vfs,
        Some(64)
    );
}

#[test]
fn explicit_false_and_zero_survive_a_round_trip() {
    let object = json!({
        "apiVersion": "sriovnetwork.openshift.io/v1", "kind": "SriovOperatorConfig",
        "metadata": {"name": "default"},
        "spec": {"enableInjector": false, "disableDrain": false, "logLevel": 0, "featureGates": {"metricsExporter": false}}
    });
    let config: SriovOperatorConfig = serde_json::from_value(object.clone()).unwrap();
    assert_eq!(serde_json::to_value(config).unwrap(), object);
}
