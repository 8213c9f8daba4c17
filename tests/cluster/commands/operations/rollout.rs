//! `rollout` and the verdict of `status` follow a real operator through a pause.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::support::{
    cli::{self, Outcome},
    config_daemons::ConfigDaemons,
    kinds::{POLICY, POOL},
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
