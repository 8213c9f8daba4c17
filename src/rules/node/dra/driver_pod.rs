//! The DaemonSet of the driver.
//!
//! The driver finds VFs only at its start, and the config daemon restarts only pods with the label
//! `app` of the device plugin. So the pods of the driver have the labels and the init container of
//! the device plugin, and also its account and its placement.
//!
//! This file follows `deployments/helm/dra-driver-sriov/templates/dra-driver.yaml` of the driver.

use k8s_openapi::api::apps::v1::DaemonSet;
use serde_json::{Value, json};

use crate::api::{DEVICE_PLUGIN_LABEL, PLUGIN_DRA, RESERVED_CPUS, labels::DRA_DRIVER_LABEL};

pub(crate) const DRIVER_DAEMON_SET: &str = "sriov-dra-driver";

/// The directories of the host that the driver uses if Multus attaches the VFs.
const HOST_PATHS: [(&str, &str); 4] = [
    ("plugins-registry", "/var/lib/kubelet/plugins_registry"),
    ("plugins", "/var/lib/kubelet/plugins"),
    ("cdi", "/var/run/cdi"),
    ("device-info", "/var/run/k8s.cni.cncf.io/devinfo"),
];

/// Returns the DaemonSet of the driver for that of the device plugin, or `None` if that has no pod.
pub(crate) fn driver_daemon_set(plugin: &DaemonSet, image: &str) -> Option<Value> {
    let spec = plugin.spec.as_ref()?;
    let pod = spec.template.spec.as_ref()?;
    let with = |labels: Value, key: &str, value: &str| {
        let mut labels = labels;
        labels[key] = value.into();
        labels
    };
    let field = |name: &str, path: &str| json!({ "name": name, "valueFrom": { "fieldRef": { "fieldPath": path } } });
    let container = json!({
        "name": DRIVER_DAEMON_SET,
        "image": image,
        "command": ["/usr/bin/dra-driver-sriov"],
        "env": [
            field("NODE_NAME", "spec.nodeName"),
            field("NAMESPACE", "metadata.namespace"),
            { "name": "CONFIGURATION_MODE", "value": "MULTUS" },
        ],
        "securityContext": { "privileged": true },
        "resources": { "requests": { "cpu": "10m", "memory": "50Mi" } },
        "volumeMounts": HOST_PATHS.map(|(name, path)| json!({ "name": name, "mountPath": path })),
    });
    let mut driver = json!({
        "hostNetwork": true,
        "hostPID": true,
        "nodeSelector": with(json!(pod.node_selector), DEVICE_PLUGIN_LABEL, PLUGIN_DRA),
        "tolerations": pod.tolerations,
        "serviceAccountName": pod.service_account_name,
        "priorityClassName": pod.priority_class_name,
        "imagePullSecrets": pod.image_pull_secrets,
        "initContainers": pod.init_containers,
        "containers": [container],
        "volumes": HOST_PATHS.map(|(name, path)| {
            json!({ "name": name, "hostPath": { "path": path, "type": "DirectoryOrCreate" } })
        }),
    });
    driver.as_object_mut()?.retain(|_, value| !value.is_null());
    let of_plugin = spec.template.metadata.as_ref()?;
    let mut metadata = json!({ "labels": with(json!(of_plugin.labels), DRA_DRIVER_LABEL, "true") });
    // Other annotations, such as that of `kubectl rollout restart`, are meant only for the device
    // plugin.
    if let Some(cpus) = of_plugin
        .annotations
        .as_ref()
        .and_then(|it| it.get(RESERVED_CPUS))
    {
        metadata["annotations"] = json!({ RESERVED_CPUS: cpus });
    }
    let mut daemon_set = json!({
        "metadata": { "name": DRIVER_DAEMON_SET },
        "spec": {
            "selector": { "matchLabels": { DRA_DRIVER_LABEL: "true" } },
            "updateStrategy": spec.update_strategy,
            "template": { "metadata": metadata, "spec": driver },
        },
    });
    if let Some(seconds) = spec.min_ready_seconds {
        daemon_set["spec"]["minReadySeconds"] = seconds.into();
    }
    Some(daemon_set)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::object;

    #[test]
    fn the_driver_gets_the_minimum_ready_time_without_a_new_pod_template() {
        let [without, with] = [None, Some(30)].map(|seconds| {
            let template = json!({"metadata": {}, "spec": {}});
            let plugin = json!({"spec": {"minReadySeconds": seconds, "template": template}});
            driver_daemon_set(&object(plugin), "driver").unwrap()["spec"].take()
        });
        assert_eq!(without.get("minReadySeconds"), None);
        assert_eq!(with["minReadySeconds"], 30);
        assert_eq!(with["template"], without["template"]);
    }
}
