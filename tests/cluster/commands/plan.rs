//! The plan of a change on a running cluster, and the warning when a user applies the change.

use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::support::kinds::{NETWORK, NODE_STATE, POLICY};
use crate::support::operator::binary;
use crate::support::scene::{PATIENCE, Scene};
use crate::support::wait::eventually;
use crate::support::{cli, helm, world};

#[tokio::test]
async fn a_restart_is_in_the_plan_and_in_a_warning() -> Result<()> {
    let scene = Scene::registered().await?;
    let admin = scene.admin();
    let labels = json!({ "app": "db" });
    let budget = json!({
        "apiVersion": "policy/v1", "kind": "PodDisruptionBudget",
        "metadata": { "name": "db", "namespace": "default" },
        "spec": { "minAvailable": 1, "selector": { "matchLabels": labels } },
    });
    let pod = json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": { "name": "db", "namespace": "default", "labels": labels },
        "spec": { "nodeName": "worker-0", "containers": [{ "name": "db", "image": "example.com/db:1" }] },
    });
    admin.create(&budget).await?;
    admin.create(&pod).await?;
    let spec = json!({
        "resourceName": "mlx", "numVfs": 16, "nicSelector": { "pfNames": ["ens2f0"] },
        "nodeSelector": { "kubernetes.io/hostname": "worker-0" },
    });
    let policy = world::custom(POLICY, "mlx", &spec);

    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(file.path(), policy.to_string())?;
    let file = file.path().to_str().context("the path is not UTF-8")?;
    let before = plan(&scene, &["-f", file])?;
    is_restarted(&before)?;
    let protected = &before["protectedPods"];
    ensure!(protected[0]["name"] == "db", "{before:#}");
    ensure!(protected[0]["allowedEvictions"] == 0, "{before:#}");

    let answer = admin.ask_create(&policy).await?;
    let expected = "1 node will reboot (ConnectX firmware: 8 -> 16 VFs)";
    ensure!(answer.warnings == [expected], "{:?}", answer.warnings);
    answer.object()?;

    admin.create(&policy).await?;
    eventually(Duration::from_secs(10), "a pending restart", async || {
        is_restarted(&plan(&scene, &[])?)
    })
    .await
}

#[tokio::test]
async fn a_deletion_is_in_the_plan_and_in_a_warning_and_needs_no_server() -> Result<()> {
    let mut scene = Scene::registered().await?;
    let admin = scene.admin().clone();
    let spec = json!({
        "resourceName": "fast", "numVfs": 4, "nicSelector": { "pfNames": ["ens1f0"] },
        "nodeSelector": { "kubernetes.io/hostname": "worker-0" },
    });
    let policy = world::custom(POLICY, "fast", &spec);
    admin.create(&policy).await?;
    let mut status = admin.must_get(NODE_STATE, "worker-0").await?["status"].take();
    status["interfaces"][0]["numVfs"] = 4.into();
    let status = json!({ "interfaces": status["interfaces"] });
    admin.merge_status(NODE_STATE, "worker-0", &status).await?;
    let vf = json!({ "openshift.io/fast": "1" });
    let owner = json!({ "apiVersion": "apps/v1", "kind": "DaemonSet", "name": "router", "uid": "u", "controller": true });
    let container =
        json!({ "name": "c", "image": "example.com/router:1", "resources": { "limits": vf } });
    let pod = json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": { "name": "router-a", "namespace": "default", "ownerReferences": [owner] },
        "spec": { "nodeName": "worker-0", "containers": [container] },
    });
    admin.create(&pod).await?;

    eventually(PATIENCE, "the drain of a deletion", async || {
        let plan = plan(&scene, &["--delete", "fast"])?;
        ensure!(plan["nodes"][0]["effect"] == "drain", "{plan:#}");
        ensure!(plan["daemonSetPods"][0]["name"] == "router-a", "{plan:#}");
        let warnings = admin.ask_delete(&policy).await?.warnings;
        let expected = "1 node will be drained";
        ensure!(
            warnings.len() == 2 && warnings[0] == expected,
            "{warnings:?}"
        );
        ensure!(
            warnings[1].contains("While a network names it"),
            "{warnings:?}"
        );
        Ok(())
    })
    .await?;

    scene.operator.kill();
    admin.delete(POLICY, "fast").await
}

