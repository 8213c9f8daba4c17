//! A change that drains nodes: the plan, a canary, and the explanation of its failure.

use anyhow::{Context, Result, ensure};

use crate::stage::Stage;
use crate::story::{PATIENCE, manifest};
use crate::support::config_daemons::ConfigDaemons;
use crate::support::kinds::{NODE_STATE, POOL};
use crate::support::wait::eventually;
use crate::support::{cli, manifests, world};
use crate::transcript::Transcript;

/// Changes a policy, and lets the change fail on the first node. Only nodes of a cluster that the
/// demo booted are drained.
pub(crate) async fn rollout(
    transcript: &Transcript,
    stage: &Stage,
    daemons: &mut ConfigDaemons,
) -> Result<()> {
    let Some(cluster) = &stage.cluster else {
        return Ok(());
    };
    let admin = &stage.admin;
    let kubeconfig = cluster.admin_kubeconfig();
    transcript
        .main_step(
            "you want 16 VFs: `kubectl sriov plan -f more-vfs.yaml` shows that both nodes will be drained",
            async || {
                let file = manifests::root().join("tests/demo/more-vfs.yaml");
                let arguments = ["plan", "-f", &file.display().to_string()];
                let plan = cli::run(&kubeconfig, &arguments).await?.succeeded()?;
                let nodes = paragraph(&plan, "numVfs")?;
                ensure!(nodes.starts_with("2 nodes") && nodes.contains(" drain "), "the plan is {plan}");
                Ok(vec![nodes])
            },
        )
        .await?;
    transcript
        .step(
            "you apply the change with one canary: worker-0 changes first, and worker-1 waits",
            async || {
                admin.create(&manifest("canary-pool.yaml")?).await?;
                eventually(PATIENCE, "the operator to know the pool", async || {
                    world::condition(&admin.must_get(POOL, "workers").await?, "Ready")
                })
                .await?;
                admin.apply(&manifest("more-vfs.yaml")?).await?;
                daemons.fail_with(16);
                let nodes = eventually(PATIENCE, "worker-0 to change first", async || {
                    daemons.turn(admin).await?;
                    let status = cli::run(&kubeconfig, &["status"]).await?.out;
                    let nodes = [
                        paragraph(&status, "Namespace")?,
                        paragraph(&status, "PHASE")?,
                    ]
                    .join("\n\n");
                    let is_first = nodes.contains("InProgress") && nodes.contains("(worker-1)");
                    ensure!(is_first, "the status is {status}");
                    Ok(nodes)
                })
                .await?;
                Ok(vec!["$ kubectl sriov status".to_owned(), nodes])
            },
        )
        .await?;
    transcript
        .step(
            "the canary fails, and worker-1 keeps its VFs: `kubectl sriov explain` names the setting that the node lacks",
            async || {
                eventually(PATIENCE, "worker-0 to fail", async || {
                    daemons.turn(admin).await?;
                    let state = admin.must_get(NODE_STATE, "worker-0").await?;
                    let degraded = world::condition(&state, "Degraded")?;
                    ensure!(degraded["status"] == "True", "it has {degraded}");
                    Ok(())
                })
                .await?;
                let mut lines = Vec::new();
                for (node, said) in [
                    ("node/worker-0", "keeps failing to configure the node"),
                    ("node/worker-1", "keeps its settings"),
                ] {
                    let explained = cli::run(&kubeconfig, &["explain", node]).await?.out;
                    lines.push(format!("$ kubectl sriov explain {node}"));
                    lines.push(paragraph(&explained, said)?);
                }
                let state = admin.must_get(NODE_STATE, "worker-1").await?;
                let wanted = &state["spec"]["interfaces"][0]["numVfs"];
                ensure!(*wanted == 8, "worker-1 gets {wanted} VFs");
                Ok(lines)
            },
        )
        .await
}

/// Returns the paragraph that contains a text.
fn paragraph(output: &str, said: &str) -> Result<String> {
    let mut paragraphs = output.split("\n\n");
    let found = paragraphs.find(|paragraph| paragraph.contains(said));
    let found = found.with_context(|| format!("{said:?} is missing in {output}"))?;
    Ok(found.trim_end().to_owned())
}
