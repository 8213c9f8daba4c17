//! The commands of the quick start, from an unknown cluster to a network. `verify` is missing,
//! because no node runs pods.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::json;

use crate::commands::{each, report, show};
use crate::stage::Stage;
use crate::support::config_daemons::ConfigDaemons;
use crate::support::user::User;
use crate::support::wait::{PATIENCE, eventually};
use crate::support::{cli, manifests};
use crate::transcript::Transcript;

const GENERATE: &str = "generate --nic ens1f0 --vfs 8 --subnet 198.51.100.0/24 --name fast-nics";
/// The time between two steps of the config daemons.
const TURN: Duration = Duration::from_millis(100);

/// Creates the policy `fast-nics` and its network. Only nodes of a cluster that the demo booted get
/// VFs.
pub(crate) async fn first_network(
    transcript: &Transcript,
    stage: &Stage,
    daemons: &mut ConfigDaemons,
) -> Result<()> {
    let Some(cluster) = &stage.cluster else {
        return Ok(());
    };
    let (admin, kubeconfig) = (&stage.admin, &cluster.admin_kubeconfig());
    let file = cluster.directory().join("fast.yaml");
    transcript
        .step("you check the cluster", async || {
            show(kubeconfig, &["preflight"], 0).await
        })
        .await?;
    transcript
        .step("you list the NICs", async || {
            let nics = report(kubeconfig, &["nics"]).await?;
            let nodes = json!(each(&nics["groups"], "nodes"));
            ensure!(nodes == json!([["worker-0"], ["worker-1"]]), "{nics}");
            show(kubeconfig, &["nics"], 0).await
        })
        .await?;
    transcript
        .step("you generate a policy and a network", async || {
            let arguments: Vec<&str> = GENERATE.split(' ').collect();
            let generated = cli::run(kubeconfig, &arguments).await?;
            let warnings = generated.err.clone();
            let objects = generated.succeeded()?;
            std::fs::write(&file, &objects)?;
            Ok(vec![
                format!("$ kubectl sriov {GENERATE} > fast.yaml"),
                warnings,
                format!("$ cat fast.yaml\n{objects}"),
            ])
        })
        .await?;
    transcript
        .main_step("you read the plan before you apply the file", async || {
            let path = file.to_str().context("the path is not UTF-8")?;
            let arguments = ["plan", "-f", path];
            let summary = &report(kubeconfig, &arguments).await?["summary"];
            ensure!(summary["configure"] == 2, "the plan has {summary}");
            show(kubeconfig, &arguments, 0).await
        })
        .await?;
    transcript
        .main_step("you apply the file", async || {
            for object in manifests::read_yaml(&file)? {
                admin.apply(&object).await?;
            }
            Ok(vec!["$ kubectl apply -f fast.yaml".to_owned()])
        })
        .await?;
    transcript
        .main_step(
            "you wait for the nodes: the demo acts as their config daemons, because they have no real NICs",
            async || {
                let lines = tokio::select! {
                    lines = show(kubeconfig, &["rollout", "status"], 0) => lines?,
                    error = keep_turning(daemons, admin) => return Err(error),
                };
                let reported = daemons.reported();
                ensure!(reported == [8, 8], "the nodes have {reported:?} VFs");
                Ok(lines)
            },
        )
        .await?;
    transcript
        .step(
            "the nodes offer the VFs: on real nodes, `kubectl sriov verify fast-nics` now sends packets between two pods",
            async || {
                let resources = &report(kubeconfig, &["vfs"]).await?["resources"];
                ensure!(resources[0]["capacity"] == 16, "the nodes offer {resources}");
                show(kubeconfig, &["vfs"], 0).await
            },
        )
        .await?;
    transcript
        .step("the installation has no problem", async || {
            is_healthy(kubeconfig).await?;
            show(kubeconfig, &["status", "--exit-code"], 0).await
        })
        .await
}

pub(crate) async fn is_healthy(kubeconfig: &Path) -> Result<()> {
    eventually(PATIENCE, "the verdict Healthy", async || {
        let status = report(kubeconfig, &["status"]).await?;
        let (verdict, problems) = (&status["verdict"], &status["problems"]);
        ensure!(
            verdict == "Healthy" && *problems == json!([]),
            "the verdict is {verdict}, and the problems are {problems}"
        );
        Ok(())
    })
    .await
}

/// Lets the config daemons work until a request fails.
pub(crate) async fn keep_turning(daemons: &mut ConfigDaemons, admin: &User) -> anyhow::Error {
    loop {
        if let Err(error) = daemons.turn(admin).await {
            return error;
        }
        tokio::time::sleep(TURN).await;
    }
}
