//! The node states outlast the config, so a new config or installation drains no node.

use anyhow::{Context, Result, ensure};
use http::Method;
use serde_json::{Value, json};

use super::{LABEL, configure_nodes, kubectl, nodes_offer_vfs, spec_versions};
use crate::support::cluster::Cluster;
use crate::support::config_daemons::{
    COMPLETE, CURRENT, DESIRED, DRAIN, IDLE, STATE, annotation, set_drain_request,
};
use crate::support::helm::{Helm, RELEASE, chart, path, values_file};
use crate::support::kinds::{CONFIG, DAEMON_SET, DEPLOYMENT, NODE, NODE_STATE, POD, POLICY, POOL};
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::shell::Shell;
use crate::support::user::User;
use crate::support::wait::eventually;
use crate::support::{NAMESPACE, cli, manifests, world};

const NODES: [&str; 2] = ["worker-0", "worker-1"];
const DAEMON: &str = "sriov-network-config-daemon";
const PAUSED: &str = "sriovnetwork.openshift.io/rollout-paused";

/// Fails unless the nodes offer their VFs again with the same specs, and without a drain.
async fn is_undisturbed(scene: &mut Scene, before: &[Value]) -> Result<()> {
    scene.is_ready().await?;
    nodes_offer_vfs(scene.admin()).await?;
    scene.settled_writes().await?;
    let now = spec_versions(scene.admin()).await?;
    ensure!(now == before, "{before:?} became {now:?}");
    for node in NODES {
        is_idle(scene.admin(), node).await?;
    }
    scene.was_allowed_everything()
}

async fn is_idle(admin: &User, name: &str) -> Result<()> {
    let node = admin.must_get(NODE, name).await?;
    let state = admin.must_get(NODE_STATE, name).await?;
    let drain = [
        annotation(&node, STATE),
        annotation(&state, DESIRED),
        annotation(&state, CURRENT),
    ];
    ensure!(drain == [IDLE; 3], "{name}: {drain:?}");
    ensure!(node["spec"]["unschedulable"] != true, "{node}");
    Ok(())
}

async fn is_drained(admin: &User, name: &str) -> Result<()> {
    let node = admin.must_get(NODE, name).await?;
    let state = admin.must_get(NODE_STATE, name).await?;
    ensure!(annotation(&state, CURRENT) == COMPLETE, "{state}");
    ensure!(node["spec"]["unschedulable"] == true, "{node}");
    Ok(())
}

/// Makes the config the owner of the node states, as earlier versions and the upstream operator do.
async fn add_owner(admin: &User) -> Result<()> {
    let config = admin.must_get(CONFIG, "default").await?;
    let patch = json!({ "metadata": { "ownerReferences": [{
        "apiVersion": CONFIG.api_version, "kind": CONFIG.name, "name": "default",
        "uid": config["metadata"]["uid"], "controller": true, "blockOwnerDeletion": true,
    }] } });
    for node in NODES {
        admin.merge(NODE_STATE, node, &patch).await?;
    }
    Ok(())
}

async fn with_garbage_collector() -> Result<Scene> {
    let cluster = Cluster::boot().await?;
    manifests::install(cluster.admin()).await?;
    world::load(cluster.admin(), &world::seeds()?).await?;
    let mut scene = Scene::beside(cluster.with_controller_manager()?).await?;
    scene.operator.skip_waits();
    Ok(scene)
}

#[tokio::test]
async fn a_replaced_config_changes_no_spec() -> Result<()> {
    let mut scene = with_garbage_collector().await?;
    configure_nodes(&mut scene, &both_webhooks()).await?;
    let before = spec_versions(scene.admin()).await?;
    scene.operator.stop().await?;
    add_owner(scene.admin()).await?;
    scene.operator.start()?;
    eventually(PATIENCE, "node states without an owner", async || {
        for state in scene.admin().list(NODE_STATE).await? {
            ensure!(state["metadata"]["ownerReferences"].is_null(), "{state}");
        }
        Ok(())
    })
    .await?;
    for (cascade, change) in [
        ("--cascade=foreground", json!({})),
        (
            "--cascade=background",
            json!({ "spec": { "disableDrain": true } }),
        ),
        (
            "--cascade=background",
            json!({ "metadata": { "annotations": { PAUSED: "true" } } }),
        ),
        ("--cascade=orphan", json!({})),
    ] {
        let mut config = world::config(&both_webhooks());
        json_patch::merge(&mut config, &change);
        let output = kubectl(&scene, &["replace", "--force", cascade], &config).await?;
        ensure!(output.status.success(), "{output:?}");
        is_undisturbed(&mut scene, &before)
            .await
            .with_context(|| format!("{cascade} {change}"))?;
    }
    Ok(())
}

