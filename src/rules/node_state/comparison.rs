//! Compares specs of node states and configurations of device plugins, without empty fields and the
//! order of lists. The operator does not write an equal spec, because the config daemon configures
//! its node again after each write.

use serde_json::Value;

use crate::{api::SriovNetworkNodeStateSpec, base::fingerprint::fingerprint};

/// The lists whose order does not matter.
const UNORDERED: [&str; 4] = ["interfaces", "vfGroups", "ovs", "resourceList"];
/// The lists of NICs. The device plugin uses the first entry for a NIC, so only the order of the
/// entries for the same NIC matters.
const NIC_LISTS: [&str; 2] = ["pfNames", "rootDevices"];

/// Returns a hash that is equal for specs with the same settings. It ignores empty fields, the
/// default of `ovsConfig`, and the order of interfaces, groups and bridges. The operator keeps the
/// hash and not the spec, which saves memory.
pub(crate) fn hash_spec(spec: &SriovNetworkNodeStateSpec) -> u64 {
    let value = serde_json::to_value(spec.without_default_offload()).unwrap_or_default();
    fingerprint(hash_settings("", &value))
}

/// Returns whether two configurations of a device plugin have the same settings. Invalid JSON is
/// equal only to the same text.
pub(crate) fn is_same_plugin_config(a: &str, b: &str) -> bool {
    let read = |text| serde_json::from_str::<Value>(text).ok();
    a == b
        || match (read(a), read(b)) {
            (Some(a), Some(b)) => hash_settings("", &a) == hash_settings("", &b),
            _ => false,
        }
}

/// Returns the hash of the field `key`, or `None` if it has only nulls, zeroes, false, and empty
/// texts, lists and objects.
fn hash_settings(key: &str, value: &Value) -> Option<u64> {
    match value {
        // A sum does not depend on the order.
        Value::Object(fields) => fields
            .iter()
            .filter_map(|(key, value)| Some(fingerprint((key, hash_settings(key, value)?))))
            .reduce(u64::wrapping_add),
        Value::Array(items) => {
            let mut items: Vec<&Value> = items.iter().collect();
            if NIC_LISTS.contains(&key) {
                items.sort_by_key(|it| Some(it.as_str()?.split('#').next()?.to_lowercase()));
            }
            let mut hashes: Vec<_> = items.iter().map(|item| hash_settings("", item)).collect();
            if UNORDERED.contains(&key) {
                hashes.sort_unstable();
            }
            (!hashes.is_empty()).then(|| fingerprint(hashes))
        }
        Value::Null | Value::Bool(false) => None,
        Value::Number(number) if number.as_f64() == Some(0.0) => None,
        Value::String(text) if text.is_empty() => None,
        other => Some(fingerprint(other)),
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
        assert!(is_same_plugin_config(
            &order(r#"["e0","e1"]"#),
            &order(r#"["e1","e0"]"#)
        ));
        assert!(!is_same_plugin_config(
            &order(r#"["e0#0-1","e0#2-3"]"#),
            &order(r#"["e0#2-3","e0#0-1"]"#)
        ));
    }
}
