//! The parts of a live webhook configuration that the operator reads.

use base64::{Engine, engine::general_purpose::STANDARD};
use json_patch::Patch;
use kube::{ResourceExt as _, api::DynamicObject};
use serde_json::{Value, json};

use super::ownership::applied_entry;
use crate::api::{
    annotations::INJECT_SERVICE_CA, dry_run::is_test_entry, webhook_entries::main_entry,
};

/// A live webhook configuration. Its test entry does not count, because it admits no object.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct LiveWebhookConfiguration {
    /// The `caBundle` of its main entry.
    pub(crate) ca_bundle: Option<Vec<u8>>,
    /// True if the operator has written every bundle, and nobody has changed one since.
    pub(crate) is_own: bool,
    /// The `resourceVersion`.
    pub version: String,
    /// True if the API server ignores a failed call of each webhook (`failurePolicy: Ignore`).
    pub(crate) ignores_failures: bool,
    /// True if the configuration asks OpenShift's service CA to write the bundles.
    pub asks_service_ca: bool,
}

impl From<DynamicObject> for LiveWebhookConfiguration {
    fn from(object: DynamicObject) -> Self {
        decode(&object)
    }
}

fn decode(object: &DynamicObject) -> LiveWebhookConfiguration {
    let webhooks: Vec<&Value> = object.data["webhooks"]
        .as_array()
        .into_iter()
        .flatten()
        .filter(|webhook| !is_test_entry(webhook))
        .collect();
    let bundle = |webhook: &Value| {
        let text = webhook.pointer("/clientConfig/caBundle")?.as_str()?;
        STANDARD
            .decode(text)
            .ok()
            .filter(|bundle| !bundle.is_empty())
    };
    LiveWebhookConfiguration {
        ca_bundle: bundle(main_entry(&object.data["webhooks"])),
        is_own: webhooks
            .iter()
            .all(|webhook| has_own_bundle(object, &webhook["name"])),
        version: object.metadata.resource_version.clone().unwrap_or_default(),
        ignores_failures: !webhooks.is_empty()
            && webhooks
                .iter()
                .all(|webhook| webhook["failurePolicy"] == "Ignore"),
        asks_service_ca: object
            .annotations()
            .get(INJECT_SERVICE_CA)
            .is_some_and(|value| value == "true"),
    }
}

/// Returns whether the operator owns the `caBundle` of a webhook. Another field manager owns it
/// after a change.
fn has_own_bundle(object: &DynamicObject, webhook: &Value) -> bool {
    let key = format!("k:{}", json!({ "name": webhook }));
    applied_entry(&object.metadata)
        .and_then(|entry| entry.fields_v1.as_ref())
        .is_some_and(|fields| {
            !fields.0["f:webhooks"][&key]["f:clientConfig"]["f:caBundle"].is_null()
        })
}

/// Returns the patch that removes the webhooks that a rendering lacks, if there are any.
///
/// An apply cannot remove a webhook whose `caBundle` an issuer has applied. An adoption of the
/// issuer's fields would empty the other bundles, and the issuer can apply them again at once.
pub(super) fn removal_of_entries(live: &DynamicObject, rendering: &Value) -> Option<Patch> {
    let rendered = rendering["webhooks"].as_array()?;
    let mut operations = Vec::new();
    for (index, entry) in live.data["webhooks"].as_array()?.iter().enumerate().rev() {
        let name = &entry["name"];
        if !rendered.iter().any(|wanted| wanted["name"] == *name) {
            let path = format!("/webhooks/{index}");
            operations.push(json!({"op": "test", "path": format!("{path}/name"), "value": name}));
            operations.push(json!({"op": "remove", "path": path}));
        }
    }
    if operations.is_empty() {
        return None;
    }
    serde_json::from_value(Value::Array(operations)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::k8s::apply::FIELD_MANAGER;

    fn configuration(webhooks: &Value, manager: &str, operation: &str) -> DynamicObject {
        let fields = json!({ "f:webhooks": { "k:{\"name\":\"a\"}": {
            "f:clientConfig": { "f:caBundle": {}, "f:service": {} },
        } } });
        serde_json::from_value(json!({
            "metadata": { "resourceVersion": "7", "managedFields": [
                { "manager": "kubectl", "operation": "Update" },
                { "manager": manager, "operation": operation, "fieldsV1": fields },
            ] },
            "webhooks": webhooks,
        }))
        .unwrap()
    }

    #[test]
    fn only_the_entries_that_the_rendering_lacks_are_removed() {
        let entries = json!([{"name": "a"}, {"name": "b", "timeoutSeconds": 1}, {"name": "c"}]);
        let mut live = configuration(&entries, FIELD_MANAGER, "Apply");
        let rendering = json!({"webhooks": [{"name": "b"}]});
        let patch = removal_of_entries(&live, &rendering).unwrap();
        json_patch::patch(&mut live.data, &patch).unwrap();
        assert_eq!(live.data["webhooks"], json!([entries[1]]));
        assert!(removal_of_entries(&live, &rendering).is_none());
    }

    #[test]
    fn a_configuration_has_the_bundle_of_its_main_entry() {
        let with =
            json!({"name": "a", "failurePolicy": "Ignore", "clientConfig": {"caBundle": "YQ=="}});
        let without = json!({"name": "b", "clientConfig": {"caBundle": ""}});
        let read = |webhooks| decode(&configuration(&webhooks, FIELD_MANAGER, "Apply"));
        assert_eq!(
            read(json!([with])),
            LiveWebhookConfiguration {
                ca_bundle: Some(b"a".to_vec()),
                is_own: true,
                version: "7".into(),
                ignores_failures: true,
                asks_service_ca: false,
            }
        );
        let mut asking = configuration(&json!([with]), FIELD_MANAGER, "Apply");
        let annotations = asking.metadata.annotations.get_or_insert_default();
        annotations.insert(INJECT_SERVICE_CA.into(), "true".into());
        assert!(decode(&asking).asks_service_ca);
        assert_eq!(read(json!([with, without])).ca_bundle, Some(b"a".to_vec()));
        assert_eq!(read(json!([without, with])).ca_bundle, None);
        assert!(!read(json!([without, with])).ignores_failures);
        // After an upgrade, another issuer has not filled the new test entry yet.
        let test_entry = json!({"name": "dry-run.a", "failurePolicy": "Fail"});
        assert_eq!(read(json!([with, test_entry])), read(json!([with])));
        assert_eq!(read(json!(null)).ca_bundle, None);
    }

    #[test]
    fn a_bundle_is_own_if_the_operator_manages_the_field() {
        let webhooks = json!([{"name": "a", "clientConfig": {"caBundle": "YQ=="}}]);
        for (manager, operation, is_own) in [
            (FIELD_MANAGER, "Apply", true),
            (FIELD_MANAGER, "Update", false),
            ("cainjector", "Apply", false),
        ] {
            let read = decode(&configuration(&webhooks, manager, operation));
            assert_eq!(read.is_own, is_own, "{manager} {operation}");
        }
        let other = json!([{"name": "b", "clientConfig": {"caBundle": "YQ=="}}]);
        assert!(!decode(&configuration(&other, FIELD_MANAGER, "Apply")).is_own);
    }
}
