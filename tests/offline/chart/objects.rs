//! Tests of the rendered objects.

use std::collections::BTreeSet;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::support::NAMESPACE;
use crate::support::helm::{Helm, Objects, RELEASE, everything, render};
use crate::support::kinds::text;
use crate::support::manifests::{read_yaml, root};

#[test]
fn the_defaults_create_the_operator_its_roles_and_the_supported_nics() -> Result<()> {
    ensure!(
        render(&json!({}))?.names()
            == [
                "ClusterRole sriov-network-config-daemon",
                "ClusterRole sriov-network-operator",
                "ClusterRole sriov-network-operator-cleanup",
                "ClusterRole sriov-operator-injector",
                "ClusterRole sriov-operator-reader",
                "ClusterRole sriov-operator-webhook",
                "ClusterRoleBinding sriov-network-config-daemon",
                "ClusterRoleBinding sriov-network-operator",
                "ClusterRoleBinding sriov-network-operator-cleanup",
                "ClusterRoleBinding sriov-network-operator-cleanup-as-operator",
                "ConfigMap supported-nic-ids",
                "Deployment sriov-network-operator",
                "FlowSchema sriov-network-operator",
                "FlowSchema sriov-network-operator-lease",
                "Job sriov-network-operator-pre-delete-hook",
                "NetworkPolicy sriov-network-operator",
                "PodDisruptionBudget sriov-network-operator",
                "PriorityLevelConfiguration sriov-network-operator",
                "Role sriov-network-config-daemon",
                "Role sriov-network-operator",
                "Role sriov-network-operator-cleanup",
                "Role sriov-operator-device-plugin",
                "Role sriov-operator-injector",
                "Role sriov-operator-prometheus",
                "Role sriov-operator-webhook",
                "RoleBinding sriov-network-config-daemon",
                "RoleBinding sriov-network-operator",
                "RoleBinding sriov-network-operator-cleanup",
                "RoleBinding sriov-network-operator-cleanup-as-operator",
                "ServiceAccount sriov-network-config-daemon",
                "ServiceAccount sriov-network-operator",
                "ServiceAccount sriov-network-operator-cleanup",
                "ValidatingAdmissionPolicy bindings.sriovnetwork.openshift.io",
                "ValidatingAdmissionPolicy config-daemon.sriovnetwork.openshift.io",
                "ValidatingAdmissionPolicy mirror-pods.sriovnetwork.openshift.io",
                "ValidatingAdmissionPolicy networks.sriovnetwork.openshift.io",
                "ValidatingAdmissionPolicy new-objects.sriovnetwork.openshift.io",
                "ValidatingAdmissionPolicy pod-status.sriovnetwork.openshift.io",
                "ValidatingAdmissionPolicy service-ports.sriovnetwork.openshift.io",
                "ValidatingAdmissionPolicy supported-nics.sriovnetwork.openshift.io",
                "ValidatingAdmissionPolicy webhooks.sriovnetwork.openshift.io",
                "ValidatingAdmissionPolicyBinding bindings.sriovnetwork.openshift.io",
                "ValidatingAdmissionPolicyBinding config-daemon.sriovnetwork.openshift.io",
                "ValidatingAdmissionPolicyBinding mirror-pods.sriovnetwork.openshift.io",
                "ValidatingAdmissionPolicyBinding networks.sriovnetwork.openshift.io",
                "ValidatingAdmissionPolicyBinding new-objects.sriovnetwork.openshift.io",
                "ValidatingAdmissionPolicyBinding pod-status.sriovnetwork.openshift.io",
                "ValidatingAdmissionPolicyBinding service-ports.sriovnetwork.openshift.io",
                "ValidatingAdmissionPolicyBinding supported-nics.sriovnetwork.openshift.io",
                "ValidatingAdmissionPolicyBinding webhooks.sriovnetwork.openshift.io",
            ]
    );
    Ok(())
}

