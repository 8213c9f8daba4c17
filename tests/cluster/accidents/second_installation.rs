//! Two operators run in different namespaces. The audit log shows the writes of the second one.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::{configure_nodes, nodes_offer_vfs};
use crate::support::account::{Account, all_verbs};
use crate::support::config_daemons::{DRAIN, set_drain_request};
use crate::support::kinds::{CONFIG, DAEMON_SET, NETWORK, NODE, text};
use crate::support::operator::Operator;
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::wait::eventually;
use crate::support::{NAMESPACE, cli, manifests, world};

/// The namespace and the account of the second installation.
const SECOND: &str = "second";

/// Returns the second operator, which is not started. It has all permissions.
async fn second_operator(scene: &Scene) -> Result<Operator> {
    manifests::namespace(scene.admin(), SECOND).await?;
    let account = Account::create(&scene.cluster, SECOND).await?;
    account
        .grant(SECOND, &json!([all_verbs("*", &["*"])]), None)
        .await?;
    let mut operator = scene.cluster.operator(2).await?;
    operator.use_kubeconfig(&account.write_kubeconfig().await?);
    operator.set("NAMESPACE", SECOND);
    operator.skip_waits();
    let mut deployment = operator.deployment();
    deployment["metadata"]["namespace"] = SECOND.into();
    deployment["metadata"]["labels"] = deployment["spec"]["selector"]["matchLabels"].clone();
    scene.admin().create(&deployment).await?;
    Ok(operator)
}

async fn create_second_config(scene: &Scene) -> Result<()> {
    let mut config = world::config(&both_webhooks());
    config["metadata"]["namespace"] = SECOND.into();
    scene.admin().create(&config).await.map(drop)
}

/// Starts the first installation with a network and a drained node, which another one could change.
async fn run_first(scene: &mut Scene, config: &Value) -> Result<()> {
    configure_nodes(scene, config).await?;
    let admin = scene.admin();
    let spec = json!({ "resourceName": "fast_nics", "networkNamespace": "default" });
    admin.create(&world::custom(NETWORK, "net", &spec)).await?;
    set_drain_request(admin, "worker-0", DRAIN).await?;
    eventually(PATIENCE, "the cordon", async || {
        let node = admin.must_get(NODE, "worker-0").await?;
        ensure!(node["spec"]["unschedulable"] == true, "{node}");
        Ok(())
    })
    .await
}

async fn second_names_first(scene: &Scene) -> Result<()> {
    eventually(PATIENCE, "the condition of the second config", async || {
        let config = scene.admin().must_get(CONFIG, "second/default").await?;
        let ready = world::condition(&config, "Ready")?;
        let names_first = text(&ready, "/message").contains(&format!("namespace {NAMESPACE}"));
        ensure!(ready["status"] == "False" && names_first, "{ready}");
        Ok(())
    })
    .await
}

async fn second_stays_in_its_namespace(scene: &Scene) -> Result<()> {
    scene.settled_writes().await?;
    let mut calls = scene.cluster.calls()?;
    calls.retain(|call| call.user.ends_with(":second"));
    ensure!(!calls.is_empty(), "the audit log lacks the second operator");
    calls.retain(|call| {
        call.is_write()
            && !call.uri.contains("/namespaces/second/")
            && !call.uri.contains("/selfsubjectreviews")
    });
    ensure!(calls.is_empty(), "{calls:?}");
    nodes_offer_vfs(scene.admin()).await
}

#[tokio::test]
async fn a_second_operator_and_its_cleanup_write_only_in_their_namespace() -> Result<()> {
    // Without webhooks, the first installation has no cluster-scoped object.
    for first in [both_webhooks(), json!({})] {
        let mut scene = Scene::installed().await?;
        let mut second = second_operator(&scene).await?;
        create_second_config(&scene).await?;
        run_first(&mut scene, &first).await?;
        second.start()?;
        second_names_first(&scene).await?;
        second_stays_in_its_namespace(&scene).await?;

        let kubeconfig = Account::new(&scene.cluster, SECOND)
            .write_kubeconfig()
            .await?;
        cli::run(&kubeconfig, &["cleanup", "--namespace", SECOND])
            .await?
            .succeeded()?;
        scene.is_deleted(CONFIG, "second/default").await?;
        second_stays_in_its_namespace(&scene).await?;

        // It starts without a config.
        second.stop().await?;
        let warning = "changes nothing outside of its namespace";
        let mut second = scene.cluster.operator(3).await?;
        second.use_kubeconfig(&kubeconfig);
        second.set("NAMESPACE", SECOND);
        second.start()?;
        eventually(PATIENCE, "the warning", async || {
            ensure!(second.said(warning)? > 0, "{}", second.log(10));
            Ok(())
        })
        .await?;
        second_stays_in_its_namespace(&scene).await?;
    }
    Ok(())
}

#[tokio::test]
async fn an_operator_without_a_config_yields_to_a_later_installation_until_it_is_gone() -> Result<()>
{
    let mut scene = Scene::installed().await?;
    let mut second = second_operator(&scene).await?;
    second.start()?;
    second.ready().await?;
    run_first(&mut scene, &json!({})).await?;
    second_stays_in_its_namespace(&scene).await?;
    create_second_config(&scene).await?;
    second_names_first(&scene).await?;
    second_stays_in_its_namespace(&scene).await?;

    scene.admin().delete(CONFIG, "default").await?;
    eventually(PATIENCE * 2, "the second installation", async || {
        let daemon = "second/sriov-network-config-daemon";
        scene.admin().must_get(DAEMON_SET, daemon).await.map(drop)
    })
    .await
}
