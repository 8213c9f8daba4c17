//! The bundle for the Operator Lifecycle Manager (OLM).

use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::support::NAMESPACE;
use crate::support::helm::{Helm, Objects, RELEASE, environment, path, render, values_file};
use crate::support::kinds::text;
use crate::support::manifests::{read_yaml, root};
use crate::support::operator::binary;

/// Renders the chart with the values of the bundle, and without its hooks.
pub(super) fn chart() -> Result<Objects> {
    let values = read_yaml(&root().join("deploy/olm/chart-values.yaml"))?;
    let Objects(mut objects) = render(&values[0])?;
    objects.retain(|object| object["metadata"]["annotations"]["helm.sh/hook"].is_null());
    Ok(Objects(objects))
}

pub(super) fn bundle() -> Result<Objects> {
    let values = values_file(&json!({ "objects": chart()?.0 }))?;
    let directory = path(&root().join("deploy/olm"));
    Objects::parse(&Helm::Four.run(&["template", &directory, "--values", &path(values.path())])?)
}

fn service_version() -> Result<Value> {
    let name = concat!("sriov-operator.v", env!("CARGO_PKG_VERSION"));
    bundle()?.get("ClusterServiceVersion", name).cloned()
}

/// Returns the Deployment and the permissions that OLM creates.
pub(crate) fn install_spec() -> Result<Value> {
    Ok(service_version()?["spec"]["install"]["spec"].take())
}

#[test]
fn the_networks_of_users_are_off() -> Result<()> {
    let install = install_spec()?;
    let deployment = &install["deployments"][0];
    let variables = environment(&deployment["spec"]["template"]["spec"])?;
    ensure!(variables["NETWORKS_IN_ALL_NAMESPACES"] == "false");
    // The command `version` finds the operator and its version by these labels.
    let chart = chart()?;
    let labels = &chart.get("Deployment", RELEASE)?["metadata"]["labels"];
    ensure!(deployment["label"] == *labels, "{deployment}");
    Ok(())
}

#[test]
fn the_bundle_replaces_earlier_versions_and_works_on_kubernetes() -> Result<()> {
    let version = service_version()?;
    let range = text(&version, "/metadata/annotations/olm.skipRange");
    ensure!(
        range == concat!("<", env!("CARGO_PKG_VERSION"), " || >=4.0.0-0"),
        "{range}"
    );
    let rule = json!({ "apiGroups": [""], "resources": ["secrets"], "verbs": ["create"] });
    let may_create_secrets = version["spec"]["install"]["spec"]["permissions"]
        .as_array()
        .context("the bundle has no permissions")?
        .iter()
        .filter(|role| role["serviceAccountName"] == RELEASE)
        .filter_map(|role| role["rules"].as_array())
        .any(|rules| rules.contains(&rule));
    ensure!(may_create_secrets, "{version}");
    Ok(())
}

#[test]
fn the_bundle_has_no_list_that_would_replace_the_nics_of_users() -> Result<()> {
    ensure!(bundle()?.get("ConfigMap", "supported-nic-ids").is_err());
    // The bundle takes no ConfigMap from the chart, so a second one would be lost.
    ensure!(chart()?.of("ConfigMap").count() == 1);
    Ok(())
}

#[test]
fn the_prometheus_of_openshift_gets_the_vf_metrics() -> Result<()> {
    let install = install_spec()?;
    let config = values_file(&json!({
        "apiVersion": "sriovnetwork.openshift.io/v1", "kind": "SriovOperatorConfig",
        "spec": { "featureGates": { "metricsExporter": true } },
    }))?;
    let output = Command::new(binary()?)
        .env_clear()
        .envs(environment(
            &install["deployments"][0]["spec"]["template"]["spec"],
        )?)
        .env("NAMESPACE", NAMESPACE)
        .env_remove("POD_NAME")
        .args(["render", "--config"])
        .arg(config.path())
        .output()?;
    ensure!(output.status.success(), "{output:?}");
    let objects = Objects::parse(&String::from_utf8(output.stdout)?)?;
    objects.get("ServiceMonitor", "sriov-network-metrics-exporter")?;
    objects.get("PrometheusRule", "sriov-vf-rules")?;
    let binding = objects.get("RoleBinding", "sriov-operator-prometheus")?;
    ensure!(binding["subjects"][0]["name"] == "prometheus-k8s");
    ensure!(binding["subjects"][0]["namespace"] == "openshift-monitoring");
    bundle()?.get("Role", text(binding, "/roleRef/name"))?;
    Ok(())
}

#[test]
fn the_bundle_suggests_a_namespace_for_privileged_pods() -> Result<()> {
    ensure!(
        bundle()?.of("Namespace").count() == 0,
        "OLM does not install a Namespace"
    );
    let annotation = "/metadata/annotations/operatorframework.io~1suggested-namespace-template";
    let namespace: Value = serde_json::from_str(text(&service_version()?, annotation))?;
    let labels = json!({
        "pod-security.kubernetes.io/enforce": "privileged",
        "pod-security.kubernetes.io/warn": "privileged",
        "pod-security.kubernetes.io/audit": "privileged",
        "security.openshift.io/scc.podSecurityLabelSync": "false",
    });
    let annotations = json!({ "openshift.io/node-selector": "" });
    let metadata = json!({ "name": NAMESPACE, "labels": labels, "annotations": annotations });
    ensure!(
        namespace == json!({ "apiVersion": "v1", "kind": "Namespace", "metadata": metadata }),
        "{namespace}"
    );
    Ok(())
}