#[tokio::test]
async fn a_new_installation_changes_no_spec() -> Result<()> {
    let mut scene = with_garbage_collector().await?;
    let admin = &scene.admin().clone();
    let kubeconfig = scene.cluster.admin_kubeconfig();
    configure_nodes(&mut scene, &json!({})).await?;
    let before = spec_versions(admin).await?;
    for has_operator in [true, false] {
        if !has_operator {
            scene.operator.stop().await?;
            add_owner(admin).await?;
        }
        cli::run(&kubeconfig, &["cleanup"]).await?.succeeded()?;
        if has_operator {
            scene.operator.stop().await?;
        }
        for node in admin.list(NODE).await? {
            ensure!(node["metadata"]["labels"][LABEL].is_null(), "{node}");
        }
        scene.configure(&json!({})).await?;
        scene.operator.start()?;
        is_undisturbed(&mut scene, &before).await?;
    }

    // An uninstallation without the cleanup leaves a terminating config.
    scene.operator.stop().await?;
    add_owner(admin).await?;
    admin.delete(CONFIG, "default").await?;
    scene.operator.start()?;
    scene
        .records_events(&[("ConfigDeleted", "create the config again")])
        .await?;
    scene.configure(&json!({})).await?;
    is_undisturbed(&mut scene, &before).await
}

#[tokio::test]
async fn cleanup_and_preflight_print_a_command_that_deletes_the_kept_node_states() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let kubeconfig = scene.cluster.admin_kubeconfig();
    configure_nodes(&mut scene, &json!({})).await?;
    scene.operator.stop().await?;
    let kept = "2 node states keep their settings, and an installation applies them again";
    let preflight = async || cli::run(&kubeconfig, &["preflight", "-n", NAMESPACE]).await;
    let labels = json!({ "app": "operator" });
    let variable = json!({ "name": "SRIOV_NETWORK_CONFIG_DAEMON_IMAGE", "value": "daemon" });
    let pod = json!({ "containers": [{ "name": "c", "image": "c", "env": [variable] }] });
    let operator = json!({
        "apiVersion": DEPLOYMENT.api_version, "kind": DEPLOYMENT.name,
        "metadata": { "name": "operator", "namespace": NAMESPACE },
        "spec": { "selector": { "matchLabels": labels }, "template": { "metadata": { "labels": labels }, "spec": pod } },
    });
    scene.admin().create(&operator).await?;
    ensure!(!preflight().await?.out.contains(kept), "beside an operator");
    scene.admin().delete(DEPLOYMENT, "operator").await?;

    let cleanup = cli::run(&kubeconfig, &["cleanup"]).await?;
    let command = format!("kubectl -n {NAMESPACE} delete sriovnetworknodestates --all");
    for text in [cleanup.err, preflight().await?.out] {
        for part in [kept, "nodes with VFs then drain", &command] {
            ensure!(text.contains(part), "{part} is not in: {text}");
        }
    }
    let shell = Shell::new(&scene.cluster, Helm::Four)?;
    shell.run(&command).await?;
    ensure!(!preflight().await?.out.contains("keep their settings"));
    Ok(())
}

