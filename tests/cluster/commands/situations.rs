//! Each command that reads a cluster, in each situation in which it cannot know the whole truth.

use std::path::Path;

use anyhow::{Result, ensure};
use serde_json::json;
use sriov_operator::api::OPERATOR_CONFIG_FINALIZER;

use crate::support::account::Account;
use crate::support::cluster::Cluster;
use crate::support::kinds::{CONFIG, NODE, POLICY};
use crate::support::scene::Scene;
use crate::support::{NAMESPACE, cli, world};

/// The exit code of a command, and a text in its output.
type Expected = (i32, &'static str);

const ELSEWHERE: &str =
    "the operator is in namespace sriov-network-operator, but --namespace names default";
const DENIED: &str = "you have no permission to";
const NO_CRDS: &str = "the CRDs of the operator are missing";
const STOPPED: &str = "no replica of the operator runs";
const UNREACHABLE: &str = "failed to reach the API server 127.0.0.1:1 of the context";

/// Each command with a wrong namespace, few permissions, no installation, a stopped operator and no
/// connection. The commands that change the cluster come last.
#[rustfmt::skip]
const COMMANDS: [(&str, [Expected; 5]); 16] = [
    ("status --exit-code", [(2, ELSEWHERE), (2, "Unknown: "), (1, "is not installed"), (1, "no replica leads"), (2, UNREACHABLE)]),
    ("preflight", [(1, "calls the namespace sriov-network-operator"), (1, DENIED), (1, "is not ready"), (0, "is ready"), (2, UNREACHABLE)]),
    ("nics", [(2, ELSEWHERE), (2, DENIED), (2, NO_CRDS), (0, STOPPED), (2, UNREACHABLE)]),
    ("vfs", [(2, ELSEWHERE), (2, DENIED), (2, NO_CRDS), (0, STOPPED), (2, UNREACHABLE)]),
    ("generate --nic ens1f0 --vfs 2", [(2, ELSEWHERE), (2, DENIED), (2, NO_CRDS), (0, STOPPED), (2, UNREACHABLE)]),
    ("check FILE", [(2, ELSEWHERE), (2, DENIED), (2, NO_CRDS), (0, STOPPED), (2, UNREACHABLE)]),
    ("plan FILE", [(1, ELSEWHERE), (1, DENIED), (1, NO_CRDS), (0, STOPPED), (1, UNREACHABLE)]),
    ("diff", [(2, ELSEWHERE), (2, DENIED), (0, "no SriovOperatorConfig"), (1, "SriovNetworkNodeState"), (2, UNREACHABLE)]),
    ("explain node/worker-0", [(2, ELSEWHERE), (2, "Unknown: "), (2, "there is no node"), (1, STOPPED), (2, UNREACHABLE)]),
    ("explain pod/default/app", [(2, ELSEWHERE), (2, DENIED), (2, "there is no pod"), (0, "selects no network"), (2, UNREACHABLE)]),
    ("rollout status --watch=false", [(2, ELSEWHERE), (2, DENIED), (2, "there is no SriovOperatorConfig"), (3, STOPPED), (2, UNREACHABLE)]),
    ("verify none", [(2, "there is no network"), (2, DENIED), (2, "Install Multus"), (2, "there is no network"), (2, UNREACHABLE)]),
    ("version", [(0, ELSEWHERE), (0, DENIED), (0, "not installed"), (0, "Kubernetes"), (0, UNREACHABLE)]),
    ("support-bundle --file BUNDLE", [(2, ELSEWHERE), (0, DENIED), (0, "Wrote"), (0, "Wrote"), (2, UNREACHABLE)]),
    ("rollout pause", [(2, ELSEWHERE), (2, DENIED), (2, NO_CRDS), (0, STOPPED), (2, UNREACHABLE)]),
    ("cleanup", [(1, ELSEWHERE), (1, "Nothing was changed"), (0, "nothing to delete"), (0, "everything is deleted"), (1, UNREACHABLE)]),
];

/// Runs all commands in the situation with this number. Returns those with another result.
async fn run_all(situation: usize, kubeconfig: &Path, flags: &str) -> Result<Vec<String>> {
    let directory = tempfile::tempdir()?;
    let [file, bundle] =
        ["policy.json", "bundle"].map(|it| directory.path().join(it).display().to_string());
    let spec = json!({"resourceName": "a", "numVfs": 2, "nicSelector": {"pfNames": ["ens1f0"]}, "nodeSelector": {}});
    std::fs::write(&file, world::custom(POLICY, "a", &spec).to_string())?;
    let mut wrong = Vec::new();
    for (command, expected) in COMMANDS {
        let line = format!("{command} {flags}")
            .replace("FILE", &file)
            .replace("BUNDLE", &bundle);
        let outcome = cli::run(kubeconfig, &line.split_whitespace().collect::<Vec<_>>()).await?;
        let ((code, said), output) = (
            expected[situation],
            format!("{}{}", outcome.out, outcome.err),
        );
        if outcome.code != Some(code) || !output.contains(said) {
            wrong.push(format!(
                "situation {situation}, {command}: {:?}\n{output}",
                outcome.code
            ));
        }
    }
    Ok(wrong)
}

#[tokio::test]
async fn no_command_takes_the_unknown_for_healthy() -> Result<()> {
    let mut scene = Scene::installed().await?;
    scene.configure(&json!({"enableInjector": true})).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    let (admin, kubeconfig) = (scene.admin().clone(), scene.cluster.admin_kubeconfig());
    let mut pod = world::pod("app", "");
    pod["metadata"]["annotations"] = json!({});
    admin.create(&pod).await?;
    let cordon = json!({
        "metadata": {"annotations": {"sriovnetwork.openshift.io/cordoned-by": "sriov-operator"}}, "spec": {"unschedulable": true},
    });
    scene.operator.stop().await?;
    admin.merge(NODE, "worker-1", &cordon).await?;
    let spec = json!({"resourceName": "late", "numVfs": 2, "nicSelector": {"pfNames": ["ens2f0"]}, "nodeSelector": {}});
    admin.create(&world::custom(POLICY, "late", &spec)).await?;

    let mut wrong = run_all(0, &kubeconfig, "--namespace default").await?;
    let guest = Account::create(&scene.cluster, "guest").await?;
    wrong.extend(run_all(1, &guest.write_kubeconfig().await?, "").await?);
    wrong.extend(run_all(4, &kubeconfig, "--server https://127.0.0.1:1").await?);

    // A second config in the wrong namespace is no installation.
    let mut stray = world::config(&json!({}));
    stray["metadata"]["namespace"] = "default".into();
    admin.create(&stray).await?;
    // With the finalizer, the config looks like an installation, and only the node states decide.
    for finalizers in [json!([OPERATOR_CONFIG_FINALIZER]), json!([])] {
        let patch = json!({"metadata": {"finalizers": finalizers}});
        admin.merge(CONFIG, "default/default", &patch).await?;
        let refusal = cli::run(&kubeconfig, &["cleanup", "-n", "default"])
            .await?
            .failed()?;
        ensure!(
            refusal.contains(&format!("belong to the operator in namespace {NAMESPACE}")),
            "{refusal}"
        );
    }
    admin.delete(CONFIG, "default/default").await?;
    let node = admin.must_get(NODE, "worker-1").await?;
    ensure!(node["spec"]["unschedulable"] == true, "{node}");

    wrong.extend(run_all(3, &kubeconfig, "").await?);
    let empty = Cluster::boot().await?;
    wrong.extend(run_all(2, &empty.admin_kubeconfig(), "").await?);
    ensure!(wrong.is_empty(), "{}", wrong.join("\n"));
    Ok(())
}
