//! Writes an object as the API server stores it: with defaults, and without the empty fields that
//! it drops. Pure.
//!
//! The tables contain the kinds and fields that the components use. A test compares them with a
//! real API server.

use serde_json::{Value, json};

use crate::base::quantity::ParsedQuantity;

/// A default: the path of a field, and its value as JSON. `*` stands for all items of a list.
type Default = (&'static str, &'static str);

const POD: &[Default] = &[
    ("dnsPolicy", r#""ClusterFirst""#),
    ("restartPolicy", r#""Always""#),
    ("schedulerName", r#""default-scheduler""#),
    ("securityContext", "{}"),
    ("terminationGracePeriodSeconds", "30"),
    ("volumes.*.configMap.defaultMode", "420"),
    ("volumes.*.downwardAPI.defaultMode", "420"),
    (
        "volumes.*.downwardAPI.items.*.fieldRef.apiVersion",
        r#""v1""#,
    ),
    ("volumes.*.hostPath.type", r#""""#),
    ("volumes.*.secret.defaultMode", "420"),
];

const CONTAINER: &[Default] = &[
    ("env.*.valueFrom.fieldRef.apiVersion", r#""v1""#),
    ("ports.*.protocol", r#""TCP""#),
    ("resources", "{}"),
    ("terminationMessagePath", r#""/dev/termination-log""#),
    ("terminationMessagePolicy", r#""File""#),
];

const PROBE: &[Default] = &[
    ("failureThreshold", "3"),
    ("httpGet.scheme", r#""HTTP""#),
    ("periodSeconds", "10"),
    ("successThreshold", "1"),
    ("timeoutSeconds", "1"),
];

const DAEMON_SET: &[Default] = &[
    ("revisionHistoryLimit", "10"),
    ("updateStrategy", r#"{"type": "RollingUpdate"}"#),
    ("updateStrategy.rollingUpdate", "{}"),
    ("updateStrategy.rollingUpdate.maxSurge", "0"),
    ("updateStrategy.rollingUpdate.maxUnavailable", "1"),
];

const SERVICE: &[Default] = &[
    ("internalTrafficPolicy", r#""Cluster""#),
    ("ports.*.protocol", r#""TCP""#),
    ("sessionAffinity", r#""None""#),
    ("type", r#""ClusterIP""#),
];

const WEBHOOK: &[Default] = &[
    ("clientConfig.service.port", "443"),
    ("failurePolicy", r#""Fail""#),
    ("matchPolicy", r#""Equivalent""#),
    ("namespaceSelector", "{}"),
    ("objectSelector", "{}"),
    ("rules.*.scope", r#""*""#),
    ("timeoutSeconds", "10"),
];

/// Fields that the API server drops if they have this value.
const DROPPED: &[Default] = &[
    ("env.*.value", r#""""#),
    ("volumeMounts.*.readOnly", "false"),
];

/// Writes an object as the API server stores it.
pub(super) fn complete(object: &mut Value) {
    match object["kind"].as_str().unwrap_or_default() {
        "DaemonSet" => {
            set(&mut object["spec"], DAEMON_SET);
            complete_pod(&mut object["spec"]["template"]["spec"]);
        }
        "Service" => set(&mut object["spec"], SERVICE),
        "ValidatingWebhookConfiguration" => {
            for_each_at_path(object, "webhooks.*", &mut |webhook| set(webhook, WEBHOOK));
        }
        "MutatingWebhookConfiguration" => for_each_at_path(object, "webhooks.*", &mut |webhook| {
            set(webhook, WEBHOOK);
            set(webhook, &[("reinvocationPolicy", r#""Never""#)]);
        }),
        _ => {}
    }
    for field in ["annotations", "labels", "finalizers", "ownerReferences"] {
        remove_if(&mut object["metadata"], field, |value| {
            value.as_object().is_some_and(serde_json::Map::is_empty)
                || value.as_array().is_some_and(Vec::is_empty)
        });
    }
}

fn complete_pod(pod: &mut Value) {
    set(pod, POD);
    // An old name of the same field.
    if let Some(account) = pod.get("serviceAccountName").cloned() {
        pod["serviceAccount"] = account;
    }
    let uses_node_ports = pod["hostNetwork"] == true;
    for containers in ["initContainers.*", "containers.*"] {
        for_each_at_path(pod, containers, &mut |container| {
            set(container, CONTAINER);
            for amounts in ["resources.limits", "resources.requests"] {
                for_each_at_path(container, amounts, &mut |amounts| {
                    for (_, amount) in amounts.as_object_mut().into_iter().flatten() {
                        let quantity = ParsedQuantity::from_json(&amount.to_string());
                        if let Some(stored) = quantity.and_then(ParsedQuantity::stored_text) {
                            *amount = stored.into();
                        }
                    }
                });
            }
            let image = container["image"].as_str().unwrap_or_default();
            let policy = json!(pull_policy(image)).to_string();
            set(container, &[("imagePullPolicy", &policy)]);
            for probe in ["livenessProbe", "readinessProbe", "startupProbe"] {
                for_each_at_path(container, probe, &mut |probe| set(probe, PROBE));
            }
            if uses_node_ports {
                for_each_at_path(container, "ports.*", &mut |port| {
                    port["hostPort"] = port["containerPort"].clone();
                });
            }
            for (path, dropped) in DROPPED {
                let (parent, field) = path.rsplit_once('.').unwrap_or_default();
                for_each_at_path(container, parent, &mut |parent| {
                    remove_if(parent, field, |value| *value == json_of(dropped));
                });
            }
        });
    }
}

/// Returns the pull policy of an image if none is set.
fn pull_policy(image: &str) -> &'static str {
    let name = image.rsplit_once('/').map_or(image, |(_, name)| name);
    let is_latest =
        !name.contains('@') && name.split_once(':').is_none_or(|(_, tag)| tag == "latest");
    if is_latest { "Always" } else { "IfNotPresent" }
}

/// Sets the fields that are missing.
fn set(value: &mut Value, defaults: &[(&str, &str)]) {
    for (path, default) in defaults {
        let (parent, field) = path.rsplit_once('.').unwrap_or(("", path));
        for_each_at_path(value, parent, &mut |parent| {
            if let Value::Object(fields) = parent
                && !fields.contains_key(field)
            {
                fields.insert(field.to_owned(), json_of(default));
            }
        });
    }
}

/// Reads a value of the tables.
fn json_of(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_default()
}

fn remove_if(value: &mut Value, field: &str, is_dropped: impl FnOnce(&Value) -> bool) {
    if let Value::Object(fields) = value
        && fields.get(field).is_some_and(is_dropped)
    {
        fields.remove(field);
    }
}

/// Changes everything that a path names. An empty path names the value itself.
fn for_each_at_path(value: &mut Value, path: &str, change: &mut dyn FnMut(&mut Value)) {
    if path.is_empty() {
        return change(value);
    }
    let (first, rest) = path.split_once('.').unwrap_or((path, ""));
    if first == "*" {
        for item in value.as_array_mut().into_iter().flatten() {
            for_each_at_path(item, rest, change);
        }
    } else if let Some(field) = value.get_mut(first) {
        for_each_at_path(field, rest, change);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_fields_get_defaults_and_given_ones_stay() {
        let mut daemon_set = json!({
            "kind": "DaemonSet", "metadata": {"name": "a", "labels": {}},
            "spec": {"template": {"spec": {"hostNetwork": true, "containers": [{
                "image": "registry:5000/a", "terminationMessagePolicy": "FallbackToLogsOnError",
                "env": [{"name": "A", "value": ""}], "ports": [{"containerPort": 80}],
            }]}}},
        });
        complete(&mut daemon_set);
        assert_eq!(daemon_set["metadata"], json!({"name": "a"}));
        let container = &daemon_set["spec"]["template"]["spec"]["containers"][0];
        assert_eq!(
            container["terminationMessagePolicy"],
            "FallbackToLogsOnError"
        );
        assert_eq!(container["imagePullPolicy"], "Always");
        assert_eq!(container["env"], json!([{"name": "A"}]));
        assert_eq!(
            container["ports"],
            json!([{"containerPort": 80, "hostPort": 80, "protocol": "TCP"}])
        );
        let once = daemon_set.clone();
        complete(&mut daemon_set);
        assert_eq!(daemon_set, once);
    }

    #[test]
    fn the_pull_policy_depends_on_the_tag() {
        for (image, policy) in [
            ("a", "Always"),
            ("r:5000/a:latest", "Always"),
            ("r:5000/a:1", "IfNotPresent"),
            ("a@sha256:0", "IfNotPresent"),
        ] {
            assert_eq!(pull_policy(image), policy, "{image}");
        }
    }
}
