//! The commands name an object in the wrong namespace, and still find the operator.

use std::path::Path;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::support::{
    NAMESPACE,
    account::{Account, all_verbs},
    cli,
    kinds::{CONFIG, POLICY},
    scene::{PATIENCE, Scene},
    wait::eventually,
    world::{config, custom},
};

/// Returns the exit code of a command, and all its output on one line.
async fn run(kubeconfig: &Path, line: &str) -> Result<(Option<i32>, String)> {
    let outcome = cli::run_searching(kubeconfig, &line.split(' ').collect::<Vec<_>>()).await?;
    let output = outcome.err + &outcome.out;
    // The test runner shows the transcript if the test fails.
    println!("$ {line}\n{output}");
    let words: Vec<&str> = output.split_whitespace().collect();
    Ok((outcome.code, words.join(" ")))
}

fn misplaced(mut object: Value) -> Value {
    object["metadata"]["namespace"] = "default".into();
    object
}

async fn has_logged_waits(scene: &Scene, expected: usize) -> Result<()> {
    eventually(PATIENCE, "the log to name the missing config", async || {
        let count = scene.operator.said("waiting for the SriovOperatorConfig")?;
        ensure!(count == expected, "it has {count} such lines");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_misplaced_config_is_named_and_misleads_no_command() -> Result<()> {
    let mut scene = Scene::running().await?;
    let (admin, kubeconfig) = (scene.admin().clone(), scene.cluster.admin_kubeconfig());
    let mut deployment = scene.operator.deployment();
    deployment["metadata"]["labels"] = deployment["spec"]["selector"]["matchLabels"].clone();
    let stray = misplaced(config(&json!({})));
    let objects = [deployment, stray, custom(CONFIG, "typo", &json!({}))];
    for object in &objects {
        admin.create(object).await?;
    }
    has_logged_waits(&scene, 1).await?;

    let named = format!("SriovOperatorConfig default/default, {NAMESPACE}/typo: has no effect");
    for (line, expected) in [
        ("status --exit-code", 1),
        ("preflight", 0),
        ("check examples/config.yaml", 0),
        ("plan -f examples/config.yaml", 0),
        ("diff -f examples/config.yaml", 1),
        ("explain node/worker-0", 1),
        ("rollout status", 2),
    ] {
        let (code, said) = run(&kubeconfig, line).await?;
        ensure!(code == Some(expected), "{line}: {code:?}");
        ensure!(said.matches(&named).count() == 1 && !said.contains("no replica leads"));
    }
    let (code, said) = run(&kubeconfig, "status --exit-code -n default").await?;
    ensure!(code == Some(2) && said.contains(&format!("use --namespace {NAMESPACE}")));

    let dump = tempfile::NamedTempFile::new()?;
    std::fs::write(
        &dump,
        json!({"kind": "List", "items": objects[..2]}).to_string(),
    )?;
    let flag = format!("--cluster-state={}", dump.path().display());
    let checked =
        cli::run_searching(&kubeconfig, &["check", &flag, "examples/config.yaml"]).await?;
    ensure!(
        checked.success && checked.err.contains("default/default"),
        "{checked:?}"
    );

    scene.configure(&json!({})).await?;
    scene.is_ready().await?;
    let (code, said) = run(&kubeconfig, "nics").await?;
    ensure!(code == Some(0) && said.contains(&named));
    // An apply of the misplaced config would overwrite the one that works.
    ensure!(said.contains("if the operator has no config yet"));
    has_logged_waits(&scene, 1).await?;
    admin.delete(CONFIG, "default").await?;
    has_logged_waits(&scene, 2).await
}

#[tokio::test]
async fn a_misplaced_policy_is_named_if_the_user_may_see_it() -> Result<()> {
    let mut scene = Scene::running().await?;
    scene.configure(&json!({})).await?;
    scene.is_ready().await?;
    let spec = json!({
        "resourceName": "fast", "numVfs": 4, "nicSelector": {"pfNames": ["ens1f0"]},
        "nodeSelector": {},
    });
    let policy = misplaced(custom(POLICY, "fast", &spec));
    scene.admin().create(&policy).await?;
    let account = Account::create(&scene.cluster, "local").await?;
    let own = json!([all_verbs("*", &["*"])]);
    account.grant("own", &own, Some(NAMESPACE)).await?;
    let nodes = json!([all_verbs("", &["nodes", "pods"])]);
    account.grant("nodes", &nodes, None).await?;
    let (admin, local) = (
        scene.cluster.admin_kubeconfig(),
        account.write_kubeconfig().await?,
    );

    for line in [
        "status",
        "rollout status --watch=false",
        "explain node/worker-0",
        "plan",
        "vfs",
    ] {
        eventually(PATIENCE, "the same exit code for both users", async || {
            let (code, said) = run(&admin, line).await?;
            ensure!(said.matches("SriovNetworkNodePolicy default/fast").count() == 1);
            let (local_code, said) = run(&local, line).await?;
            ensure!(local_code == code, "{line}: {local_code:?} and {code:?}");
            ensure!(
                !said.contains("default/fast") && !said.contains("list sriovnetworknodepolicies")
            );
            Ok(())
        })
        .await?;
    }
    Ok(())
}

#[tokio::test]
async fn no_command_advises_deleting_the_policy_of_a_working_installation() -> Result<()> {
    let mut scene = Scene::running().await?;
    let (admin, kubeconfig) = (scene.admin().clone(), scene.cluster.admin_kubeconfig());
    scene.configure(&json!({})).await?;
    scene.is_ready().await?;
    let own = admin.must_get(CONFIG, "default").await?;
    let mut other = misplaced(config(&json!({})));
    other["metadata"]["finalizers"] = own["metadata"]["finalizers"].clone();
    let spec = json!({
        "resourceName": "fast", "numVfs": 4, "nicSelector": {"vendor": "8086"}, "nodeSelector": {},
    });
    let policy = misplaced(custom(POLICY, "fast", &spec));
    admin.create(&other).await?;
    admin.create(&policy).await?;
    let (code, said) = run(&kubeconfig, &format!("nics -n {NAMESPACE}")).await?;
    ensure!(code == Some(0) && !said.contains("default/fast"));

    // In the dump, only the config in the namespace `default` is in use.
    let dump = tempfile::NamedTempFile::new()?;
    let items = [config(&json!({})), other, policy];
    std::fs::write(&dump, json!({"kind": "List", "items": items}).to_string())?;
    let flag = format!("--cluster-state={}", dump.path().display());
    for (flags, said) in [
        (&[][..], "has no effect"),
        (&["-n", NAMESPACE], "use --namespace default"),
    ] {
        let arguments = [&["check", &flag, "examples/config.yaml"], flags].concat();
        let warnings = cli::run_searching(&kubeconfig, &arguments).await?.err;
        ensure!(
            warnings.contains(said) && !warnings.contains("default/fast"),
            "{warnings}"
        );
    }
    Ok(())
}
