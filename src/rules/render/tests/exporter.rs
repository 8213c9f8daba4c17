//! Tests the update of the metrics exporter, and its objects for Prometheus.

use serde_json::{Value, json};

use super::{super::Component, World, arguments, pod};

fn world() -> World {
    World::new()
        .gate("metricsExporter", true)
        .with("METRICS_EXPORTER_PROMETHEUS_OPERATOR_ENABLED", "true")
        .with("METRICS_EXPORTER_PROMETHEUS_DEPLOY_RULES", "true")
}

#[test]
fn a_node_that_is_down_stops_the_update_in_no_cluster() {
    let daemon_set = world().object(Component::MetricsExporter, "DaemonSet");
    let limit = &daemon_set["spec"]["updateStrategy"]["rollingUpdate"]["maxUnavailable"];
    let percent: u32 = limit
        .as_str()
        .unwrap()
        .trim_end_matches('%')
        .parse()
        .unwrap();
    for nodes in 2..=10 {
        assert!((nodes * percent).div_ceil(100) > 1, "{nodes} nodes");
    }
}

#[test]
fn each_object_for_prometheus_gets_its_own_labels() {
    let world = world()
        .with(
            "METRICS_EXPORTER_SERVICE_MONITOR_LABELS",
            r#"{"release": "007", "example.com/null": "", "on": "true"}"#,
        )
        .with(
            "METRICS_EXPORTER_PROMETHEUS_RULE_LABELS",
            r#"{"role": "rules", "app.kubernetes.io/managed-by": "Helm"}"#,
        );
    let labels = |kind| world.object(Component::MetricsExporter, kind)["metadata"]["labels"].take();
    let own = "app.kubernetes.io/managed-by";
    assert_eq!(
        labels("ServiceMonitor"),
        json!({own: "sriov-operator", "release": "007", "example.com/null": "", "on": "true"})
    );
    // The operator watches its objects by this label, so the label keeps its value.
    assert_eq!(
        labels("PrometheusRule"),
        json!({own: "sriov-operator", "role": "rules"})
    );
}

#[test]
fn the_service_monitor_reads_no_file_in_any_certificate_mode() {
    let cert_manager = "ADMISSION_CONTROLLERS_CERTIFICATES_CERT_MANAGER_ENABLED";
    let of_certificate = json!({"secret": {"name": "metrics-exporter-cert", "key": "ca.crt"}});
    let of_openshift =
        json!({"configMap": {"name": "openshift-service-ca.crt", "key": "service-ca.crt"}});
    for (world, ca) in [
        (world(), &of_certificate),
        (world().with(cert_manager, "true"), &of_certificate),
        (world().openshift(), &of_openshift),
    ] {
        let monitor = world.object(Component::MetricsExporter, "ServiceMonitor");
        assert!(!monitor.to_string().contains("File\""), "{monitor}");
        let endpoint = &monitor["spec"]["endpoints"][0];
        assert_eq!(endpoint["tlsConfig"]["ca"], *ca);
        assert_eq!(
            endpoint["authorization"]["credentials"],
            json!({"name": "metrics-exporter-reader-token", "key": "token"})
        );
    }
}

#[test]
fn the_proxy_lets_the_reader_get_only_the_metrics() {
    let daemon_set = world().object(Component::MetricsExporter, "DaemonSet");
    let find = |list: &Value, field: &str, value: &Value| {
        let mut items = list.as_array().unwrap().iter();
        items.find(|it| it[field] == *value).unwrap().clone()
    };
    let proxy = &pod(&daemon_set)["containers"][1];
    let flag = arguments(proxy)
        .into_iter()
        .find_map(|it| it.strip_prefix("--config-file="));
    let (directory, file) = flag.unwrap().rsplit_once('/').unwrap();
    let mount = find(&proxy["volumeMounts"], "mountPath", &json!(directory));
    let volume = find(&pod(&daemon_set)["volumes"], "name", &mount["name"]);
    let item = find(&volume["downwardAPI"]["items"], "path", &json!(file));
    let field = item["fieldRef"]["fieldPath"].as_str().unwrap();
    let annotations = &daemon_set["spec"]["template"]["metadata"]["annotations"];
    let text = &annotations[field.split('\'').nth(1).unwrap()];
    // The proxy treats a missing field of a rule as a wildcard.
    let rule = json!({
        "user": {"name": "system:serviceaccount:sriov:metrics-exporter-reader"},
        "verb": "get",
        "path": "/metrics",
    });
    assert_eq!(
        serde_saphyr::from_str::<Value>(text.as_str().unwrap()).unwrap(),
        json!({"authorization": {"static": [rule]}})
    );
}
