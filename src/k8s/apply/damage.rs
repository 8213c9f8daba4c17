//! Tells the changes that others make to an applied object apart, and decides which of them break
//! its component. Pure.
//!
//! A field manager that changes or removes a field takes it out of the operator's entry in
//! `managedFields`. So the lost fields identify a change, whatever values the other manager writes.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use kube::core::{Selector, SelectorExt};
use serde::Deserialize;
use serde_json::Value;

use super::{
    field_set::{FieldSetElement, paths},
    live::{AppliedMetadata, LiveObject},
};
use crate::base::fingerprint::fingerprint;

/// The fields that platforms adjust, and with whose other values a component still works. If pods
/// fail, their status shows it.
const ADJUSTABLE: [&str; 10] = [
    "f:metadata",
    "f:failurePolicy",
    "f:matchPolicy",
    "f:reinvocationPolicy",
    "f:timeoutSeconds",
    "f:image",
    "f:imagePullSecrets",
    "f:priorityClassName",
    "f:resources",
    "f:updateStrategy",
];

/// A change of an applied object by others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Damage {
    /// The fingerprint of the lost fields. `None` if the object was deleted.
    fields: Option<u64>,
    /// True if the component works in spite of the change.
    pub(super) is_harmless: bool,
}

impl Damage {
    /// Compares a live object with its state after the apply of `rendering`. `namespace` is that of
    /// the operator.
    pub(super) fn find(
        rendering: &Value,
        applied: &AppliedMetadata,
        live: Option<&LiveObject>,
        namespace: &str,
    ) -> Self {
        let Some(live) = live.filter(|live| live.metadata.uid == applied.uid) else {
            return Self {
                fields: None,
                is_harmless: false,
            };
        };
        let before = paths(&applied.fields);
        let after = paths(&live.metadata.fields);
        let lost: Vec<&Vec<&str>> = before.difference(&after).collect();
        let is_harmless = |path: &[&str]| match path {
            [
                "f:webhooks",
                webhook,
                field @ ("f:namespaceSelector" | "f:objectSelector"),
                ..,
            ] => {
                let [rendered, live] = [&rendering["webhooks"], live.webhooks()]
                    .map(|webhooks| selector(webhooks, webhook, field));
                rendered.zip(live).is_some_and(|(rendered, live)| {
                    selects_usual_objects(&rendered, &live, namespace)
                })
            }
            _ => path.iter().any(|field| ADJUSTABLE.contains(field)),
        };
        Self {
            fields: Some(fingerprint(&lost)),
            // Without a lost field, another process has applied unknown values with the operator's
            // field manager.
            is_harmless: !lost.is_empty() && lost.iter().all(|path| is_harmless(path)),
        }
    }
}

/// Returns a selector of a webhook. `webhook` and `field` are elements of a set of fields.
fn selector(webhooks: &Value, webhook: &str, field: &str) -> Option<Selector> {
    let webhook = FieldSetElement::parse(webhook)?.part(webhooks)?;
    let selector = FieldSetElement::parse(field)?.part(webhook)?;
    LabelSelector::deserialize(selector).ok()?.try_into().ok()
}

/// Returns whether a changed selector still selects the operator's namespace and an ordinary one,
/// if the rendered selector does. Platforms exclude only their own namespaces and objects.
fn selects_usual_objects(rendered: &Selector, live: &Selector, namespace: &str) -> bool {
    [namespace, "default"].into_iter().all(|name| {
        let labels = BTreeMap::from([("kubernetes.io/metadata.name".to_owned(), name.to_owned())]);
        live.matches(&labels) || !rendered.matches(&labels)
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::k8s::apply::Kind;

    const SELECTOR: &str = "f:namespaceSelector";

    /// Returns a webhook configuration in which the operator has lost these fields of the webhook.
    fn live(selector: &Value, lost: &[&str]) -> LiveObject {
        let mut fields = json!({"f:clientConfig": {"f:caBundle": {}}, SELECTOR: {}, "f:rules": {}, "f:timeoutSeconds": {}, "f:name": {}});
        fields
            .as_object_mut()
            .unwrap()
            .retain(|name, _| !lost.contains(&name.as_str()));
        let fields = json!({"f:webhooks": {r#"k:{"name":"a"}"#: fields}});
        let object = json!({
            "metadata": {"uid": "u", "managedFields": [{"manager": "sriov-operator", "operation": "Apply", "fieldsV1": fields}]},
            "webhooks": [{"name": "a", "namespaceSelector": selector}],
        });
        LiveObject::decode(&Kind::MUTATING_WEBHOOK_CONFIGURATION, &object.to_string()).unwrap()
    }

    fn damage(changed: Option<&LiveObject>) -> Damage {
        let rendering = json!({"webhooks": [{"name": "a", "namespaceSelector": {}}]});
        Damage::find(
            &rendering,
            &live(&json!({}), &[]).metadata,
            changed,
            "sriov",
        )
    }

    fn expression(key: &str, operator: &str, values: &[&str]) -> Value {
        json!({"matchExpressions": [{"key": key, "operator": operator, "values": values}]})
    }

    #[test]
    fn a_change_is_the_same_for_other_values_and_differs_for_other_fields() {
        let excluding = |value, lost| {
            damage(Some(&live(
                &expression("platform", "NotIn", &[value]),
                lost,
            )))
        };
        let contested = excluding("a", &[SELECTOR]);
        assert_eq!(excluding("b", &[SELECTOR]), contested);
        assert_ne!(excluding("a", &[SELECTOR, "f:timeoutSeconds"]), contested);
        assert_ne!(
            excluding("a", &[SELECTOR, "f:clientConfig"]),
            excluding("a", &["f:clientConfig"])
        );
        assert_ne!(damage(None), excluding("a", &[]));
    }

    #[test]
    fn a_change_is_harmless_if_the_webhook_still_gets_its_calls() {
        let name = "kubernetes.io/metadata.name";
        for (selector, lost, is_harmless) in [
            (
                expression("control-plane", "DoesNotExist", &[]),
                &[SELECTOR][..],
                true,
            ),
            (
                expression(name, "NotIn", &["kube-system"]),
                &[SELECTOR],
                true,
            ),
            (json!({}), &["f:timeoutSeconds"], true),
            (expression(name, "NotIn", &["sriov"]), &[SELECTOR], false),
            (
                json!({"matchLabels": {"webhooks": "on"}}),
                &[SELECTOR],
                false,
            ),
            (json!({}), &["f:timeoutSeconds", "f:clientConfig"], false),
            (json!({}), &["f:rules"], false),
            (json!({}), &[], false),
        ] {
            let found = damage(Some(&live(&selector, lost)));
            assert_eq!(found.is_harmless, is_harmless, "{selector} {lost:?}");
        }
        assert!(!damage(None).is_harmless);
    }
}
