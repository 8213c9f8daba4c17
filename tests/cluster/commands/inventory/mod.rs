//! The way from an unknown cluster to a network: `preflight`, `nics`, `generate` and `vfs`.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::support::account::Account;
use crate::support::cluster::Cluster;
use crate::support::config_daemons::offer;
use crate::support::kinds::{NETWORK, POLICY};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::wait::eventually;
use crate::support::{NAMESPACE, assets, cli, helm, world};

/// Runs a command, and returns its report. Fails unless it has this exit code.
async fn report(kubeconfig: &Path, arguments: &[&str], code: i32) -> Result<Value> {
    let outcome = cli::run(kubeconfig, &[arguments, &["-o", "json"]].concat()).await?;
    ensure!(outcome.code == Some(code), "{arguments:?}: {outcome:?}");
    serde_json::from_str(&outcome.out).with_context(|| format!("{outcome:?}"))
}

fn check<'a>(report: &'a Value, name: &str) -> Result<&'a Value> {
    let mut checks = report["checks"].as_array().into_iter().flatten();
    checks
        .find(|check| check["name"] == name)
        .with_context(|| format!("{name} is not in {report}"))
}

/// Runs kubectl, and returns its output with single blanks between the words.
async fn kubectl(cluster: &Cluster, arguments: &[&str]) -> Result<String> {
    let output = tokio::process::Command::new(assets::binary("kubectl")?)
        .args(arguments)
        .env_clear()
        .env("HOME", cluster.directory().join("inventory"))
        .env("KUBECONFIG", cluster.admin_kubeconfig())
        .kill_on_drop(true)
        .output()
        .await?;
    ensure!(output.status.success(), "{arguments:?}: {output:?}");
    let text = String::from_utf8(output.stdout)?;
    Ok(text.split_whitespace().collect::<Vec<_>>().join(" "))
}

#[tokio::test]
async fn preflight_needs_no_installation() -> Result<()> {
    let cluster = Cluster::boot().await?;
    let kubeconfig = cluster.admin_kubeconfig();
    let found = report(&kubeconfig, &["preflight"], 1).await?;
    for (name, result) in [
        ("kubernetes", "passed"),
        ("multus", "failed"),
        ("podSecurity", "passed"),
        ("permissions", "passed"),
        ("otherOperator", "passed"),
    ] {
        ensure!(
            check(&found, name)?["result"] == result,
            "{name}: {found:#}"
        );
    }
    for command in [&["nics"][..], &["vfs"], &["generate", "--nic=a", "--vfs=1"]] {
        let outcome = cli::run(&kubeconfig, command).await?;
        let is_clear = outcome.err.contains("the CRDs of the operator are missing");
        ensure!(outcome.code == Some(2) && is_clear, "{outcome:?}");
    }
    Ok(())
}

#[tokio::test]
async fn a_generated_network_is_admitted_and_its_vfs_are_listed() -> Result<()> {
    let scene = Scene::registered().await?;
    let (cluster, admin) = (&scene.cluster, scene.admin());
    let kubeconfig = cluster.admin_kubeconfig();
    // The operator of a scene runs outside of the cluster.
    let orphaned = report(&kubeconfig, &["preflight"], 0).await?;
    let message = check(&orphaned, "otherOperator")?["message"].to_string();
    ensure!(message.contains("No operator answers"), "{orphaned:#}");
    let chart = helm::render(&json!({}))?;
    admin
        .create(chart.get("Deployment", helm::RELEASE)?)
        .await?;
    let installed = report(&kubeconfig, &["preflight"], 0).await?;
    let other = check(&installed, "otherOperator")?;
    ensure!(other["result"] == "passed", "{installed:#}");

    let generate = [
        "generate",
        "--nic=ens1f0",
        "--vfs=4",
        "--subnet=192.0.2.0/24",
        "--vlan=7",
    ];
    let error = cli::run(&kubeconfig, &generate).await?.failed()?;
    ensure!(error.contains("add --ipam host-local"), "{error}");
    let generate = [&generate[..], &["--ipam=host-local"]].concat();
    let generated = cli::run(&kubeconfig, &generate).await?;
    ensure!(
        generated.err.contains("the same addresses"),
        "{generated:?}"
    );
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(file.path(), generated.succeeded()?)?;
    let file = file.path().to_str().context("the path is not UTF-8")?;
    for kind in [POLICY, NETWORK] {
        ensure!(
            admin.list(kind).await?.is_empty(),
            "generate created an object"
        );
    }
    for check in [&["check", file][..], &["check", "--offline", file]] {
        cli::run(&kubeconfig, check).await?.succeeded()?;
    }
    kubectl(cluster, &["apply", "-f", file]).await?;
    let printed = kubectl(cluster, &["get", "sriov", "-n", NAMESPACE]).await?;
    for expected in [
        "RESOURCE VFS PRIORITY",
        "ens1f0 4 99",
        "RESOURCE NETWORK NAMESPACE VLAN",
        "ens1f0 default 7",
    ] {
        ensure!(
            printed.contains(expected),
            "{expected:?} is not in {printed}"
        );
    }
    kubectl(
        cluster,
        &["get", "sriovpolicy,sriovnet", "ens1f0", "-n", NAMESPACE],
    )
    .await?;

    eventually(PATIENCE, "the policy to use the NIC", async || {
        let nics = report(&kubeconfig, &["nics", "--selector=rack=b"], 0).await?;
        ensure!(
            nics["groups"][0]["nodes"] == json!(["worker-1"]),
            "{nics:#}"
        );
        ensure!(
            nics["groups"][0]["nics"][0]["policies"][0]["name"] == "ens1f0",
            "{nics:#}"
        );
        Ok(())
    })
    .await?;

    offer(admin, "worker-0", "ens1f0", 4).await?;
    let mut pod = world::pod("app", "");
    pod["metadata"]["annotations"] = json!({});
    pod["spec"]["nodeName"] = "worker-0".into();
    pod["spec"]["containers"][0]["resources"] = json!({ "limits": { "openshift.io/ens1f0": "3" } });
    admin.create(&pod).await?;
    for arguments in [&["vfs"][..], &["vfs", "worker-0"]] {
        let vfs = report(&kubeconfig, arguments, 0).await?;
        let first = &vfs["nodes"][0];
        let is_counted = first["capacity"] == 4 && first["used"] == 3 && first["free"] == 1;
        ensure!(is_counted && first["pods"][0]["name"] == "app", "{vfs:#}");
    }

    let guest = Account::create(cluster, "guest").await?;
    let guest = guest.write_kubeconfig().await?;
    let denied = report(&guest, &["preflight"], 1).await?;
    let message = check(&denied, "permissions")?["message"].to_string();
    ensure!(message.contains("create clusterroles"), "{denied:#}");
    for command in [&["nics"][..], &["vfs"], &generate] {
        let outcome = cli::run(&guest, command).await?;
        ensure!(
            outcome.code == Some(2) && outcome.err.contains(" to list "),
            "{outcome:?}"
        );
    }
    Ok(())
}