#[test]
fn two_replicas_stay_available_during_upgrades_and_drains() -> Result<()> {
    let objects = render(&json!({}))?;
    let deployment = objects.get("Deployment", RELEASE)?;
    ensure!(deployment["spec"]["replicas"] == 2);
    ensure!(deployment["spec"]["strategy"]["rollingUpdate"]["maxUnavailable"] == 0);
    let pod = objects.pod()?;
    ensure!(
        pod["spec"]["affinity"]["podAntiAffinity"]["preferredDuringSchedulingIgnoredDuringExecution"]
            [0]["podAffinityTerm"]["topologyKey"]
            == "kubernetes.io/hostname"
    );
    let container = &pod["spec"]["containers"][0];
    ensure!(
        container["readinessProbe"]["httpGet"] == json!({ "path": "/readyz", "port": "probes" })
    );
    ensure!(
        container["livenessProbe"]["httpGet"] == json!({ "path": "/healthz", "port": "probes" })
    );
    let budget = objects.get("PodDisruptionBudget", RELEASE)?;
    ensure!(budget["spec"]["maxUnavailable"] == 1);
    ensure!(is_selected(&budget["spec"]["selector"]["matchLabels"], pod));
    ensure!(is_selected(
        &deployment["spec"]["selector"]["matchLabels"],
        pod
    ));

    let single = render(&json!({ "operator": { "replicas": 1 } }))?;
    ensure!(
        single.of("PodDisruptionBudget").next().is_none(),
        "a PodDisruptionBudget would block drains of the node of a single replica"
    );
    Ok(())
}

/// Every user can give a pod the highest class, and the kubelet then evicts pods of lower classes
/// despite their disruption budget.
#[test]
fn no_pod_can_preempt_the_operator() -> Result<()> {
    let objects = render(&json!({}))?;
    ensure!(objects.pod()?["spec"]["priorityClassName"] == "system-node-critical");
    Ok(())
}

/// A node gets tokens for a finished pod too. Kubernetes deletes such a pod with its `ReplicaSet`.
#[test]
fn a_move_to_other_nodes_leaves_no_pod_behind() -> Result<()> {
    let objects = render(&json!({}))?;
    ensure!(objects.get("Deployment", RELEASE)?["spec"]["revisionHistoryLimit"] == 0);
    Ok(())
}

#[test]
fn the_webhook_services_select_the_operator_but_not_the_cleanup() -> Result<()> {
    let objects = render(&json!({}))?;
    let selector = json!({ "app.kubernetes.io/name": "sriov-operator" });
    ensure!(is_selected(&selector, objects.pod()?));
    let job = objects.of("Job").next().context("the chart has no Job")?;
    ensure!(!is_selected(&selector, &job["spec"]["template"]));
    Ok(())
}

/// Returns true if a label selector selects a pod.
fn is_selected(labels: &Value, pod: &Value) -> bool {
    labels.as_object().is_some_and(|labels| {
        !labels.is_empty()
            && labels
                .iter()
                .all(|(key, value)| pod["metadata"]["labels"][key] == *value)
    })
}

#[test]
fn environment_container_and_network_policy_have_the_same_ports() -> Result<()> {
    for (values, [webhook, probes, metrics]) in [
        (json!({}), [6443, 8081, 8080]),
        (
            json!({ "operator": { "metricsBindAddress": ":7000", "admissionControllers": { "port": 7443 } } }),
            [7443, 8081, 7000],
        ),
        (
            json!({ "operator": { "hostNetwork": true } }),
            [9643, 9644, 9645],
        ),
    ] {
        let objects = render(&values)?;
        let environment = objects.environment()?;
        ensure!(environment["WEBHOOK_BIND_ADDRESS"] == format!(":{webhook}"));
        ensure!(environment["HEALTH_PROBE_BIND_ADDRESS"] == format!(":{probes}"));
        ensure!(environment["METRICS_BIND_ADDRESS"] == format!(":{metrics}"));
        let container = &objects.pod()?["spec"]["containers"][0];
        ensure!(ports(&container["ports"], "containerPort") == [webhook, probes, metrics]);
        let names = ["webhook", "probes", "metrics"].map(Value::from);
        let named = container["ports"].as_array().into_iter().flatten();
        ensure!(named.map(|port| &port["name"]).eq(&names), "{container}");
        if objects.pod()?["spec"]["hostNetwork"] == true {
            ensure!(
                objects.of("NetworkPolicy").next().is_none(),
                "a NetworkPolicy has no effect on pods in the host network"
            );
        } else {
            let policy = objects.get("NetworkPolicy", RELEASE)?;
            let allowed = policy["spec"]["ingress"].as_array().into_iter().flatten();
            let allowed: Value = allowed
                .map(|rule| &rule["ports"][0]["port"])
                .cloned()
                .collect();
            // OVN-Kubernetes does not support the names of ports.
            ensure!(
                allowed == json!([webhook, metrics]),
                "the kubelet needs no rule for the probes: {policy}"
            );
            ensure!(
                policy["spec"]["policyTypes"] == json!(["Ingress"]),
                "the API server may be on any port"
            );
        }
    }
    let limited = render(&json!({ "networkPolicy": { "apiServerPorts": [6443] } }))?;
    let policy = limited.get("NetworkPolicy", RELEASE)?;
    ensure!(ports(&policy["spec"]["egress"][0]["ports"], "port") == [6443]);
    Ok(())
}

