//! Validates custom resources against the schema of their CRD, for `sriov-operator check`, which
//! may have no API server. Supports only the keywords that the CRDs use.
//!
//! Before the API server calls the webhooks, it removes null fields, sets the defaults of the
//! schema, and denies what the schema does not allow. It drops unknown fields.

use std::{collections::HashMap, sync::LazyLock};

use serde_json::{Map, Value};

use crate::{
    api::crd,
    base::field_error::{FieldError, entry_path},
    rules::validate::ResourceKind,
};

/// The schema of a kind, without the status.
#[derive(Debug)]
pub struct Schema(Value);

/// The schemas by kind.
static SCHEMAS: LazyLock<HashMap<String, Schema>> = LazyLock::new(|| {
    crd::all()
        .into_iter()
        .map(|mut crd| {
            let mut schema = crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"].take();
            schema["properties"]["status"] = Value::Object(Map::new());
            let kind = crd["spec"]["names"]["kind"].as_str();
            (kind.unwrap_or_default().to_owned(), Schema(schema))
        })
        .collect()
});
/// The fallback schema, which allows everything. A test ensures that each kind has its own schema.
static OPEN: Schema = Schema(Value::Null);

impl Schema {
    /// Returns the schema of a kind.
    pub fn of(kind: ResourceKind) -> &'static Self {
        SCHEMAS.get(kind.as_str()).unwrap_or(&OPEN)
    }

    /// Returns the schema of a kind, also that of node states. `None` for the kinds of others.
    pub(crate) fn named(kind: &str) -> Option<&'static Self> {
        SCHEMAS.get(kind)
    }

    /// Removes null fields and sets defaults, as the API server does before admission.
    pub fn complete(&self, object: &mut Value) {
        complete(&self.0, object);
    }

    /// Returns an error for each field that the schema does not allow.
    pub fn errors(&self, object: &Value) -> Vec<FieldError> {
        let mut errors = Vec::new();
        check(&self.0, object, "", &mut errors);
        errors
    }

    /// Returns the paths of unknown fields. kubectl denies them by default, and other clients lose
    /// them.
    pub fn unknown_fields(&self, object: &Value) -> Vec<String> {
        self.prune(&mut object.clone())
            .into_iter()
            .map(|(path, _)| path)
            .collect()
    }

    /// Removes the unknown fields, as the API server does. Returns their paths and values.
    pub(crate) fn prune(&self, object: &mut Value) -> Vec<(String, Value)> {
        let mut unknown = Vec::new();
        prune(&self.0, object, "", &mut unknown);
        unknown
    }
}

/// Returns the path of a field. `path` is empty for the object itself.
pub(super) fn child(path: &str, name: &str) -> String {
    if path.is_empty() {
        name.to_owned()
    } else {
        format!("{path}.{name}")
    }
}

fn properties(schema: &Value) -> Option<&Map<String, Value>> {
    schema.get("properties").and_then(Value::as_object)
}

/// The schema of the values of a map.
fn values(schema: &Value) -> Option<&Value> {
    schema.get("additionalProperties").filter(|s| s.is_object())
}

fn complete(schema: &Value, value: &mut Value) {
    match value {
        Value::Object(fields) => {
            if let Some(known) = properties(schema) {
                fields.retain(|name, value| !(value.is_null() && known.contains_key(name)));
                for (name, schema) in known {
                    if let Some(default) = schema.get("default") {
                        fields
                            .entry(name.as_str())
                            .or_insert_with(|| default.clone());
                    }
                    if let Some(value) = fields.get_mut(name) {
                        complete(schema, value);
                    }
                }
            } else if let Some(schema) = values(schema) {
                fields.retain(|_, value| !value.is_null());
                for value in fields.values_mut() {
                    complete(schema, value);
                }
            }
        }
        Value::Array(items) => {
            if let Some(schema) = schema.get("items") {
                for item in items {
                    complete(schema, item);
                }
            }
        }
        _ => {}
    }
}

fn check(schema: &Value, value: &Value, path: &str, errors: &mut Vec<FieldError>) {
    if let Some(legal) = wrong_type(schema, value) {
        errors.push(FieldError::invalid(
            path,
            value,
            format!("must be of type {legal}"),
        ));
        return;
    }
    check_scalar(schema, value, path, errors);
    match value {
        Value::Object(fields) => {
            let required = schema.get("required").and_then(Value::as_array);
            for name in required.into_iter().flatten().filter_map(Value::as_str) {
                if !fields.contains_key(name) {
                    let purpose = schema["properties"][name]["description"]
                        .as_str()
                        .unwrap_or("must be set")
                        .trim_end_matches('.');
                    errors.push(FieldError::required(child(path, name), purpose));
                }
            }
            for (name, value) in fields {
                if let Some(schema) = properties(schema).and_then(|known| known.get(name)) {
                    check(schema, value, &child(path, name), errors);
                } else if let Some(schema) = values(schema) {
                    check(schema, value, &entry_path(path, name), errors);
                }
            }
        }
        Value::Array(items) => {
            if let Some(schema) = schema.get("items") {
                for (index, item) in items.iter().enumerate() {
                    check(schema, item, &format!("{path}[{index}]"), errors);
                }
            }
        }
        _ => {}
    }
}

