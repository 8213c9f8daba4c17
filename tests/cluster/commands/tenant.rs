//! The Role of the manual lets a tenant check and explain the pods of one namespace.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::support::{
    account::Account,
    cli,
    cluster::Cluster,
    kinds::{NAD, POD},
    manifests,
    wait::{PATIENCE, eventually},
    world,
};

const TEAM: &str = "team-a";
const RESOURCE: &str = "openshift.io/fast_nics";

/// Returns the Role as the manual prints it.
fn documented_role() -> Result<Value> {
    let page = std::fs::read_to_string(manifests::root().join("docs/networks/teams.md"))?;
    let block = page
        .split("```")
        .filter_map(|block| block.strip_prefix("yaml\n"))
        .find(|block| block.contains("kind: Role\n"))
        .context("the page has no Role")?;
    Ok(serde_saphyr::from_str(block)?)
}

/// Creates the namespace with a network. Returns the kubeconfig of a user who has only the Role.
async fn create_tenant(cluster: &Cluster) -> Result<PathBuf> {
    manifests::namespace(cluster.admin(), TEAM).await?;
    let annotations = json!({"k8s.v1.cni.cncf.io/resourceName": RESOURCE});
    let nad = json!({
        "apiVersion": "k8s.cni.cncf.io/v1", "kind": "NetworkAttachmentDefinition",
        "metadata": {"name": "own", "namespace": TEAM, "annotations": annotations},
    });
    cluster.admin().create(&nad).await?;
    let role = documented_role()?;
    let account = Account::create(cluster, "tenant").await?;
    account.grant("tenant", &role["rules"], Some(TEAM)).await?;
    let user = account.user().await?;
    eventually(PATIENCE, "the Role", async || {
        user.must_get(NAD, "team-a/own").await
    })
    .await?;
    account.write_kubeconfig().await
}

/// Runs a command, which must end with this code and print all these texts.
async fn answers(kubeconfig: &Path, line: &str, code: i32, said: &[&str]) -> Result<()> {
    let outcome = cli::run(kubeconfig, &line.split(' ').collect::<Vec<_>>()).await?;
    let output = format!("{}{}", outcome.out, outcome.err);
    // The test runner shows the transcript if the test fails.
    println!("$ {line}\n{output}");
    ensure!(outcome.code == Some(code), "{line}: {:?}", outcome.code);
    for said in said {
        ensure!(output.contains(said), "{line} does not print {said}");
    }
    Ok(())
}

#[tokio::test]
async fn a_tenant_checks_a_pod() -> Result<()> {
    let cluster = Cluster::seeded().await?;
    let tenant = create_tenant(&cluster).await?;
    let file = cluster.directory().join("pod.json");
    let check = format!("check {}", file.display());
    let with_flag = format!("{check} -n {TEAM}");
    for (network, code, said) in [
        ("typo", 1, "team-a/app: denied"),
        (
            "default/fast",
            2,
            "network-attachment-definitions in namespace default",
        ),
        ("own", 0, "fast_nics"),
    ] {
        let mut pod = world::pod("app", network);
        pod["metadata"]["namespace"] = Value::Null;
        std::fs::write(&file, pod.to_string())?;
        answers(&tenant, &with_flag, code, &[said]).await?;

        // The findings about a workload are only warnings.
        let deployment = json!({
            "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "app"},
            "spec": {"template": pod},
        });
        let workload = file.with_file_name("deployment.json");
        std::fs::write(&workload, deployment.to_string())?;
        let line = format!("check {} -n {TEAM}", workload.display());
        let said = if code == 1 {
            "team-a/typo does not exist"
        } else {
            said
        };
        answers(&tenant, &line, 0, &["team-a/app: ok", said]).await?;
    }

    let mut kubeconfig: Value = serde_saphyr::from_str(&std::fs::read_to_string(&tenant)?)?;
    kubeconfig["contexts"][0]["context"]["namespace"] = TEAM.into();
    std::fs::write(&tenant, kubeconfig.to_string())?;
    answers(
        &tenant,
        &check,
        0,
        &["team-a/app: ok", "injected", "assuming that the injector"],
    )
    .await
}

#[tokio::test]
async fn a_tenant_gets_the_explanation_of_a_pod() -> Result<()> {
    let cluster = Cluster::seeded().await?;
    let admin = cluster.admin();
    let tenant = create_tenant(&cluster).await?;
    let mut pod = world::pod("bare", "own");
    pod["metadata"]["namespace"] = TEAM.into();
    pod["spec"]["nodeName"] = "worker-0".into();
    admin.create(&pod).await?;
    answers(
        &tenant,
        "explain pod/team-a/bare",
        1,
        &["does not request", RESOURCE],
    )
    .await?;

    pod["metadata"]["name"] = "app".into();
    pod["spec"]["containers"][0]["resources"] = json!({"limits": {RESOURCE: "1"}});
    let created = admin.create(&pod).await?;
    let explain = "explain pod/app -n team-a";
    answers(&tenant, explain, 2, &["Unknown: ", "Not ready yet: "]).await?;

    let event = json!({
        "apiVersion": "v1", "kind": "Event", "metadata": {"name": "app.1", "namespace": TEAM},
        "involvedObject": {"kind": "Pod", "namespace": TEAM, "uid": created["metadata"]["uid"]},
        "type": "Warning", "reason": "FailedCreatePodSandBox", "message": "no free address",
    });
    admin.create(&event).await?;
    answers(&tenant, explain, 1, &["no free address"]).await?;
    // Only an administrator can see that the node has a problem, because it has no config daemon.
    answers(&tenant, explain, 1, &["spec.nodeName=worker-0"]).await?;
    let said = ["explain node/worker-0"];
    answers(&cluster.admin_kubeconfig(), explain, 1, &said).await?;

    admin
        .merge_status(POD, "team-a/app", &json!({"phase": "Running"}))
        .await?;
    answers(&tenant, explain, 1, &["Multus has not added"]).await?;

    let attached = json!([{"name": "team-a/own", "interface": "net1"}]).to_string();
    let patch =
        json!({"metadata": {"annotations": {"k8s.v1.cni.cncf.io/network-status": attached}}});
    admin.merge(POD, "team-a/app", &patch).await?;
    answers(
        &tenant,
        explain,
        0,
        &["Not checked: ", "No problems found."],
    )
    .await
}