#[test]
fn the_network_policy_limits_the_clients_of_each_port() -> Result<()> {
    let rules = |values: &Value| -> Result<Value> {
        let objects = render(&json!({ "networkPolicy": values }))?;
        Ok(objects.get("NetworkPolicy", RELEASE)?["spec"]["ingress"].clone())
    };
    let defaults = rules(&json!({}))?;
    ensure!(
        defaults[0]["from"].is_null(),
        "the NetworkPolicy blocks an unknown API server: {defaults}"
    );
    let prometheus = &defaults[1]["from"][0];
    ensure!(prometheus["podSelector"]["matchLabels"]["app.kubernetes.io/name"] == "prometheus");
    ensure!(prometheus["namespaceSelector"] == json!({}));

    let api_server = json!({ "ipBlock": { "cidr": "10.0.0.0/28" } });
    let closed = rules(&json!({ "webhookClients": [api_server], "metricsClients": [] }))?;
    // The operator calls a webhook before it registers the webhook.
    let operator =
        json!({ "podSelector": { "matchLabels": { "app.kubernetes.io/name": "sriov-operator" } } });
    ensure!(
        closed[0]["from"] == json!([api_server, operator]),
        "{closed}"
    );
    ensure!(closed[1].is_null(), "{closed}");

    // With dedicated serving, the operator creates the NetworkPolicies of the webhooks.
    let dedicated = render(&json!({
        "operator": { "admissionControllers": { "serving": "dedicated" } },
        "networkPolicy": { "webhookClients": [api_server], "metricsClients": [] },
    }))?;
    let deployment = dedicated.get("Deployment", RELEASE)?;
    let variables = &deployment["spec"]["template"]["spec"]["containers"][0]["env"];
    for (name, clients) in [
        ("WEBHOOK_CLIENTS", json!([api_server])),
        ("METRICS_CLIENTS", json!([])),
    ] {
        let expected = json!({ "name": name, "value": clients.to_string() });
        let mut variables = variables.as_array().into_iter().flatten();
        ensure!(variables.any(|variable| *variable == expected), "{name}");
    }
    Ok(())
}

#[test]
fn the_priority_level_is_for_the_operator_its_cleanup_and_its_webhook_servers() -> Result<()> {
    let accounts = |serving: &str| -> Result<Vec<String>> {
        let objects =
            render(&json!({ "operator": { "admissionControllers": { "serving": serving } } }))?;
        let subjects =
            objects.get("FlowSchema", RELEASE)?["spec"]["rules"][0]["subjects"].as_array();
        let subjects = subjects.into_iter().flatten();
        Ok(subjects
            .map(|subject| text(subject, "/serviceAccount/name").to_owned())
            .collect())
    };
    let own = [RELEASE, "sriov-network-operator-cleanup"];
    ensure!(accounts("in-process")? == own);
    let servers = ["operator-webhook-sa", "network-resources-injector-sa"];
    ensure!(accounts("dedicated")? == [own, servers].concat());
    Ok(())
}

fn ports(list: &Value, key: &str) -> Vec<u64> {
    list.as_array()
        .into_iter()
        .flatten()
        .filter_map(|port| port[key].as_u64())
        .collect()
}

#[test]
fn only_the_recommended_values_list_the_nics_of_openshift() -> Result<()> {
    let list = |values: &Value| -> Result<String> {
        let objects = render(values)?;
        Ok(objects.get("ConfigMap", "supported-nic-ids")?["data"].to_string())
    };
    let mut values = read_yaml(&root().join("deploy/chart/values-recommended.yaml"))?.remove(0);
    // Helm replaces whole lists, so the NICs of the user must not share a list with these NICs.
    values["supportedExtraNICs"] = json!(["Acme: 1234 5678 9abc"]);
    let recommended = list(&values)?;
    let defaults = list(&json!({}))?;
    for ids in [
        "8086 10fb 10ed",
        "8086 154d 10ed",
        "8086 1528 1515",
        "14e4 1751 1806",
        "15b3 1007 1004",
        "1077 8070 8090",
        "1077 1656 1664",
        "1dd8 1002 1003",
    ] {
        ensure!(
            recommended.contains(ids) && !defaults.contains(ids),
            "{ids}"
        );
    }
    Ok(())
}

