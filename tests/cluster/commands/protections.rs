//! Admission and the commands show whom a pool or a hold covers.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::support::{
    cli::{self, Outcome},
    kinds::{CONFIG, MACHINE_CONFIG, POLICY, POOL},
    manifests::create_openshift_crds,
    scene::{PATIENCE, Scene},
    wait::eventually,
    world::custom,
};

async fn run(scene: &Scene, line: &str) -> Result<Outcome> {
    let arguments: Vec<&str> = line.split(' ').collect();
    let outcome = cli::run(&scene.cluster.admin_kubeconfig(), &arguments).await?;
    // The test runner shows the transcript if the test fails.
    println!("$ {line}\n{}{}", outcome.err, outcome.out);
    Ok(outcome)
}

fn pool(name: &str, rack: &str) -> Value {
    let spec = json!({"maxUnavailable": 1, "nodeSelector": {"matchLabels": {"rack": rack}}});
    custom(POOL, name, &spec)
}

#[tokio::test]
async fn protections_without_effect_get_warnings_everywhere() -> Result<()> {
    let scene = Scene::registered().await?;
    let admin = scene.admin();
    let canaries = json!({"sriovnetwork.openshift.io/rollout-canary-nodes": "1"});
    admin
        .merge(
            CONFIG,
            "default",
            &json!({"metadata": {"annotations": canaries}}),
        )
        .await?;
    let mut labeled = pool("a", "a");
    labeled["metadata"]["labels"] = json!({"sriovnetwork.openshift.io/rollout-paused": "true"});
    let mut misplaced = pool("misplaced", "a");
    misplaced["metadata"]["namespace"] = "default".into();
    let cases = [
        (pool("typo", "A"), "protects no node"),
        (labeled, "has no effect as a label"),
        (pool("b", "b"), "has no canaries"),
        (misplaced, "pools outside namespace"),
    ];
    let file = tempfile::NamedTempFile::new()?;
    let path = file.path().to_str().context("the path is not UTF-8")?;
    for (pool, expected) in &cases {
        eventually(PATIENCE, expected, async || {
            let warnings = admin.ask_create(pool).await?.warnings.join("\n");
            ensure!(warnings.contains(expected), "{warnings}");
            Ok(())
        })
        .await?;
        admin.create(pool).await?;
        std::fs::write(path, pool.to_string())?;
        for command in ["check", "plan -f", "diff -f"] {
            let Outcome { out, err, .. } = run(&scene, &format!("{command} {path}")).await?;
            ensure!((out + &err).matches(expected).count() == 1, "{expected}");
        }
    }

    let empty = run(&scene, "rollout pause --pool typo").await?;
    ensure!(empty.err.contains("the pause protects no node"));
    ensure!(empty.succeeded()?.contains("paused for 0 nodes"));
    ensure!(run(&scene, "status").await?.out.contains("typo: 0 nodes"));
    let spec = json!({
        "resourceName": "fast", "numVfs": 4, "nicSelector": {"pfNames": ["ens1f0"]},
        "nodeSelector": {"rack": "a"},
    });
    std::fs::write(path, custom(POLICY, "fast", &spec).to_string())?;
    for command in ["status -o wide", &format!("plan -f {path}")] {
        let out = run(&scene, command).await?.succeeded()?;
        ensure!(cases.iter().all(|(_, expected)| out.contains(expected)));
    }
    Ok(())
}

#[tokio::test]
async fn status_names_an_invalid_annotation_once() -> Result<()> {
    let scene = Scene::registered().await?;
    scene.admin().create(&pool("a", "a")).await?;
    let annotations = json!({
        "sriovnetwork.openshift.io/drain-timeout": "30mn",
        "sriovnetwork.openshift.io/rollout-window": "at night",
    });
    let patch = json!({"metadata": {"annotations": annotations}});
    scene.admin().merge(POOL, "a", &patch).await?;
    eventually(PATIENCE, "one finding for each value", async || {
        let report = run(&scene, "status -o json").await?.succeeded()?;
        let report: Value = serde_json::from_str(&report)?;
        let [problems, warnings] = ["problems", "warnings"].map(|it| report[it].to_string());
        ensure!(warnings.contains("30mn") && !problems.contains("30mn"));
        ensure!(problems.contains("at night") && !warnings.contains("at night"));
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_pause_does_not_promise_to_hold_a_machine_config() -> Result<()> {
    let scene = Scene::installed().await?;
    scene.configure(&json!({})).await?;
    let report = run(&scene, "rollout pause -o json").await?.succeeded()?;
    let report: Value = serde_json::from_str(&report)?;
    ensure!(report["nodes"] == 2 && report["notes"] == json!([]));

    create_openshift_crds(scene.admin(), &[MACHINE_CONFIG]).await?;
    let spec = json!({"ovsHardwareOffloadConfig": {"name": "worker"}});
    scene
        .admin()
        .create(&custom(POOL, "offload", &spec))
        .await?;
    let refused = run(&scene, "rollout pause --pool offload").await?;
    ensure!(refused.code == Some(2) && refused.err.contains("MachineConfigPool \"worker\""));
    eventually(PATIENCE, "the note about MachineConfigs", async || {
        let out = run(&scene, "rollout pause").await?.succeeded()?;
        ensure!(out.contains("does not hold the reboots for a MachineConfig"));
        Ok(())
    })
    .await
}
