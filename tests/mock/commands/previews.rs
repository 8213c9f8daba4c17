//! The previews use what the cluster has beside the files.

use anyhow::{Context, Result, ensure};
use serde_json::json;

use crate::support::kinds::{NETWORK, POLICY, POOL};
use crate::support::scene::Scene;
use crate::support::{NAMESPACE, cli, world};

#[tokio::test(start_paused = true)]
async fn check_uses_the_settings_in_the_deployment_of_the_operator() -> Result<()> {
    let scene = Scene::installed().await?;
    let labels = json!({ "app.kubernetes.io/name": "sriov-operator" });
    let container = json!({
        "name": "operator", "image": "example.com/operator:1",
        "args": ["--resource-prefix=example.com", "--multus-namespace=cni"],
        "env": [{ "name": "SRIOV_NETWORK_CONFIG_DAEMON_IMAGE", "value": "example.com/daemon:1" }],
    });
    let deployment = json!({
        "apiVersion": "apps/v1", "kind": "Deployment",
        "metadata": { "name": "operator", "namespace": NAMESPACE },
        "spec": {
            "replicas": 0, "selector": { "matchLabels": labels },
            "template": { "metadata": { "labels": labels }, "spec": { "containers": [container] } },
        },
    });
    scene.admin().create(&deployment).await?;
    let spec = json!({ "resourceName": "fast", "networkNamespace": "cni" });
    let network = world::custom(NETWORK, "primary", &spec);
    let mut pod = world::pod("app", "");
    pod["metadata"]["annotations"] = json!({ "v1.multus-cni.io/default-network": "primary" });
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(file.path(), format!("---\n{network}\n---\n{pod}"))?;
    let file = file.path().to_str().context("the path is not UTF-8")?;
    let kubeconfig = scene.cluster.admin_kubeconfig();
    let report = cli::run(&kubeconfig, &["check", file]).await?.succeeded()?;
    ensure!(report.contains("example.com/fast"), "{report}");
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn without_the_webhook_plan_and_diff_print_the_error_and_their_result() -> Result<()> {
    let scene = Scene::installed().await?;
    scene.configure(&json!({})).await?;
    let nics = json!({"pfNames": ["ens1f0"]});
    let spec = json!({"resourceName": "a.b", "numVfs": 4, "mtu": 9000, "nicSelector": nics, "nodeSelector": {}});
    let file = scene
        .cluster
        .directory()
        .join("policy.json")
        .display()
        .to_string();
    std::fs::write(&file, world::custom(POLICY, "a", &spec).to_string())?;
    for (command, code) in [("plan", 1), ("diff", 2)] {
        let outcome = cli::run(&scene.cluster.admin_kubeconfig(), &[command, &file]).await?;
        ensure!(
            outcome.code == Some(code) && outcome.out.contains("9000"),
            "{outcome:?}"
        );
        ensure!(
            outcome.err.matches("nothing stops").count() == 1,
            "{outcome:?}"
        );
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn the_previews_say_that_no_node_changes_without_a_config() -> Result<()> {
    let scene = Scene::installed().await?;
    let kubeconfig = scene.cluster.admin_kubeconfig();
    for has_config in [false, true] {
        if has_config {
            scene.configure(&json!({})).await?;
        }
        for command in [
            &["plan"][..],
            &["plan", "examples/vlan.yaml"],
            &["check", "examples/vlan.yaml"],
        ] {
            let said = cli::run(&kubeconfig, command).await?.succeeded()?;
            ensure!(said.contains("no node changes now") != has_config, "{said}");
        }
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn check_reads_the_pools_for_a_network_and_the_networks_for_a_workload() -> Result<()> {
    let scene = Scene::installed().await?;
    let admin = scene.admin();
    let rdma = json!({
        "resourceName": "fast", "numVfs": 4, "isRdma": true, "nicSelector": { "pfNames": ["ens2f0"] },
        "nodeSelector": { "kubernetes.io/hostname": "worker-0" },
    });
    admin.create(&world::custom(POLICY, "fast", &rdma)).await?;
    let pool = json!({ "rdmaMode": "exclusive", "nodeSelector": {} });
    admin.create(&world::custom(POOL, "all", &pool)).await?;
    let network = world::custom(NETWORK, "net", &json!({ "resourceName": "fast" }));
    let deployment = json!({
        "apiVersion": "apps/v1", "kind": "Deployment",
        "metadata": { "name": "app", "namespace": NAMESPACE },
        "spec": { "template": world::pod("app", "default/fast") },
    });
    let list = json!({ "apiVersion": "v1", "kind": "List", "items": [network, deployment] });
    let file = scene.cluster.directory().join("preview.json");
    std::fs::write(&file, list.to_string())?;
    let file = file.display().to_string();
    let outcome = cli::run(&scene.cluster.admin_kubeconfig(), &["check", &file]).await?;
    ensure!(outcome.out.contains("no RDMA device"), "{outcome:?}");
    ensure!(outcome.out.contains("the injector skips"), "{outcome:?}");
    Ok(())
}
