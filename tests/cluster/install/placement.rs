//! The nodes on which the chart lets the operator run.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::support::NAMESPACE;
use crate::support::cluster::Cluster;
use crate::support::helm::{Helm, Objects, RELEASE, chart, path, render, values_file};
use crate::support::kinds::NODE;

const CONTROL_PLANE: &str = "node-role.kubernetes.io/control-plane";

fn node_selector(cluster: &Cluster, operator: &Value) -> Result<Value> {
    Ok(pod_spec(cluster, operator)?["nodeSelector"].take())
}

/// Returns the pod of the operator, as both versions of Helm render it for this cluster.
fn pod_spec(cluster: &Cluster, operator: &Value) -> Result<Value> {
    let values = values_file(&json!({ "operator": operator }))?;
    let mut pods = Vec::new();
    for helm in Helm::BOTH {
        let output = helm.run(&[
            "template",
            RELEASE,
            &chart(),
            "--dry-run=server",
            "--namespace",
            NAMESPACE,
            "--values",
            &path(values.path()),
            "--kubeconfig",
            &path(&cluster.admin_kubeconfig()),
        ])?;
        let objects = Objects::parse(&output)?;
        let pod = &objects.pod()?["spec"];
        // The Job of the uninstallation has the rights of the operator.
        let job = objects.of("Job").next().context("no Job")?;
        let job = &job["spec"]["template"]["spec"];
        for field in ["/nodeSelector", "/affinity/nodeAffinity", "/tolerations"] {
            ensure!(job.pointer(field) == pod.pointer(field), "{field}: {job}");
        }
        pods.push(pod.clone());
    }
    ensure!(pods[0] == pods[1], "{pods:?}");
    Ok(pods.remove(0))
}

fn node(name: &str, labels: &Value, taint: &str) -> Value {
    json!({ "apiVersion": "v1", "kind": "Node", "metadata": { "name": name, "labels": labels },
        "spec": { "taints": [{ "key": taint, "effect": "NoSchedule" }] } })
}

#[tokio::test]
async fn the_replicas_require_the_control_plane_if_two_of_its_nodes_can_run_them() -> Result<()> {
    let cluster = Cluster::boot().await?;
    let admin = cluster.admin();
    let (defaults, labels) = (json!({}), json!({ CONTROL_PLANE: "true" }));
    for object in [
        node("worker", &json!({}), CONTROL_PLANE),
        node("first", &labels, CONTROL_PLANE),
        node("second", &labels, "CriticalAddonsOnly"),
    ] {
        admin.create(&object).await?;
    }
    ensure!(node_selector(&cluster, &defaults)?.is_null());
    let tolerating = json!({ "tolerations": [{ "operator": "Exists" }] });
    ensure!(node_selector(&cluster, &tolerating)? == labels);

    // A drain is temporary, so the node counts.
    let taints = json!([{ "key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule" }]);
    let drained = json!({ "spec": { "taints": taints, "unschedulable": true } });
    admin.merge(NODE, "second", &drained).await?;
    ensure!(node_selector(&cluster, &defaults)? == labels);

    let three_on_hosts = json!({ "hostNetwork": true, "replicas": 3 });
    ensure!(node_selector(&cluster, &three_on_hosts)?.is_null());

    // The choice of the administrator wins.
    let linux = json!({ "kubernetes.io/os": "linux" });
    ensure!(node_selector(&cluster, &json!({ "nodeSelector": linux }))? == linux);
    let term = json!({ "matchExpressions": [{ "key": "infra", "operator": "Exists" }] });
    let affinity = json!({ "affinity": { "nodeAffinity": {
        "requiredDuringSchedulingIgnoredDuringExecution": { "nodeSelectorTerms": [term] } } } });
    ensure!(node_selector(&cluster, &affinity)?.is_null());

    // No node of the control plane takes pods.
    admin.merge(NODE, "first", &drained).await?;
    ensure!(node_selector(&cluster, &defaults)?.is_null());

    // An upgrade keeps the selector.
    let namespace =
        json!({ "apiVersion": "v1", "kind": "Namespace", "metadata": { "name": NAMESPACE } });
    admin.ensure(&namespace).await?;
    let installed = render(&json!({ "operator": { "nodeSelector": labels } }))?;
    let mut deployment = installed.get("Deployment", RELEASE)?.clone();
    deployment["metadata"]["labels"]["app.kubernetes.io/managed-by"] = "Helm".into();
    deployment["metadata"]["annotations"] = json!({ "meta.helm.sh/release-name": RELEASE, "meta.helm.sh/release-namespace": NAMESPACE });
    admin.create(&deployment).await?;
    ensure!(node_selector(&cluster, &defaults)? == labels);
    Ok(())
}

#[tokio::test]
async fn the_pods_tolerate_a_cordon_only_while_the_cluster_has_one_node() -> Result<()> {
    let cluster = Cluster::boot().await?;
    let cordon = json!({ "key": "node.kubernetes.io/unschedulable", "operator": "Exists", "effect": "NoSchedule" });
    let tolerations =
        |operator: &Value| pod_spec(&cluster, operator).map(|pod| pod["tolerations"].clone());
    let usual = tolerations(&json!({}))?;

    let only = node("only", &json!({ CONTROL_PLANE: "" }), CONTROL_PLANE);
    cluster.admin().create(&only).await?;
    ensure!(tolerations(&json!({}))? == json!([usual[0], usual[1], cordon]));
    for given in [json!([]), json!([cordon])] {
        ensure!(tolerations(&json!({ "tolerations": given }))? == json!([cordon]));
    }
    // This value is the way out for a user who may not list the Nodes.
    let linux = json!({ "nodeSelector": { "kubernetes.io/os": "linux" } });
    ensure!(tolerations(&linux)? == usual);

    let second = node("second", &json!({}), CONTROL_PLANE);
    cluster.admin().create(&second).await?;
    ensure!(tolerations(&json!({}))? == usual);
    Ok(())
}
