//! `sriov-operator status` and `sriov-operator explain` show the state of an installation with the
//! rights of the user.

use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::support::account::Account;
use crate::support::kinds::{
    ADMISSION_POLICY, ADMISSION_POLICY_BINDING, CONFIG, CONFIG_MAP, NODE_STATE, text,
};
use crate::support::rights::has_right;
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::wait::eventually;
use crate::support::{NAMESPACE, SERVICE_ACCOUNT, cli, world};

async fn report(scene: &Scene) -> Result<Value> {
    let output = cli::run(
        &scene.cluster.admin_kubeconfig(),
        &["status", "--output=json"],
    )
    .await?
    .succeeded()?;
    serde_json::from_str(&output).context("the output is not JSON")
}

fn problems(report: &Value) -> Vec<&str> {
    let problems = report["problems"].as_array().into_iter().flatten();
    problems.map(|problem| text(problem, "/what")).collect()
}

#[tokio::test]
async fn the_status_follows_an_installation_until_it_is_ready() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let before = report(&scene).await?;
    let reported = problems(&before);
    ensure!(
        reported
            .iter()
            .any(|what| what.contains("there is no SriovOperatorConfig default")),
        "{reported:?}"
    );
    scene.configure(&both_webhooks()).await?;
    scene.operator.start()?;
    scene.is_ready().await?;

    let ready = report(&scene).await?;
    ensure!(ready["certificateMode"] == "self-signed", "{ready}");
    ensure!(ready["leader"]["inForce"] == true, "{}", ready["leader"]);
    for webhook in ready["webhooks"].as_array().into_iter().flatten() {
        let cas = webhook["registered"]["caBundle"].as_array();
        ensure!(cas.is_some_and(|all| all.len() == 1), "{webhook}");
        ensure!(webhook["servedBy"]["serving"] == "in-process", "{webhook}");
    }
    for certificate in ready["certificates"].as_array().into_iter().flatten() {
        ensure!(
            certificate["certificate"]["error"].is_null(),
            "{certificate}"
        );
    }
    // No kubelet exists, so that the missing pods are the only problem.
    let reported = problems(&ready);
    ensure!(
        reported.iter().all(|what| what.contains("no ready pod")),
        "{reported:?}"
    );

    let kubeconfig = scene.cluster.admin_kubeconfig();
    let screen = cli::run(&kubeconfig, &["status", "-o", "wide"])
        .await?
        .succeeded()?;
    ensure!(screen.contains("sriov-network-config-daemon"), "{screen}");
    let yaml = cli::run(&kubeconfig, &["status", "-o", "yaml"])
        .await?
        .succeeded()?;
    let yaml: Value = serde_saphyr::from_str(&yaml)?;
    ensure!(yaml["namespace"] == NAMESPACE, "{yaml}");
    Ok(())
}

#[tokio::test]
async fn a_nic_with_vfs_is_named_after_it_has_left_the_supported_list() -> Result<()> {
    let scene = Scene::installed().await?;
    let admin = scene.admin();
    scene.configure(&json!({})).await?;
    let nic = admin.must_get(NODE_STATE, "worker-0").await?["status"]["interfaces"][0].take();
    let wanted = json!({"spec": {"interfaces": [{"pciAddress": nic["pciAddress"], "numVfs": 4}]}});
    admin.merge(NODE_STATE, "worker-0", &wanted).await?;
    let before = report(&scene).await?;
    ensure!(before["warnings"] == json!([]), "{}", before["warnings"]);

    let mut list = admin.must_get(CONFIG_MAP, "supported-nic-ids").await?;
    list["data"] = json!({"Other": "8086 1521 1520"});
    admin.replace(&list).await?;
    let after = report(&scene).await?;
    let warning = text(&after, "/warnings/0/what");
    let named = format!("{} of worker-0", text(&nic, "/name"));
    ensure!(warning.ends_with(&named), "{}", after["warnings"]);
    ensure!(problems(&after) == problems(&before));
    Ok(())
}

#[tokio::test]
async fn a_pod_of_the_operator_reports_each_missing_admission_policy() -> Result<()> {
    let scene = Scene::installed().await?;
    let admin = scene.admin();
    let account = Account::new(&scene.cluster, SERVICE_ACCOUNT);
    let kubeconfig = account.write_kubeconfig().await?;
    let reports = async |expected: &[&str]| {
        let arguments = ["status", "--output=json", "--namespace", NAMESPACE];
        let output = cli::run(&kubeconfig, &arguments).await?.succeeded()?;
        let report: Value = serde_json::from_str(&output)?;
        let missing = &report["missingAdmissionPolicies"];
        ensure!(*missing == json!(expected), "{missing}");
        Ok(())
    };
    // The API server learns the roles a moment after the installation.
    eventually(PATIENCE, "the first report", async || reports(&[]).await).await?;

    let policies = admin.list(ADMISSION_POLICY).await?;
    let names = policies.iter().map(|it| text(it, "/metadata/name"));
    let names: Vec<&str> = names.collect();
    admin.delete(ADMISSION_POLICY, names[0]).await?;
    reports(&names[..1]).await?;
    for name in &names[1..] {
        admin.delete(ADMISSION_POLICY_BINDING, name).await?;
    }
    reports(&names).await
}

