//! The commands of the quick start, from an unknown cluster to a network. `verify` is missing,
//! because no node runs pods.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use crate::stage::Stage;
use crate::support::config_daemons::ConfigDaemons;
use crate::support::user::User;
use crate::support::{cli, manifests};
use crate::transcript::Transcript;

const GENERATE: &str = "generate --nic ens1f0 --vfs 8 --subnet 192.0.2.0/24 --name fast-nics";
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
    let (admin, kubeconfig) = (&stage.admin, cluster.admin_kubeconfig());
    let file = cluster.directory().join("fast.yaml");
    for (step, command, said) in [
        ("you check the cluster", "preflight", "The cluster is ready"),
        ("you list the NICs", "nics", "ConnectX-5"),
    ] {
        let work = async || show(&kubeconfig, command, said).await;
        transcript.step(step, work).await?;
    }
    transcript
        .step("you generate a policy and a network", async || {
            let arguments: Vec<&str> = GENERATE.split(' ').collect();
            let generated = cli::run(&kubeconfig, &arguments).await?;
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
            let plan = cli::run(&kubeconfig, &["plan", "-f", path]).await?;
            let plan = plan.succeeded()?;
            ensure!(plan.contains("worker-1"), "the plan is {plan}");
            Ok(vec!["$ kubectl sriov plan -f fast.yaml".to_owned(), plan])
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
                    lines = show(&kubeconfig, "rollout status", "complete") => lines?,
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
            async || show(&kubeconfig, "vfs", "openshift.io/fast_nics").await,
        )
        .await
}

/// Runs a command, and returns it with its output. Fails unless the output contains a text.
async fn show(kubeconfig: &Path, command: &str, said: &str) -> Result<Vec<String>> {
    let arguments: Vec<&str> = command.split(' ').collect();
    let output = cli::run(kubeconfig, &arguments).await?.succeeded()?;
    ensure!(output.contains(said), "{said:?} is missing in {output}");
    Ok(vec![format!("$ kubectl sriov {command}"), output])
}

/// Lets the config daemons work until a request fails.
async fn keep_turning(daemons: &mut ConfigDaemons, admin: &User) -> anyhow::Error {
    loop {
        if let Err(error) = daemons.turn(admin).await {
            return error;
        }
        tokio::time::sleep(TURN).await;
    }
}
