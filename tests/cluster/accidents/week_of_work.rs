//! The commands tell the truth about the ordinary events of a cluster with VFs.

use anyhow::{Result, ensure};
use serde_json::json;

use crate::steps::seeded::{configure_nodes, configured, policy, prints};
use crate::support::kinds::{POLICY, POOL};
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::wait::eventually;
use crate::support::world;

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
