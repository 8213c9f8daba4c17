//! Decides if an object must be deleted and created again. The text of a denial never decides this,
//! because each admission policy and webhook of the cluster can write any text.

use serde_json::Value;

use super::Error;

/// Returns true if the apply has failed because it changes a field that is known to be immutable.
pub(super) fn is_immutable_change(error: &Error, live: &Value, rendering: &Value) -> bool {
    let (field, pointers): (&str, &[&str]) = match rendering["kind"].as_str() {
        Some("DaemonSet") => ("spec.selector", &["/spec/selector"]),
        Some("RoleBinding" | "ClusterRoleBinding") => {
            ("roleRef", &["/roleRef/kind", "/roleRef/name"])
        }
        _ => return false,
    };
    error.is_invalid_field(field)
        && pointers
            .iter()
            .any(|pointer| live.pointer(pointer) != rendering.pointer(pointer))
}

/// Returns a rendered DaemonSet with the live selector, or `None` for another kind. A dry run of
/// this update shows if admission allows the new pods. The API server checks immutable fields
/// before validating admission, so the failed apply does not show it.
pub(super) fn with_live_selector(live: &Value, rendering: &Value) -> Option<Value> {
    const LABELS: &str = "/spec/template/metadata/labels";
    let mut update = rendering.clone();
    update
        .pointer_mut("/spec/selector")?
        .clone_from(live.pointer("/spec/selector")?);
    json_patch::merge(update.pointer_mut(LABELS)?, live.pointer(LABELS)?);
    Some(update)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::k8s::call::CallError;

    #[test]
    fn only_a_changed_immutable_field_in_the_causes_counts() {
        for (kind, code, field, is_changed, expected) in [
            ("DaemonSet", 422, "spec.selector", true, true),
            ("RoleBinding", 422, "roleRef", true, true),
            ("ClusterRoleBinding", 422, "roleRef", true, true),
            ("DaemonSet", 422, "", true, false),
            ("DaemonSet", 422, "spec.template", true, false),
            ("DaemonSet", 403, "spec.selector", true, false),
            ("DaemonSet", 422, "spec.selector", false, false),
            ("RoleBinding", 422, "roleRef", false, false),
            ("Service", 422, "spec.selector", true, false),
        ] {
            let message = "spec.selector: field is immutable; cannot change roleRef";
            let status = json!({
                "code": code, "reason": "Invalid", "message": message,
                "details": {"causes": [{"field": field, "message": message}]},
            });
            let error = CallError::denied("apply", kind, serde_json::from_value(status).unwrap());
            let object = |name: &str| json!({"kind": kind, "roleRef": {"name": name}, "spec": {"selector": {"app": name}}});
            let rendering = object(if is_changed { "new" } else { "old" });
            let actual = is_immutable_change(&error.into(), &object("old"), &rendering);
            assert_eq!(actual, expected, "{kind} {code} {field} {is_changed}");
        }
    }
}
