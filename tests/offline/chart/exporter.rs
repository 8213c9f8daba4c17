//! The labels and the token that an installation provides for the metrics exporter.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use super::bundle::bundle;
use crate::offline::docs::pages::Page;
use crate::support::NAMESPACE;
use crate::support::helm::{Helm, Objects, everything, render, values_file};
use crate::support::kinds::text;
use crate::support::manifests::root;
use crate::support::operator::binary;

const MONITOR: &str = "sriov-network-metrics-exporter";
const READER: &str = "metrics-exporter-reader";

/// Returns the objects that the operator of a rendered chart deploys with the metrics exporter.
fn deployed(chart: &Objects) -> Result<Objects> {
    let config = values_file(&json!({
        "apiVersion": "sriovnetwork.openshift.io/v1", "kind": "SriovOperatorConfig",
        "spec": { "featureGates": { "metricsExporter": true } },
    }))?;
    let output = Command::new(binary()?)
        .env_clear()
        .envs(chart.environment()?)
        .env("NAMESPACE", NAMESPACE)
        .env_remove("POD_NAME")
        .args(["render", "--config"])
        .arg(config.path())
        .output()?;
    ensure!(output.status.success(), "{output:?}");
    Objects::parse(&String::from_utf8(output.stdout)?)
}

fn with_prometheus() -> Value {
    let prometheus = json!({ "enabled": true, "deployRules": true });
    json!({ "operator": { "metricsExporter": { "prometheusOperator": prometheus } } })
}

#[test]
fn the_objects_of_the_exporter_get_the_labels_below_monitoring() -> Result<()> {
    let mut values = with_prometheus();
    values["monitoring"] = json!({
        "serviceMonitor": { "labels": { "release": "007" } },
        "prometheusRule": { "labels": { "example.com/rules": "true" } },
    });
    let objects = deployed(&render(&values)?)?;
    let monitor = &objects.get("ServiceMonitor", MONITOR)?["metadata"]["labels"];
    ensure!(monitor["release"] == "007", "{monitor}");
    let rules = &objects.get("PrometheusRule", "sriov-vf-rules")?["metadata"]["labels"];
    ensure!(rules["example.com/rules"] == "true", "{rules}");
    Ok(())
}

#[test]
fn each_installation_has_the_token_of_the_service_monitor() -> Result<()> {
    let objects = deployed(&render(&with_prometheus())?)?;
    let monitor = objects.get("ServiceMonitor", MONITOR)?;
    let name = text(monitor, "/spec/endpoints/0/authorization/credentials/name");
    let variable = json!({ "METRICS_EXPORTER_PROMETHEUS_OPERATOR_ENABLED": "True" });
    let mut blocks = Page::read("docs/operate/monitoring.md")?
        .blocks()?
        .into_iter();
    let manifest = blocks.find(|block| block.text.contains("kind: Secret"));
    let manifest = manifest.context("the page has no Secret")?.text;
    for installation in [
        Helm::Three.render(&everything())?,
        render(&with_prometheus())?,
        render(&json!({ "operator": { "extraEnv": variable } }))?,
        bundle()?,
        Objects::parse(&manifest.replace("   ---", "---"))?,
    ] {
        installation.get("ServiceAccount", READER)?;
        let secret = installation.get("Secret", name)?;
        ensure!(secret["type"] == "kubernetes.io/service-account-token");
        ensure!(secret["metadata"]["annotations"]["kubernetes.io/service-account.name"] == READER);
        // No binding, and no permission of OLM, names the account.
        let mut others = installation.0.iter().chain(&objects.0).filter(|it| {
            text(it, "/kind").ends_with("Binding") || it["kind"] == "ClusterServiceVersion"
        });
        ensure!(!others.any(|it| it.to_string().contains(READER)));
    }
    // The token never expires, so it exists only if something uses it.
    ensure!(render(&json!({}))?.get("Secret", name).is_err());
    Ok(())
}

#[test]
fn olm_creates_the_account_before_its_secret() -> Result<()> {
    // The script needs Go only to validate the bundle, once Helm is in the cache.
    Helm::Four.program()?;
    let scratch = tempfile::tempdir()?;
    let go = scratch.path().join("go");
    fs::write(&go, "#!/bin/sh\n")?;
    fs::set_permissions(&go, fs::Permissions::from_mode(0o755))?;
    let path = format!("{}:{}", scratch.path().display(), std::env::var("PATH")?);
    let output = Command::new(root().join("deploy/olm/bundle.sh"))
        .arg(scratch.path().join("bundle"))
        .env("PATH", path)
        .output()?;
    ensure!(output.status.success(), "{output:?}");
    let mut files = Vec::new();
    for file in fs::read_dir(scratch.path().join("bundle/manifests"))? {
        files.push(file?.file_name().display().to_string());
    }
    files.retain(|name| name.contains(READER));
    files.sort();
    ensure!(
        files.len() == 2 && files[1].starts_with("secret-"),
        "{files:?}"
    );
    Ok(())
}
