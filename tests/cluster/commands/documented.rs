//! The blocks of the documentation with the mark `on-cluster` run in their order on a real API
//! server with a running operator.

use crate::offline::docs::pages;
use crate::support::NAMESPACE;
use crate::support::helm::Helm;
use crate::support::kinds::{CONFIG, MUTATING, VALIDATING};
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::shell::Shell;
use crate::support::wait::eventually;
use anyhow::{Context, Result, ensure};
use serde_json::json;

#[tokio::test]
async fn documented_commands_work_on_a_cluster() -> Result<()> {
    let mut scene = Scene::registered().await?;
    let shell = Shell::new(&scene.cluster, Helm::Four)?;
    for page in pages::all()? {
        for block in page.blocks()? {
            if block.marks().any(|mark| mark == "on-cluster") {
                shell.run(&block.text).await.with_context(|| {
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

    let shell = Shell::new(&scene.cluster, Helm::Four)?;
    shell.run(&pages::commands("e2e:replace-bundles")?).await?;

    for (kind, name) in configurations {
        let entries = admin.must_get(kind, name).await?["webhooks"].to_string();
        ensure!(entries.matches(new).count() == 2, "{name}: {entries}");
    }
    Ok(())
}
