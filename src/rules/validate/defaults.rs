//! The default values of specs.

use serde_json::{Map, Value, json};

use super::subject::{ResourceKind, ValidationSubject};
use crate::api::node_policy::DEFAULT_POLICY_NAME;

/// The lowest priority.
const DEFAULT_PRIORITY: i64 = 99;

/// Returns the JSON patch (RFC 6902) that sets the defaults of a policy: `priority` is 99, and
/// `isRdma` is true for InfiniBand links without the driver `vfio-pci`.
///
/// An update gets no default that the stored spec lacks too. That policy works without it, for
/// example with the priority 0, so the default would turn any edit into a change of its VFs.
///
/// Returns `None` if the policy needs no default, is being deleted, has the name `default`, or has
/// a spec that the schema of the CRD denies.
pub fn default_node_policy(subject: &ValidationSubject<'_>) -> Option<Vec<u8>> {
    let is_policy = subject.kind == ResourceKind::NodePolicy && subject.name != DEFAULT_POLICY_NAME;
    if !is_policy || subject.is_being_deleted {
        return None;
    }
    let stored = subject.old_spec.and_then(Value::as_object);
    let lacked = stored.map_or_default(policy_defaults);
    let patch: Vec<Value> = policy_defaults(subject.spec.as_object()?)
        .into_iter()
        .filter(|default| !lacked.contains(default))
        .map(|(key, value)| json!({"op": "add", "path": format!("/spec/{key}"), "value": value}))
        .collect();
    if patch.is_empty() {
        return None;
    }
    serde_json::to_vec(&patch).ok()
}

impl ValidationSubject<'_> {
    /// Returns true if the stored object has the same spec, or one with the same meaning.
    pub(crate) fn is_unchanged(&self) -> bool {
        let complete = |spec: &Value| complete(self.kind, spec.clone());
        self.old_spec
            .is_some_and(|old| old == self.spec || complete(old) == complete(self.spec))
    }
}

/// Returns a spec with the values that the operator reads for its missing fields. They differ from
/// the defaults of the webhook, which a spec has got before it is compared.
fn complete(kind: ResourceKind, mut spec: Value) -> Value {
    if let Some(fields) = spec.as_object_mut() {
        match kind {
            ResourceKind::NodePolicy => {
                fields
                    .entry("deviceType")
                    .or_insert_with(|| "netdevice".into());
                fields.entry("priority").or_insert(0.into());
                fields.entry("isRdma").or_insert(false.into());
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
    fn an_update_gets_no_default_that_the_stored_policy_lacks() {
        let rdma = Some(json!([add("/spec/isRdma", true)]));
        let ib = || json!({"linkType": "ib"});
        for (stored, mut edited, expected) in [
            (json!({}), json!({}), None),
            (ib(), ib(), None),
            (json!({"linkType": "ib", "isRdma": false}), ib(), None),
            (json!({}), ib(), rdma.clone()),
            (json!({"linkType": "ib", "isRdma": true}), ib(), rdma),
        ] {
            edited["excludeTopology"] = true.into();
            let patch = patch_of(&json!({"spec": edited}), Some(&json!({"spec": stored})));
            assert_eq!(patch, expected, "{stored} {edited}");
        }
    }

    #[test]
    fn a_default_of_the_webhook_changes_a_stored_policy_that_lacks_it() {
        let stored = json!({"spec": {"linkType": "ib"}});
        for (field, value) in [("priority", json!(99)), ("isRdma", json!(true))] {
            let edited = json!({"spec": {"linkType": "ib", field: value}});
            for (new, old) in [(&edited, &stored), (&stored, &edited)] {
                let subject = ValidationSubject::new(ResourceKind::NodePolicy, new, Some(old));
                assert!(!subject.is_unchanged(), "{old} {new}");
            }
        }
    }

    #[test]
    fn specs_are_compared_by_their_meaning() {
        let node_policy = |spec: Value| complete(ResourceKind::NodePolicy, spec);
        assert_eq!(
            node_policy(json!({"numVfs": 1})),
            node_policy(
                json!({"numVfs": 1, "priority": 0, "isRdma": false, "deviceType": "netdevice"})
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
