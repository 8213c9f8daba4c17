//! `sriov-operator cleanup` deletes the objects of the operator, with and without a running
//! operator.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::operations::operator_deployment;
use crate::support::account::{Account, all_verbs};
use crate::support::cluster::Cluster;
use crate::support::kinds::{
    ACCOUNT, CLUSTER_ROLE, CONFIG, LEASE, NETWORK, NODE, NODE_STATE, POOL, ROLE_BINDING, SECRET,
    VALIDATING, text,
};
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::wait::eventually;
use crate::support::{NAMESPACE, cli, world};

const NETWORK_FINALIZER: &str = "netattdef.finalizers.sriovnetwork.openshift.io";
const POOL_FINALIZER: &str = "poolconfig.finalizers.sriovnetwork.openshift.io";
const CORDONED_BY: &str = "sriovnetwork.openshift.io/cordoned-by";
const DRAIN_STATE: &str = "sriovnetwork.openshift.io/state";
const LABEL: &str = "sriovnetwork.openshift.io/device-plugin";

/// Creates a network and a pool with the finalizers of the upstream operator.
fn left_behind() -> [Value; 2] {
    let mut network = world::custom(NETWORK, "fast", &json!({ "resourceName": "fast_nics" }));
    network["metadata"]["finalizers"] = json!([NETWORK_FINALIZER, "example.com/other"]);
    network["metadata"]["namespace"] = "default".into();
    let mut pool = world::custom(POOL, "workers", &json!({ "maxUnavailable": 1 }));
    pool["metadata"]["finalizers"] = json!([POOL_FINALIZER]);
    [network, pool]
}

#[tokio::test]
async fn a_running_operator_finishes_first_and_a_second_cleanup_finds_nothing() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let before = scene.objects().await?;
    scene.configure(&both_webhooks()).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    let kubeconfig = scene.cluster.admin_kubeconfig();
    let output = cli::run(&kubeconfig, &["cleanup"]).await?.succeeded()?;
    ensure!(output.ends_with("everything is deleted\n"), "{output}");
    scene.is_as_before(&before).await?;
    let output = cli::run(&kubeconfig, &["cleanup"]).await?.succeeded()?;
    ensure!(output == "there is nothing to delete\n", "{output}");
    Ok(())
}

#[tokio::test]
async fn the_warnings_of_the_webhook_are_printed_also_without_an_operator() -> Result<()> {
    let mut scene = Scene::registered().await?;
    scene.is_validating().await?;
    let annotations = json!({ "sriovnetwork.openshift.io/rollout-paused": "true" });
    let pause = json!({ "metadata": { "annotations": annotations } });
    let config = scene.admin().merge(CONFIG, "default", &pause).await?;
    let warnings = eventually(PATIENCE, "both warnings", async || {
        let answer = scene.admin().ask_delete(&config).await?;
        ensure!(answer.warnings.len() == 2, "{answer:?}");
        Ok(answer.warnings)
    })
    .await?;
    scene.operator.stop().await?;
    let kubeconfig = scene.cluster.admin_kubeconfig();
    for (arguments, count) in [
        (&["cleanup", "--dry-run"][..], 1),
        (&["cleanup"], 1),
        (&["cleanup"], 0),
    ] {
        let outcome = cli::run(&kubeconfig, arguments).await?;
        for warning in &warnings {
            ensure!(outcome.err.matches(warning).count() == count, "{outcome:?}");
        }
        outcome.succeeded()?;
    }
    Ok(())
}