#[test]
fn supported_nics_have_three_ids_and_users_can_add_nics() -> Result<()> {
    let objects = render(
        &json!({ "supportedExtraNICs": ["Acme_nic: \"1234 5678 9abc\"", "Bare: dead beef 0001"] }),
    )?;
    let list = objects.get("ConfigMap", "supported-nic-ids")?;
    let entries = list["data"]
        .as_object()
        .context("the ConfigMap has no data")?;
    let mut seen = BTreeSet::new();
    for (name, ids) in entries {
        let ids = ids.as_str().with_context(|| format!("{name} is no text"))?;
        ensure!(
            ids.split(' ').count() == 3
                && ids
                    .split(' ')
                    .all(|id| id.len() == 4 && id.bytes().all(|b| b.is_ascii_hexdigit())),
            "{name} is {ids}"
        );
        ensure!(seen.insert(ids), "{ids} is listed twice");
    }
    ensure!(entries["Acme_nic"] == "1234 5678 9abc" && entries["Bare"] == "dead beef 0001");
    for ids in [
        "8086 158b 154c",
        "15b3 1017 1018",
        "14e4 16d7 16dc",
        "1077 1654 1664",
        "1af4 1000 1000",
        "177d b900 b903",
        "1d0f ec20 ec20",
    ] {
        ensure!(seen.contains(ids), "{ids} is not listed");
    }
    ensure!(entries.len() == 48 + 2, "found {} entries", entries.len());
    Ok(())
}

#[test]
fn with_cert_manager_the_chart_creates_the_certificates() -> Result<()> {
    let objects = render(&everything())?;
    let mut created: Vec<Value> = objects
        .of("Issuer")
        .chain(objects.of("Certificate"))
        .cloned()
        .collect();
    for object in &mut created {
        object["metadata"]
            .as_object_mut()
            .context("the object has no metadata")?
            .remove("labels");
    }
    let mut applied = read_yaml(&root().join("certs/cert-manager/certificates.yaml"))?;
    for objects in [&mut created, &mut applied] {
        objects.sort_by_key(ToString::to_string);
    }
    ensure!(created == applied, "the chart renders {created:#?}");

    let own = json!({ "operator": { "admissionControllers": { "certificates": { "certManager": { "enabled": true } } } } });
    ensure!(
        render(&own)?.of("Certificate").next().is_none(),
        "the chart renders Certificates that the administrator creates"
    );
    Ok(())
}

#[test]
fn provided_certificates_are_in_secrets_and_their_ca_in_the_environment() -> Result<()> {
    let custom = |operator: Value, injector: Value| {
        json!({ "operator": { "admissionControllers": { "certificates": { "custom": {
            "enabled": true, "operator": operator, "injector": injector,
        } } } } })
    };
    let objects = render(&custom(
        json!({ "caCrt": "CA", "tlsCrt": "CRT", "tlsKey": "KEY" }),
        json!({}),
    ))?;
    let secret = objects.get("Secret", "operator-webhook-cert")?;
    ensure!(secret["data"] == json!({ "ca.crt": "Q0E=", "tls.crt": "Q1JU", "tls.key": "S0VZ" }));
    ensure!(
        objects.of("Secret").count() == 1,
        "the chart renders the existing Secret of the injector"
    );
    let environment = objects.environment()?;
    ensure!(environment["ADMISSION_CONTROLLERS_CERTIFICATES_OPERATOR_CA_CRT"] == "CA");
    let source: Value =
        serde_json::from_str(&environment["ADMISSION_CONTROLLERS_CERTIFICATES_INJECTOR_CA_CRT"])?;
    ensure!(
        source
            == json!({ "secretKeyRef": { "name": "network-resources-injector-cert", "key": "ca.crt" } })
    );
    Ok(())
}