/// With `PREVIOUS_OPERATOR`, the first start of each replica runs that release. The test is then an
/// upgrade and the way back.
#[tokio::test]
async fn other_processes_change_no_spec_and_restart_no_node_program() -> Result<()> {
    let mut scene = Scene::installed().await?;
    configure_nodes(&mut scene, &both_webhooks()).await?;
    let before = spec_versions(scene.admin()).await?;
    for is_new_replica in [false, true] {
        scene.operator.stop().await?;
        let mut earlier = scene.operator.said("reconciling")?;
        if is_new_replica {
            scene.operator = scene.replica(2).await?;
            earlier = 0;
        }
        scene.operator.argument("--leader-settle-time=0s");
        scene.operator.start()?;
        eventually(PATIENCE, "the controllers", async || {
            ensure!(scene.operator.said("reconciling")? > earlier + 1);
            Ok(())
        })
        .await?;
        is_undisturbed(&mut scene, &before).await?;
        for daemon_set in scene.admin().list(DAEMON_SET).await? {
            ensure!(daemon_set["metadata"]["generation"] == 1, "{daemon_set}");
        }
    }
    let mut deletions = scene.writes()?;
    deletions.retain(|call| call.verb == "delete");
    ensure!(deletions.is_empty(), "{deletions:?}");
    Ok(())
}

#[tokio::test]
async fn helm_says_what_to_do_about_a_terminating_config() -> Result<()> {
    let cluster = Cluster::boot().await?;
    let kubeconfig = path(&cluster.admin_kubeconfig());
    let chart = chart();
    let place = ["--namespace", NAMESPACE, "--kubeconfig", &kubeconfig];
    let install = [
        "install",
        RELEASE,
        &chart,
        "--create-namespace",
        "--set=sriovOperatorConfig.deploy=true",
    ];
    let install = [&install[..], &place].concat();
    Helm::Four.run(&install)?;
    let finalizer = json!({ "metadata": { "finalizers": ["operatorconfig.finalizers.sriovnetwork.openshift.io"] } });
    cluster.admin().merge(CONFIG, "default", &finalizer).await?;
    Helm::Four.run(&[&["uninstall", RELEASE, "--no-hooks"][..], &place].concat())?;
    for helm in Helm::BOTH {
        let error = String::from_utf8(helm.attempt(&install)?.stderr)?;
        ensure!(
            error.contains("still terminating. Run `kubectl sriov cleanup"),
            "{error}"
        );
    }
    cli::run(&cluster.admin_kubeconfig(), &["cleanup"])
        .await?
        .succeeded()?;
    Helm::Four.run(&install).map(drop)
}

#[tokio::test]
async fn a_typo_in_the_selector_of_the_config_daemon_changes_no_spec() -> Result<()> {
    let mut scene = Scene::installed().await?;
    scene
        .operator
        .set("STALE_NODE_STATE_CLEANUP_DELAY_MINUTES", "0");
    configure_nodes(&mut scene, &both_webhooks()).await?;
    scene.is_validating().await?;
    let before = spec_versions(scene.admin()).await?;
    let selector = |os: &str| json!({ "configDaemonNodeSelector": { "kubernetes.io/os": os } });
    scene.reconfigure(&selector("linus")).await?;
    eventually(PATIENCE, "nodes without a config daemon", async || {
        for node in NODES {
            let state = scene.admin().must_get(NODE_STATE, node).await?;
            ensure!(!annotation(&state, "sriovnetwork.openshift.io/keep-state-until").is_empty());
        }
        Ok(())
    })
    .await?;

    // The last report of a config daemon that is gone does not deny `disableDrain`.
    let working = json!({ "syncStatus": "InProgress" });
    scene
        .admin()
        .merge_status(NODE_STATE, NODES[0], &working)
        .await?;
    scene.settled_writes().await?;
    let config = world::config(&json!({ "disableDrain": true }));
    scene.admin().ask_update(&config).await?.object()?;
    let file = values_file(&config)?;
    cli::run(
        &scene.cluster.admin_kubeconfig(),
        &["check", &path(file.path())],
    )
    .await?
    .succeeded()?;

    scene.reconfigure(&selector("linux")).await?;
    is_undisturbed(&mut scene, &before).await
}

#[tokio::test]
async fn the_deletion_of_the_config_or_of_a_hold_gets_a_warning() -> Result<()> {
    let scene = Scene::registered().await?;
    let admin = scene.admin();
    let warnings = admin.ask_delete(&world::config(&json!({}))).await?.warnings;
    ensure!(
        warnings.len() == 1 && warnings[0].contains("new pods get none"),
        "{warnings:?}"
    );
    admin
        .create(&world::custom(POOL, "default", &json!({})))
        .await?;
    let pause = json!({ "metadata": { "annotations": { PAUSED: "true" } } });
    for kind in [CONFIG, POOL] {
        let paused = admin.merge(kind, "default", &pause).await?;
        let answer = admin.ask_delete(&paused).await?;
        ensure!(
            answer.allowed() && answer.warnings.concat().contains("rollout-paused"),
            "{answer:?}"
        );
    }
    Ok(())
}

