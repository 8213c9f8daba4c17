//! Decides if a ConfigMap with the name of one of ours belongs to the device plugins.

use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use serde::Deserialize;

/// Returns true if a config owns the ConfigMap.
pub(crate) fn is_owned_by_config(map: &ConfigMap) -> bool {
    let mut owners = map.owner_references().iter();
    owners.any(|owner| owner.kind == "SriovOperatorConfig")
}

/// Returns true if the ConfigMap has configurations of the device plugin, and nothing else. A
/// migration or a restore can leave such a ConfigMap without any other proof of ownership.
pub(crate) fn has_only_plugin_configs(map: &ConfigMap) -> bool {
    let mut values = map.data.iter().flatten().map(|(_, text)| text).peekable();
    map.binary_data.iter().flatten().next().is_none()
        && values.peek().is_some()
        && values.all(|text| is_plugin_config(text))
}

fn is_plugin_config(text: &str) -> bool {
    #[derive(Deserialize)]
    struct NamedResource {
        #[serde(rename = "resourceName")]
        _name: String,
    }
    let config = serde_json::from_str::<serde_json::Value>(text).unwrap_or_default();
    let list = config.get("resourceList");
    list.is_some_and(|list| Option::<Vec<NamedResource>>::deserialize(list).is_ok())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::testing::object;

    #[test]
    fn only_configurations_of_the_device_plugin_prove_the_ownership() {
        let full = r#"{"resourceList":[{"resourceName":"fast","SelectorObj":null}]}"#;
        let empty = r#"{"resourceList":null}"#;
        for (map, is_proof) in [
            (json!({"data": {"a": full, "b": empty}}), true),
            (json!({"data": {"a": full, "b": "version: v1"}}), false),
            (
                json!({"data": {"a": full}, "binaryData": {"b": "AA=="}}),
                false,
            ),
            (json!({"data": {"a": "{}"}}), false),
            (json!({"data": {"a": "[null]"}}), false),
            (json!({"data": {"a": ""}}), false),
            (json!({"data": {"a": r#"{"resourceList":["gpu"]}"#}}), false),
            (json!({"data": {}}), false),
        ] {
            let found = has_only_plugin_configs(&object(map.clone()));
            assert_eq!(found, is_proof, "{map}");
        }
    }
}