/// Returns the expected type if the value has another one.
fn wrong_type<'s>(schema: &'s Value, value: &Value) -> Option<&'s str> {
    if schema.get("x-kubernetes-int-or-string").is_some() {
        let fits = value.is_string() || is_integer(value);
        return (!fits).then_some("integer or string");
    }
    let legal = schema.get("type")?.as_str()?;
    let fits = match legal {
        "object" => value.is_object(),
        "array" => value.is_array(),
        "string" => value.is_string(),
        "boolean" => value.is_boolean(),
        "integer" => is_integer(value),
        "number" => value.is_number(),
        _ => true,
    };
    (!fits).then_some(legal)
}

fn is_integer(value: &Value) -> bool {
    value.is_i64() || value.is_u64()
}

/// Checks allowed values, limits of numbers and lengths of texts.
fn check_scalar(schema: &Value, value: &Value, path: &str, errors: &mut Vec<FieldError>) {
    if let Some(legal) = schema.get("enum").and_then(Value::as_array)
        && !legal.contains(value)
    {
        let legal: Vec<&str> = legal.iter().filter_map(Value::as_str).collect();
        let text = value.as_str().unwrap_or_default();
        errors.push(FieldError::not_supported(path, text, &legal));
    }
    let mut deny = |why: String| errors.push(FieldError::invalid(path, value, why));
    if let Some(number) = value.as_i64() {
        if let Some(least) = schema.get("minimum").and_then(Value::as_i64)
            && number < least
        {
            deny(format!("must be at least {least}"));
        }
        if let Some(most) = schema.get("maximum").and_then(Value::as_i64)
            && number > most
        {
            deny(format!("must be at most {most}"));
        }
    } else if value.is_u64() && schema.get("maximum").is_some() {
        deny("is too large".to_owned());
    }
    if let Some(text) = value.as_str() {
        let length = text.chars().count() as u64;
        if let Some(least) = schema.get("minLength").and_then(Value::as_u64)
            && length < least
        {
            deny(format!("must have at least {least} characters"));
        }
        if let Some(most) = schema.get("maxLength").and_then(Value::as_u64)
            && length > most
        {
            deny(format!("must have at most {most} characters"));
        }
    }
}