/// Creates a kubeconfig of a user who has only these rights in the namespace of the operator.
async fn viewer(scene: &Scene, rules: &Value) -> Result<PathBuf> {
    let account = Account::create(&scene.cluster, "viewer").await?;
    account.grant("viewer", rules, Some(NAMESPACE)).await?;
    has_right(scene.admin(), "viewer", "get", CONFIG).await?;
    account.write_kubeconfig().await
}

#[tokio::test]
async fn a_user_without_rights_sees_the_missing_rights_and_the_rest() -> Result<()> {
    let scene = Scene::installed().await?;
    scene.configure(&json!({ "enableInjector": false })).await?;
    let rules = json!([{
        "apiGroups": ["sriovnetwork.openshift.io"],
        "resources": ["sriovoperatorconfigs"], "verbs": ["get"],
    }]);
    let kubeconfig = viewer(&scene, &rules).await?;
    let output = cli::run(&kubeconfig, &["status", "--output=json"])
        .await?
        .succeeded()?;
    let report: Value = serde_json::from_str(&output)?;
    ensure!(report["config"]["generation"] == 1, "{report}");
    for part in ["leader", "policies", "nodes"] {
        ensure!(
            text(&report[part], "/unreadable").starts_with("you have no permission to "),
            "{part}: {}",
            report[part]
        );
    }
    Ok(())
}

#[tokio::test]
async fn a_failed_node_and_a_pod_without_a_virtual_function_are_explained() -> Result<()> {
    let scene = Scene::installed().await?;
    scene.configure(&json!({ "enableInjector": false })).await?;
    let admin = scene.admin();
    let failed =
        json!({ "syncStatus": "InProgress", "lastSyncError": "write: cannot allocate memory" });
    admin.merge_status(NODE_STATE, "worker-0", &failed).await?;
    let daemon = json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": { "name": "daemon-x", "namespace": NAMESPACE, "labels": { "app": "sriov-network-config-daemon" } },
        "spec": { "nodeName": "worker-0", "containers": [{ "name": "sriov-network-config-daemon", "image": "example.com/x:1" }] },
    });
    admin.create(&daemon).await?;
    admin.create(&world::pod("app", "fast")).await?;

    // Somebody who may read everything except logs and nodes.
    let read = ["get", "list"];
    let rules = json!([
        { "apiGroups": ["sriovnetwork.openshift.io"], "resources": ["*"], "verbs": read },
        { "apiGroups": [""], "resources": ["pods", "events", "configmaps"], "verbs": read },
        { "apiGroups": ["apps"], "resources": ["daemonsets"], "verbs": read },
    ]);
    let viewer = viewer(&scene, &rules).await?;
    let missing = format!("you have no permission to get pods/log in namespace {NAMESPACE}");
    let status = cli::run(&viewer, &["status", "-o", "wide"])
        .await?
        .succeeded()?;
    for said in [
        "node worker-0: write: cannot allocate",
        &missing,
        "pci=realloc",
    ] {
        ensure!(status.contains(said), "{said}: {status}");
    }
    let explained = cli::run(&viewer, &["explain", "node/worker-0"]).await?;
    ensure!(!explained.success, "{explained:?}");
    for said in [
        "status.lastSyncError",
        "pci=realloc",
        "logs daemon-x",
        &missing,
        "no permission to get nodes",
    ] {
        ensure!(explained.out.contains(said), "{said}: {}", explained.out);
    }

    let kubeconfig = scene.cluster.admin_kubeconfig();
    let explained = cli::run(&kubeconfig, &["explain", "pod/default/app", "-o", "json"]).await?;
    ensure!(!explained.success, "{explained:?}");
    let report: Value = serde_json::from_str(&explained.out)?;
    let problem = &report["explanations"][0];
    ensure!(problem["isProblem"] == true, "{report}");
    ensure!(
        text(problem, "/evidence/1/field") == "spec.enableInjector",
        "{report}"
    );
    let by_flag = cli::run(
        &kubeconfig,
        &["explain", "pod/app", "-n", "default", "-o", "json"],
    )
    .await?;
    ensure!(by_flag.out == explained.out, "{}", by_flag.out);
    let unknown = cli::run(&kubeconfig, &["explain", "node/none"]).await?;
    ensure!(unknown.failed()?.contains("there is no node none"));
    Ok(())
}
