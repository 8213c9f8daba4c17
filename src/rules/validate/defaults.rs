//! The default values of specs.

use serde_json::{Map, Value, json};

use super::subject::{ResourceKind, ValidationSubject};
use crate::api::node_policy::DEFAULT_POLICY_NAME;

/// The lowest priority.
const DEFAULT_PRIORITY: i64 = 99;

/// Returns the JSON patch (RFC 6902) that sets the defaults of a policy: `priority` is 99, and
/// `isRdma` is true for InfiniBand links without the driver `vfio-pci`.
///
/// Returns `None` if the policy has all defaults, is being deleted, has an unchanged spec or the
/// name `default`, or has a spec that the schema of the CRD denies.
pub fn default_node_policy(subject: &ValidationSubject<'_>) -> Option<Vec<u8>> {
    let is_policy = subject.kind == ResourceKind::NodePolicy && subject.name != DEFAULT_POLICY_NAME;
    // Compares the specs without defaults, so that a spec gets a default again after a user has
    // removed the value.
    if !is_policy || subject.is_being_deleted || subject.old_spec == Some(subject.spec) {
        return None;
    }
    let patch: Vec<Value> = policy_defaults(subject.spec.as_object()?)
        .into_iter()
        .map(|(key, value)| json!({"op": "add", "path": format!("/spec/{key}"), "value": value}))
        .collect();
    if patch.is_empty() {
        return None;
    }
    serde_json::to_vec(&patch).ok()
}

impl ValidationSubject<'_> {
    /// Returns true if the stored object has the same spec, after both have their defaults.
    pub(crate) fn is_unchanged(&self) -> bool {
        let complete = |spec: &Value| complete(self.kind, spec.clone());
        self.old_spec
            .is_some_and(|old| old == self.spec || complete(old) == complete(self.spec))
    }
}

/// Returns a spec with the defaults of the CRD and of the webhook.
pub(crate) fn complete(kind: ResourceKind, mut spec: Value) -> Value {
    if let Some(fields) = spec.as_object_mut() {
        match kind {
            ResourceKind::NodePolicy => {
                fields
                    .entry("deviceType")
                    .or_insert_with(|| "netdevice".into());
                fields.extend(
                    policy_defaults(fields)
                        .into_iter()
                        .map(|(k, v)| (k.to_owned(), v)),
                );
            }
            ResourceKind::Network => {
                fields.entry("logLevel").or_insert_with(|| "info".into());
            }
            ResourceKind::OperatorConfig
            | ResourceKind::PoolConfig
            | ResourceKind::IbNetwork
            | ResourceKind::OvsNetwork => {}
        }
    }
    spec
}

fn policy_defaults(spec: &Map<String, Value>) -> Vec<(&'static str, Value)> {
    let is = |key: &str, word: &str| {
        spec.get(key)
            .and_then(Value::as_str)
            .is_some_and(|value| value.eq_ignore_ascii_case(word))
    };
    let needs_rdma = is("linkType", "ib") && !is("deviceType", "vfio-pci");
    let mut defaults = Vec::new();
    if !spec.contains_key("priority") {
        defaults.push(("priority", DEFAULT_PRIORITY.into()));
    }
    match spec.get("isRdma") {
        None => defaults.push(("isRdma", needs_rdma.into())),
        Some(Value::Bool(false)) if needs_rdma => defaults.push(("isRdma", true.into())),
        Some(_) => {}
    }
    defaults
}

#[cfg(test)]
mod tests {
    use super::*;

    fn patch_of(object: &Value, stored: Option<&Value>) -> Option<Value> {
        let subject = ValidationSubject::new(ResourceKind::NodePolicy, object, stored);
        default_node_policy(&subject).map(|patch| serde_json::from_slice(&patch).unwrap())
    }

    fn add(path: &str, value: impl Into<Value>) -> Value {
        json!({"op": "add", "path": path, "value": value.into()})
    }

