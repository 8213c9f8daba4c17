//! Compares specs of node states and configurations of device plugins, without empty fields and the order of lists. The operator does
//! not write an equal spec, because the config daemon configures its node again after each write.

use serde_json::{Map, Value};

use crate::{api::SriovNetworkNodeStateSpec, base::fingerprint::fingerprint};

/// The lists whose order does not matter.
const UNORDERED: [&str; 4] = ["interfaces", "vfGroups", "ovs", "resourceList"];

/// Returns a hash that is equal for specs with the same settings. It ignores empty fields and the order of interfaces, groups and
/// bridges. The operator keeps the hash and not the spec, which saves memory.
pub fn hash_spec(spec: &SriovNetworkNodeStateSpec) -> u64 {
    let value = serde_json::to_value(spec).unwrap_or_default();
    fingerprint(normalize("", value).to_string())
}

/// Returns whether two configurations of a device plugin have the same settings. Invalid JSON is equal only to the same text.
pub fn is_same_plugin_config(a: &str, b: &str) -> bool {
    let read = |text| serde_json::from_str::<Value>(text).ok();
    a == b
        || match (read(a), read(b)) {
            (Some(a), Some(b)) => normalize("", a) == normalize("", b),
            _ => false,
        }
}

/// Removes nulls, zeroes, false, and empty texts, lists and objects, and sorts the lists whose order does not matter.
fn normalize(key: &str, value: Value) -> Value {
    match value {
        Value::Object(fields) => fields
            .into_iter()
            .map(|(key, value)| {
                let value = normalize(&key, value);
                (key, value)
            })
            .filter(|(_, value)| !is_empty(value))
            .collect::<Map<_, _>>()
            .into(),
        Value::Array(items) => {
            let mut items: Vec<Value> = items.into_iter().map(|item| normalize("", item)).collect();
            if UNORDERED.contains(&key) {
                items.sort_by_cached_key(ToString::to_string);
            }
            items.into()
        }
        other => other,
    }
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => true,
        Value::Bool(true) => false,
        Value::Number(number) => number.as_f64() == Some(0.0),
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn hash(spec: Value) -> u64 {
        hash_spec(&serde_json::from_value(spec).unwrap())
    }

    #[test]
    fn equal_specs_have_the_same_hash() {
        let plain = hash(json!({}));
        assert_eq!(
            plain,
            hash(json!({"bridges": {}, "system": {}, "interfaces": []}))
        );
        assert_eq!(
            plain,
            hash(json!({"system": {"rdmaMode": ""}, "bridges": {"ovs": []}}))
        );
        let two = json!([{"pciAddress": "a", "numVfs": 1, "mtu": 0}, {"pciAddress": "b", "vfGroups": [{"vfRange": "0-1"}, {"vfRange": "2-3"}]}]);
        let turned = json!([{"pciAddress": "b", "vfGroups": [{"vfRange": "2-3", "isRdma": false}, {"vfRange": "0-1"}]}, {"pciAddress": "a", "numVfs": 1}]);
        assert_eq!(
            hash(json!({"interfaces": two})),
            hash(json!({"interfaces": turned}))
        );
        assert_ne!(
            hash(json!({"interfaces": two})),
            hash(json!({"interfaces": [two[0]]}))
        );
        assert_ne!(plain, hash(json!({"system": {"rdmaMode": "shared"}})));
    }

    #[test]
    fn equal_plugin_configurations_are_the_same() {
        let spelled = r#"{"resourceList":[{"resourceName":"a","selectors":{"pfNames":["e0"],"IsRdma":false},"SelectorObj":null}]}"#;
        let terse = r#"{"resourceList":[{"selectors":{"pfNames":["e0"]},"resourceName":"a"}]}"#;
        assert!(is_same_plugin_config(spelled, terse));
        assert!(is_same_plugin_config(
            r#"{"resourceList":null}"#,
            r#"{"resourceList":[]}"#
        ));
        assert!(!is_same_plugin_config(spelled, r#"{"resourceList":null}"#));
        assert!(!is_same_plugin_config(spelled, ""));
        let order = |names: &str| {
            format!(
                r#"{{"resourceList":[{{"resourceName":"a","selectors":{{"pfNames":{names}}}}}]}}"#
            )
        };
        assert!(!is_same_plugin_config(
            &order(r#"["e0","e1"]"#),
            &order(r#"["e1","e0"]"#)
        ));
    }
}