/// Drains the first node for a new spec, with a pod of its config daemon. The second node waits.
async fn begin_rollout(scene: &mut Scene) -> Result<()> {
    configure_nodes(scene, &json!({})).await?;
    let admin = scene.admin();
    admin
        .merge(POLICY, "fast", &json!({ "spec": { "numVfs": 8 } }))
        .await?;
    eventually(PATIENCE, "the new specs", async || {
        for state in admin.list(NODE_STATE).await? {
            ensure!(state["spec"]["interfaces"][0]["numVfs"] == 8, "{state}");
        }
        Ok(())
    })
    .await?;
    set_drain_request(admin, NODES[0], DRAIN).await?;
    eventually(PATIENCE, "the drain", async || {
        is_drained(admin, NODES[0]).await
    })
    .await?;
    set_drain_request(admin, NODES[1], DRAIN).await?;
    let pod = json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": { "name": DAEMON, "namespace": NAMESPACE, "labels": { "app": DAEMON } },
        "spec": { "nodeName": NODES[0], "terminationGracePeriodSeconds": 3600, "containers": [{ "name": "daemon", "image": "daemon" }] },
    });
    admin.create(&pod).await.map(drop)
}

#[tokio::test]
async fn a_drain_ends_with_the_config_after_its_config_daemon_has_stopped() -> Result<()> {
    for has_operator in [true, false] {
        let mut scene = Scene::installed().await?;
        let admin = &scene.admin().clone();
        let kubeconfig = scene.cluster.admin_kubeconfig();
        begin_rollout(&mut scene).await?;
        if has_operator {
            admin.delete(CONFIG, "default").await?;
            scene
                .is_not_ready("OperatorConfigSyncFailed", &["to stop on worker-0"])
                .await?;
        } else {
            scene.operator.stop().await?;
            let error = cli::run(&kubeconfig, &["cleanup", "--timeout=2s"])
                .await?
                .failed()?;
            ensure!(
                error.contains("Node worker-0: it keeps its drain"),
                "{error}"
            );
        }
        is_drained(admin, NODES[0]).await?;
        let pod = admin
            .must_get(POD, &format!("{NAMESPACE}/{DAEMON}"))
            .await?;
        ensure!(pod["metadata"]["deletionTimestamp"].is_string(), "{pod}");

        let stopped = format!("/api/v1/namespaces/{NAMESPACE}/pods/{DAEMON}?gracePeriodSeconds=0");
        admin
            .call(Method::DELETE, &stopped, "application/json", None)
            .await?
            .object()?;
        if !has_operator {
            cli::run(&kubeconfig, &["cleanup"]).await?.succeeded()?;
        }
        scene.is_deleted(CONFIG, "default").await?;
        for node in NODES {
            is_idle(admin, node).await?;
        }
        scene.was_allowed_everything()?;
    }
    Ok(())
}

#[tokio::test]
async fn a_restored_drain_of_a_schedulable_node_ends_before_the_config_daemon_starts() -> Result<()>
{
    let mut scene = Scene::installed().await?;
    let admin = &scene.admin().clone();
    for node in NODES {
        set_drain_request(admin, node, DRAIN).await?;
        let drained = json!({ "metadata": { "annotations": { CURRENT: COMPLETE } } });
        admin.merge(NODE_STATE, node, &drained).await?;
    }
    admin
        .merge(
            NODE,
            NODES[1],
            &json!({ "spec": { "unschedulable": true } }),
        )
        .await?;
    scene.configure(&json!({})).await?;
    scene.operator.start()?;
    eventually(PATIENCE, "the config daemon", async || {
        admin.must_get(DAEMON_SET, DAEMON).await
    })
    .await?;
    is_idle(admin, NODES[0]).await?;
    is_drained(admin, NODES[1]).await?;
    scene.was_allowed_everything()
}