#[tokio::test]
async fn the_deployment_names_the_secrets() -> Result<()> {
    let scene = Scene::installed().await?;
    let admin = scene.admin();
    let config = admin.create(&world::config(&both_webhooks())).await?;
    let owner = json!({
        "apiVersion": CONFIG.api_version, "kind": CONFIG.name, "name": "default",
        "uid": config["metadata"]["uid"], "controller": true,
    });
    let secrets = [
        (
            "ADMISSION_CONTROLLERS_CERTIFICATES_OPERATOR_SECRET_NAME",
            "a",
        ),
        (
            "ADMISSION_CONTROLLERS_CERTIFICATES_INJECTOR_SECRET_NAME",
            "b",
        ),
        ("METRICS_EXPORTER_SECRET_NAME", "c"),
    ];
    let mut variables = vec![json!({ "name": "SRIOV_NETWORK_CONFIG_DAEMON_IMAGE", "value": "x" })];
    for (variable, name) in secrets {
        variables.push(json!({ "name": variable, "value": name }));
        let metadata = json!({ "name": name, "namespace": NAMESPACE, "ownerReferences": [owner] });
        admin
            .create(&json!({ "apiVersion": "v1", "kind": "Secret", "metadata": metadata }))
            .await?;
    }
    let mut deployment = operator_deployment()?;
    deployment["spec"]["template"]["spec"]["containers"][0]["env"] = variables.into();
    admin.create(&deployment).await?;
    let kubeconfig = scene.cluster.admin_kubeconfig();
    let output = cli::run(&kubeconfig, &["cleanup", "--dry-run"])
        .await?
        .succeeded()?;
    for (_, name) in secrets {
        ensure!(
            output.contains(&format!("would remove Secret {name}\n")),
            "{output}"
        );
    }
    Ok(())
}

/// Helm deletes the operator after the cleanup. Then nothing would remove the finalizer.
#[tokio::test]
async fn a_running_operator_does_not_add_the_finalizer_of_a_pool_again() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let admin = scene.admin().clone();
    let offload = json!({ "ovsHardwareOffloadConfig": { "name": "workers" } });
    admin
        .create(&world::custom(POOL, "offload", &offload))
        .await?;
    scene.configure(&both_webhooks()).await?;
    scene.operator.start()?;
    let has_finalizer = async |expected: bool| {
        let pool = admin.must_get(POOL, "offload").await?;
        ensure!(
            (pool["metadata"]["finalizers"][0] == POOL_FINALIZER) == expected,
            "{pool}"
        );
        Ok(())
    };
    eventually(PATIENCE, "the finalizer", async || {
        has_finalizer(true).await
    })
    .await?;
    let kubeconfig = scene.cluster.admin_kubeconfig();
    cli::run(&kubeconfig, &["cleanup"]).await?.succeeded()?;
    scene.settled_writes().await?;
    has_finalizer(false).await
}

