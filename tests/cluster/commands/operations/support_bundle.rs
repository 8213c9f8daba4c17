//! `support-bundle` and `version` read a real API server.

use std::path::Path;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::operator_deployment;
use crate::support::released::ensure_fields_kept;
use crate::support::{cli, kinds::POLICY, scene::Scene, world::custom};

#[tokio::test]
async fn a_bundle_replaces_the_cluster_for_check_and_plan() -> Result<()> {
    let scene = Scene::installed().await?;
    let kubeconfig = scene.cluster.admin_kubeconfig();
    scene.configure(&json!({})).await?;
    let policy = |name: &str, count: i64| {
        let spec = json!({"resourceName": name, "numVfs": count, "nicSelector": {"pfNames": ["ens1f0"]}, "nodeSelector": {"rack": "a"}});
        custom(POLICY, name, &spec)
    };
    scene.admin().create(&policy("fast", 4)).await?;
    let directory = tempfile::tempdir()?;
    let path = |name: &str| directory.path().join(name).display().to_string();
    let (bundle, file) = (path("bundle.tar.gz"), path("policy.json"));

    let arguments = ["support-bundle", "--file", &bundle, "-o", "json"];
    let summary = cli::run(&kubeconfig, &arguments).await?.succeeded()?;
    let summary: Value = serde_json::from_str(&summary)?;
    ensure!(summary["notRead"] == json!([]), "{summary}");
    ensure_fields_kept("support-bundle", &summary)?;
    let written = std::fs::read(&bundle)?;
    let second = cli::run(&kubeconfig, &arguments).await?.failed()?;
    ensure!(second.contains("exists already"), "{second}");
    ensure!(std::fs::read(&bundle)? == written);

    for (command, count, said) in [("check", 100, "64"), ("plan", 8, "worker-0")] {
        std::fs::write(&file, policy("fast", count).to_string())?;
        let live = cli::run(&kubeconfig, &[command, &file]).await?;
        let arguments = [command, &file, "--cluster-state", &bundle];
        let offline = cli::run(Path::new("/nonexistent"), &arguments).await?;
        ensure!(offline.out.contains(said), "{offline:?}");
        ensure!(offline.code == live.code, "{offline:?}\n{live:?}");
        // Only a cluster has the pods that a drain affects.
        let mut lines = offline.out.lines().filter(|line| line.contains(said));
        ensure!(
            lines.all(|line| live.out.contains(line)),
            "{offline:?}\n{live:?}"
        );
    }
    Ok(())
}

#[tokio::test]
async fn the_versions_are_printed_with_and_without_a_cluster() -> Result<()> {
    let version = env!("CARGO_PKG_VERSION");
    let alone = cli::run(Path::new("/nonexistent"), &["version"]).await?;
    let alone = alone.succeeded()?;
    ensure!(
        alone.contains(version) && alone.contains("unknown: "),
        "{alone}"
    );

    let scene = Scene::empty().await?;
    let kubeconfig = scene.cluster.admin_kubeconfig();
    let missing = cli::run(&kubeconfig, &["version"]).await?.succeeded()?;
    ensure!(missing.contains("not installed"), "{missing}");
    let deployment = scene.admin().create(&operator_deployment()?).await?;
    let report = cli::run(&kubeconfig, &["version", "-o", "json"]).await?;
    let report: Value = serde_json::from_str(&report.succeeded()?)?;
    let image = &deployment["spec"]["template"]["spec"]["containers"][0]["image"];
    ensure!(
        report["operator"] == json!({"version": version, "image": image}),
        "{report}"
    );
    ensure!(report["kubernetes"]["version"] == scene.admin().version().await?);
    Ok(())
}
