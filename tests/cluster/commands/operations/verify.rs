//! `verify` runs two real probes through the API server, and leaves no pod behind.

use std::process::Stdio;

use anyhow::{Context, Result, ensure};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use tokio::process::Command;

use super::{
    kubelet::{Kubelet, list_pods},
    operator_deployment,
};
use crate::support::released::ensure_fields_kept;
use crate::support::{
    account::Account,
    cli,
    cluster::Cluster,
    kinds::{NAD, NAMESPACES, text},
    operator::binary,
    rights::has_right,
    wait::{PATIENCE, eventually},
};

#[tokio::test]
async fn restricted_pods_exchange_packets_on_two_nodes_or_on_one() -> Result<()> {
    let cluster = Cluster::seeded().await?;
    let (admin, kubeconfig) = (cluster.admin(), cluster.admin_kubeconfig());
    let deployment = admin.create(&operator_deployment()?).await?;
    let labels = json!({"pod-security.kubernetes.io/enforce": "restricted"});
    let patch = json!({"metadata": {"labels": labels}});
    admin.merge(NAMESPACES, "default", &patch).await?;

    let mut kubelet = Kubelet::new(admin, &["worker-0", "worker-1"])?;
    let verify = cli::run(&kubeconfig, &["verify", "fast", "-o", "json"]);
    let report: Value = serde_json::from_str(&kubelet.run_during(verify).await?.succeeded()?)?;
    ensure!(report["passed"] == true, "{report}");
    ensure!(report["pods"][1]["node"] == "worker-1", "{report}");
    ensure!(report["paths"][0]["largestSent"].as_u64() >= Some(1500));
    ensure!(report["notCovered"] == json!([]), "{report}");
    ensure_fields_kept("verify", &report)?;
    ensure!(kubelet.started.len() == 2);
    for pod in &kubelet.started {
        let container = &pod["spec"]["containers"][0];
        let image = text(&deployment, "/spec/template/spec/containers/0/image");
        ensure!(container["image"] == image, "{pod}");
        ensure!(container["resources"]["limits"]["openshift.io/fast_nics"] == "1");
        ensure!(pod["spec"]["activeDeadlineSeconds"].is_u64(), "{pod}");
    }
    ensure!(list_pods(admin).await?.is_empty());

    let mut kubelet = Kubelet::new(admin, &["worker-0"])?;
    let verify = cli::run(&kubeconfig, &["verify", "fast", "-n", "default"]);
    let outcome = kubelet.run_during(verify).await?;
    ensure!(outcome.err.contains("uses one node"), "{outcome:?}");
    let report = outcome.succeeded()?;
    ensure!(report.contains("Not covered: the cable"), "{report}");
    ensure!(list_pods(admin).await?.is_empty());
    Ok(())
}

#[tokio::test]
async fn a_test_that_does_not_end_leaves_no_pod() -> Result<()> {
    let cluster = Cluster::seeded().await?;
    let (admin, kubeconfig) = (cluster.admin(), cluster.admin_kubeconfig());
    let arguments = ["verify", "default/fast", "--image=example.com/operator:1"];
    let mut command = Command::new(binary()?);
    command.args(arguments).env_clear().stdout(Stdio::null());
    let command = command.env("KUBECONFIG", &kubeconfig).kill_on_drop(true);
    let mut child = command.spawn()?;
    eventually(PATIENCE, "the first pod", async || {
        list_pods(admin).await?.pop().context("there is no pod")
    })
    .await?;
    let pid = Pid::from_raw(child.id().context("no process")?.try_into()?);
    kill_process(pid.context("no process")?, Signal::INT)?;
    ensure!(child.wait().await?.code() == Some(130));
    ensure!(list_pods(admin).await?.is_empty());

    let late = cli::run(&kubeconfig, &[&arguments[..], &["--timeout=1s"]].concat()).await?;
    ensure!(late.code == Some(1), "{late:?}");
    ensure!(late.out.contains("was waiting for a node"), "{late:?}");
    let as_json = [&arguments[..], &["--timeout=1s", "-o=json"]].concat();
    let late: Value = serde_json::from_str(&cli::run(&kubeconfig, &as_json).await?.out)?;
    ensure!(late["failure"]["cause"].is_string(), "{late}");
    let unknown = cli::run(&kubeconfig, &["verify", "slow"]).await?;
    ensure!(unknown.code == Some(2), "{unknown:?}");
    ensure!(unknown.err.contains("no network slow"), "{unknown:?}");

    let account = Account::create(&cluster, "tester").await?;
    let rules = json!([{"apiGroups": ["", "k8s.cni.cncf.io"], "resources": ["*"], "verbs": ["get", "create"]}]);
    account.grant("tester", &rules, None).await?;
    has_right(admin, "tester", "get", NAD).await?;
    let denied = cli::run(&account.write_kubeconfig().await?, &arguments).await?;
    let missing = "no permission to delete pods in namespace default";
    ensure!(denied.err.contains(missing), "{denied:?}");
    ensure!(list_pods(admin).await?.is_empty());
    Ok(())
}