#[tokio::test]
async fn the_cleanup_works_without_an_operator() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let before = scene.objects().await?;
    for object in left_behind() {
        scene.admin().create(&object).await?;
    }
    scene.configure(&both_webhooks()).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    eventually(PATIENCE, "the nodes' label", async || {
        let node = scene.admin().must_get(NODE, "worker-0").await?;
        ensure!(node["metadata"]["labels"].get(LABEL).is_some(), "{node}");
        Ok(())
    })
    .await?;
    scene.operator.stop().await?;
    // The operator had started a drain, and an administrator had cordoned another node.
    scene.admin().delete(NODE_STATE, "worker-0").await?;
    let managed = json!({ "metadata": { "annotations": { CORDONED_BY: "sriov-operator", DRAIN_STATE: "Idle" } },
        "spec": { "unschedulable": true } });
    scene.admin().merge(NODE, "worker-0", &managed).await?;
    let unmanaged = json!({ "spec": { "unschedulable": true } });
    scene.admin().merge(NODE, "worker-1", &unmanaged).await?;

    // A dry run changes nothing.
    let registered = scene.objects().await?;
    let kubeconfig = scene.cluster.admin_kubeconfig();
    let output = cli::run(&kubeconfig, &["cleanup", "--dry-run"])
        .await?
        .succeeded()?;
    for line in [
        "would remove SriovOperatorConfig default\n",
        "would remove MutatingWebhookConfiguration network-resources-injector-config\n",
        "would remove DaemonSet sriov-device-plugin\n",
        "would remove Secret sriov-operator-ca\n",
        &format!("would remove finalizer {NETWORK_FINALIZER} of SriovNetwork default/fast\n"),
        &format!("would remove label {LABEL} of Node worker-0\n"),
        "would remove cordon of Node worker-0\n",
    ] {
        ensure!(output.contains(line), "{line} is not in: {output}");
    }
    ensure!(scene.objects().await? == registered, "something changed");

    let output = cli::run(&kubeconfig, &["cleanup"]).await?.succeeded()?;
    let position = |what: &str| output.find(what).unwrap_or(usize::MAX);
    ensure!(
        position("WebhookConfiguration") < position("remove Service "),
        "a Service was deleted before its webhook: {output}"
    );
    scene.is_as_before(&before).await?;
    ensure!(scene.admin().get(LEASE, "sriov-operator").await?.is_none());
    let node = scene.admin().must_get(NODE, "worker-0").await?;
    ensure!(node["metadata"]["labels"].get(LABEL).is_none(), "{node}");
    ensure!(node["spec"]["unschedulable"] != true, "{node}");
    ensure!(
        node["metadata"]["annotations"].get(CORDONED_BY).is_none(),
        "{node}"
    );
    ensure!(
        node["metadata"]["annotations"].get(DRAIN_STATE).is_none(),
        "{node}"
    );
    let node = scene.admin().must_get(NODE, "worker-1").await?;
    ensure!(node["spec"]["unschedulable"] == true, "{node}");

    // The objects of users still exist, and can be deleted now.
    let network = scene.admin().must_get(NETWORK, "default/fast").await?;
    ensure!(network["metadata"]["finalizers"] == json!(["example.com/other"]));
    scene.admin().delete(POOL, "workers").await?;
    ensure!(scene.admin().get(POOL, "workers").await?.is_none());
    Ok(())
}

#[tokio::test]
async fn an_object_that_blocks_the_cleanup_is_named() -> Result<()> {
    let scene = Scene::installed().await?;
    let mut config = world::config(&both_webhooks());
    config["metadata"]["finalizers"] = json!(["example.com/backup"]);
    scene.admin().create(&config).await?;
    let kubeconfig = scene.cluster.admin_kubeconfig();
    let complaint = cli::run(&kubeconfig, &["cleanup", "--timeout=2s"])
        .await?
        .failed()?;
    ensure!(
        complaint.contains("SriovOperatorConfig default")
            && complaint.contains("example.com/backup"),
        "{complaint}"
    );
    let none = json!({ "metadata": { "finalizers": null } });
    scene.admin().merge(CONFIG, "default", &none).await?;
    cli::run(&kubeconfig, &["cleanup"]).await?.succeeded()?;

    // The command also succeeds on a cluster without the CRDs.
    for crd in scene
        .admin()
        .list(crate::support::kinds::CRD)
        .await?
        .iter()
        .filter(|crd| crd["spec"]["group"] == "sriovnetwork.openshift.io")
    {
        let name = crd["metadata"]["name"].as_str().unwrap_or_default();
        scene
            .admin()
            .delete(crate::support::kinds::CRD, name)
            .await?;
    }
    let output = cli::run(&kubeconfig, &["cleanup"]).await?.succeeded()?;
    ensure!(output == "there is nothing to delete\n", "{output}");
    Ok(())
}

/// `helm uninstall` deletes the roles and the ServiceAccount before the last replica stops.
#[tokio::test]
async fn the_lease_is_deleted_with_the_service_account() -> Result<()> {
    let mut scene = Scene::on(Cluster::boot().await?.with_controller_manager()?).await?;
    scene.operator.start()?;
    let lease = eventually(PATIENCE, "the Lease", async || {
        scene.admin().must_get(LEASE, "sriov-operator").await
    })
    .await?;
    let owner = &lease["metadata"]["ownerReferences"][0];
    ensure!(owner["kind"] == ACCOUNT.name, "{lease}");
    let account = text(owner, "/name");
    scene.admin().delete(ROLE_BINDING, account).await?;
    scene.admin().delete(ACCOUNT, account).await?;
    scene.is_deleted(LEASE, "sriov-operator").await?;
    Ok(())
}