#[tokio::test]
async fn a_support_bundle_gives_the_plan_of_its_cluster() -> Result<()> {
    let scene = Scene::installed().await?;
    scene.configure(&json!({})).await?;
    let chart = helm::render(&json!({}))?;
    scene
        .admin()
        .create(chart.get("Deployment", helm::RELEASE)?)
        .await?;
    let spec = json!({"resourceName": "mlx", "numVfs": 16, "nicSelector": {"pfNames": ["ens2f0"]}, "nodeSelector": {"rack": "a"}});
    scene
        .admin()
        .create(&world::custom(POLICY, "mlx", &spec))
        .await?;
    let directory = tempfile::tempdir()?;
    let bundle = directory.path().join("bundle").display().to_string();
    let kubeconfig = scene.cluster.admin_kubeconfig();
    cli::run(&kubeconfig, &["support-bundle", "--file", &bundle])
        .await?
        .succeeded()?;
    let of_bundle = plan(&scene, &["--cluster-state", &bundle])?;
    is_restarted(&of_bundle)?;
    // A bundle has no pods of users, so its plan does not know the evictions.
    let mut of_cluster = plan(&scene, &[])?;
    ensure!(of_cluster["evictedPods"].take() == json!([]));
    ensure!(of_bundle == of_cluster, "{of_bundle:#}");

    // Both know the settings, so they name only a real change of the chart.
    let file = directory.path().join("chart.json").display().to_string();
    let changed = helm::render(&json!({"operator": {"resourcePrefix": "example.com"}}))?;
    for (chart, said) in [(chart, "[]"), (changed, "lose their old resources")] {
        std::fs::write(&file, chart.get("Deployment", helm::RELEASE)?.to_string())?;
        for flags in [&[file.as_str()][..], &[&file, "--cluster-state", &bundle]] {
            let warnings = plan(&scene, flags)?["warnings"].to_string();
            ensure!(warnings.contains(said), "{flags:?}: {warnings}");
        }
    }
    let diff = cli::run(&kubeconfig, &["diff", &file]).await?;
    ensure!(
        diff.out.starts_with("loss: the resource prefix"),
        "{diff:?}"
    );
    Ok(())
}

#[tokio::test]
async fn plan_and_check_name_lost_resources_and_networks() -> Result<()> {
    let scene = Scene::registered().await?;
    let policy = |resource: &str| {
        let nics = json!({"pfNames": ["ens1f0"]});
        let spec =
            json!({"resourceName": resource, "numVfs": 4, "nicSelector": nics, "nodeSelector": {}});
        world::custom(POLICY, "a", &spec)
    };
    let network = |namespace: &str| {
        let spec = json!({"resourceName": "old", "networkNamespace": namespace});
        world::custom(NETWORK, "net", &spec)
    };
    scene.admin().create(&policy("old")).await?;
    scene.admin().create(&network("default")).await?;
    let moved = format!("{}{}", network("kube-public"), world::pod("app", "net"));
    let file = scene
        .cluster
        .directory()
        .join("losses.json")
        .display()
        .to_string();
    let kubeconfig = scene.cluster.admin_kubeconfig();
    for (text, said) in [
        (policy("new").to_string(), "no node keeps the resource old"),
        (moved, "default loses the network net"),
    ] {
        std::fs::write(&file, text)?;
        for command in ["plan", "check"] {
            eventually(PATIENCE, said, async || {
                let out = cli::run(&kubeconfig, &[command, &file])
                    .await?
                    .succeeded()?;
                ensure!(out.contains(said), "{command}: {out}");
                Ok(())
            })
            .await?;
        }
    }
    Ok(())
}

fn is_restarted(plan: &Value) -> Result<()> {
    let node = &plan["nodes"][0];
    let is_restarted = node["name"] == "worker-0" && node["effect"] == "restart";
    ensure!(is_restarted, "{plan:#}");
    Ok(())
}

/// Returns the plan as JSON.
fn plan(scene: &Scene, arguments: &[&str]) -> Result<Value> {
    let output = Command::new(binary()?)
        .args(["plan", "-o", "json", "--kubeconfig"])
        .arg(scene.cluster.admin_kubeconfig())
        .args(arguments)
        .output()?;
    let error = String::from_utf8_lossy(&output.stderr).into_owned();
    serde_json::from_slice(&output.stdout).context(error)
}
