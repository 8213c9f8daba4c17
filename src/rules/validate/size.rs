//! Limits the sizes in an object before the other rules see it.
//!
//! These rules run while the cluster is locked, and their time grows with each text and each error.
//! Everybody who reaches the webhook can send an object, even one that the API server would deny.

use serde_json::Value;

use super::subject::{ResourceKind, ValidationSubject};
use crate::base::{
    field_error::FieldError,
    names::{MAX_ANNOTATIONS, MAX_LABEL, MAX_SUBDOMAIN},
    text::shorten,
};

/// The most bytes of a key or a text in the spec of a policy or a pool.
const MAX_TEXT: usize = 1024;
/// The most bytes of all keys and texts in the spec of a policy or the config.
const MAX_SMALL_SPEC: usize = 64 * 1024;
/// The most bytes in the spec of a pool or a network. A pool can name thousands of nodes, and a
/// network contains configurations of CNI plugins.
const MAX_LARGE_SPEC: usize = 256 * 1024;
/// The most entries of all lists and objects in a spec.
const MAX_ENTRIES: usize = 10_000;
/// The most labels in the node selector of a policy.
const MAX_SELECTED_LABELS: usize = 100;

/// Returns the subject if its sizes are within the limits. A stored spec that exceeds them counts
/// as missing, so that a user can correct it.
pub(super) fn limit<'a>(
    subject: &ValidationSubject<'a>,
) -> Result<ValidationSubject<'a>, FieldError> {
    if subject.name.len() > MAX_SUBDOMAIN {
        return Err(FieldError::too_long("metadata.name", MAX_SUBDOMAIN));
    }
    if subject.namespace.len() > MAX_LABEL {
        return Err(FieldError::too_long("metadata.namespace", MAX_LABEL));
    }
    check_spec(subject.kind, subject.spec)?;
    let is_limited = |spec: &&Value| check_spec(subject.kind, spec).is_ok();
    let old_spec = subject.old_spec.filter(is_limited);
    Ok(ValidationSubject {
        old_spec,
        ..*subject
    })
}

pub(super) fn check_annotations(annotations: &Value) -> Result<(), FieldError> {
    match count_bytes(annotations, MAX_ANNOTATIONS) {
        Ok(..=MAX_ANNOTATIONS) => Ok(()),
        _ => Err(FieldError::too_long(
            "metadata.annotations",
            MAX_ANNOTATIONS,
        )),
    }
}

fn check_spec(kind: ResourceKind, spec: &Value) -> Result<(), FieldError> {
    let (max_text, max_spec) = match kind {
        ResourceKind::NodePolicy => (MAX_TEXT, MAX_SMALL_SPEC),
        ResourceKind::PoolConfig => (MAX_TEXT, MAX_LARGE_SPEC),
        ResourceKind::OperatorConfig => (MAX_SMALL_SPEC, MAX_SMALL_SPEC),
        ResourceKind::Network | ResourceKind::IbNetwork | ResourceKind::OvsNetwork => {
            (MAX_LARGE_SPEC, MAX_LARGE_SPEC)
        }
    };
    if count_entries(spec) > MAX_ENTRIES {
        let detail = format!("must have at most {MAX_ENTRIES} entries in its lists and objects");
        return Err(FieldError::forbidden("spec", detail));
    }
    let bytes = count_bytes(spec, max_text)
        .map_err(|path| FieldError::too_long(format!("spec{path}"), max_text))?;
    if bytes > max_spec {
        return Err(FieldError::too_long("spec", max_spec));
    }
    let selector = &spec["nodeSelector"];
    if selector
        .as_object()
        .is_some_and(|labels| labels.len() > MAX_SELECTED_LABELS)
    {
        let detail = format!("must have at most {MAX_SELECTED_LABELS} labels");
        return Err(FieldError::invalid("spec.nodeSelector", selector, detail));
    }
    Ok(())
}

