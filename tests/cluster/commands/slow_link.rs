//! The commands receive few bytes, whatever objects the tenants create.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::support::kinds::NAD;
use crate::support::scene::Scene;
use crate::support::{cli, world};

const NETWORKS: usize = 36;
const SIZE: usize = 1_000_000;

#[tokio::test]
async fn huge_objects_arrive_with_gzip_and_in_smaller_pages() -> Result<()> {
    let scene = Scene::installed().await?;
    scene.configure(&json!({})).await?;
    let mut names = Vec::new();
    for number in 0..NETWORKS {
        let name = format!("huge-{number}");
        let config = json!({ "type": "sriov", "notes": "x".repeat(SIZE) }).to_string();
        let mut network = world::custom(NAD, &name, &json!({ "config": config }));
        network["metadata"]["namespace"] = "default".into();
        network["metadata"]["annotations"] =
            json!({ "k8s.v1.cni.cncf.io/resourceName": "openshift.io/fast" });
        scene.admin().create(&network).await?;
        names.push(name);
    }
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(&file, world::pod("app", &names.join(",")).to_string())?;
    let (gateway, kubeconfig) = scene.cluster.slow_link(21).await?;
    let path = file.path().to_string_lossy();
    let outcome = cli::run(&kubeconfig, &["check", "-o=json", &path]).await?;
    let report: Value = serde_json::from_str(&outcome.succeeded()?)?;
    ensure!(report["allowed"] == true, "{report:#}");

    let mut lists = gateway.asked();
    lists.retain(|it| it.uri.contains("/network-attachment-definitions?"));
    let has_limit = |limit: &str| lists.iter().any(|it| it.uri.contains(limit));
    ensure!(
        has_limit("limit=500") && has_limit("limit=31"),
        "{lists:#?}"
    );
    let traffic = gateway.take_traffic();
    ensure!(traffic.bytes < NETWORKS * SIZE / 10, "{traffic:?}");
    ensure!(traffic.trips < traffic.requests, "{traffic:?}");

    // Without gzip, the same objects have more bytes.
    for number in 1..NETWORKS {
        scene
            .admin()
            .delete(NAD, &format!("default/huge-{number}"))
            .await?;
    }
    cli::run(&kubeconfig, &["check", "--disable-compression", &path]).await?;
    let traffic = gateway.take_traffic();
    ensure!(traffic.bytes > SIZE, "{traffic:?}");
    Ok(())
}
