//! The losses of a migration, and the warnings about limits, with a real API server.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use super::reader::reader;
use crate::support::kinds::{CRD, NETWORK, NODE, POLICY};
use crate::support::released::ensure_fields_kept;
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::wait::eventually;
use crate::support::{NAMESPACE, cli, world};

fn policy(pf_name: &str) -> Value {
    let spec = json!({
        "resourceName": "fast", "numVfs": 4, "nicSelector": { "pfNames": [pf_name] },
        "nodeSelector": { "kubernetes.io/hostname": "worker-0" },
    });
    world::custom(POLICY, "fast", &spec)
}

/// Returns a configuration for all namespaces. It has no rule, because no server answers.
fn upstream_injector() -> Value {
    let service = json!({ "name": "network-resources-injector-service", "namespace": NAMESPACE });
    json!({
        "apiVersion": "admissionregistration.k8s.io/v1", "kind": "MutatingWebhookConfiguration",
        "metadata": { "name": "network-resources-injector-config" },
        "webhooks": [{
            "name": "network-resources-injector-config.k8s.io", "sideEffects": "None",
            "admissionReviewVersions": ["v1"], "clientConfig": { "service": service },
        }],
    })
}

/// Writes an object to a file, and returns its path.
fn write(scene: &Scene, object: &Value) -> Result<String> {
    let path = scene.cluster.directory().join("preview.json");
    std::fs::write(&path, object.to_string())?;
    Ok(path.display().to_string())
}

/// Stores a policy with a field that only the CRD of another operator has.
async fn create_foreign_policy(scene: &Scene) -> Result<()> {
    let admin = scene.admin();
    let name = "sriovnetworknodepolicies.sriovnetwork.openshift.io";
    let mut crd = admin.must_get(CRD, name).await?;
    let fields = crd
        .pointer_mut("/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties")
        .context("the CRD has no spec")?;
    fields["devlinkParams"] =
        json!({ "type": "object", "x-kubernetes-preserve-unknown-fields": true });
    admin.replace(&crd).await?;
    admin.create(&policy("ens1f0")).await?;
    let patch = json!({ "spec": { "devlinkParams": { "params": [{ "name": "esw_multiport" }] } } });
    eventually(PATIENCE, "the field of the new CRD", async || {
        let stored = admin.merge(POLICY, "fast", &patch).await?;
        ensure!(stored["spec"]["devlinkParams"].is_object(), "{stored}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn the_losses_of_a_migration_come_first() -> Result<()> {
    let scene = Scene::installed().await?;
    let admin = scene.admin();
    let reader = reader(&scene).await?;
    admin.create(&world::config(&both_webhooks())).await?;
    create_foreign_policy(&scene).await?;
    for (name, networks) in [("with-vf", "default/fast"), ("without-vf", "")] {
        let mut pod = world::pod(name, networks);
        pod["metadata"]["namespace"] = NAMESPACE.into();
        admin.create(&pod).await?;
    }
    let labels = json!({ "app.kubernetes.io/name": "sriov-operator" });
    let list = json!({
        "apiVersion": "v1", "kind": "ConfigMap", "data": { "E810": "8086 1592 1889" },
        "metadata": { "name": "supported-nic-ids", "namespace": NAMESPACE, "labels": labels },
    });
    let file = write(&scene, &list)?;

    let without_injector = cli::run(&reader, &["diff"]).await?.out;
    ensure!(without_injector.starts_with("loss: ") && !without_injector.contains("with-vf"));
    admin.create(&upstream_injector()).await?;

    let outcome = cli::run(&reader, &["diff", "-f", &file]).await?;
    ensure!(outcome.code == Some(1), "{outcome:?}");
    let losses: Vec<&str> = outcome
        .out
        .lines()
        .take_while(|line| line.starts_with("loss: "))
        .collect();
    ensure!(losses.len() == 3, "{losses:#?}\n{}", outcome.err);
    ensure!(losses[0].contains("spec.devlinkParams from SriovNetworkNodePolicy fast"));
    ensure!(losses[1].contains("8086:158b") && losses[1].contains("ens1f0 of worker-0"));
    ensure!(losses[2].ends_with("these pods: with-vf"), "{losses:#?}");

    let outcome = cli::run(&reader, &["diff", "-o=json", "-f", &file]).await?;
    let report: Value = serde_json::from_str(&outcome.out)?;
    ensure!(report["losses"].as_array().map(Vec::len) == Some(3));
    ensure_fields_kept("diff", &report)
}

#[tokio::test]
async fn the_limits_of_a_node_and_of_a_plugin_are_named_beforehand() -> Result<()> {
    let scene = Scene::registered().await?;
    let admin = scene.admin();
    let kubeconfig = scene.cluster.admin_kubeconfig();
    let status = json!({ "nodeInfo": { "osImage": "Ubuntu 24.04.2 LTS" } });
    admin.merge_status(NODE, "worker-0", &status).await?;
    let mut vfio = policy("ens1f0");
    vfio["spec"]["deviceType"] = "vfio-pci".into();
    eventually(PATIENCE, "the warning about Ubuntu", async || {
        let warnings = admin.ask_create(&vfio).await?.warnings.concat();
        ensure!(warnings.contains("loop: worker-0 (Ubuntu)"), "{warnings}");
        Ok(())
    })
    .await?;
    let checks = cli::run(&kubeconfig, &["preflight"]).await?.succeeded()?;
    ensure!(checks.contains("worker-0 (Ubuntu)"), "{checks}");

    let spec = json!({ "resourceName": "fast" });
    admin.create(&world::custom(NETWORK, "net", &spec)).await?;
    let mut infiniband = policy("ens2f0");
    infiniband["spec"]["linkType"] = "ib".into();
    let file = write(&scene, &infiniband)?;
    let plan = cli::run(&kubeconfig, &["plan", "-f", &file]).await?;
    ensure!(plan.err.contains("use a SriovIBNetwork"), "{plan:?}");

    // The live injector already skips this namespace, so an upgrade loses nothing there.
    let mut pod = world::pod("with-vf", "default/fast");
    pod["metadata"]["namespace"] = NAMESPACE.into();
    admin.create(&pod).await?;
    let diff = cli::run(&kubeconfig, &["diff"]).await?;
    ensure!(
        diff.code != Some(2) && !diff.out.contains("loss: "),
        "{diff:?}"
    );
    Ok(())
}
