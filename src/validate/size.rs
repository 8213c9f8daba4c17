//! Limits the sizes in an object before the other rules see it.
//!
//! These rules copy and compare the texts of policies and pools for each node, NIC and range of virtual functions. Everybody who
//! reaches the webhook can send an object, even one that the API server would deny.

use serde_json::Value;

use super::{ResourceKind, Subject};
use crate::{
    field_error::FieldError,
    names::{MAX_LABEL, MAX_SUBDOMAIN},
    text::shorten,
};

/// The most bytes of a key or a text in the spec of a policy or a pool.
const MAX_TEXT: usize = 1024;
/// The most bytes of all keys and texts in the spec of a policy.
const MAX_POLICY: usize = 64 * 1024;
/// The most labels in the node selector of a policy.
const MAX_SELECTED_LABELS: usize = 100;

/// Returns the subject if its sizes are within the limits. A stored spec that exceeds them counts as missing, so that a user can
/// correct it.
pub(super) fn limit<'a>(subject: &Subject<'a>) -> Result<Subject<'a>, FieldError> {
    if subject.name.len() > MAX_SUBDOMAIN {
        return Err(FieldError::too_long("metadata.name", MAX_SUBDOMAIN));
    }
    if subject.namespace.len() > MAX_LABEL {
        return Err(FieldError::too_long("metadata.namespace", MAX_LABEL));
    }
    check_spec(subject.kind, subject.spec)?;
    let is_limited = |spec: &&Value| check_spec(subject.kind, spec).is_ok();
    let old_spec = subject.old_spec.filter(is_limited);
    Ok(Subject {
        old_spec,
        ..*subject
    })
}

fn check_spec(kind: ResourceKind, spec: &Value) -> Result<(), FieldError> {
    if !matches!(kind, ResourceKind::NodePolicy | ResourceKind::PoolConfig) {
        return Ok(());
    }
    let bytes =
        count_bytes(spec).map_err(|path| FieldError::too_long(format!("spec{path}"), MAX_TEXT))?;
    if kind == ResourceKind::NodePolicy && bytes > MAX_POLICY {
        return Err(FieldError::too_long("spec", MAX_POLICY));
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

/// Returns the bytes of all keys and texts, or the path of one that is too long.
fn count_bytes(value: &Value) -> Result<usize, String> {
    let count_text = |text: &str| {
        (text.len() <= MAX_TEXT)
            .then_some(text.len())
            .ok_or_else(String::new)
    };
    let mut bytes = 0;
    match value {
        Value::String(text) => bytes = count_text(text)?,
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                bytes += count_bytes(item).map_err(|path| format!("[{index}]{path}"))?;
            }
        }
        Value::Object(members) => {
            for (key, member) in members {
                let name = shorten(key, MAX_LABEL);
                let counted = count_text(key).and_then(|key| Ok(key + count_bytes(member)?));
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
    use crate::{
        cluster::Cluster,
        validate::{Rules, validate},
    };

    #[test]
    fn a_policy_that_is_too_large_reaches_no_other_rule() {
        let long = "x".repeat(MAX_TEXT + 1);
        let labels: Value = (0..101).map(|key| (key.to_string(), "")).collect();
        let rules = Rules {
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
            let subject = Subject::new(ResourceKind::NodePolicy, &object, None);
            let causes = validate(&subject, (&Cluster::default()).into(), &rules).causes();
            let fields: Vec<&str> = causes.iter().map(|cause| &*cause.field).collect();
            assert_eq!(fields, [field]);
        }
    }

    #[test]
    fn a_stored_spec_that_is_too_large_counts_as_missing() {
        let object = json!({"spec": {}});
        for (bytes, is_kept) in [(MAX_TEXT, true), (MAX_TEXT + 1, false)] {
            let stored = json!({"spec": {"resourceName": "x".repeat(bytes)}});
            let subject = Subject::new(ResourceKind::NodePolicy, &object, Some(&stored));
            assert_eq!(limit(&subject).unwrap().old_spec.is_some(), is_kept);
        }
    }
}
