//! Tests that each setting changes the right fields, and no others.

use serde_json::Value;

use super::{super::DesiredComponent, World};

/// A text that is valid as image, name, path and prefix, and that no template contains.
const MARK: &str = "mark-3f";
/// The same text as an absolute path.
const PATH: &str = "/mark-3f";

/// Enables everything, so that each setting changes a field.
fn world() -> World {
    World::new()
        .gate("metricsExporter", true)
        .with("ADMISSION_SERVING", "dedicated")
        .with("METRICS_EXPORTER_PROMETHEUS_OPERATOR_ENABLED", "true")
        .with("OVS_CNI_IMAGE", "example.com/ovs-cni")
        .with("RDMA_CNI_IMAGE", "example.com/rdma-cni")
}

/// Returns the object and the path of each field with the text. Omits the path of the pod template.
fn places(world: &World) -> Vec<String> {
    let mut found = Vec::new();
    for (_, outcome) in world.all() {
        let DesiredComponent::On(rendered) = outcome.unwrap() else {
            continue;
        };
        for object in rendered.objects.iter().chain(&rendered.created_once) {
            let name = object["metadata"]["name"].as_str().unwrap();
            let title = format!("{} {name}", object["kind"].as_str().unwrap());
            look(object, "", &title, &mut found);
        }
    }
    found
}

fn look(value: &Value, place: &str, title: &str, found: &mut Vec<String>) {
    match value {
        Value::String(text) if text.contains(MARK) => {
            let place = place.trim_start_matches("/spec/template");
            found.push(format!("{title} {place}"));
        }
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                look(item, &format!("{place}/{index}"), title, found);
            }
        }
        Value::Object(fields) => {
            for (name, field) in fields {
                look(field, &format!("{place}/{name}"), title, found);
            }
        }
        _ => {}
    }
}

const OPERATOR_WEBHOOK: &str = "DaemonSet operator-webhook";
const INJECTOR: &str = "DaemonSet network-resources-injector";
const DAEMON: &str = "DaemonSet sriov-network-config-daemon";
const PLUGIN: &str = "DaemonSet sriov-device-plugin";
const EXPORTER: &str = "DaemonSet sriov-network-metrics-exporter";

#[test]
fn images() {
    let image = |object: &str, place: &str| format!("{object} /spec/{place}/image");
    for (variable, expected) in [
        (
            "SRIOV_NETWORK_CONFIG_DAEMON_IMAGE",
            vec![
                image(DAEMON, "containers/0"),
                image(PLUGIN, "initContainers/0"),
            ],
        ),
        ("SRIOV_CNI_IMAGE", vec![image(DAEMON, "initContainers/0")]),
        (
            "SRIOV_INFINIBAND_CNI_IMAGE",
            vec![image(DAEMON, "initContainers/1")],
        ),
        ("OVS_CNI_IMAGE", vec![image(DAEMON, "initContainers/2")]),
        ("RDMA_CNI_IMAGE", vec![image(DAEMON, "initContainers/3")]),
        (
            "SRIOV_DEVICE_PLUGIN_IMAGE",
            vec![image(PLUGIN, "containers/0")],
        ),
        (
            "SRIOV_NETWORK_WEBHOOK_IMAGE",
            vec![image(OPERATOR_WEBHOOK, "containers/0")],
        ),
        (
            "NETWORK_RESOURCES_INJECTOR_IMAGE",
            vec![image(INJECTOR, "containers/0")],
        ),
        (
            "METRICS_EXPORTER_IMAGE",
            vec![image(EXPORTER, "containers/0")],
        ),
        (
            "METRICS_EXPORTER_KUBE_RBAC_PROXY_IMAGE",
            vec![image(EXPORTER, "containers/1")],
        ),
    ] {
        assert_eq!(
            places(&world().with(variable, MARK)),
            expected,
            "{variable}"
        );
    }
}

#[test]
fn settings_of_all_workloads() {
    let all = [OPERATOR_WEBHOOK, INJECTOR, DAEMON, PLUGIN, EXPORTER];
    let secrets = world().with("IMAGE_PULL_SECRETS", &format!(" one, ,{MARK} ,"));
    assert_eq!(
        places(&secrets),
        all.map(|object| format!("{object} /spec/imagePullSecrets/1/name"))
    );
    let version = "/metadata/annotations/release.openshift.io/version";
    assert_eq!(
        places(&world().with("RELEASEVERSION", MARK)),
        [OPERATOR_WEBHOOK, INJECTOR, DAEMON, PLUGIN].map(|object| format!("{object} {version}"))
    );
}

#[test]
fn pods_of_a_daemon_set() {
    for (key, daemon_set, others) in [
        ("configDaemon", DAEMON, vec![0, 1, 2, 3]),
        ("devicePlugin", PLUGIN, vec![0]),
        ("metricsExporter", EXPORTER, vec![]),
        ("operatorWebhook", OPERATOR_WEBHOOK, vec![]),
        ("injector", INJECTOR, vec![]),
    ] {
        let place = |place: &str| format!("{daemon_set} /spec/{place}");
        let set = |field: &str| {
            let setting = format!("{{{key}: {{{field}}}}}");
            places(&world().with("DAEMON_SETS", &setting))
        };
        assert_eq!(
            set(&format!("tolerations: [{{key: {MARK}}}]")),
            [place("tolerations/0/key")]
        );
        assert_eq!(
            set(&format!("priorityClassName: {MARK}")),
            [place("priorityClassName")]
        );
        let limits = |field: &str| {
            let setting = format!("{{{key}: {{{field}: {{limits: {{cpu: 3141}}}}}}}}");
            limited(&world().with("DAEMON_SETS", &setting))
        };
        assert_eq!(limits("resources"), [place("containers/0")]);
        let mut others: Vec<String> = others
            .into_iter()
            .map(|index| place(&format!("initContainers/{index}")))
            .collect();
        if key == "metricsExporter" {
            others.push(place("containers/1"));
        }
        assert_eq!(limits("otherResources"), others);
    }
}

