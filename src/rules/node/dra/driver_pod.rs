//! The DaemonSet of the driver.
//!
//! The driver finds VFs only at its start, and the config daemon restarts only pods with the label
//! `app` of the device plugin. So the pods of the driver have the labels and the init container of
//! the device plugin, and also its account and its placement.
//!
//! This file follows `deployments/helm/dra-driver-sriov/templates/dra-driver.yaml` of the driver.

use k8s_openapi::api::apps::v1::DaemonSet;
use serde_json::{Value, json};

use crate::{
    api::{DEVICE_PLUGIN_LABEL, PLUGIN_DRA, RESERVED_CPUS, labels::DRA_DRIVER_LABEL},
    settings::KUBELET_ROOT_DIR,
};

pub(crate) const DRIVER_DAEMON_SET: &str = "sriov-dra-driver";

/// Returns the DaemonSet of the driver for that of the device plugin, or `None` if that has no pod.
pub(crate) fn driver_daemon_set(
    plugin: &DaemonSet,
    image: &str,
    kubelet_root: &str,
) -> Option<Value> {
    let spec = plugin.spec.as_ref()?;
    let pod = spec.template.spec.as_ref()?;
    let with = |labels: Value, key: &str, value: &str| {
        let mut labels = labels;
        labels[key] = value.into();
        labels
    };
    let field = |name: &str, path: &str| json!({ "name": name, "valueFrom": { "fieldRef": { "fieldPath": path } } });
    let registry = format!("{kubelet_root}/plugins_registry");
    let plugins = format!("{kubelet_root}/plugins");
    // The driver uses these directories of the host if Multus attaches the VFs. It reports its
    // sockets to the kubelet, so the paths must be the same in the container.
    let host_paths = [
        ("plugins-registry", &*registry),
        ("plugins", &*plugins),
        ("cdi", "/var/run/cdi"),
        ("device-info", "/var/run/k8s.cni.cncf.io/devinfo"),
    ];
    let mut variables = vec![
        field("NODE_NAME", "spec.nodeName"),
        field("NAMESPACE", "metadata.namespace"),
        json!({ "name": "CONFIGURATION_MODE", "value": "MULTUS" }),
    ];
    if kubelet_root != KUBELET_ROOT_DIR {
        let directories = [
            ("KUBELET_REGISTRAR_DIRECTORY_PATH", &registry),
            ("KUBELET_PLUGINS_DIRECTORY_PATH", &plugins),
        ];
        // The kubelet would replace `$(NAME)` in a value.
        let text = |(name, path): (&str, &String)| json!({ "name": name, "value": path.replace('$', "$$") });
        variables.extend(directories.map(text));
    }
    let container = json!({
        "name": DRIVER_DAEMON_SET,
        "image": image,
        "command": ["/usr/bin/dra-driver-sriov"],
        "env": variables,
        "securityContext": { "privileged": true },
        "resources": { "requests": { "cpu": "10m", "memory": "50Mi" } },
        "volumeMounts": host_paths.map(|(name, path)| json!({ "name": name, "mountPath": path })),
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
        "volumes": host_paths.map(|(name, path)| {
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
    fn only_another_directory_of_the_kubelet_adds_variables() {
        let plugin = object(json!({"spec": {"template": {"metadata": {}, "spec": {}}}}));
        let pod = |root| {
            driver_daemon_set(&plugin, "driver", root).unwrap()["spec"]["template"]["spec"].take()
        };
        let usual = pod(KUBELET_ROOT_DIR);
        assert!(!usual.to_string().contains("KUBELET_"), "{usual}");
        let moved = pod("/$(a)");
        assert!(!moved.to_string().contains(KUBELET_ROOT_DIR), "{moved}");
        let container = &moved["containers"][0];
        for (index, variable, directory) in [
            (0, "KUBELET_REGISTRAR_DIRECTORY_PATH", "plugins_registry"),
            (1, "KUBELET_PLUGINS_DIRECTORY_PATH", "plugins"),
        ] {
            let path = format!("/$(a)/{directory}");
            assert_eq!(moved["volumes"][index]["hostPath"]["path"], path);
            assert_eq!(container["volumeMounts"][index]["mountPath"], path);
            let value = format!("/$$(a)/{directory}");
            assert_eq!(
                container["env"][3 + index],
                json!({"name": variable, "value": value})
            );
        }
    }

    #[test]
    fn the_driver_gets_the_minimum_ready_time_without_a_new_pod_template() {
        let [without, with] = [None, Some(30)].map(|seconds| {
            let template = json!({"metadata": {}, "spec": {}});
            let plugin = json!({"spec": {"minReadySeconds": seconds, "template": template}});
            driver_daemon_set(&object(plugin), "driver", KUBELET_ROOT_DIR).unwrap()["spec"].take()
        });
        assert_eq!(without.get("minReadySeconds"), None);
        assert_eq!(with["minReadySeconds"], 30);
        assert_eq!(with["template"], without["template"]);
    }
}
