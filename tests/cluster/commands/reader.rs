//! The ClusterRole `sriov-operator-reader` of the chart is sufficient for all commands that only
//! read.

use std::path::PathBuf;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::support::account::Account;
use crate::support::cli;
use crate::support::kinds::{CLUSTER_ROLE, CONFIG, NODE_STATE, POLICY};
use crate::support::rights::has_right;
use crate::support::scene::{PATIENCE, Scene};
use crate::support::wait::eventually;
use crate::support::{NAMESPACE, world};

const ROLE: &str = "sriov-operator-reader";
/// The name of the account that runs the commands.
const READER: &str = "reader";

/// Creates a kubeconfig of a user who has only the rules of the role.
pub(super) async fn reader(scene: &Scene) -> Result<PathBuf> {
    let role = scene.admin().must_get(CLUSTER_ROLE, ROLE).await?;
    let account = Account::create(&scene.cluster, READER).await?;
    account.grant(READER, &role["rules"], None).await?;
    has_right(scene.admin(), READER, "list", CONFIG).await?;
    account.write_kubeconfig().await
}

fn policy(count: u8) -> Value {
    let spec = json!({
        "resourceName": "fast", "numVfs": count, "nicSelector": { "pfNames": ["ens1f0"] },
        "nodeSelector": { "kubernetes.io/hostname": "worker-0" },
    });
    world::custom(POLICY, "fast", &spec)
}

/// Creates a policy, a pod and a failed config daemon, so that the commands also read pods and
/// logs.
async fn fill(scene: &Scene) -> Result<()> {
    let admin = scene.admin();
    let failed = json!({ "syncStatus": "InProgress", "lastSyncError": "cannot allocate memory" });
    admin.merge_status(NODE_STATE, "worker-1", &failed).await?;
    let daemon = json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": { "name": "daemon", "namespace": NAMESPACE, "labels": { "app": "sriov-network-config-daemon" } },
        "spec": { "nodeName": "worker-1", "containers": [{ "name": "sriov-network-config-daemon", "image": "example.com/x:1" }] },
    });
    for object in [daemon, policy(4), world::pod("app", "fast")] {
        admin.create(&object).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_reader_gets_the_answers_of_an_administrator() -> Result<()> {
    let scene = Scene::registered().await?;
    let (reader, admin) = (reader(&scene).await?, scene.cluster.admin_kubeconfig());
    fill(&scene).await?;
    let directory = tempfile::tempdir()?;
    let file = directory.path().join("policy.json").display().to_string();
    std::fs::write(&file, policy(8).to_string())?;

    for command in [
        &["nics"][..],
        &["vfs"],
        &["generate", "--node=worker-0", "--nic=ens1f0", "--vfs=2"],
        &["check", &file],
        &["plan", "-f", &file],
        &["plan", "--delete=fast"],
        &["diff", "-f", &file],
        &["rollout", "status", "--watch=false"],
        &["explain", "node/worker-1"],
        &["explain", "pod/default/app"],
        &["version"],
    ] {
        // The operator can change an object between the two runs.
        eventually(PATIENCE, "the same answers", async || {
            // An answer can contain an age in seconds, so both commands run at the same time.
            let (wanted, got) =
                tokio::try_join!(cli::run(&admin, command), cli::run(&reader, command))?;
            ensure!(!wanted.out.is_empty(), "{command:?}: {wanted:?}");
            ensure!(
                (got.code, &got.out, &got.err) == (wanted.code, &wanted.out, &wanted.err),
                "{command:?}: {got:?}, but an administrator gets {wanted:?}"
            );
            Ok(())
        })
        .await?;
    }

    let checks = cli::run(&reader, &["preflight", "-o=json"]).await?.out;
    ensure!(checks.contains("multus"), "{checks}");
    ensure!(!checks.contains("\"unknown\""), "{checks}");

    // The role allows no Secrets, so only the certificates are missing.
    let status = cli::run(&reader, &["status", "-o=json"]).await?;
    let mut status: Value = serde_json::from_str(&status.succeeded()?)?;
    let certificates = status["certificates"].take().to_string();
    ensure!(certificates.contains("no permission"), "{certificates}");
    let secrets = format!("you have no permission to get secrets in namespace {NAMESPACE}");
    ensure!(status["notChecked"].take() == json!([secrets]));
    ensure!(!status.to_string().contains("no permission"), "{status:#}");

    let bundle = directory.path().join("bundle.tar.gz").display().to_string();
    let arguments = ["support-bundle", "--file", &bundle, "-o=json"];
    let summary = cli::run(&reader, &arguments).await?.succeeded()?;
    ensure!(!summary.contains("no permission"), "{summary}");
    Ok(())
}

#[tokio::test]
async fn a_plan_names_the_deployment_that_its_user_cannot_read() -> Result<()> {
    let scene = Scene::installed().await?;
    let rules = scene.admin().must_get(CLUSTER_ROLE, ROLE).await?["rules"].to_string();
    let rules = serde_json::from_str(&rules.replace("deployments", "daemonsets"))?;
    let account = Account::create(&scene.cluster, READER).await?;
    account.grant(READER, &rules, None).await?;
    has_right(scene.admin(), READER, "list", CONFIG).await?;
    let plan = cli::run(&account.write_kubeconfig().await?, &["plan", "-o=json"]).await?;
    let plan: Value = serde_json::from_str(&plan.succeeded()?)?;
    let said = "default settings of the operator: you have no permission to list deployments";
    ensure!(plan["notes"].to_string().contains(said), "{plan:#}");
    Ok(())
}
