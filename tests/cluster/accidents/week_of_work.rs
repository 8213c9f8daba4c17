//! The commands tell the truth about the ordinary events of a cluster with VFs.

use anyhow::{Result, ensure};
use serde_json::json;

use super::{configure_nodes, policy};
use crate::support::kinds::{CONFIG, NODE, NODE_STATE, POLICY, POOL};
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::wait::eventually;
use crate::support::{NAMESPACE, cli, world};

/// Fails unless a command has this exit code, and prints these texts.
async fn prints(scene: &Scene, line: &str, code: i32, said: &[&str]) -> Result<()> {
    let arguments: Vec<&str> = line.split(' ').collect();
    let outcome = cli::run(&scene.cluster.admin_kubeconfig(), &arguments).await?;
    let words = format!("{} {}", outcome.out, outcome.err);
    let words = words.split_whitespace().collect::<Vec<_>>().join(" ");
    ensure!(outcome.code == Some(code), "{line}: {outcome:?}");
    ensure!(said.iter().all(|it| words.contains(it)), "{line}: {words}");
    Ok(())
}

async fn prints_soon(scene: &Scene, line: &str, code: i32, said: &[&str]) -> Result<()> {
    eventually(PATIENCE, line, async || {
        prints(scene, line, code, said).await
    })
    .await
}

async fn configured(config: &serde_json::Value) -> Result<Scene> {
    let mut scene = Scene::installed().await?;
    configure_nodes(&mut scene, config).await?;
    Ok(scene)
}

#[tokio::test]
async fn the_revert_of_a_held_change_announces_no_drain() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let mut daemons = configure_nodes(&mut scene, &both_webhooks()).await?;
    let admin = scene.admin();
    scene.is_validating().await?;
    let set = |field: &str, value: i64| json!({ "spec": { field: value } });
    admin.merge(POLICY, "fast", &set("mtu", 9000)).await?;
    eventually(PATIENCE, "the new MTU", async || {
        daemons.turn(admin).await?;
        prints(&scene, "rollout status --watch=false", 0, &[]).await
    })
    .await?;
    prints(&scene, "rollout pause", 0, &[]).await?;
    for (field, kept, held, other) in [("mtu", 9000, 9100, 9200), ("numVfs", 4, 8, 6)] {
        admin.merge(POLICY, "fast", &set(field, held)).await?;
        let warnings = async |value: i64| {
            let mut policy = admin.must_get(POLICY, "fast").await?;
            policy["spec"][field] = value.into();
            Ok::<_, anyhow::Error>(admin.ask_update(&policy).await?.warnings.join("; "))
        };
        eventually(PATIENCE, "a revert without a warning", async || {
            let (revert, other) = (warnings(kept).await?, warnings(other).await?);
            ensure!(other.contains("drained"), "{field}: {other}");
            ensure!(!revert.contains("drain"), "{field}: {revert}");
            Ok(())
        })
        .await?;
        admin.merge(POLICY, "fast", &set(field, kept)).await?;
    }
    admin.merge(POLICY, "fast", &set("numVfs", 8)).await?;
    let mut renamed = admin.must_get(POLICY, "fast").await?;
    renamed["spec"]["numVfs"] = 4.into();
    renamed["spec"]["resourceName"] = "other".into();
    let warnings = admin.ask_update(&renamed).await?.warnings.join("; ");
    ensure!(!warnings.contains("will be drained"), "{warnings}");
    Ok(())
}

#[tokio::test]
async fn a_renamed_nic_is_named_and_needs_no_drain() -> Result<()> {
    let scene = configured(&json!({})).await?;
    let admin = scene.admin();
    let mut status = admin.must_get(NODE_STATE, "worker-0").await?["status"].take();
    status["interfaces"][0]["name"] = "ens4f0".into();
    let report = json!({ "interfaces": status["interfaces"] });
    admin.merge_status(NODE_STATE, "worker-0", &report).await?;
    let said = ["worker-0 (ens1f0 is now ens4f0)", "add the new name"];
    prints_soon(&scene, "status", 0, &said).await?;
    prints(&scene, "plan --fail-on drain", 0, &["0 drain"]).await
}

#[tokio::test]
async fn a_deleted_node_is_no_dead_end() -> Result<()> {
    let scene = configured(&json!({})).await?;
    scene.admin().delete(NODE, "worker-0").await?;
    prints_soon(&scene, "status", 0, &["node states expire: worker-0 at 20"]).await?;
    let said = ["The Node is deleted", "expires at 20"];
    prints(&scene, "explain node/worker-0", 0, &said).await
}

#[tokio::test]
async fn a_pipeline_sees_subdirectories_evictions_and_risks() -> Result<()> {
    let scene = configured(&json!({})).await?;
    let mut pod = world::pod("app", "");
    pod["spec"]["nodeName"] = "worker-0".into();
    pod["spec"]["containers"][0]["resources"] =
        json!({ "limits": { "openshift.io/fast_nics": 1 } });
    scene.admin().create(&pod).await?;
    let directory = tempfile::tempdir()?;
    let mut changed = policy();
    changed["spec"]["numVfs"] = 8.into();
    let pool = world::custom(POOL, "all", &json!({}));
    std::fs::create_dir(directory.path().join("rack7"))?;
    std::fs::write(directory.path().join("pool.json"), pool.to_string())?;
    std::fs::write(
        directory.path().join("rack7/fast.json"),
        changed.to_string(),
    )?;
    let skipped = "rack7; add -R";
    for (command, code, said) in [
        ("plan", 0, skipped),
        ("plan --fail-on drain,reboot", 0, "0 drain"),
        ("plan --fail-on warning", 3, skipped),
        ("check --fail-on warning", 3, skipped),
        ("plan -R", 0, "NAMESPACE PODS default 1"),
        (
            "plan -R --fail-on drain -o wide",
            3,
            "default/app worker-0 yes",
        ),
    ] {
        let line = format!("{command} -f {}", directory.path().display());
        prints(&scene, &line, code, &[said]).await?;
    }
    let pool = directory.path().join("pool.json");
    for command in ["plan", "check"] {
        let line = format!("{command} --fail-on warning -f {}", pool.display());
        prints(&scene, &line, 0, &[]).await?;
    }
    Ok(())
}

#[tokio::test]
async fn the_namespace_of_the_pods_gets_the_right_advice() -> Result<()> {
    let scene = configured(&json!({})).await?;
    let generate = "generate --nic ens1f0 --vfs 2 -n ran";
    prints(&scene, generate, 2, &[NAMESPACE, "use --network-namespace"]).await?;
    prints(&scene, "vfs -n ran", 2, &["the pods of all namespaces"]).await
}

#[tokio::test]
async fn preflight_fails_while_the_config_is_terminating() -> Result<()> {
    let mut scene = configured(&json!({})).await?;
    scene.operator.stop().await?;
    scene.admin().delete(CONFIG, "default").await?;
    let said = ["being deleted: SriovOperatorConfig default", "cleanup"];
    prints(&scene, "preflight", 1, &said).await
}
