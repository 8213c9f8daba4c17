//! The blocks of the documentation with the mark `on-cluster` run in their order on a real API
//! server with a running operator.

use crate::offline::docs::pages;
use crate::support::kinds::{CONFIG, MUTATING, VALIDATING};
use crate::support::manifests::root;
use crate::support::operator::binary;
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::wait::eventually;
use crate::support::{NAMESPACE, assets};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

#[tokio::test]
async fn documented_commands_work_on_a_cluster() -> Result<()> {
    let mut scene = Scene::registered().await?;
    let home = home_of_admin(&scene)?;
    for page in pages::all()? {
        for block in page.blocks()? {
            if block.marks().any(|mark| mark == "on-cluster") {
                run(&block.text, home.path()).await.with_context(|| {
                    format!("{}, line {}", page.path.display(), block.lines.start + 1)
                })?;
                // The next block needs a config that is ready. A busy API server can call deleted
                // webhooks for a moment.
                eventually(PATIENCE, "a config for the next block", async || {
                    if scene.admin().get(CONFIG, "default").await?.is_none() {
                        scene.configure(&both_webhooks()).await?;
                    }
                    Ok(())
                })
                .await?;
                scene.is_ready().await?;
            }
        }
    }
    Ok(())
}

/// An entry that keeps a leaked CA lets its owner answer the calls of the API server.
#[tokio::test]
async fn the_removal_of_a_leaked_ca_reaches_every_webhook() -> Result<()> {
    // The CAs are "old" and "new" in base64.
    let (old, new) = ("b2xk", "bmV3");
    let scene = Scene::empty().await?;
    let admin = scene.admin();
    for name in ["operator-webhook-cert", "network-resources-injector-cert"] {
        let metadata = json!({ "name": name, "namespace": NAMESPACE });
        let data = json!({ "ca.crt": new });
        let secret =
            json!({ "apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": data });
        admin.create(&secret).await?;
    }
    let configurations = [
        (MUTATING, "sriov-operator-webhook-config"),
        (VALIDATING, "sriov-operator-webhook-config"),
        (MUTATING, "network-resources-injector-config"),
    ];
    let entries = ["first.example.com", "second.example.com"].map(|name| {
        json!({
            "name": name, "admissionReviewVersions": ["v1"], "sideEffects": "None",
            "clientConfig": { "caBundle": old, "service": { "namespace": NAMESPACE, "name": "unused" } },
        })
    });
    for (kind, name) in configurations {
        let object = json!({ "apiVersion": kind.api_version, "kind": kind.name, "metadata": { "name": name }, "webhooks": entries });
        admin.create(&object).await?;
    }

    let blocks = pages::Page::read("certs/cert-manager/README.md")?.blocks()?;
    let mut blocks = blocks.iter();
    let block = blocks.find(|block| block.marks().any(|mark| mark == "e2e:replace-bundles"));
    let script = &block.context("the page has no commands")?.text;
    run(script, home_of_admin(&scene)?.path()).await?;

    for (kind, name) in configurations {
        let entries = admin.must_get(kind, name).await?["webhooks"].to_string();
        ensure!(entries.matches(new).count() == 2, "{name}: {entries}");
    }
    Ok(())
}

/// Creates a home directory with the kubeconfig of an administrator.
fn home_of_admin(scene: &Scene) -> Result<tempfile::TempDir> {
    let home = tempfile::tempdir()?;
    std::fs::create_dir(home.path().join(".kube"))?;
    let kubeconfig = home.path().join(".kube/config");
    std::fs::copy(scene.cluster.admin_kubeconfig(), kubeconfig)?;
    Ok(home)
}

/// Runs a script as a user in the repository, whose home directory contains a kubeconfig. There are
/// no other variables.
async fn run(script: &str, home: &Path) -> Result<()> {
    let program = binary()?;
    let own = program.parent().context("the program has no directory")?;
    let kubectl = assets::binary("kubectl")?;
    let tools = kubectl.parent().context("kubectl has no directory")?;
    let path = std::env::var("PATH").unwrap_or_default();
    let shell = tokio::process::Command::new("bash")
        .args(["-euo", "pipefail", "-c", script])
        .current_dir(root())
        .env_clear()
        .env("HOME", home)
        .env(
            "PATH",
            format!("{}:{}:{path}", own.display(), tools.display()),
        )
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .output();
    let output = tokio::time::timeout(Duration::from_secs(180), shell)
        .await
        .with_context(|| format!("it does not end: {script}"))??;
    ensure!(
        output.status.success(),
        "{script}ended with {}\n{}{}",
        output.status,
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(())
}