#[test]
fn the_config_contains_the_values() -> Result<()> {
    ensure!(
        render(&json!({}))?
            .of("SriovOperatorConfig")
            .next()
            .is_none()
    );
    let objects = render(&everything())?;
    let config = objects.get("SriovOperatorConfig", "default")?;
    ensure!(
        config["spec"]
            == json!({
                "enableInjector": true,
                "enableOperatorWebhook": true,
                "logLevel": 2,
                "disableDrain": false,
                "configurationMode": "daemon",
                "configDaemonNodeSelector": { "network": "fast" },
                "disablePlugins": ["mellanox"],
                "featureGates": { "metricsExporter": true },
                "configDaemonEnvVars": { "LEVEL": "7" },
            })
    );
    Ok(())
}

#[test]
fn the_use_of_resources_sets_a_feature_gate() -> Result<()> {
    let mut values = json!({ "monitoring": { "resourceUse": { "enabled": true } } });
    let error = Helm::Three.error_message(&values)?;
    ensure!(
        error.contains("needs sriovOperatorConfig.deploy"),
        "{error}"
    );
    values["sriovOperatorConfig"] =
        json!({ "deploy": true, "featureGates": { "metricsExporter": true } });
    let objects = render(&values)?;
    let gates = &objects.get("SriovOperatorConfig", "default")?["spec"]["featureGates"];
    let has_both = gates["resourceUseMetrics"] == true && gates["metricsExporter"] == true;
    ensure!(has_both, "{gates}");
    Ok(())
}

#[test]
fn the_cleanup_runs_before_the_deletion_with_its_own_service_account() -> Result<()> {
    let objects = render(&json!({}))?;
    let job = objects.of("Job").next().context("the chart has no Job")?;
    let pod = &job["spec"]["template"]["spec"];
    ensure!(
        pod["containers"][0]["args"]
            == json!([
                "cleanup",
                format!("--namespace={NAMESPACE}"),
                "--timeout=5m"
            ])
    );
    let account = text(pod, "/serviceAccountName");
    for object in &objects.0 {
        let annotations = &object["metadata"]["annotations"];
        let is_the_cleanups =
            text(object, "/metadata/name").contains("cleanup") || object["kind"] == "Job";
        let hooks = if object["kind"] == "ServiceAccount" {
            "pre-delete,pre-install,pre-upgrade,pre-rollback"
        } else {
            "pre-delete"
        };
        ensure!(
            is_the_cleanups == (annotations["helm.sh/hook"] == hooks),
            "{object}"
        );
        if object["kind"] == "ServiceAccount" && is_the_cleanups {
            ensure!(object["metadata"]["name"] == account);
            ensure!(
                annotations["helm.sh/hook-weight"] == "0",
                "the ServiceAccount is not created before the Job"
            );
        }
    }
    let off = render(&json!({ "cleanup": { "enabled": false } }))?;
    ensure!(
        off.names()
            .iter()
            .all(|name| !name.contains("cleanup") && !name.starts_with("Job"))
    );
    Ok(())
}

#[test]
fn names_depend_on_the_release_as_in_the_upstream_chart() -> Result<()> {
    for (values, name) in [
        (json!({}), "sriov-network-operator"),
        (json!({ "fullnameOverride": "sriov" }), "sriov"),
        (
            json!({ "operator": { "fullnameOverride": "sriov" }, "fullnameOverride": "other" }),
            "sriov",
        ),
        (
            json!({ "nameOverride": "fabric" }),
            "sriov-network-operator-fabric",
        ),
    ] {
        let objects = render(&values)?;
        objects.get("Deployment", name)?;
        let account =
            &objects.get("Deployment", name)?["spec"]["template"]["spec"]["serviceAccountName"];
        ensure!(account == name);
        for kind in [
            "ServiceAccount",
            "Role",
            "ClusterRole",
            "RoleBinding",
            "ClusterRoleBinding",
        ] {
            objects.get(kind, name)?;
        }
    }
    Ok(())
}

#[test]
fn every_pod_gets_the_pull_secrets() -> Result<()> {
    let objects = render(&everything())?;
    let expected = json!([{ "name": "one" }, { "name": "two" }]);
    ensure!(objects.environment()?["IMAGE_PULL_SECRETS"] == "one,two");
    ensure!(objects.pod()?["spec"]["imagePullSecrets"] == expected);
    for account in objects.of("ServiceAccount") {
        ensure!(account["imagePullSecrets"] == expected, "{account}");
    }
    Ok(())
}

