//! A change that drains nodes: the plan, a canary, the explanation of its failure, and the revert.

use std::path::Path;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::commands::{each, report, show};
use crate::kubelet::Kubelet;
use crate::sequence::is_healthy;
use crate::stage::Stage;
use crate::story::manifest;
use crate::support::config_daemons::ConfigDaemons;
use crate::support::kinds::{NODE_STATE, POOL};
use crate::support::user::User;
use crate::support::wait::{PATIENCE, eventually};
use crate::support::{manifests, world};
use crate::transcript::Transcript;

/// The error of a server whose BIOS has reserved too little address space for the VFs.
const NO_MEMORY: &str =
    "write /sys/bus/pci/devices/0000:18:00.0/sriov_numvfs: cannot allocate memory";

/// Changes a policy, and lets the change fail on the first node. Only nodes of a cluster that the
/// demo booted are drained.
pub(crate) async fn rollout(
    transcript: &Transcript,
    stage: &Stage,
    daemons: &mut ConfigDaemons,
) -> Result<()> {
    let (Some(cluster), Some(kubelet)) = (&stage.cluster, &stage.kubelet) else {
        return Ok(());
    };
    let (admin, kubeconfig) = (&stage.admin, &cluster.admin_kubeconfig());
    transcript
        .main_step(
            "you want 16 VFs: the plan shows that both nodes will be drained",
            async || plan(kubeconfig).await,
        )
        .await?;
    transcript
        .step(
            "you apply the change with one canary: worker-0 changes first, and worker-1 waits",
            async || start_trial(admin, kubeconfig, daemons).await,
        )
        .await?;
    transcript
        .step(
            "the canary fails, and worker-1 keeps its VFs: `explain` finds the cause in the log of its config daemon",
            async || explain_failure(admin, kubeconfig, daemons, kubelet).await,
        )
        .await?;
    transcript
        .step(
            "you take the change back, and delete the pool: worker-0 has its VFs again",
            async || revert(admin, kubeconfig, daemons).await,
        )
        .await
}

async fn plan(kubeconfig: &Path) -> Result<Vec<String>> {
    let file = manifests::root().join("tests/demo/more-vfs.yaml");
    let arguments = ["plan", "-f", &file.display().to_string()];
    let summary = &report(kubeconfig, &arguments).await?["summary"];
    ensure!(summary["drain"] == 2, "the plan has {summary}");
    show(kubeconfig, &arguments, 0).await
}

async fn start_trial(
    admin: &User,
    kubeconfig: &Path,
    daemons: &mut ConfigDaemons,
) -> Result<Vec<String>> {
    admin.create(&manifest("canary-pool.yaml")?).await?;
    eventually(PATIENCE, "the pool to be Ready", async || {
        let ready = world::condition(&admin.must_get(POOL, "workers").await?, "Ready")?;
        ensure!(ready["status"] == "True", "the condition is {ready}");
        Ok(())
    })
    .await?;
    admin.apply(&manifest("more-vfs.yaml")?).await?;
    daemons.fail_with(16);
    eventually(PATIENCE, "worker-0 to change first", async || {
        daemons.turn(admin).await?;
        let status = report(kubeconfig, &["status"]).await?;
        let reports = each(&status["nodes"]["states"], "syncStatus");
        ensure!(
            reports == ["InProgress", "Succeeded"],
            "the nodes report {}",
            json!(reports)
        );
        let held = json!(each(&status["heldNodes"], "nodes"));
        ensure!(held == json!([["worker-1"]]), "the held nodes are {held}");
        Ok(())
    })
    .await?;
    show(kubeconfig, &["status"], 0).await
}

async fn explain_failure(
    admin: &User,
    kubeconfig: &Path,
    daemons: &mut ConfigDaemons,
    kubelet: &Kubelet,
) -> Result<Vec<String>> {
    let canary = admin.must_get(NODE_STATE, "worker-0").await?;
    let log = failed_attempt(&canary["metadata"]["generation"]);
    kubelet.set_log("sriov-network-config-daemon-worker-0", log);
    eventually(PATIENCE, "worker-0 to fail", async || {
        daemons.turn(admin).await?;
        let state = admin.must_get(NODE_STATE, "worker-0").await?;
        let degraded = world::condition(&state, "Degraded")?;
        ensure!(degraded["status"] == "True", "it has {degraded}");
        Ok(())
    })
    .await?;
    let state = admin.must_get(NODE_STATE, "worker-1").await?;
    let wanted = &state["spec"]["interfaces"][0]["numVfs"];
    ensure!(*wanted == 8, "worker-1 gets {wanted} VFs");
    let arguments = ["explain", "node/worker-0"];
    let answer = report(kubeconfig, &arguments).await?.to_string();
    ensure!(answer.contains(NO_MEMORY), "the answer is {answer}");
    show(kubeconfig, &arguments, 1).await
}

/// Returns the log of a config daemon that fails to apply this generation of its node state.
fn failed_attempt(generation: &Value) -> String {
    let now = jiff::Timestamp::now();
    format!(
        "{now}\tINFO\tnew generation\t{}\n{now}\tERROR\tReconciler error\t{}\n",
        json!({ "generation": generation }),
        json!({ "error": NO_MEMORY })
    )
}

/// Leaves a cluster in which neither a failure nor a canary holds the policies of the user.
async fn revert(
    admin: &User,
    kubeconfig: &Path,
    daemons: &mut ConfigDaemons,
) -> Result<Vec<String>> {
    admin.apply(&manifest("policy.yaml")?).await?;
    eventually(PATIENCE, "worker-0 to have its VFs", async || {
        daemons.turn(admin).await?;
        let reported = daemons.reported();
        ensure!(reported == [8, 8], "the nodes have {reported:?} VFs");
        Ok(())
    })
    .await?;
    daemons.stop_failing();
    admin.delete(POOL, "workers").await?;
    is_healthy(kubeconfig).await?;
    show(kubeconfig, &["rollout", "status"], 0).await
}