/// Returns the containers with limits. They have no requests, because the setting replaces the
/// default.
fn limited(world: &World) -> Vec<String> {
    let mut found = Vec::new();
    for (_, outcome) in world.all() {
        let DesiredComponent::On(rendered) = outcome.unwrap() else {
            continue;
        };
        for object in rendered
            .objects
            .iter()
            .filter(|it| it["kind"] == "DaemonSet")
        {
            let name = object["metadata"]["name"].as_str().unwrap();
            for list in ["initContainers", "containers"] {
                let containers = super::pod(object)[list].as_array();
                for (index, container) in containers.into_iter().flatten().enumerate() {
                    if container["resources"] == serde_json::json!({"limits": {"cpu": 3141}}) {
                        found.push(format!("DaemonSet {name} /spec/{list}/{index}"));
                    }
                }
            }
        }
    }
    found
}

#[test]
fn settings_of_single_components() {
    let secret = |daemon_set: &str, variable: u8| {
        vec![format!(
            "{daemon_set} /spec/containers/0/env/{variable}/value"
        )]
    };
    let egress = |of: &str| {
        vec![format!(
            "NetworkPolicy {of}-allow-traffic-api-server /spec/egress/0/ports/0/port"
        )]
    };
    for (variable, expected) in [
        (
            "ADMISSION_CONTROLLERS_CERTIFICATES_OPERATOR_SECRET_NAME",
            secret(OPERATOR_WEBHOOK, 3),
        ),
        (
            "ADMISSION_CONTROLLERS_CERTIFICATES_INJECTOR_SECRET_NAME",
            secret(INJECTOR, 2),
        ),
        (
            "OPERATOR_WEBHOOK_NETWORK_POLICY_PORT",
            egress("operator-webhook"),
        ),
        (
            "INJECTOR_WEBHOOK_NETWORK_POLICY_PORT",
            egress("network-resources-injector"),
        ),
        (
            "SRIOV_CNI_BIN_PATH",
            vec![format!("{DAEMON} /spec/volumes/1/hostPath/path")],
        ),
        (
            "RESOURCE_PREFIX",
            vec![
                "DaemonSet operator-webhook /spec/containers/0/env/4/value".to_owned(),
                format!("{PLUGIN} /spec/containers/0/args/1"),
            ],
        ),
        (
            "METRICS_EXPORTER_SECRET_NAME",
            vec![
                format!("{EXPORTER} /spec/volumes/5/secret/secretName"),
                "ServiceMonitor sriov-network-metrics-exporter /spec/endpoints/0/tlsConfig/ca/secret/name"
                    .to_owned(),
            ],
        ),
        (
            "METRICS_EXPORTER_PROMETHEUS_OPERATOR_SERVICE_ACCOUNT",
            vec!["RoleBinding sriov-operator-prometheus /subjects/0/name".to_owned()],
        ),
        (
            "METRICS_EXPORTER_PROMETHEUS_OPERATOR_NAMESPACE",
            vec!["RoleBinding sriov-operator-prometheus /subjects/0/namespace".to_owned()],
        ),
    ] {
        let value = if variable.ends_with("_PATH") {
            PATH
        } else {
            MARK
        };
        assert_eq!(
            places(&world().with(variable, value)),
            expected,
            "{variable}"
        );
    }
}

#[test]
fn the_exporters_port() {
    let world = world().with("METRICS_EXPORTER_PORT", "9119");
    let exporter = super::super::Component::MetricsExporter;
    let pod = super::pod(&world.object(exporter, "DaemonSet")).clone();
    let arguments = |container: usize| super::arguments(&pod["containers"][container]).join(" ");
    assert!(arguments(0).contains("--web.listen-address=127.0.0.1:9119"));
    assert!(arguments(1).contains("--secure-listen-address=[$(HOST_IP)]:9119"));
    assert!(arguments(1).contains("--upstream=http://127.0.0.1:9119/"));
    assert_eq!(pod["containers"][1]["ports"][0]["containerPort"], 9119);
    let port = &world.object(exporter, "Service")["spec"]["ports"][0];
    assert_eq!(
        (&port["port"], &port["targetPort"]),
        (&9119.into(), &9119.into())
    );
}

#[test]
fn only_the_exporter_gets_its_selinux_type() {
    for (value, expected) in [("spc_t", Some("spc_t")), ("", None)] {
        let world = world().with("METRICS_EXPORTER_SELINUX_TYPE", value);
        let daemon_set = world.object(super::Component::MetricsExporter, "DaemonSet");
        let containers = &super::pod(&daemon_set)["containers"];
        let types =
            [0, 1].map(|it| containers[it]["securityContext"]["seLinuxOptions"]["type"].as_str());
        assert_eq!(types, [expected, None]);
    }
}

#[test]
fn a_webhook_server_keeps_the_tolerations_of_the_control_plane() {
    let world = world().with("DAEMON_SETS", "{injector: {tolerations: [{key: infra}]}}");
    let daemon_set = world.object(super::Component::Injector, "DaemonSet");
    let tolerations = &super::pod(&daemon_set)["tolerations"];
    assert_eq!(tolerations[0]["key"], "infra");
    assert_eq!(
        tolerations[2]["key"],
        "node-role.kubernetes.io/control-plane"
    );
}