#[test]
fn every_object_has_the_labels_of_the_chart_but_not_the_label_of_the_operator() -> Result<()> {
    let Objects(objects) = render(&everything())?;
    for object in objects
        .iter()
        .filter(|object| object["metadata"]["name"] != "more")
    {
        let labels = &object["metadata"]["labels"];
        ensure!(
            text(object, "/metadata/labels/app.kubernetes.io~1name").starts_with("sriov-operator"),
            "{object}"
        );
        ensure!(labels["app.kubernetes.io/managed-by"].is_null(), "{object}");
    }
    Ok(())
}

#[test]
fn the_secrets_of_certificates_are_deleted_after_the_release() -> Result<()> {
    let name = "sriov-network-operator-cleanup-secrets";
    ensure!(render(&json!({}))?.get("Job", name).is_err());
    let values = json!({ "operator": { "admissionControllers": { "certificates": {
        "certManager": { "enabled": true, "generateSelfSigned": true } } } } });
    let objects = render(&values)?;
    let job = objects.get("Job", name)?;
    ensure!(job["metadata"]["annotations"]["helm.sh/hook"] == "post-delete");
    let arguments = &job["spec"]["template"]["spec"]["containers"][0]["args"];
    let names = text(arguments, "/2")
        .strip_prefix("--cert-manager-secrets=")
        .context("no Secrets are named")?;
    let mut secrets: Vec<&str> = objects
        .of("Certificate")
        .map(|certificate| text(certificate, "/spec/secretName"))
        .collect();
    let mut named: Vec<&str> = names.split(',').collect();
    secrets.sort_unstable();
    named.sort_unstable();
    ensure!(named == secrets, "{named:?} and not {secrets:?}");
    Ok(())
}

#[test]
fn dedicated_servers_limit_their_clients_if_the_operator_uses_the_host_network() -> Result<()> {
    let clients = json!([{ "ipBlock": { "cidr": "10.0.0.0/28" } }]);
    let objects = render(&json!({
        "operator": { "hostNetwork": true, "admissionControllers": { "serving": "dedicated" } },
        "networkPolicy": { "webhookClients": clients },
    }))?;
    ensure!(objects.environment()?.get("WEBHOOK_CLIENTS") == Some(&clients.to_string()));
    Ok(())
}

#[test]
fn the_namespace_outlasts_an_uninstallation() -> Result<()> {
    let objects = render(&everything())?;
    let annotations = &objects.get("Namespace", NAMESPACE)?["metadata"]["annotations"];
    ensure!(annotations["helm.sh/resource-policy"] == "keep");
    Ok(())
}

#[test]
fn prometheus_may_discover_the_operator_without_the_metrics_exporter() -> Result<()> {
    let prometheus = json!({ "serviceAccount": "own", "namespace": "metrics" });
    let objects = render(&json!({
        "monitoring": { "serviceMonitor": { "enabled": true } },
        "operator": { "metricsExporter": { "prometheusOperator": prometheus } },
    }))?;
    let binding = objects.get("RoleBinding", "sriov-network-operator-metrics")?;
    let account = json!({ "kind": "ServiceAccount", "name": "own", "namespace": "metrics" });
    ensure!(binding["subjects"] == json!([account]), "{binding}");
    let role = objects.get("Role", text(binding, "/roleRef/name"))?;
    let verbs = ["get", "list", "watch"];
    let expected = json!([
        { "apiGroups": [""], "resources": ["services", "endpoints", "pods"], "verbs": verbs },
        { "apiGroups": ["discovery.k8s.io"], "resources": ["endpointslices"], "verbs": verbs },
    ]);
    ensure!(role["rules"] == expected, "{role}");
    Ok(())
}

#[test]
fn the_pods_of_both_jobs_get_no_sidecar_of_a_mesh() -> Result<()> {
    let objects = render(&everything())?;
    ensure!(objects.of("Job").count() == 2);
    for job in objects.of("Job") {
        let pod = &job["spec"]["template"]["metadata"];
        for (map, key, value) in [
            ("labels", "sidecar.istio.io/inject", "false"),
            ("labels", "kuma.io/sidecar-injection", "disabled"),
            ("annotations", "linkerd.io/inject", "disabled"),
            (
                "annotations",
                "consul.hashicorp.com/connect-inject",
                "false",
            ),
        ] {
            ensure!(pod[map][key] == value, "{key}: {pod}");
        }
    }
    Ok(())
}