fn count_entries(value: &Value) -> usize {
    let count = |entry| 1 + count_entries(entry);
    match value {
        Value::Array(items) => items.iter().map(count).sum(),
        Value::Object(members) => members.values().map(count).sum(),
        _ => 0,
    }
}

/// Returns the bytes of all keys and texts, or the path of one that is too long.
fn count_bytes(value: &Value, max_text: usize) -> Result<usize, String> {
    let count_text = |text: &str| {
        (text.len() <= max_text)
            .then_some(text.len())
            .ok_or_else(String::new)
    };
    let mut bytes = 0;
    match value {
        Value::String(text) => bytes = count_text(text)?,
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                bytes += count_bytes(item, max_text).map_err(|path| format!("[{index}]{path}"))?;
            }
        }
        Value::Object(members) => {
            for (key, member) in members {
                let name = shorten(key, MAX_LABEL);
                let counted =
                    count_text(key).and_then(|key| Ok(key + count_bytes(member, max_text)?));
                bytes += counted.map_err(|path| format!(".{name}{path}"))?;
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::rules::{
        model::Cluster,
        validate::{ValidationSettings, validate},
    };

    #[test]
    fn a_policy_that_is_too_large_reaches_no_other_rule() {
        let long = "x".repeat(MAX_TEXT + 1);
        let labels: Value = (0..101).map(|key| (key.to_string(), "")).collect();
        let settings = ValidationSettings {
            namespace: "sriov".into(),
            dev_mode: false,
        };
        for (object, field) in [
            (json!({"metadata": {"name": long}}), "metadata.name"),
            (
                json!({"metadata": {"namespace": long}}),
                "metadata.namespace",
            ),
            (json!({"spec": {"deviceType": long}}), "spec.deviceType"),
            (json!({"spec": {"a": {"b": ["", long]}}}), "spec.a.b[1]"),
            (json!({"spec": {"a": vec!["x".repeat(1000); 70]}}), "spec"),
            (
                json!({"spec": {"nodeSelector": labels}}),
                "spec.nodeSelector",
            ),
        ] {
            let subject = ValidationSubject::new(ResourceKind::NodePolicy, &object, None);
            let causes = validate(&subject, (&Cluster::default()).into(), &settings).causes();
            let fields: Vec<&str> = causes.iter().map(|cause| &*cause.field).collect();
            assert_eq!(fields, [field]);
        }
    }

    #[test]
    fn a_stored_spec_that_is_too_large_counts_as_missing() {
        let object = json!({"spec": {}});
        for (bytes, is_kept) in [(MAX_TEXT, true), (MAX_TEXT + 1, false)] {
            let stored = json!({"spec": {"resourceName": "x".repeat(bytes)}});
            let subject = ValidationSubject::new(ResourceKind::NodePolicy, &object, Some(&stored));
            assert_eq!(limit(&subject).unwrap().old_spec.is_some(), is_kept);
        }
    }

    #[test]
    fn every_kind_has_limits() {
        let settings = ValidationSettings {
            namespace: "sriov".into(),
            dev_mode: false,
        };
        let texts = vec!["x".repeat(1000); 300];
        let labels: Value = (0..MAX_ENTRIES).map(|key| (key.to_string(), "!")).collect();
        for (object, field) in [
            (json!({"spec": {"a": texts}}), "spec"),
            (json!({"spec": {"vlan": texts.concat()}}), "spec.vlan"),
            (
                json!({"spec": {"configDaemonNodeSelector": labels}}),
                "spec",
            ),
            (
                json!({"metadata": {"annotations": {"a": texts.concat()}}}),
                "metadata.annotations",
            ),
        ] {
            for kind in ResourceKind::ALL {
                let subject = ValidationSubject::new(kind, &object, None);
                let causes = validate(&subject, (&Cluster::default()).into(), &settings).causes();
                let fields: Vec<&str> = causes.iter().map(|cause| &*cause.field).collect();
                assert_eq!(fields, [field], "{kind:?}");
            }
        }
    }
}