    #[test]
    fn missing_defaults_are_added() {
        let priority = || add("/spec/priority", 99);
        let rdma = |value: bool| add("/spec/isRdma", value);
        for (spec, expected) in [
            (json!({}), vec![priority(), rdma(false)]),
            (json!({"priority": 0}), vec![rdma(false)]),
            (json!({"priority": null, "isRdma": null}), vec![]),
            (json!({"priority": 7, "isRdma": false}), vec![]),
            (json!({"priority": 7, "isRdma": true}), vec![]),
            (json!({"linkType": "IB"}), vec![priority(), rdma(true)]),
            (
                json!({"linkType": "ib", "isRdma": false}),
                vec![priority(), rdma(true)],
            ),
            (
                json!({"linkType": "Ib", "priority": 1, "isRdma": true}),
                vec![],
            ),
            (
                json!({"linkType": "IB", "isRdma": "yes", "priority": 1}),
                vec![],
            ),
            (
                json!({"linkType": "IB", "deviceType": "netdevice"}),
                vec![priority(), rdma(true)],
            ),
            (
                json!({"linkType": "IB", "deviceType": "VFIO-PCI"}),
                vec![priority(), rdma(false)],
            ),
            (
                json!({"linkType": "ib", "deviceType": "vfio-pci", "isRdma": false}),
                vec![priority()],
            ),
            (json!({"linkType": "eth"}), vec![priority(), rdma(false)]),
            (
                json!({"linkType": 5, "deviceType": {}}),
                vec![priority(), rdma(false)],
            ),
        ] {
            let object = json!({"metadata": {"name": "p"}, "spec": spec});
            let expected = (!expected.is_empty()).then_some(Value::Array(expected));
            assert_eq!(patch_of(&object, None), expected, "{spec}");
        }
    }

    #[test]
    fn other_objects_do_not_change() {
        for object in [
            json!({"metadata": {"name": "default"}, "spec": {}}),
            json!({"metadata": {"name": "p"}}),
            json!({"metadata": {"name": "p"}, "spec": null}),
            json!({"metadata": {"name": "p"}, "spec": "text"}),
            json!({"metadata": {"name": "p"}, "spec": []}),
            json!({"metadata": {"name": "p", "deletionTimestamp": "2025-01-01T00:00:00Z"}, "spec": {}}),
            json!([]),
            json!(null),
        ] {
            assert_eq!(patch_of(&object, None), None, "{object}");
        }
        assert!(
            patch_of(&json!({"spec": {}}), None).is_some(),
            "an object with a generated name"
        );
    }

    #[test]
    fn only_a_changed_spec_gets_the_defaults() {
        let bare = json!({"metadata": {"name": "p"}, "spec": {"numVfs": 1}});
        let full = json!({"metadata": {"name": "p"}, "spec": {"numVfs": 1, "priority": 50, "isRdma": false}});
        assert_eq!(patch_of(&bare, Some(&bare)), None);
        assert_eq!(
            patch_of(&bare, Some(&full)),
            Some(json!([
                add("/spec/priority", 99),
                add("/spec/isRdma", false)
            ])),
            "a policy without a priority would get the highest priority"
        );
        assert_eq!(patch_of(&full, Some(&bare)), None);
    }

    #[test]
    fn specs_are_compared_with_their_defaults() {
        let node_policy = |spec: Value| complete(ResourceKind::NodePolicy, spec);
        assert_eq!(
            node_policy(json!({"numVfs": 1})),
            node_policy(
                json!({"numVfs": 1, "priority": 99, "isRdma": false, "deviceType": "netdevice"})
            )
        );
        assert_ne!(node_policy(json!({})), node_policy(json!({"priority": 1})));
        assert_eq!(
            complete(ResourceKind::Network, json!({})),
            complete(ResourceKind::Network, json!({"logLevel": "info"}))
        );
        assert_ne!(
            complete(ResourceKind::IbNetwork, json!({})),
            complete(ResourceKind::IbNetwork, json!({"logLevel": "info"}))
        );
        assert_eq!(complete(ResourceKind::NodePolicy, Value::Null), Value::Null);
    }
}