/// If no operator has the missing rights, the command does not wait for them.
#[tokio::test]
async fn missing_rights_are_named_and_the_rest_is_deleted() -> Result<()> {
    let mut scene = Scene::installed().await?;
    scene.configure(&both_webhooks()).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    scene.operator.stop().await?;
    let all_of = |group| all_verbs(group, &["*"]);
    let account = Account::create(&scene.cluster, "somebody").await?;
    let rules = json!([all_of("sriovnetwork.openshift.io"), all_of("")]);
    account.grant("some-rights", &rules, None).await?;
    let kubeconfig = account.write_kubeconfig().await?;

    // While the webhooks stay registered, their certificates stay too.
    cli::run(&kubeconfig, &["cleanup", "--timeout=1s"])
        .await?
        .failed()?;
    scene
        .admin()
        .must_get(SECRET, "operator-webhook-cert")
        .await?;
    let rules = json!({ "rules": [all_of("sriovnetwork.openshift.io"), all_of("admissionregistration.k8s.io")] });
    scene
        .admin()
        .merge(CLUSTER_ROLE, "some-rights", &rules)
        .await?;
    let user = account.user().await?;
    eventually(PATIENCE, "the new rights", async || {
        user.list(VALIDATING).await
    })
    .await?;

    let began = Instant::now();
    let complaint = cli::run(&kubeconfig, &["cleanup", "--timeout=5m"])
        .await?
        .failed()?;
    ensure!(began.elapsed() < Duration::from_secs(60), "{complaint}");
    for line in [
        "DaemonSet sriov-device-plugin",
        "Secret sriov-operator-ca",
        "nodes: ",
    ] {
        ensure!(complaint.contains(line), "{line} is not in: {complaint}");
    }
    scene.has_webhooks(&[]).await?;
    scene.admin().must_get(CONFIG, "default").await?;
    let kubeconfig = scene.cluster.admin_kubeconfig();
    cli::run(&kubeconfig, &["cleanup"]).await?.succeeded()?;
    ensure!(scene.admin().get(CONFIG, "default").await?.is_none());
    Ok(())
}

#[tokio::test]
async fn secrets_that_cert_manager_has_left_behind_are_deleted_and_others_are_not() -> Result<()> {
    let scene = Scene::installed().await?;
    for (name, annotations) in [
        (
            "operator-webhook-cert",
            json!({ "cert-manager.io/certificate-name": "operator-webhook-cert" }),
        ),
        ("network-resources-injector-cert", json!({})),
    ] {
        let secret = json!({ "apiVersion": "v1", "kind": "Secret",
            "metadata": { "name": name, "namespace": NAMESPACE, "annotations": annotations } });
        scene.admin().create(&secret).await?;
    }
    let names = "operator-webhook-cert,network-resources-injector-cert,missing";
    let arguments = ["cleanup", &format!("--cert-manager-secrets={names}")];
    let dry_run = [&arguments[..], &["--dry-run"]].concat();
    let denied = cli::run(&scene.cluster.admin_kubeconfig(), &dry_run).await?;
    ensure!(denied.code == Some(2), "{denied:?}");
    let output = cli::run(&scene.cluster.admin_kubeconfig(), &arguments).await?;
    let output = output.succeeded()?;
    ensure!(
        output == "deleted Secret operator-webhook-cert\n",
        "{output}"
    );
    scene
        .admin()
        .must_get(SECRET, "network-resources-injector-cert")
        .await
        .map(drop)
}
