//! The variables that only the templates of early builds read, so that a copy of them still renders
//! with `--templates-dir`.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

use super::{Component, RenderInput};
use crate::settings::CertificateMode;

/// Adds the former variables to a context. `read` has the paths of the variables in the templates.
pub(super) fn add(
    component: Component,
    input: &RenderInput<'_>,
    read: &BTreeSet<String>,
    context: &mut Map<String, Value>,
) {
    let current = Value::Object(context.clone());
    let Value::Object(former) = variables(component, input, &current) else {
        return;
    };
    for (name, value) in former {
        context.entry(name).or_insert(value);
    }
    // Today, `dedicated` is a boolean. Only a template that reads its fields gets an object.
    let reads_fields = read.iter().any(|path| path.starts_with("dedicated."));
    if component.is_webhook() && input.is_dedicated() && reads_fields {
        context.insert(
            "dedicated".to_owned(),
            dedicated(component, input, &current),
        );
    }
}

fn variables(component: Component, input: &RenderInput<'_>, current: &Value) -> Value {
    let settings = &current["settings"];
    let gates = &current["gates"];
    let images = &settings["images"];
    match component {
        Component::OperatorWebhook | Component::Injector => json!({
            "target_port": if input.is_dedicated() {
                current["port"].clone()
            } else {
                input.settings.admission.bind_address.port.into()
            },
            "ca_bundle": current["mutating"]["ca_bundle"],
            "failure_policy": current["mutating"]["failure_policy"],
            "validating_ca_bundle": current["validating"]["ca_bundle"],
            "validating_failure_policy": current["validating"]["failure_policy"],
            "timeout_seconds": settings["injector_webhook"]["timeout_seconds"],
        }),
        Component::ConfigDaemon => {
            let plugins: BTreeSet<&str> = current["config"]["disablePlugins"]
                .as_array()
                .into_iter()
                .flatten()
                .filter_map(Value::as_str)
                .collect();
            let environment: Vec<Value> = current["variables"]
                .as_array()
                .into_iter()
                .flatten()
                .map(|pair| json!({"name": pair[0], "value": pair[1]}))
                .collect();
            json!({
                "image": images["config_daemon"],
                "sriov_cni_image": images["sriov_cni"],
                "infiniband_cni_image": images["infiniband_cni"],
                "ovs_cni_image": images["ovs_cni"],
                "rdma_cni_image": images["rdma_cni"],
                "node_selector": current["worker_selector"],
                "systemd": current["config"]["configurationMode"] == "systemd",
                "disabled_plugins": Vec::from_iter(plugins).join(","),
                "parallel_nic_config": gates["parallelNicConfig"],
                "manage_software_bridges": gates["manageSoftwareBridges"],
                "cluster_type": settings["cluster_type"],
                "use_external_drainer": settings["use_external_drainer"],
                "cni_bin_path": settings["cni_bin_path"],
                "environment": environment,
            })
        }
        Component::DevicePlugin => json!({
            "image": images["device_plugin"],
            "init_image": (gates["blockDevicePluginUntilConfigured"] == true).then_some(&images["config_daemon"]),
            "resource_prefix": settings["resource_prefix"],
            "use_cdi": current["config"]["useCDI"] == true,
        }),
        Component::MetricsExporter => {
            let exporter = &input.settings.components.metrics_exporter;
            let prometheus = json!({
                "service_account": exporter.prometheus_service_account,
                "namespace": exporter.prometheus_namespace,
                "deploy_rules": exporter.prometheus_rules,
            });
            json!({
                "image": images["metrics_exporter"],
                "proxy_image": images["kube_rbac_proxy"],
                "node_selector": current["worker_selector"],
                "port": exporter.port,
                "secret_name": exporter.secret.secret_name,
                "service_ca": input.settings.certificate_mode() == CertificateMode::ServiceCa,
                "prometheus": exporter.prometheus_operator.then_some(prometheus),
            })
        }
        Component::MachineConfig => json!({}),
    }
}

fn dedicated(component: Component, input: &RenderInput<'_>, current: &Value) -> Value {
    let (image, port) = match component {
        Component::Injector => ("injector", "injector_api_server_port"),
        _ => ("operator_webhook", "operator_api_server_port"),
    };
    json!({
        "image": current["settings"]["images"][image],
        "api_server_port": current["settings"][port],
        "image_pull_secrets": current["image_pull_secrets"],
        "release_version": current["release_version"],
        "arguments": current["arguments"],
        "dev_mode": current["dev_mode"],
        "secret_name": current["secret_name"],
        "prefers_control_plane": !input.hypershift,
    })
}
