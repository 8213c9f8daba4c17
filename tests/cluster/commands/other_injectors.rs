//! `preflight` finds a stand-alone injector, whatever its name and its namespace are.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::support::cluster::Cluster;
use crate::support::kinds::{Kind, MUTATING, text};
use crate::support::{NAMESPACE, cli};

const INJECTOR: &str = "network-resources-injector";
const IMAGE: &str = "example.com/network-resources-injector:v1.8.0";

fn configuration(name: &str, entry: &str, service: &str, resource: &str) -> Value {
    json!({
        "apiVersion": MUTATING.api_version, "kind": MUTATING.name, "metadata": { "name": name },
        "webhooks": [{
            "name": entry, "admissionReviewVersions": ["v1"], "sideEffects": "None",
            "clientConfig": { "service": { "namespace": NAMESPACE, "name": service } },
            "rules": [{
                "apiGroups": [""], "apiVersions": ["v1"],
                "operations": ["CREATE"], "resources": [resource],
            }],
        }],
    })
}

fn workload(kind: &str, namespace: &str, name: &str, image: &str) -> Value {
    let labels = json!({ "app": name });
    let pod = json!({ "containers": [{ "name": "main", "image": image }] });
    json!({
        "apiVersion": "apps/v1", "kind": kind, "metadata": { "name": name, "namespace": namespace },
        "spec": {
            "selector": { "matchLabels": labels },
            "template": { "metadata": { "labels": labels }, "spec": pod },
        },
    })
}

#[tokio::test]
async fn another_injector_is_named_but_no_other_webhook() -> Result<()> {
    let cluster = Cluster::installed().await?;
    let admin = cluster.admin();
    let warning = async || -> Result<String> {
        let outcome = cli::run(&cluster.admin_kubeconfig(), &["preflight", "-o=json"]).await?;
        let report: Value = serde_json::from_str(&outcome.out)?;
        let checks = report["checks"].as_array().context("no checks")?;
        let found = checks.iter().filter(|it| it["name"] == "otherInjector");
        Ok(found.map(|it| text(it, "/message")).collect())
    };
    let plain = "a.example.com";
    let installed = "nri-mutating-config.k8s.cni.cncf.io";
    for unrelated in [
        configuration(&format!("{INJECTOR}-config"), plain, INJECTOR, "pods"),
        configuration("istio-sidecar-injector", plain, "istiod", "pods"),
        configuration("volumes", installed, "a", "persistentvolumes"),
        workload("DaemonSet", NAMESPACE, INJECTOR, IMAGE),
        workload(
            "Deployment",
            "default",
            "agent",
            "example.com/vault-injector",
        ),
    ] {
        admin.create(&unrelated).await?;
    }
    let found = warning().await?;
    ensure!(found.is_empty(), "{found}");

    for other in [
        configuration(&format!("{INJECTOR}-mutating-config"), plain, "a", "pods"),
        configuration("renamed", installed, "a", "pods"),
        configuration("renamed", plain, INJECTOR, "pods"),
        workload("Deployment", "kube-system", "renamed", IMAGE),
        workload("Deployment", NAMESPACE, INJECTOR, IMAGE),
        workload("DaemonSet", "default", INJECTOR, IMAGE),
    ] {
        admin.create(&other).await?;
        let kind = Kind::of(&other)?;
        let name = ["/metadata/namespace", "/metadata/name"]
            .map(|it| text(&other, it))
            .join("/");
        let name = name.trim_start_matches('/');
        let found = warning().await?;
        ensure!(
            found.ends_with(&format!(": {} {name}", kind.name)),
            "{found}"
        );
        admin.delete(kind, name).await?;
    }
    Ok(())
}