fn prune(schema: &Value, value: &mut Value, path: &str, unknown: &mut Vec<(String, Value)>) {
    match value {
        Value::Object(fields) => {
            // An object without a schema for its fields, such as metadata, accepts all fields.
            if let Some(known) = properties(schema) {
                for (name, value) in &mut *fields {
                    match known.get(name) {
                        Some(schema) => prune(schema, value, &child(path, name), unknown),
                        None => unknown.push((child(path, name), value.take())),
                    }
                }
                fields.retain(|name, _| known.contains_key(name));
            } else if let Some(schema) = values(schema) {
                for (name, value) in fields {
                    prune(schema, value, &entry_path(path, name), unknown);
                }
            }
        }
        Value::Array(items) => {
            if let Some(schema) = schema.get("items") {
                for (index, item) in items.iter_mut().enumerate() {
                    prune(schema, item, &format!("{path}[{index}]"), unknown);
                }
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::testing::custom_resource;

    fn policy(spec: Value) -> Value {
        let mut object = custom_resource("SriovNetworkNodePolicy", "p", spec);
        object["metadata"]["labels"] = json!({"a": "b"});
        object
    }

    fn good() -> Value {
        json!({"resourceName": "r", "nodeSelector": {}, "numVfs": 4, "nicSelector": {"pfNames": ["ens1f0"]}})
    }

    fn errors(kind: ResourceKind, object: &Value) -> Vec<String> {
        let errors = Schema::of(kind).errors(object);
        errors.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn every_kind_has_a_schema() {
        for kind in ResourceKind::ALL {
            let schema = Schema::of(kind);
            assert!(
                properties(&schema.0).unwrap().contains_key("spec"),
                "{kind:?}"
            );
            assert_eq!(
                schema.errors(&json!({"metadata": {}, "status": 5})),
                [],
                "{kind:?}"
            );
        }
    }

    /// Returns the paths of the keywords that the API server enforces and this module ignores.
    fn unsupported_keywords(schema: &Value, path: &str) -> Vec<String> {
        let mut found = Vec::new();
        for (keyword, value) in schema.as_object().unwrap() {
            let path = child(path, keyword);
            match keyword.as_str() {
                "properties" => {
                    for (name, field) in value.as_object().unwrap() {
                        found.extend(unsupported_keywords(field, &child(&path, name)));
                    }
                }
                "items" | "additionalProperties" => {
                    found.extend(unsupported_keywords(value, &path));
                }
                _ if is_supported(schema, keyword) => {}
                _ => found.push(path),
            }
        }
        found
    }

    fn is_supported(schema: &Value, keyword: &str) -> bool {
        match keyword {
            "type"
            | "description"
            | "default"
            | "required"
            | "enum"
            | "minimum"
            | "maximum"
            | "minLength"
            | "maxLength"
            | "x-kubernetes-int-or-string"
            | "x-kubernetes-map-type" => true,
            "anyOf" => schema["x-kubernetes-int-or-string"] == true,
            // The other types of lists forbid duplicates.
            "x-kubernetes-list-type" => schema[keyword] == "atomic",
            _ => false,
        }
    }

    #[test]
    fn the_crds_use_only_supported_keywords() {
        for (kind, schema) in &*SCHEMAS {
            assert_eq!(unsupported_keywords(&schema.0, kind), Vec::<String>::new());
        }
        let with_pattern = json!({"properties": {"names": {"items": {"pattern": "^a"}}}});
        assert_eq!(
            unsupported_keywords(&with_pattern, ""),
            ["properties.names.items.pattern"]
        );
    }

    #[test]
    fn a_valid_object_has_no_errors() {
        assert_eq!(
            errors(ResourceKind::NodePolicy, &policy(good())),
            Vec::<String>::new()
        );
    }

    #[test]
    fn each_error_names_its_field() {
        let mut spec = good();
        spec["numVfs"] = json!("4");
        spec["priority"] = json!(100);
        spec["mtu"] = json!(0);
        spec["deviceType"] = json!("vfio");
        spec["nodeSelector"] = json!({"role": 1});
        spec["nicSelector"] = json!({"pfNames": ["a", 2], "rootDevices": "x"});
        spec.as_object_mut().unwrap().remove("resourceName");
        let found = errors(ResourceKind::NodePolicy, &policy(spec));
        for expected in [
            r#"spec.numVfs: Invalid value: "4": must be of type integer"#,
            "spec.priority: Invalid value: 100: must be at most 99",
            "spec.mtu: Invalid value: 0: must be at least 1",
            r#"spec.deviceType: Unsupported value: "vfio": supported values: "netdevice", "vfio-pci""#,
            "spec.nodeSelector[role]: Invalid value: 1: must be of type string",
            "spec.nicSelector.pfNames[1]: Invalid value: 2: must be of type string",
            r#"spec.nicSelector.rootDevices: Invalid value: "x": must be of type array"#,
            "spec.resourceName: Required value: Name of the resource",
        ] {
            assert!(
                found.iter().any(|error| error.starts_with(expected)),
                "{expected} is not in {found:#?}"
            );
        }
        assert_eq!(found.len(), 8);
    }

    #[test]
    fn max_unavailable_is_a_number_or_a_text() {
        let pool = |value: Value| json!({"spec": {"maxUnavailable": value}});
        for legal in [json!(1), json!("50%")] {
            assert_eq!(
                errors(ResourceKind::PoolConfig, &pool(legal)),
                Vec::<String>::new()
            );
        }
        for bad in [json!(1.5), json!(true), json!([])] {
            assert_eq!(errors(ResourceKind::PoolConfig, &pool(bad)).len(), 1);
        }
    }

    #[test]
    fn nulls_are_removed_and_defaults_are_added() {
        let mut spec = good();
        spec["mtu"] = Value::Null;
        spec["deviceType"] = Value::Null;
        let mut object = policy(spec);
        Schema::of(ResourceKind::NodePolicy).complete(&mut object);
        assert_eq!(object["spec"]["deviceType"], "netdevice");
        assert_eq!(object["spec"].get("mtu"), None);
    }

    #[test]
    fn unknown_fields_are_named() {
        let mut spec = good();
        spec["nicSelector"]["pfName"] = json!(["ens1f0"]);
        spec["bridge"] = json!({"ovs": {"bridge": {"externalIDs": {"free": "key"}, "x": 1}}});
        let mut object = policy(spec);
        object["extra"] = json!({});
        let mut unknown = Schema::of(ResourceKind::NodePolicy).unknown_fields(&object);
        unknown.sort();
        assert_eq!(
            unknown,
            [
                "extra",
                "spec.bridge.ovs.bridge.x",
                "spec.nicSelector.pfName"
            ]
        );
    }
}
