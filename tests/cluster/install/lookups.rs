//! The objects of the cluster that change what the chart renders.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::support::cluster::Cluster;
use crate::support::helm::{Helm, Objects, RELEASE, chart, path, values_file};
use crate::support::kinds::{CRD, DAEMON_SET, DEPLOYMENT, MUTATING, NAMESPACES};
use crate::support::{NAMESPACE, manifests};

const PLUGIN: &str = "sriov-device-plugin";

fn render(cluster: &Cluster, helm: Helm, values: &Value) -> Result<Objects> {
    let values = values_file(values)?;
    let (chart, values, kubeconfig) = (
        chart(),
        path(values.path()),
        path(&cluster.admin_kubeconfig()),
    );
    Objects::parse(&helm.run(&[
        "template",
        RELEASE,
        &chart,
        "--dry-run=server",
        "-n",
        NAMESPACE,
        "-f",
        &values,
        "--kubeconfig",
        &kubeconfig,
    ])?)
}

#[tokio::test]
async fn an_upgrade_keeps_the_gate_only_if_a_device_plugin_passes_it() -> Result<()> {
    let cluster = Cluster::boot().await?;
    let admin = cluster.admin();
    manifests::namespace(admin, NAMESPACE).await?;
    let mut crds = manifests::shipped()?;
    crds.retain(|object| object["kind"] == CRD.name);
    manifests::apply(admin, &crds).await?;
    let image = "example.com/daemon:network-operator-v25.7.0";
    let labels = json!({ "app": PLUGIN });
    let pod = json!({
        "initContainers": [{ "name": "init", "image": image }],
        "containers": [{ "name": "plugin", "image": "plugin" }],
    });
    let daemon_set = json!({
        "apiVersion": DAEMON_SET.api_version, "kind": DAEMON_SET.name,
        "metadata": { "name": PLUGIN, "namespace": NAMESPACE },
        "spec": { "selector": { "matchLabels": labels }, "template": { "metadata": { "labels": labels }, "spec": pod } },
    });
    admin.create(&daemon_set).await?;
    for (wanted, updated, ready, is_kept) in [
        (image, 3, 2, true),
        (image, 3, 0, false),
        // Only the pods of the template without the init container are ready.
        (image, 1, 2, false),
        ("example.com/daemon:v1.2.0", 3, 3, false),
    ] {
        let status = json!({ "desiredNumberScheduled": 3, "currentNumberScheduled": 3,
            "updatedNumberScheduled": updated, "numberReady": ready });
        admin.merge_status(DAEMON_SET, PLUGIN, &status).await?;
        let values = json!({ "images": { "sriovConfigDaemon": wanted }, "sriovOperatorConfig": { "deploy": true } });
        for helm in Helm::BOTH {
            let objects = render(&cluster, helm, &values)?;
            let gates = &objects.get("SriovOperatorConfig", "default")?["spec"]["featureGates"];
            ensure!(
                gates.is_null() == is_kept,
                "{helm:?} with {wanted} and {status}: {gates}"
            );
        }
    }
    Ok(())
}

#[tokio::test]
async fn the_operator_asks_for_reserved_cpus_only_if_its_namespace_allows_them() -> Result<()> {
    let cluster = Cluster::boot().await?;
    manifests::namespace(cluster.admin(), NAMESPACE).await?;
    for allowed in [None, Some("management")] {
        let patch =
            json!({ "metadata": { "annotations": { "workload.openshift.io/allowed": allowed } } });
        cluster.admin().merge(NAMESPACES, NAMESPACE, &patch).await?;
        let objects = render(
            &cluster,
            Helm::Four,
            &json!({ "operator": { "clusterType": "openshift" } }),
        )?;
        let annotations = &objects.pod()?["metadata"]["annotations"];
        let asks = annotations["target.workload.openshift.io/management"].is_string();
        ensure!(asks == allowed.is_some(), "{annotations}");
    }
    Ok(())
}

#[tokio::test]
async fn the_service_ca_and_another_backend_need_two_upgrades() -> Result<()> {
    let cluster = Cluster::boot().await?;
    manifests::namespace(cluster.admin(), NAMESPACE).await?;
    let values = |platform: &str, serving: &str| {
        let webhooks = json!({ "serving": serving });
        json!({ "operator": { "clusterType": platform, "admissionControllers": webhooks } })
    };
    let both = values("openshift", "dedicated");
    // A new installation can have both values.
    render(&cluster, Helm::Four, &both)?;
    let upgrade = async |values: &Value| {
        let objects = render(&cluster, Helm::Four, values)?;
        let mut deployment = objects.get(DEPLOYMENT.name, RELEASE)?.clone();
        deployment["metadata"]["labels"]["app.kubernetes.io/managed-by"] = "Helm".into();
        deployment["metadata"]["annotations"] = json!({
            "meta.helm.sh/release-name": RELEASE, "meta.helm.sh/release-namespace": NAMESPACE,
        });
        cluster.admin().apply(&deployment).await
    };
    upgrade(&values("kubernetes", "in-process")).await?;
    // Without a webhook, no change has to wait.
    render(&cluster, Helm::Four, &both)?;
    let webhooks = json!({
        "apiVersion": MUTATING.api_version, "kind": MUTATING.name,
        "metadata": { "name": "network-resources-injector-config" },
    });
    cluster.admin().create(&webhooks).await?;
    for helm in Helm::BOTH {
        let error = render(&cluster, helm, &both).err().map(|it| it.to_string());
        let error = error.unwrap_or_default();
        ensure!(error.contains("First upgrade with"), "{helm:?}: {error}");
    }
    upgrade(&values("kubernetes", "dedicated")).await?;
    upgrade(&both).await?;
    let back = upgrade(&values("kubernetes", "in-process")).await;
    ensure!(back.is_err(), "one upgrade takes both changes back");
    Ok(())
}
