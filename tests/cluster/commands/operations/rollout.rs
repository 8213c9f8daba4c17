//! `rollout` and the verdict of `status` follow a real operator through a pause.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::support::{
    account::{Account, all_verbs},
    cli::{self, Outcome},
    config_daemons::ConfigDaemons,
    kinds::{POLICY, POOL},
    rights::has_right,
    scene::{PATIENCE, Scene},
    wait::eventually,
    world::custom,
};

#[tokio::test]
async fn a_rollout_is_followed_through_a_pause() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let (admin, kubeconfig) = (scene.admin().clone(), scene.cluster.admin_kubeconfig());
    let run = async |line: &str| -> Result<Outcome> {
        let outcome = cli::run(&kubeconfig, &line.split(' ').collect::<Vec<_>>()).await?;
        // The test runner shows the transcript if the test fails.
        println!("$ {line}\n{}{}", outcome.err, outcome.out);
        Ok(outcome)
    };
    ensure!(run("rollout status").await?.code == Some(2));
    ensure!(run("status --exit-code").await?.code == Some(1));
    let late = run("status --wait --timeout=1s").await?;
    ensure!(late.code == Some(1) && late.out.starts_with("Unhealthy: "));

    let config =
        json!({"enableInjector": false, "enableOperatorWebhook": false, "disableDrain": true});
    scene.configure(&config).await?;
    let spec = json!({"resourceName": "fast", "numVfs": 4, "nicSelector": {"pfNames": ["ens1f0"]}, "nodeSelector": {"rack": "a"}});
    admin.create(&custom(POLICY, "fast", &spec)).await?;
    let pool = json!({"nodeSelector": {"matchLabels": {"rack": "a"}}});
    admin.create(&custom(POOL, "a", &pool)).await?;
    let paused = run("rollout pause --pool a").await?.succeeded()?;
    ensure!(paused.starts_with("pool/a paused for 1 node.") && paused.contains("disableDrain"));
    let again = run("rollout pause --pool a -o json").await?.succeeded()?;
    ensure!(serde_json::from_str::<Value>(&again)?["changed"] == false);
    let unseen = run("rollout status --timeout=1s").await?;
    ensure!(unseen.code == Some(3) && unseen.err.contains("has not reconciled"));

    scene.operator.start()?;
    let mut daemons = ConfigDaemons::default();
    let run_daemons = async {
        loop {
            daemons.turn(&admin).await?;
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    let administer = async {
        eventually(PATIENCE, "the hold", async || {
            let held = run("rollout status fast --watch=false").await?;
            ensure!(held.code == Some(3) && held.out.contains("rollout resume --pool a"));
            let status = run("status").await?.out;
            ensure!(status.contains("rollout resume --pool a"), "{status}");
            Ok(())
        })
        .await?;
        let other = run("rollout resume").await?.succeeded()?;
        ensure!(other.contains("pool/a is still paused"));
        run("rollout resume --pool a").await?.succeeded()?;
        let done = run("rollout status").await?.succeeded()?;
        ensure!(done.starts_with("The rollout is complete"));
        // `make deploy` ends with this command, which shows no policy although one exists.
        let of_config = run("rollout status config/default").await?.succeeded()?;
        ensure!(of_config == "The rollout is complete.\n", "{of_config}");
        let status = admin.must_get(POLICY, "fast").await?["status"].take();
        ensure!(status["readyNodeCount"] == 1, "{status}");
        let healthy = run("status --wait -o wide").await?.succeeded()?;
        ensure!(healthy.starts_with("Healthy: "));
        Ok(())
    };
    tokio::select! {
        result = administer => result,
        result = run_daemons => result,
    }
}

#[tokio::test]
async fn pause_and_resume_write_before_they_read_for_a_warning() -> Result<()> {
    let scene = Scene::installed().await?;
    scene.configure(&json!({})).await?;
    let pool = custom(POOL, "a", &json!({}));
    scene.admin().create(&pool).await?;
    let mut misplaced = pool;
    misplaced["metadata"]["namespace"] = "default".into();
    scene.admin().create(&misplaced).await?;
    let gateway = scene.cluster.gateway(21).await?;
    // The gateway passes on a token, but no client certificate.
    let account = Account::create(&scene.cluster, "on-call").await?;
    account
        .grant("all", &json!([all_verbs("*", &["*"])]), None)
        .await?;
    has_right(scene.admin(), "on-call", "patch", POOL).await?;
    let kubeconfig = account.write_kubeconfig().await?;
    let mut config: Value = serde_json::from_str(&std::fs::read_to_string(&kubeconfig)?)?;
    config["clusters"][0]["cluster"] = json!({"server": gateway.url()});
    std::fs::write(&kubeconfig, config.to_string())?;

    // The other requests find the installation and the object.
    let is_needed = |uri: &str| {
        let parts = ["/version", "/sriovoperatorconfigs/default", "poolconfigs/a"];
        parts.iter().any(|part| uri.contains(part))
            || uri.contains("/sriovnetworknodestates?") && uri.contains("limit=1")
            || uri.contains("/deployments")
            || uri.contains("fieldSelector=metadata.name%3Ddefault")
    };
    for line in ["pause", "resume", "pause --pool a", "resume --pool a"] {
        let arguments: Vec<&str> = ["rollout"].into_iter().chain(line.split(' ')).collect();
        let outcome = cli::run(&kubeconfig, &arguments).await?;
        ensure!(
            outcome.success && outcome.err.contains("default/a"),
            "{outcome:?}"
        );
        let asked = gateway.asked();
        let write = asked.iter().position(|it| it.method == "PATCH");
        let before = &asked[..write.context("nothing was written")?];
        // The pause of a deleted config must end first, or the operator could pause again.
        let is_kept_pause = |uri: &str| line == "resume" && uri.ends_with("/sriov-operator-trials");
        let mut uris = before.iter().map(|it| &it.uri);
        ensure!(
            uris.all(|it| is_needed(it) || is_kept_pause(it)),
            "{line}: {before:#?}"
        );
    }
    Ok(())
}
